# This opens the API to those who have a token, behind the Service loadswarm-api. Create the Secret loadswarm-api-tokens
# with the key "tokens" first. Tokens need TLS, so add components/ingress, or set LOADSWARM_API_CERT and
# LOADSWARM_API_KEY. Agents do not start with neither.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service.yaml
  - network-policy.yaml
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
        LOADSWARM_API_TOKEN_FILE: /etc/loadswarm/api-tokens/tokens
