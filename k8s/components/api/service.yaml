# Any agent can respond to any request, so this Service needs no session affinity.
apiVersion: v1
kind: Service
metadata:
  name: loadswarm-api
  namespace: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
spec:
  type: ClusterIP
  # AKS Automatic refuses a Service that repeats the selector of another.
  selector:
    app.kubernetes.io/name: loadswarm
    loadswarm.io/agent: "true"
  ports:
    - name: api
      port: 7480
      targetPort: api
