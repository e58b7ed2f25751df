# Policies add up, so this opens one port of two addresses. The instance metadata service stays closed.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loadswarm-eks-pod-identity
  namespace: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: loadswarm
  policyTypes:
    - Egress
  egress:
    - to:
        - ipBlock:
            cidr: 169.254.170.23/32
        - ipBlock:
            cidr: fd00:ec2::23/128
      ports:
        - port: 80
          protocol: TCP
