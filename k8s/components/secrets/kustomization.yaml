# This gives the keys of the Secret loadswarm-run-secrets to plans, as {{ secret.NAME }}, and to scripts, as k6/secrets.
# Any plan can send them to an allowed target, so keep the agents' own credentials out of that Secret.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: pod.yaml
    target:
      labelSelector: loadswarm.io/agent=true
      kind: DaemonSet|Deployment
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: loadswarm
      data:
        LOADSWARM_SECRETS_DIR: /etc/loadswarm/run-secrets
