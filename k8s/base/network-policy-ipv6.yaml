# Agents may load targets over IPv6. Azure's policy engine drops a whole policy that has an IPv6 block, so these rules
# have a policy of their own. Policies add up, so narrow or delete this one if you narrow the other.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loadswarm-ipv6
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
    # This is Amazon's resolver, which EKS would otherwise close with the block around it.
    - to:
        - ipBlock:
            cidr: fd00:ec2::253/128
      ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    - to:
        - ipBlock:
            cidr: ::/0
            except:
              - fd00:42::42/128
              - fd00:c1::a9fe:a9fe/128
              - fd00:100::100:200/128
              - fd00:ec2::/32
              - fd00:a9fe:a9fe::1/128
              - fd20:ce::254/128
              - fe80::/10
