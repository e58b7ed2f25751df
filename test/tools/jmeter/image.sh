#!/usr/bin/env bash
# Usage: image.sh ARGUMENT...
# Builds the Dockerfile's target jmeter, and runs loadswarm in it with examples/shop at /shop. This machine's JDK and the
# tests' JMeter stand in for the two downloads. The other base images are those of the cluster's tests.
set -euo pipefail
[ "${1:-}" = --unshared ] || exec unshare --mount "$0" --unshared "$@"
shift
cd "$(dirname "$0")/../../.."
cache=$HOME/.cache/loadswarm-kubernetes/images
buildah=(buildah --root "$cache/store" --runroot "$cache/run" --storage-driver overlay)
limits=(--isolation chroot --ulimit nofile=4096 --ulimit nproc=4096)
exists() { "${buildah[@]}" inspect --type image "localhost/$1" &>/dev/null; }
build() { "${buildah[@]}" build --pull-never --format docker "${limits[@]}" "$@" >&2; }
exists first-stage || test/kubernetes/cluster/images.sh >&2
exec 9>"$cache/lock"
flock 9
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

java_base=eclipse-temurin:$(sed -n 's/^ARG JAVA=//p' Dockerfile)
if ! exists "$java_base"; then
  mkdir -p "$work/java/jdk"
  jdk=$(dirname "$(readlink -f "$(command -v java)")")/..
  tar -chC "$jdk" --ignore-failed-read --exclude=src.zip bin conf lib | tar -xC "$work/java/jdk"
  printf 'FROM debian:%s\nCOPY jdk /opt/java/openjdk\n' "$(sed -n 's/^ARG DEBIAN=//p' Dockerfile)" >"$work/java/Dockerfile"
  build --tag "localhost/$java_base" "$work/java"
fi

# The program comes from the first stage as the cluster's tests have built it.
mkdir "$work/context"
tar -cC "$HOME/.cache" loadswarm-jmeter | gzip -1 >"$work/context/jmeter.tgz"
sed -e 's|^ADD https://[^ ]*|COPY jmeter.tgz|' -e 's|--from=build|--from=localhost/first-stage|' Dockerfile >"$work/context/Dockerfile"
sum=$(sha512sum <"$work/context/jmeter.tgz")
build --tag localhost/loadswarm-jmeter --target jmeter --build-arg "JMETER_SHA512=${sum%% *}" "$work/context"
container=$("${buildah[@]}" from --pull-never "${limits[@]}" localhost/loadswarm-jmeter)
trap 'rm -rf "$work"; "${buildah[@]}" rmi --force localhost/loadswarm-jmeter >&2' EXIT
"${buildah[@]}" run --isolation chroot --volume "$PWD/examples/shop:/shop:ro" "$container" -- loadswarm "$@"
