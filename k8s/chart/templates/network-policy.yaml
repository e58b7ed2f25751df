{{- if include "loadswarm.hasPolicy" . }}
{{- $values := .Values.networkPolicy | default dict }}
{{- $policy := include "loadswarm.read" (dict "root" . "file" "base/network-policy.yaml") | fromYaml }}
{{- with $values.egress }}{{ $_ := set $policy.spec "egress" (concat (slice $policy.spec.egress 0 2) . (slice $policy.spec.egress 3)) }}{{ end }}
{{- with $values.extraIngress }}{{ $_ := set $policy.spec "ingress" (concat $policy.spec.ingress .) }}{{ end }}
{{ toYaml $policy }}
{{- if not $values.egress }}
---
{{ include "loadswarm.read" (dict "root" . "file" "base/network-policy-ipv6.yaml") }}
{{- end }}
{{- if .Values.api.enabled }}
{{- $api := include "loadswarm.read" (dict "root" . "file" "components/api/network-policy.yaml") | fromYaml }}
{{- with $values.apiFrom }}{{ $_ := set (first $api.spec.ingress) "from" . }}{{ end }}
---
{{ toYaml $api }}
{{- end }}
{{- if $values.eksPodIdentity }}
---
{{ include "loadswarm.read" (dict "root" . "file" "components/eks-pod-identity/network-policy.yaml") }}
{{- end }}
{{- end }}
