# This puts the agent's pod into every DaemonSet and Deployment that is labelled loadswarm.io/agent: "true".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: pod.yaml
    target:
      labelSelector: loadswarm.io/agent=true
      kind: DaemonSet|Deployment
