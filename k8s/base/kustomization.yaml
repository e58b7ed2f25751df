# All overlays share these objects. Apply an overlay and not this folder.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: loadswarm
resources:
  - namespace.yaml
  - service-account.yaml
  - config.yaml
  - service.yaml
  - network-policy.yaml
  - network-policy-ipv6.yaml
