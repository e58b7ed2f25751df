# This overlay has no DaemonSet. Scale it with `kubectl -n loadswarm scale deployment/loadswarm --replicas=50`.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: loadswarm
resources:
  - ../../base
  - deployment.yaml
  - budget.yaml
components:
  - ../../components/pod
