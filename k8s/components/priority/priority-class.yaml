apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
value: 1000000
preemptionPolicy: Never
description: This class protects load generators from eviction, which would distort a run.
