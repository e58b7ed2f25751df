# The dashboards as ConfigMaps that Grafana's sidecar finds by their label: kubectl apply -k dashboards -n NAMESPACE-OF-GRAFANA
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
generatorOptions:
  disableNameSuffixHash: true
  labels:
    grafana_dashboard: "1"
  annotations:
    grafana_folder: Loadswarm
configMapGenerator:
  - name: loadswarm-dashboard-runs
    files: [json/runs.json]
  - name: loadswarm-dashboard-run-overview
    files: [json/run-overview.json]
  - name: loadswarm-dashboard-swarm-health
    files: [json/swarm-health.json]
  - name: loadswarm-dashboard-run-comparison
    files: [json/run-comparison.json]
  - name: loadswarm-dashboard-endurance
    files: [json/endurance.json]
  - name: loadswarm-dashboard-protocols
    files: [json/protocols.json]
