# These are the options of every agent, as LOADSWARM_<OPTION>. Agents read them at start-up, so apply a change with:
# kubectl -n loadswarm rollout restart daemonset/loadswarm deployment/loadswarm-extra
apiVersion: v1
kind: ConfigMap
metadata:
  name: loadswarm
  labels:
    app.kubernetes.io/name: loadswarm
    app.kubernetes.io/part-of: loadswarm
data:
  # Set this to the addresses, CIDR blocks and host names that plans may load. The default allows only the pod itself.
  LOADSWARM_ALLOW_TARGET: "127.0.0.1"
  LOADSWARM_LOG_LEVEL: "info"
  # Set LOADSWARM_OPERATORS to the public keys from `loadswarm keygen --operator` to run signed plans only. Without it,
  # anyone who may forward a port to an agent can run plans.
