apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: loadswarm-api
  namespace: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
  # By default ingress-nginx refuses uploads above 1 MiB, and holds back the stream of events.
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: 256m
    nginx.ingress.kubernetes.io/proxy-buffering: "off"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
spec:
  tls:
    - hosts:
        - loadswarm.example.com
      secretName: loadswarm-api-tls
  rules:
    - host: loadswarm.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: loadswarm-api
                port:
                  name: api
