# This Grafana shows the dashboards to anyone who forwards its port. It keeps no data.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: loadswarm-grafana
  labels: &labels
    app.kubernetes.io/name: loadswarm-grafana
    app.kubernetes.io/part-of: loadswarm
spec:
  replicas: 1
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 472
        runAsGroup: 472
        fsGroup: 472
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: grafana
          image: grafana/grafana:12.3.0
          env:
            - name: GF_AUTH_ANONYMOUS_ENABLED
              value: "true"
            - name: GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH
              value: /var/lib/grafana-dashboards/runs.json
            - name: GF_ANALYTICS_REPORTING_ENABLED
              value: "false"
            - name: GF_ANALYTICS_CHECK_FOR_UPDATES
              value: "false"
            - name: GF_PLUGINS_PREINSTALL_DISABLED
              value: "true"
          ports:
            - name: http
              containerPort: 3000
          resources:
            requests:
              cpu: 200m
              memory: 512Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          readinessProbe:
            httpGet:
              path: /api/health
              port: http
          volumeMounts:
            - name: provisioning
              mountPath: /etc/grafana/provisioning/datasources/datasources.yaml
              subPath: datasources.yaml
              readOnly: true
            - name: provisioning
              mountPath: /etc/grafana/provisioning/dashboards/dashboards.yaml
              subPath: dashboards.yaml
              readOnly: true
            - name: dashboards
              mountPath: /var/lib/grafana-dashboards
              readOnly: true
            - name: data
              mountPath: /var/lib/grafana
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: provisioning
          configMap:
            name: loadswarm-grafana
        # dashboards/kustomization.yaml generates this ConfigMap.
        - name: dashboards
          projected:
            sources:
              - configMap:
                  name: loadswarm-dashboard-runs
              - configMap:
                  name: loadswarm-dashboard-run-overview
              - configMap:
                  name: loadswarm-dashboard-swarm-health
              - configMap:
                  name: loadswarm-dashboard-run-comparison
              - configMap:
                  name: loadswarm-dashboard-endurance
              - configMap:
                  name: loadswarm-dashboard-protocols
        - name: data
          emptyDir:
            sizeLimit: 256Mi
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
---
apiVersion: v1
kind: Service
metadata:
  name: loadswarm-grafana
  labels:
    app.kubernetes.io/name: loadswarm-grafana
    app.kubernetes.io/part-of: loadswarm
spec:
  selector:
    app.kubernetes.io/name: loadswarm-grafana
    app.kubernetes.io/part-of: loadswarm
  ports:
    - name: http
      port: 3000
      targetPort: http
