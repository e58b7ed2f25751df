# This overlay for kind and k3d runs three small agents, the demo target, Prometheus and Grafana.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: loadswarm
resources:
  - ../deployment
  - target.yaml
  - redis.yaml
  - prometheus.yaml
  - grafana.yaml
  - ../../../dashboards
configMapGenerator:
  - name: loadswarm-prometheus
    files: [prometheus.yml]
  - name: loadswarm-grafana
    files: [datasources.yaml, dashboards.yaml]
patches:
  - path: config.yaml
  - path: small.yaml
