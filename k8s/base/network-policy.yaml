# Agents may connect to each other, be scraped and load targets. The agents' allow-list already refuses metadata
# services, and this policy refuses them again in case that code has a bug.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: loadswarm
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
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: loadswarm
      ports:
        - port: mesh
        # Istio's ambient mode carries all traffic between its pods on this port.
        - port: 15008
    # Kubelets and scrapers in any namespace may reach the probes and /metrics, which accept no commands.
    - ports:
        - port: health
  egress:
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: loadswarm
      ports:
        - port: mesh
        - port: 15008
    # DNS may go to any address, because each platform has its own link-local resolver (NodeLocal DNSCache, GKE's Cloud
    # DNS, AKS's LocalDNS). All other ports of those addresses stay closed.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    # This rule covers targets and metrics receivers. It allows everything except link-local addresses and cloud
    # metadata services, so narrow it to your targets. network-policy-ipv6.yaml does the same for IPv6.
    # It must stay the third rule. The chart and users' patches find it by its index, and kube-router briefly refuses
    # its traffic if an upgrade moves it.
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except:
              - 100.100.100.200/32
              - 168.63.129.16/32
              - 169.254.0.0/16
        # Pods need a selector, because Cilium (used on AKS and GKE) does not match them by address block. It does not
        # match nodes that way either, so a target with hostNetwork needs a rule without `to`.
        - namespaceSelector: {}
    # EKS's policy agent closes all ports of an `except` block unless a narrower block opens one, so this rule names
    # NodeLocal DNSCache and Amazon's resolver.
    - to:
        - ipBlock:
            cidr: 169.254.20.10/32
        - ipBlock:
            cidr: 169.254.169.253/32
      ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
