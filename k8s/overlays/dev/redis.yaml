# The demo target counts its hits in this Redis, which keeps no data.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: loadswarm-redis
  labels: &labels
    app.kubernetes.io/name: loadswarm-redis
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
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: redis
          image: redis:8-alpine
          args: [--save, "", --appendonly, "no"]
          ports:
            - name: redis
              containerPort: 6379
          resources:
            requests:
              cpu: 200m
              memory: 128Mi
            limits:
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          readinessProbe:
            tcpSocket:
              port: redis
          volumeMounts:
            - name: data
              mountPath: /data
      volumes:
        - name: data
          emptyDir:
            sizeLimit: 64Mi
---
apiVersion: v1
kind: Service
metadata:
  name: loadswarm-redis
  labels:
    app.kubernetes.io/name: loadswarm-redis
    app.kubernetes.io/part-of: loadswarm
spec:
  selector:
    app.kubernetes.io/name: loadswarm-redis
    app.kubernetes.io/part-of: loadswarm
  ports:
    - name: redis
      port: 6379
      targetPort: redis
