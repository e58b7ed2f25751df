# The default overlay runs one agent on every node labelled loadswarm.io/pool=true, and has loadswarm-extra to scale by
# hand.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: loadswarm
resources:
  - ../../base
  - daemon-set.yaml
  - extra.yaml
  - extra-budget.yaml
components:
  - ../../components/pod
