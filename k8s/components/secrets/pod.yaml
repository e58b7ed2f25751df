apiVersion: apps/v1
kind: any
metadata:
  name: any
spec:
  template:
    spec:
      containers:
        - name: agent
          volumeMounts:
            - name: run-secrets
              mountPath: /etc/loadswarm/run-secrets
              readOnly: true
      volumes:
        - name: run-secrets
          secret:
            secretName: loadswarm-run-secrets
            # This mode is 0440 in octal.
            defaultMode: 288
