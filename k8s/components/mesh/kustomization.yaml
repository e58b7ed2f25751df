# This opens the NetworkPolicy for the agents of other sites. Set LOADSWARM_JOIN and LOADSWARM_ADVERTISE yourself.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policy.yaml
