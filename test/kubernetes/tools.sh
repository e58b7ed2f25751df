#!/usr/bin/env bash
# Builds the control plane of Kubernetes 1.34, kubectl, etcd, Helm and KWOK (which simulates nodes) from Go modules,
# into a folder outside the repository. The first build takes about 25 minutes of CPU, and programs that are already
# there are not built again.
set -euo pipefail
kubernetes=1.34.4 etcd=3.6.5 kwok=0.7.0 helm=4.3.1

tools=${LOADSWARM_KUBERNETES_TOOLS:-$HOME/.cache/loadswarm-kubernetes}
mkdir -p "$tools/bin"
export GOFLAGS="-buildvcs=false -trimpath -mod=mod ${GOFLAGS:-}" CGO_ENABLED=0
command -v go >/dev/null || { echo "tools.sh: Go is missing" >&2; exit 1; }

# Creates a Go module that requires only $2 at version $3, so that its replace directives can be repeated here.
module() {
  mkdir -p "$tools/$1" && cd "$tools/$1"
  [ -f go.mod ] || go mod init "example.invalid/$1"
  go mod edit -require "$2@v$3"
}

# build NAME PACKAGE [LDFLAGS]
build() {
  [ -x "$tools/bin/$1" ] && return
  echo "building $1" >&2
  nice -n 15 go build -ldflags "-s -w ${3:-}" -o "$tools/bin/$1.new" "$2"
  mv "$tools/bin/$1.new" "$tools/bin/$1"
}

module etcd go.etcd.io/etcd/server/v3 $etcd
build etcd go.etcd.io/etcd/server/v3
module helm helm.sh/helm/v4 $helm
build helm helm.sh/helm/v4/cmd/helm
module kwok sigs.k8s.io/kwok $kwok
build kwok sigs.k8s.io/kwok/cmd/kwok

module kubernetes k8s.io/kubernetes $kubernetes
# Kubernetes has its libraries in its own repository, and publishes them as v0 with the same minor and patch version.
own=$(go mod download -json "k8s.io/kubernetes@v$kubernetes" | sed -n 's/.*"GoMod": "\(.*\)".*/\1/p')
sed -n 's/^[[:space:]]*\(k8s.io\/[a-z-]*\) => .\/staging.*/\1/p' "$own" | while read -r library; do
  go mod edit -replace "$library=$library@v0.${kubernetes#1.}"
done
version="-X k8s.io/component-base/version.gitVersion=v$kubernetes -X k8s.io/client-go/pkg/version.gitVersion=v$kubernetes"
version+=" -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=34"
for command in kube-apiserver kube-scheduler kube-controller-manager kubectl; do
  build "$command" "k8s.io/kubernetes/cmd/$command" "$version"
done
ls -l "$tools/bin"
