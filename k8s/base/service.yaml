# The name of this headless Service resolves to all agents. It includes pods that are not ready, because agents use it
# to find each other while they start.
apiVersion: v1
kind: Service
metadata:
  name: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: loadswarm
  ports:
    - name: mesh
      port: 7400
      targetPort: mesh
    - name: health
      port: 7481
      targetPort: health
