# Every new swarm publishes plan.yaml again, as soon as its start.minAgents agents have joined. Copy the folder and put
# your plan in it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: loadswarm-plan
    namespace: loadswarm
    files:
      - plan.yaml
    options:
      disableNameSuffixHash: true
patches:
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: loadswarm
      data:
        LOADSWARM_PUBLISH: /etc/loadswarm/plan/plan.yaml
