# Anyone may reach the API, which asks for a token. Add `from` to admit only your ingress controller.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loadswarm-api
  namespace: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: loadswarm
  policyTypes:
    - Ingress
  ingress:
    - ports:
        - port: api
        # Istio's ambient mode carries all traffic between its pods on this port.
        - port: 15008
