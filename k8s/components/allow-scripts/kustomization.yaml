# With this, agents run k6 scripts that an operator has signed, so set LOADSWARM_OPERATORS too.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: loadswarm
      data:
        LOADSWARM_ALLOW_SCRIPTS: "true"
