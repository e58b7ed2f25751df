{{- /* Helm runs this hook only when it installs the release, so no restart, upgrade or rollback repeats the test. */}}
{{- if and .Values.publishOnce (include "loadswarm.plan" .) }}
{{- if or (not (and .Values.operators .Values.api.enabled (has "loadswarm-api" .Values.api.hosts))) (hasKey .Values.options "LOADSWARM_API_CERT") }}
{{- fail "a Job publishes the test once, and needs operators, api.enabled, loadswarm-api in api.hosts, and no LOADSWARM_API_CERT (see Jobs in docs/kubernetes.md); with publishOnce=false the agents publish it instead, and every new swarm repeats it" }}
{{- end }}
{{- $pod := (include "loadswarm.agents" (dict "root" . "file" "overlays/deployment/deployment.yaml") | fromYaml).spec.template.spec }}
{{- $agent := first $pod.containers }}
{{- $labels := dict "app.kubernetes.io/name" "loadswarm-job" "app.kubernetes.io/part-of" "loadswarm" }}
{{- $hook := dict "helm.sh/hook" "post-install" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" "loadswarm-publish" "namespace" .Release.Namespace "labels" $labels "annotations" $hook }}
{{- include "loadswarm.common" (dict "root" . "metadata" $metadata) }}
{{- $args := list "publish" (include "loadswarm.planFile" .) }}
{{- /* These options of the agents shape a test that they publish themselves, so they must shape this one too. */}}
{{- $options := include "loadswarm.options" . | fromYaml }}
{{- range $flag := list "target" "target-url" "zones" "min-agents" "env" "python" "jmeter" "max-files-size" }}
{{- range get $options (printf "LOADSWARM_%s" ($flag | upper | replace "-" "_")) | splitList "\n" | compact }}
{{- /* Kubernetes would expand $(NAME) in an argument. */}}
{{- $args = append $args (printf "--%s=%s" $flag . | replace "$" "$$") }}
{{- end }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata: {{ toJson $metadata }}
spec:
  # This is below Helm's default timeout, so that no test starts after the installation has failed.
  activeDeadlineSeconds: 280
  # A pod that reaches no agent exits with 112. Its successor has the same key, and so cannot start a second run.
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: { containerName: publish, operator: NotIn, values: [112] }
  template:
    metadata:
      labels: {{ merge (dict) $labels (.Values.podLabels | default dict) | toJson }}
      annotations: {{ .Values.podAnnotations | default dict | toJson }}
    spec:
      {{- pick $pod "serviceAccountName" "automountServiceAccountToken" "enableServiceLinks" "tolerations" | toYaml | nindent 6 }}
      restartPolicy: Never
      # As PID 1, the command would ignore a SIGTERM while it loads the test.
      shareProcessNamespace: true
      securityContext: {{ omit $pod.securityContext "sysctls" | toJson }}
      containers:
        - name: publish
          {{- pick $agent "image" "imagePullPolicy" "securityContext" | toYaml | nindent 10 }}
          args:
            {{- toYaml $args | nindent 12 }}
            - --to=http://loadswarm-api:7480
            - --token-file=/etc/loadswarm/operator/token
            - --operator-key=/etc/loadswarm/operator/operator.key
            - --key=$(JOB_UID)
            - --own-run
            - --detach
          env:
            - name: JOB_UID
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']" } }
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { cpu: "1", memory: 1Gi }
          volumeMounts:
            - { name: operator, mountPath: /etc/loadswarm/operator, readOnly: true }
            - { name: plan, mountPath: /etc/loadswarm/plan, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: operator, secret: { secretName: loadswarm-operator, defaultMode: 288 } }
        - { name: plan, configMap: { name: loadswarm-plan } }
        - { name: tmp, emptyDir: {} }
{{- end }}
