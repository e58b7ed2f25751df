# Every new swarm publishes script.js again, unsigned, as soon as LOADSWARM_MIN_AGENTS agents have joined. Copy the
# folder, put your script in it, and list the modules and files that the script reads.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configMapGenerator:
  - name: loadswarm-plan
    namespace: loadswarm
    files:
      - script.js
    options:
      disableNameSuffixHash: true
patches:
  - patch: |-
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: loadswarm
      data:
        LOADSWARM_ALLOW_SCRIPTS: "true"
        LOADSWARM_PUBLISH: /etc/loadswarm/plan/script.js
        # Set this to more than half of the agents, so that two sides of a partition cannot both start the script.
        LOADSWARM_MIN_AGENTS: "2"
        # The script finds these values in __ENV.
        LOADSWARM_ENV: |-
          TARGET=http://loadswarm-target.loadswarm.svc.cluster.local:8080
