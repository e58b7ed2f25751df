# Draining nodes evicts a tenth of the agents at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
    app.kubernetes.io/component: agent
spec:
  maxUnavailable: 10%
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: loadswarm
      app.kubernetes.io/component: agent
