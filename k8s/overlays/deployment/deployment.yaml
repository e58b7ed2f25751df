# Three replicas are the fewest that survive the loss of any one agent. Applying this file again resets the number.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: loadswarm
  labels: &labels
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
    app.kubernetes.io/component: agent
    loadswarm.io/agent: "true"
spec:
  replicas: 3
  selector:
    matchLabels: &selector
      app.kubernetes.io/name: loadswarm
      app.kubernetes.io/component: agent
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
