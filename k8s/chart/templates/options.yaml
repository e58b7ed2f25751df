{{- with include "loadswarm.plan" . }}
{{- $metadata := dict "name" "loadswarm-plan" "namespace" $.Release.Namespace }}
{{- include "loadswarm.common" (dict "root" $ "metadata" $metadata) }}
apiVersion: v1
kind: ConfigMap
metadata: {{ toJson $metadata }}
data: {{- . | nindent 2 }}
{{- end }}
{{- if .Values.podMonitor }}
---
{{ include "loadswarm.read" (dict "root" . "file" "components/pod-monitor/pod-monitor.yaml") }}
{{- end }}
{{- if .Values.podMonitoring }}
---
{{ include "loadswarm.read" (dict "root" . "file" "components/pod-monitoring/pod-monitoring.yaml") }}
{{- end }}
{{- if .Values.alerts }}
---
{{ include "loadswarm.read" (dict "root" . "file" "components/alerts/rules.yaml") }}
{{- end }}
{{- if .Values.priorityClass }}
---
{{ include "loadswarm.read" (dict "root" . "file" "components/priority/priority-class.yaml") }}
{{- end }}
