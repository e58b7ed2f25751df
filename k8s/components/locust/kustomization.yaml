# This publishes locustfile.py once, as soon as LOADSWARM_MIN_AGENTS agents have joined. It needs no signature. Copy the
# folder, put your locustfile in it, and list the modules and files that it reads. Without LOADSWARM_PUBLISH, the agents
# wait for `loadswarm locust --to`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
# This image is the Dockerfile's target "locust", or one that adds your packages to it. Put your registry before
# newName, because an entry for loadswarm in your own kustomization.yaml no longer matches after this one.
images:
  - name: loadswarm
    newName: loadswarm-locust
configMapGenerator:
  - name: loadswarm-plan
    namespace: loadswarm
    files:
      - plan.yaml
      - locustfile.py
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
        LOADSWARM_PYTHON: /opt/locust/bin/python
        LOADSWARM_PUBLISH: /etc/loadswarm/plan/plan.yaml
        # Set this to more than half of the agents, so that two sides of a partition cannot both start the run.
        LOADSWARM_MIN_AGENTS: "2"
