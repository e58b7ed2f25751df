# Anyone may reach the mesh, which asks for the swarm key. Add `from` to admit only your sites.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loadswarm-mesh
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
    - Egress
  ingress:
    - ports:
        - port: 7400
        # Istio's ambient mode carries all traffic between its pods on this port.
        - port: 15008
  # The rule for targets may have been narrowed, and under Cilium it does not cover the host ports of nodes.
  egress:
    - ports:
        - port: 7400
        - port: 15008
