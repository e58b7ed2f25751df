# This lets agents fetch credentials from EKS Pod Identity, whose link-local addresses the base policy closes.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policy.yaml
