# Draining nodes evicts a tenth of the extra agents at a time. Drains skip DaemonSets, so those need no budget.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: loadswarm-extra
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
    app.kubernetes.io/component: extra
spec:
  maxUnavailable: 10%
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: loadswarm
      app.kubernetes.io/component: extra
