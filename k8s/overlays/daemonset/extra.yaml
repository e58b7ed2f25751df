# These pods join the DaemonSet's swarm. Add some with `kubectl -n loadswarm scale deployment/loadswarm-extra
# --replicas=50`. Applying this file again resets them to zero.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: loadswarm-extra
  labels: &labels
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
    app.kubernetes.io/component: extra
    loadswarm.io/agent: "true"
spec:
  replicas: 0
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: loadswarm
      app.kubernetes.io/component: extra
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 10%
      maxSurge: 0
  template:
    metadata:
      labels: *labels
    spec:
      tolerations:
        - key: loadswarm.io/pool
          operator: Exists
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *selector
