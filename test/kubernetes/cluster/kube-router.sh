#!/usr/bin/env bash
# Builds kube-router, whose firewall enforces NetworkPolicies in the test cluster. Neither Debian nor conda-forge has it.
set -euo pipefail
cache=$HOME/.cache/loadswarm-kubernetes
[ ! -x "$cache/bin/kube-router" ] || exit 0
if ! command -v go >/dev/null; then
  micromamba create -q -y -p "$cache/go" --override-channels -c conda-forge go-nocgo
  PATH=$cache/go/bin:$PATH
fi
# Its speed does not matter here, and the compiler is quicker without optimisation and inlining.
GOBIN=$cache/bin go install -ldflags='-s -w' -gcflags=all='-N -l' \
  github.com/cloudnativelabs/kube-router/v2/cmd/kube-router@v2.1.0
