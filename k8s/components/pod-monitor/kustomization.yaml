# This lets the Prometheus operator scrape every agent. It is not needed with remote write.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - pod-monitor.yaml
