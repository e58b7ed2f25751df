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
  selector:
    app.kubernetes.io/name: loadswarm
  ports:
    - name: api
      port: 7480
      targetPort: api
