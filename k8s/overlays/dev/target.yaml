# This runs the demo target from the agents' own image. It counts hits in Redis.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: loadswarm-target
  labels: &labels
    app.kubernetes.io/name: loadswarm-target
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
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: target
          image: loadswarm:0.11.0
          imagePullPolicy: IfNotPresent
          args: [target, --listen, "0.0.0.0:8080"]
          env:
            - name: REDIS_HOST
              value: loadswarm-redis
          ports:
            - name: http
              containerPort: 8080
          resources:
            requests:
              cpu: 500m
              memory: 256Mi
            limits:
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          readinessProbe:
            httpGet:
              path: /stats
              port: http
---
apiVersion: v1
kind: Service
metadata:
  name: loadswarm-target
  labels:
    app.kubernetes.io/name: loadswarm-target
    app.kubernetes.io/part-of: loadswarm
spec:
  selector:
    app.kubernetes.io/name: loadswarm-target
    app.kubernetes.io/part-of: loadswarm
  ports:
    - name: http
      port: 8080
      targetPort: http
