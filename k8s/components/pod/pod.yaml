apiVersion: apps/v1
kind: any
metadata:
  name: any
spec:
  # The delay lets new pods join the swarm before a rollout removes the next ones.
  minReadySeconds: 10
  template:
    metadata:
      # Agents encrypt their own traffic and time their peers, so it bypasses Istio's sidecar if there is one.
      annotations:
        traffic.sidecar.istio.io/excludeInboundPorts: "7400"
        traffic.sidecar.istio.io/excludeOutboundPorts: "7400"
    spec:
      serviceAccountName: loadswarm
      automountServiceAccountToken: false
      # Service links would add LOADSWARM_* variables to the environment, which the agent would read as options.
      enableServiceLinks: false
      # After SIGTERM an agent needs up to 8 s to hand over its share and 5 s for iterations in flight, and then it
      # flushes its metrics.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
        # These safe sysctls raise the concurrent connections per target address from 28,232 to 64,512.
        sysctls:
          - name: net.ipv4.ip_local_port_range
            value: 1024 65535
          - name: net.ipv4.ip_local_reserved_ports
            value: 7400,7480,7481
      containers:
        - name: agent
          image: loadswarm:0.11.0
          imagePullPolicy: IfNotPresent
          args: [agent]
          envFrom:
            - configMapRef:
                name: loadswarm
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # An IPv6 address needs the brackets, and the agent also accepts them around an IPv4 address.
            - name: LOADSWARM_LISTEN
              value: "[$(POD_IP)]:7400"
            # The API listens on loopback only. kubectl port-forward reaches it there, so RBAC decides who may use it.
            - name: LOADSWARM_API
              value: 127.0.0.1:7480
            - name: LOADSWARM_HEALTH
              value: "[$(POD_IP)]:7481"
            # The trailing dot makes one DNS query instead of one for each search domain.
            - name: LOADSWARM_JOIN_DNS
              value: loadswarm.$(POD_NAMESPACE).svc.cluster.local.:7400
            - name: LOADSWARM_SWARM_KEY
              value: /etc/loadswarm/key/swarm.key
            - name: LOADSWARM_STATE_DIR
              value: /var/lib/loadswarm
            - name: LOADSWARM_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: LOADSWARM_NODE
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            # Kubernetes 1.35 and later copy this label from the node to the pod. In earlier versions it is empty unless
            # you set it.
            - name: LOADSWARM_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: LOADSWARM_WORKERS
              valueFrom:
                resourceFieldRef:
                  containerName: agent
                  resource: limits.cpu
          ports:
            - name: mesh
              containerPort: 7400
            - name: health
              containerPort: 7481
          # Whole cores with equal requests and limits make the pod Guaranteed, so the static CPU manager gives it its
          # own cores. Add 128Mi of memory with each further core, or the agent may start fewer load threads.
          resources:
            requests:
              cpu: "2"
              memory: 1Gi
            limits:
              cpu: "2"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          # The main thread serves the probes. They depend neither on load nor on other agents, because a swarm that
          # loses its network must not lose its pods as well.
          startupProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 30
          livenessProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 3
          volumeMounts:
            - name: swarm-key
              mountPath: /etc/loadswarm/key
              readOnly: true
            - name: secrets
              mountPath: /etc/loadswarm/secrets
              readOnly: true
            - name: plan
              mountPath: /etc/loadswarm/plan
              readOnly: true
            - name: tmp
              mountPath: /tmp
            - name: packages
              mountPath: /var/tmp
            - name: state
              mountPath: /var/lib/loadswarm
      volumes:
        - name: swarm-key
          secret:
            secretName: loadswarm-swarm-key
            # This mode is 0440 in octal.
            defaultMode: 288
        # This volume holds the files that options name, such as
        # LOADSWARM_REMOTE_WRITE_TOKEN_FILE=/etc/loadswarm/secrets/token.
        - name: secrets
          secret:
            secretName: loadswarm-secrets
            optional: true
            # This mode is 0440 in octal.
            defaultMode: 288
        # This volume is empty unless components/plan is used.
        - name: plan
          configMap:
            name: loadswarm-plan
            optional: true
        # A locustfile or a JMeter plan gets its files, packages and plug-ins here. Only what is used counts as memory.
        - name: tmp
          emptyDir:
            medium: Memory
            sizeLimit: 512Mi
        # Compiled Python packages lie here, on the node's disk. The agent limits their size itself.
        - name: packages
          emptyDir: {}
        # This volume holds the history of runs, unless components/history replaces it. It has no sizeLimit, because the
        # kubelet would evict a pod that exceeds it. The agent keeps to LOADSWARM_HISTORY_SIZE instead.
        - name: state
          emptyDir: {}
