#!/usr/bin/env bash
# Usage: images.sh [PID REGISTRY]
# Builds targets of the packed Dockerfile, and for the nightly suite the last release's image. With arguments, it also
# pushes them to a registry in the network of the process PID. Layers are kept in ~/.cache/loadswarm-kubernetes/images.
# The image with Chromium takes minutes, so it is built only if BROWSER_IMAGE is set.
set -euo pipefail
# The mounts of buildah and mmdebstrap must not outlive this script, so it gets a mount namespace of its own.
[ "${1:-}" = --unshared ] || exec unshare --mount "$0" --unshared "$@"
shift
cd "$(dirname "$0")/../../.."

cache=$HOME/.cache/loadswarm-kubernetes/images
mkdir -p "$cache"
# Two checkouts share the cache and its tags, so they take turns.
exec 9>"$cache/lock"
flock 9
work=$cache/work
rm -rf "$work"
mkdir "$work"
trap 'rm -rf "$work"' EXIT
export TMPDIR=$work

version=$(node -p 'require("./package.json").version')
released=$(node -p 'require("./test/support/released-version.ts").RELEASED_COMMIT')
# The version of the last release may be that of this checkout too, so its image is tagged with its commit.
released_image=loadswarm:${released:0:8}
debian_base=debian:$(sed -n 's/^ARG DEBIAN=//p' Dockerfile)
node_base=node:$(sed -n 's/^ARG NODE=//p' Dockerfile)
python_base=$(sed -n 's/^ARG BASE=//p' Dockerfile)

buildah=(buildah --root "$cache/store" --runroot "$cache/run" --storage-driver overlay)
# An interrupted build leaves a container, which would keep its image from being pruned.
"${buildah[@]}" rm --all >/dev/null
exists() { "${buildah[@]}" inspect --type image "localhost/$1" &>/dev/null; }

# build NAME CONTEXT [OPTION...]
# A chroot needs no cgroup and no network plugin. Without the limits, buildah would try to raise them, which root may
# not do in a container. npm and pip find this machine's certificate authorities, and npm finds its cache.
build() {
  echo "Building $1 after $SECONDS s."
  "${buildah[@]}" build --tag "localhost/$1" --layers --pull-never --format docker --isolation chroot \
    --ulimit nofile=4096 --ulimit nproc=4096 --volume "$(npm config get cache):/root/.npm" \
    --volume "${NODE_EXTRA_CA_CERTS:-/etc/ssl/certs/ca-certificates.crt}:/etc/authorities.pem:ro" "${@:3}" "$2"
}

# The tests pull nothing from a public registry. Debian's packages, this machine's Node and conda-forge's Python make up
# images that have the names of the Dockerfile's base images.
if ! exists "$debian_base"; then
  mkdir "$work/debian"
  suite=${debian_base#debian:}
  mmdebstrap --variant=apt --dpkgopt='path-exclude=/usr/share/'{doc,info,locale,man}'/*' --dpkgopt=force-unsafe-io \
    --include=passwd "${suite%-slim}" "$work/debian/root.tar"
  cat >"$work/debian/Dockerfile" <<END
FROM scratch
ADD root.tar /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin PIP_CERT=/etc/authorities.pem
END
  build "$debian_base" "$work/debian"
fi
if ! exists "node:$(node --version)"; then
  mkdir "$work/node"
  cp "$(node -p process.execPath)" "$work/node/node"
  cp -r "$(dirname "$(readlink -f "$(command -v npm)")")/.." "$work/node/npm"
  cat >"$work/node/Dockerfile" <<END
FROM $debian_base
COPY . /opt/node
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 \
  && ln -s /opt/node/node /usr/local/bin/node && ln -s /opt/node/npm/bin/npm-cli.js /usr/local/bin/npm
ENV NODE_EXTRA_CA_CERTS=/etc/authorities.pem npm_config_prefer_offline=true
END
  build "$node_base" "$work/node" --layers=false --tag "localhost/node:$(node --version)"
fi
if ! exists "$python_base"; then
  python=${python_base#python:}
  # micromamba can crash if another of its processes writes the same index, so they take turns.
  flock "$(command -v micromamba)" micromamba create -q -y --override-channels -c conda-forge \
    -p "$work/python/root" --relocate-prefix /opt/python "python=${python%%-*}"
  # Each node of the cluster unpacks the image, so it gets nothing that only a compiler or a reader needs.
  rm -rf "$work"/python/root/{conda-meta,include,man,share/{doc,man,terminfo},lib/*.a,x86_64-*}
  printf 'FROM %s\nCOPY root /opt/python\nRUN ln -s /opt/python/bin/python3 /usr/local/bin\n' "$debian_base" \
    >"$work/python/Dockerfile"
  build "$python_base" "$work/python" --layers=false
fi
# The first process of every pod only holds its namespaces.
if ! exists pause; then
  mkdir "$work/pause"
  printf 'FROM %s\nUSER 65535\nENTRYPOINT ["sleep", "infinity"]\n' "$debian_base" >"$work/pause/Dockerfile"
  build pause "$work/pause"
fi

images=(pause "loadswarm:$version" "loadswarm-locust:$version" ${NIGHTLY:+"$released_image"})
[ -z "${BROWSER_IMAGE:-}" ] || images+=("loadswarm-browser:$version")
if [ -n "${NIGHTLY:-}" ] && ! exists "$released_image"; then
  mkdir "$work/released"
  git archive "$released" | tar -x -C "$work/released"
  build "$released_image" "$work/released"
fi
# Users build the image from the installed package, which lacks much of the checkout.
mkdir "$work/package"
tar -xzf "$work/$(npm pack --silent --pack-destination "$work")" -C "$work/package" --strip-components=1
# The name keeps the layers of the first stage when those of earlier builds are removed.
build first-stage "$work/package" --target build
build "loadswarm:$version" "$work/package"
build "loadswarm-locust:$version" "$work/package" --target locust
[ -z "${BROWSER_IMAGE:-}" ] || build "loadswarm-browser:$version" "$work/package" --target browser
"${buildah[@]}" rmi --prune

[ $# -gt 0 ] || exit 0
for image in "${images[@]}"; do
  echo "Pushing $image after $SECONDS s."
  # Nodes unpack zstd several times faster than gzip.
  nsenter --net --target "$1" "${buildah[@]}" push --quiet --tls-verify=false --format oci \
    --compression-format zstd --compression-level 1 "localhost/$image" "docker://$2/$image"
done
