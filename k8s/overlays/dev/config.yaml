apiVersion: v1
kind: ConfigMap
metadata:
  name: loadswarm
data:
  LOADSWARM_ALLOW_TARGET: loadswarm-target.loadswarm.svc.cluster.local
  LOADSWARM_TARGET_URL: http://loadswarm-target.loadswarm.svc.cluster.local:8080/hit
  LOADSWARM_REMOTE_WRITE_URL: http://loadswarm-prometheus.loadswarm.svc.cluster.local:9090/api/v1/write
  # Links work during `kubectl -n loadswarm port-forward service/loadswarm-grafana 3000`.
  LOADSWARM_GRAFANA_URL: http://localhost:3000
