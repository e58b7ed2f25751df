{{- if .Values.demo.enabled }}
{{- $files := ternary (list "target") (list "target" "redis") (ne .Values.demo.redisHost "") }}
{{- range $name := $files }}
{{- $file := printf "overlays/dev/%s.yaml" $name }}
{{- range $index, $_ := get ($.Files.Get "manifests.json" | fromJson) $file }}
{{- $object := include "loadswarm.read" (dict "root" $ "file" $file "index" $index) | fromYaml }}
{{- if eq $object.kind "Deployment" }}{{ include "loadswarm.userIds" (dict "values" $.Values "spec" $object.spec.template.spec) }}{{ end }}
{{- if and (eq $name "target") (eq $object.kind "Deployment") }}
{{- $target := index $object.spec.template.spec.containers 0 }}
{{- $_ := set $target "image" (include "loadswarm.image" $) }}
{{- $_ := set $target "imagePullPolicy" $.Values.image.pullPolicy }}
{{- with $.Values.imagePullSecrets }}{{ $_ := set $object.spec.template.spec "imagePullSecrets" . }}{{ end }}
{{- with $.Values.demo.redisHost }}{{ $_ := set (index $target.env 0) "value" . }}{{ end }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
{{- end }}
