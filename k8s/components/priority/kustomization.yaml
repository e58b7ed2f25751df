# With this, agents are scheduled before ordinary pods and are not evicted for them. They never evict other pods.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - priority-class.yaml
patches:
  - target:
      labelSelector: loadswarm.io/agent=true
      kind: DaemonSet|Deployment
    patch: |-
      apiVersion: apps/v1
      kind: any
      metadata:
        name: any
      spec:
        template:
          spec:
            priorityClassName: loadswarm
