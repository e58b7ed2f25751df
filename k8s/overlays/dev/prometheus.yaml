# This Prometheus receives the agents' remote writes. Its data is lost with the pod.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: loadswarm-prometheus
  labels: &labels
    app.kubernetes.io/name: loadswarm-prometheus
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
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: prometheus
          image: prom/prometheus:v3.9.0
          args:
            - --config.file=/etc/prometheus/prometheus.yml
            - --storage.tsdb.path=/prometheus
            - --storage.tsdb.retention.time=2h
            - --web.enable-remote-write-receiver
            # From Prometheus 3.9 on, native histograms are always enabled and this flag has no effect.
            - --enable-feature=native-histograms
          ports:
            - name: http
              containerPort: 9090
          resources:
            requests:
              cpu: 200m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          readinessProbe:
            httpGet:
              path: /-/ready
              port: http
          volumeMounts:
            - name: config
              mountPath: /etc/prometheus
              readOnly: true
            - name: data
              mountPath: /prometheus
      volumes:
        - name: config
          configMap:
            name: loadswarm-prometheus
        - name: data
          emptyDir:
            sizeLimit: 2Gi
---
apiVersion: v1
kind: Service
metadata:
  name: loadswarm-prometheus
  labels:
    app.kubernetes.io/name: loadswarm-prometheus
    app.kubernetes.io/part-of: loadswarm
spec:
  selector:
    app.kubernetes.io/name: loadswarm-prometheus
    app.kubernetes.io/part-of: loadswarm
  ports:
    - name: http
      port: 9090
      targetPort: http
