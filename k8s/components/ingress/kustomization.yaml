# This serves the API under one name, with the certificate in the Secret loadswarm-api-tls. It needs components/api.
# Copy the folder, and put your name in place of loadswarm.example.com in both files.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - ingress.yaml
patches:
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: loadswarm
      data:
        LOADSWARM_API_HOST: loadswarm.example.com
