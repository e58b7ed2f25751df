# Install one release per namespace, because agents find each other by the name of the Service in it.

image:
  repository: loadswarm
  # An empty tag means the chart's own version.
  tag: ""
  # This pins the image, as sha256:HEX.
  digest: ""
  pullPolicy: IfNotPresent

# These Secrets log in to the registry, as in [{ name: registry-login }].
imagePullSecrets: []

agents:
  # The mode "daemonset" runs one agent on each selected node, beside the Deployment loadswarm-extra, which you scale by
  # hand. The mode "deployment" runs only a Deployment.
  mode: daemonset
  # This is the size of the Deployment in "deployment" mode. An upgrade resets it to this value.
  replicas: 3
  # This is the size of loadswarm-extra. An upgrade resets it to this value.
  extraReplicas: 0
  # Agents run on nodes with these labels. If this is empty, the DaemonSet selects loadswarm.io/pool=true and
  # Deployments may use any node.
  nodeSelector: {}
  tolerations:
    - key: loadswarm.io/pool
      operator: Exists

# These are both the requests and the limits of every agent. Use whole cores, since there is one load thread per core.
resources:
  cpu: 2
  # If this is empty, it is 1Gi for two cores, and 128Mi more for each further one. Less than 128Mi is refused.
  memory: ""

# This Secret must exist and hold swarm.key, which `loadswarm keygen` creates.
swarmKey:
  secret: loadswarm-swarm-key

# Agents run only plans signed by these public keys from `loadswarm keygen --operator`. If the list is empty, anyone who
# may forward a port to an agent can run plans.
operators: []

# Plans may load these addresses, CIDR blocks and host names. The default allows only the pod itself.
allowTargets: ["127.0.0.1"]

# These ceilings bound each run in the whole swarm: its iterations per second, its VUs, and its length, such as 2h.
allowRate: null
allowVus: null
allowDuration: null

# All agents are in this zone. If it is empty, each has the zone of its node, from Kubernetes 1.35 on.
zone: ""

# With this, the agents form one swarm with those of other sites, which need the same swarm key and operators.
mesh:
  # With "pod" or "node", other sites dial port 7400 of an agent's pod or node. With "outbound", the agents only dial out.
  # The host port of "node" allows one agent on a node, and needs the Pod Security level privileged.
  mode: closed
  # These are agents of other sites, or load balancers in front of them, as HOST:PORT.
  join: []
  # Only these CIDR blocks may connect. Include the cluster's own nodes. If the list is empty, all may.
  from: []
  # This replaces the address of the pod or node, and must lead to one agent: $(LOADSWARM_NODE).example.com:7400
  advertise: ""
  # With LoadBalancer or NodePort, the Service loadswarm-mesh gives other sites a lasting address to join.
  serviceType: ""
  serviceAnnotations: {}

logLevel: info

remoteWrite:
  # Agents push metrics to this URL. If it is empty, they push nothing.
  url: ""

grafana:
  # If the agents push metrics, each run links to this Grafana. Give the address at which users open it.
  url: ""

target:
  # POST /tests sends its load to this URL.
  url: ""

# Set further agent options here as LOADSWARM_<OPTION>. Options that every pod sets itself are refused.
options: {}

# The keys of this optional Secret become files in /etc/loadswarm/secrets, for options such as
# LOADSWARM_REMOTE_WRITE_TOKEN_FILE: /etc/loadswarm/secrets/token.
secrets: loadswarm-secrets

# A Job publishes "plan" or "script" once, during `helm install`. It needs "operators", "api" with the host
# loadswarm-api, and the Secret loadswarm-operator with the keys token and operator.key.
# With false, the agents publish the test unsigned, and every new swarm repeats it, as when a node pool comes back. A test
# that was stopped is repeated too, unless history.claim has kept its run.
publishOnce: true

# This YAML plan starts as soon as its start.minAgents agents have joined.
plan: ""

# In place of a plan, this k6 script is published: --set-file script.source=test.js
script:
  source: ""
  # The name ends in .ts for TypeScript.
  name: script.js
  # Set this to more than half of the agents.
  minAgents: 2
  # The script finds these values in __ENV. Credentials are refused here: put them into "runSecrets", for k6/secrets.
  env: {}

