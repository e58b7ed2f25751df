apiVersion: v2
name: loadswarm
description: A load-testing swarm with no orchestrator. The chart makes the same objects as kubectl apply -k k8s.
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.29.0-0"
