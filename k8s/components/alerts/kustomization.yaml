# This gives the Prometheus operator alert rules for the swarm.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - rules.yaml
