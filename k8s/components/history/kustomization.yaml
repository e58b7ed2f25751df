# This keeps the history of runs on one volume that all agents share, so that it outlives every pod. The cluster's
# default storage class must offer ReadWriteMany; otherwise patch storageClassName into the claim.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - claim.yaml
patches:
  - path: pod.yaml
    target:
      labelSelector: loadswarm.io/agent=true
      kind: DaemonSet|Deployment
