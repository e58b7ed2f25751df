{{- $account := include "loadswarm.read" (dict "root" . "file" "base/service-account.yaml") | fromYaml }}
{{- include "loadswarm.annotate" (dict "metadata" $account.metadata "annotations" (.Values.serviceAccount).annotations) }}
{{- /* The pods of `loadswarm job` get the pull secrets from this account. */}}
{{- with .Values.imagePullSecrets }}{{ $_ := set $account "imagePullSecrets" . }}{{ end }}
{{ toYaml $account }}
---
{{ include "loadswarm.read" (dict "root" . "file" "base/service.yaml") }}
---
{{- $config := include "loadswarm.read" (dict "root" . "file" "base/config.yaml") | fromYaml }}
{{ set $config "data" (include "loadswarm.options" . | fromYaml) | toYaml }}
