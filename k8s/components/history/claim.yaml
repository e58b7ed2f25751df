apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: loadswarm-history
  namespace: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 1Gi
