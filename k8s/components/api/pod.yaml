apiVersion: apps/v1
kind: any
metadata:
  name: any
spec:
  template:
    spec:
      containers:
        - name: agent
          env:
            # This covers IPv4 and IPv6, and also loopback, which kubectl port-forward needs.
            - name: LOADSWARM_API
              value: "[::]:7480"
          ports:
            - name: api
              containerPort: 7480
          # A new pod gets requests only after it has had time to join the swarm.
          readinessProbe:
            initialDelaySeconds: 10
          volumeMounts:
            - name: api-tokens
              mountPath: /etc/loadswarm/api-tokens
              readOnly: true
      volumes:
        # `--to k8s://` finds the Secret with the tokens by the name of this volume.
        - name: api-tokens
          secret:
            secretName: loadswarm-api-tokens
            # This mode is 0440 in octal.
            defaultMode: 288