# These text files lie beside the plan or the script, by name: its modules, its data and its bodies.
files: {}

# With this, agents have Python and run the locustfiles that operators have signed. A "plan" with the key locust needs no
# signature, and its locustfile is one of "files".
locust:
  enabled: false
  # This replaces image.repository. It is the Dockerfile's target "locust", or an image that adds your packages to it.
  repository: loadswarm-locust
  digest: ""
  python: /opt/locust/bin/python

# With this, agents have Java and run the JMeter plans that operators have signed. A JVM needs about 2Gi of resources.memory.
jmeter:
  enabled: false
  # This replaces image.repository. It is the Dockerfile's target "jmeter", or an image that adds your plug-ins to it.
  repository: loadswarm-jmeter
  digest: ""
  home: /opt/jmeter

# With this, agents have Chromium and run the scripts with k6/browser that operators have signed. The usual memory then
# grows by 512Mi, and by 256Mi for each core.
browser:
  enabled: false
  # This replaces image.repository. It is the Dockerfile's target "browser", or an image that adds your fonts to it.
  repository: loadswarm-browser
  digest: ""
  path: /usr/bin/chromium

# With this, agents run the k6 scripts that operators have signed.
allowScripts: false

# Plans and scripts can read the keys of the Secret with this name. It must not be the one in "secrets".
runSecrets: ""

# Finished runs are stored in the pods, and are lost if all pods that hold one are deleted at once. To keep them even
# then, name an existing PersistentVolumeClaim with the access mode ReadWriteMany.
history:
  claim: ""

# With this, the API is open to those who have a token, behind the Service loadswarm-api.
api:
  enabled: false
  # This Secret must exist and hold the key "tokens", with lines of the form NAME TOKEN or NAME TOKEN read-only.
  tokenSecret: loadswarm-api-tokens
  # An ingress or gateway that terminates TLS reaches the API under these names. Without one, put a certificate into the
  # Secret in "secrets", and set LOADSWARM_API_CERT and LOADSWARM_API_KEY in "options".
  hosts: []
  serviceType: ClusterIP
  ingress:
    enabled: false
    # An empty name means the cluster's default class.
    className: ""
    # This Secret holds the certificate for the names in "hosts".
    tlsSecret: loadswarm-api-tls
    annotations: {}

# This is the domain of the cluster's DNS names.
clusterDomain: cluster.local

# Every object gets these, and the agents' pods get the labels too.
commonLabels: {}
commonAnnotations: {}

# Every agent's pod gets these. For example, the label sidecar.istio.io/inject: "false" keeps Istio's sidecar out.
podLabels: {}
podAnnotations: {}

# These fields are set in the security context of every agent's pod. OpenShift chooses the ids itself, so set each of
# the three to null there.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532

# These are added to every agent's pod, in Kubernetes' own form. A change within a Secret restarts no pod.
affinity: {}
env: []
envFrom: []
extraVolumes: []
extraVolumeMounts: []

networkPolicy:
  enabled: true
  # These egress rules replace the one that allows all but link-local addresses. Agents still reach each other and DNS.
  egress: []
  # These ingress rules are added, for example for agents in another namespace.
  extraIngress: []
  # Only these peers may reach the API that api.enabled opens. If the list is empty, all may.
  apiFrom: []
  # This opens the link-local endpoint from which EKS Pod Identity serves credentials.
  eksPodIdentity: false

serviceAccount:
  annotations: {}

# This lets Google Cloud's managed Prometheus scrape every agent.
podMonitoring: false

# This lets the Prometheus operator scrape every agent, or Azure's managed Prometheus if the cluster has only that.
podMonitor: false

# This gives the Prometheus operator alert rules for the swarm. If it selects rules by a label, put that into commonLabels.
alerts: false

# With this, agents are scheduled before ordinary pods and are not evicted for them.
priorityClass: false
# In place of that, this names a PriorityClass that exists.
priorityClassName: ""

# The demo target counts hits in its own Redis, or in the one given here.
demo:
  enabled: false
  redisHost: ""
