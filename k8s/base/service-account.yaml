# Agents never call the API server, so this account has no role and mounts no token.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
automountServiceAccountToken: false
