{{- $api := .Values.api }}
{{- if and $api.ingress.enabled (not (and $api.enabled $api.hosts)) }}
{{- fail "api.ingress.enabled needs api.enabled and a name in api.hosts" }}
{{- end }}
{{- if $api.enabled }}
{{- if not (or $api.hosts (hasKey .Values.options "LOADSWARM_API_CERT")) }}
{{- fail "tokens need TLS: list the names of your ingress in api.hosts, or set LOADSWARM_API_CERT and LOADSWARM_API_KEY in options" }}
{{- end }}
{{- if and (ne $api.serviceType "ClusterIP") (not (hasKey .Values.options "LOADSWARM_API_CERT")) (not $api.ingress.enabled) }}
{{- fail "api.serviceType would expose the API without TLS: set LOADSWARM_API_CERT and LOADSWARM_API_KEY in options" }}
{{- end }}
{{- $service := include "loadswarm.read" (dict "root" . "file" "components/api/service.yaml") | fromYaml }}
{{- $_ := set $service.spec "type" $api.serviceType }}
{{ toYaml $service }}
{{- end }}
{{- if $api.ingress.enabled }}
{{- $ingress := include "loadswarm.read" (dict "root" . "file" "components/ingress/ingress.yaml") | fromYaml }}
{{- $_ := mergeOverwrite $ingress.metadata.annotations $api.ingress.annotations }}
{{- with $api.ingress.className }}{{ $_ := set $ingress.spec "ingressClassName" . }}{{ end }}
{{- $_ := set $ingress.spec "tls" (list (dict "hosts" $api.hosts "secretName" $api.ingress.tlsSecret)) }}
{{- $rules := list }}
{{- range $api.hosts }}{{ $rules = append $rules (dict "host" . "http" (index $ingress.spec.rules 0).http) }}{{ end }}
{{- $_ := set $ingress.spec "rules" $rules }}
---
{{ toYaml $ingress }}
{{- end }}
