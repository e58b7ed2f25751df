# `kubectl apply -k k8s` applies the default overlay. docs/kubernetes.md shows how to set your own image and targets.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - overlays/daemonset
