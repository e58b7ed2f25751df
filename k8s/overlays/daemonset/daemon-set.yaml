# A DaemonSet grows with the nodes that have its label. Use `kubectl scale` on deployment/loadswarm-extra instead.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: loadswarm
  labels: &labels
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
    app.kubernetes.io/component: agent
    loadswarm.io/agent: "true"
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: loadswarm
      app.kubernetes.io/component: agent
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 10%
  template:
    metadata:
      labels: *labels
    spec:
      nodeSelector:
        loadswarm.io/pool: "true"
      tolerations:
        - key: loadswarm.io/pool
          operator: Exists
