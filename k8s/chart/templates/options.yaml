{{- with include "loadswarm.plan" . }}
{{- $metadata := dict "name" "loadswarm-plan" "namespace" $.Release.Namespace }}
{{- include "loadswarm.common" (dict "root" $ "metadata" $metadata) }}
apiVersion: v1
kind: ConfigMap
metadata: {{ toJson $metadata }}
data: {{- . | nindent 2 }}
{{- end }}
{{- if .Values.podMonitor }}
{{- $monitor := include "loadswarm.read" (dict "root" . "file" "components/pod-monitor/pod-monitor.yaml") | fromYaml }}
{{- /* Azure's managed Prometheus has the same kind in a group of its own. */}}
{{- $azure := "azmonitoring.coreos.com/v1" }}
{{- if and (.Capabilities.APIVersions.Has $azure) (not (.Capabilities.APIVersions.Has $monitor.apiVersion)) }}
{{- $_ := set $monitor "apiVersion" $azure }}
{{- end }}
---
{{ toYaml $monitor }}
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
