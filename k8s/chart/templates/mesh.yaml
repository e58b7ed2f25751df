{{- $mesh := .Values.mesh | default dict }}
{{- $mode := $mesh.mode | default "closed" }}
{{- $isExposed := has $mode (list "pod" "node") }}
{{- if and $mesh.join (eq $mode "closed") }}{{ fail "mesh.join needs mesh.mode pod, node or outbound" }}{{ end }}
{{- if and (not $mesh.join) (eq $mode "outbound") }}{{ fail "mesh.mode outbound needs mesh.join" }}{{ end }}
{{- if and (or $mesh.from $mesh.advertise $mesh.serviceType) (not $isExposed) }}
{{- fail "mesh.from, mesh.advertise and mesh.serviceType need mesh.mode pod or node" }}
{{- end }}
{{- if and $mesh.from (not (include "loadswarm.hasPolicy" .)) }}{{ fail "mesh.from needs networkPolicy.enabled" }}{{ end }}
{{- if and $mesh.serviceAnnotations (not $mesh.serviceType) }}{{ fail "mesh.serviceAnnotations needs mesh.serviceType" }}{{ end }}
{{- if and (ne $mode "closed") (hasKey .Values.options "LOADSWARM_ADVERTISE") }}{{ fail "mesh.mode sets LOADSWARM_ADVERTISE, so use mesh.advertise" }}{{ end }}
{{- if and (ne $mode "closed") (include "loadswarm.hasPolicy" .) }}
{{- $policy := include "loadswarm.read" (dict "root" . "file" "components/mesh/network-policy.yaml") | fromYaml }}
{{- $from := list }}
{{- range $mesh.from }}{{ $from = append $from (dict "ipBlock" (dict "cidr" .)) }}{{ end }}
{{- with $from }}{{ $_ := set (first $policy.spec.ingress) "from" . }}{{ end }}
{{- if not $isExposed }}{{ $_ := unset $policy.spec "ingress" }}{{ end }}
{{ toYaml $policy }}
{{- end }}
{{- if $mesh.serviceType }}
{{- $service := include "loadswarm.read" (dict "root" . "file" "base/service.yaml") | fromYaml }}
{{- $_ := set $service.metadata "name" "loadswarm-mesh" }}
{{- include "loadswarm.annotate" (dict "metadata" $service.metadata "annotations" $mesh.serviceAnnotations) }}
{{- /* AKS Automatic refuses a Service that repeats the selector of another. */}}
{{- $_ := set $service.spec.selector "app.kubernetes.io/part-of" "loadswarm" }}
{{- /* The policy Local keeps the source address, which mesh.from is compared with. */}}
{{- $_ := set $service "spec" (dict "type" $mesh.serviceType "externalTrafficPolicy" "Local" "selector" $service.spec.selector "ports" (list (first $service.spec.ports))) }}
---
{{ toYaml $service }}
{{- end }}
