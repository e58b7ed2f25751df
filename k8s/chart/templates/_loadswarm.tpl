{{/* manifests.json has the objects of the Kustomize folders, and the chart applies its values to them. */}}

{{/* Renders one object of a file as it is written, the first by default. It takes {root, file} and optionally {index}. */}}
{{- define "loadswarm.source" -}}
{{- $objects := get (.root.Files.Get "manifests.json" | fromJson) .file | required (printf "manifests.json lacks %s" .file) -}}
{{- index $objects (.index | default 0) | toYaml -}}
{{- end -}}

{{/* Adds labels to an object's metadata. It takes {metadata, labels, value}, where value names them in an error. */}}
{{- define "loadswarm.label" -}}
{{- range $name, $text := .labels -}}
{{- if hasKey ($.metadata.labels | default dict) $name }}{{ fail (printf "%s cannot set %s, because the chart sets that label itself" $.value $name) }}{{ end -}}
{{- $_ := set $.metadata "labels" (set ($.metadata.labels | default dict) $name $text) -}}
{{- end -}}
{{- end -}}

{{/* Adds annotations to an object's metadata. It takes {metadata, annotations}. */}}
{{- define "loadswarm.annotate" -}}
{{- with .annotations }}{{ $_ := set $.metadata "annotations" (mergeOverwrite ($.metadata.annotations | default dict) .) }}{{ end -}}
{{- end -}}

{{/* Adds the common labels and annotations to an object's metadata. It takes {root, metadata}. */}}
{{- define "loadswarm.common" -}}
{{- include "loadswarm.label" (dict "metadata" .metadata "labels" .root.Values.commonLabels "value" "commonLabels") -}}
{{- include "loadswarm.annotate" (dict "metadata" .metadata "annotations" .root.Values.commonAnnotations) -}}
{{- end -}}

{{/* Renders an object as a part of the release. It takes the same as loadswarm.source. */}}
{{- define "loadswarm.read" -}}
{{- $object := include "loadswarm.source" . | fromYaml -}}
{{- if ne $object.kind "PriorityClass" }}{{ $_ := set $object.metadata "namespace" .root.Release.Namespace }}{{ end -}}
{{- include "loadswarm.common" (dict "root" .root "metadata" $object.metadata) -}}
{{- toYaml $object -}}
{{- end -}}

{{- define "loadswarm.image" -}}
{{- $image := .Values.image -}}
{{- $chosen := "" -}}
{{- range $name := list "locust" "jmeter" "browser" -}}
{{- $own := get $.Values $name | default dict -}}
{{- if $own.enabled -}}
{{- if and $chosen (ne $image.repository $own.repository) }}{{ fail (printf "%s and %s need one image that has both, so give them the same repository" $chosen $name) }}{{ end -}}
{{- $image = $own -}}
{{- $chosen = $name -}}
{{- end -}}
{{- end -}}
{{- if and .Values.image.digest (not $image.digest) }}{{ fail (printf "image.digest is not that of the image for %s, so set %s.digest" $chosen $chosen) }}{{ end -}}
{{- printf "%s:%s" $image.repository (.Values.image.tag | default .Chart.AppVersion) -}}
{{- with $image.digest }}@{{ . }}{{ end -}}
{{- end -}}

{{/* Renders nothing if policies are turned off. An upgrade with --reuse-values may lack the value. */}}
{{- define "loadswarm.hasPolicy" -}}
{{- if ne (toString (.Values.networkPolicy).enabled) "false" }}true{{ end -}}
{{- end -}}

{{/* Adds what a component's pod.yaml has to a pod, with another name for its Secret. It takes {root, spec, component, secret}. */}}
{{- define "loadswarm.patch" -}}
{{- $patch := (include "loadswarm.source" (dict "root" .root "file" (printf "components/%s/pod.yaml" .component)) | fromYaml).spec.template.spec -}}
{{- $_ := set (index $patch.volumes 0).secret "secretName" .secret -}}
{{- $_ := set .spec "volumes" (concat .spec.volumes $patch.volumes) -}}
{{- $agent := index .spec.containers 0 -}}
{{- $more := index $patch.containers 0 -}}
{{- $_ := set $agent "volumeMounts" (concat $agent.volumeMounts $more.volumeMounts) -}}
{{- with $more.ports }}{{ $_ := set $agent "ports" (concat $agent.ports .) }}{{ end -}}
{{- with $more.readinessProbe }}{{ $_ := mergeOverwrite $agent.readinessProbe . }}{{ end -}}
{{- range $new := $more.env -}}
{{- range $agent.env }}{{ if eq .name $new.name }}{{ $_ := set . "value" $new.value }}{{ end }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Removes from a pod the ids that podSecurityContext lacks. An upgrade with --reuse-values may lack the value. It takes {values, spec}. */}}
{{- define "loadswarm.userIds" -}}
{{- if kindIs "map" .values.podSecurityContext -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if kindIs "invalid" (index $.values.podSecurityContext .) }}{{ $_ := unset $.spec.securityContext . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Applies the values zone and mesh to the agent's container. It takes {values, agent}. */}}
{{- define "loadswarm.site" -}}
{{- $mode := (.values.mesh).mode | default "closed" -}}
{{- $env := list -}}
{{- /* The node's zone would override the one in the ConfigMap. */ -}}
{{- range .agent.env }}{{ if not (and $.values.zone (eq .name "LOADSWARM_ZONE")) }}{{ $env = append $env . }}{{ end }}{{ end -}}
{{- if eq $mode "node" -}}
{{- $env = append $env (dict "name" "HOST_IP" "valueFrom" (dict "fieldRef" (dict "fieldPath" "status.hostIP"))) -}}
{{- range .agent.ports }}{{ if eq .name "mesh" }}{{ $_ := set . "hostPort" .containerPort }}{{ end }}{{ end -}}
{{- end -}}
{{- with get (dict "pod" "[$(POD_IP)]:7400" "node" "[$(HOST_IP)]:7400" "outbound" "none") $mode -}}
{{- $env = append $env (dict "name" "LOADSWARM_ADVERTISE" "value" ($.values.mesh.advertise | default .)) -}}
{{- end -}}
{{- $_ := set .agent "env" $env -}}
{{- end -}}

{{/* Renders a DaemonSet or Deployment of agents. It takes {root, file} and optionally {replicas}. */}}
{{- define "loadswarm.agents" -}}
{{- $values := .root.Values -}}
{{- $pod := include "loadswarm.source" (dict "root" .root "file" "components/pod/pod.yaml") | fromYaml -}}
{{- $object := mergeOverwrite (include "loadswarm.read" . | fromYaml) (dict "spec" $pod.spec) -}}
{{- $spec := $object.spec.template.spec -}}
{{- $agent := index $spec.containers 0 -}}
{{- $_ := set $agent "image" (include "loadswarm.image" .root) -}}
{{- $_ := set $agent "imagePullPolicy" $values.image.pullPolicy -}}
{{- $usualMemory := le (int $values.resources.cpu) 2 | ternary "1Gi" (printf "%dMi" (add 768 (mul 128 $values.resources.cpu))) -}}
{{- if ($values.browser).enabled }}{{ $usualMemory = printf "%dMi" (add 768 (mul 128 (max 2 $values.resources.cpu)) 512 (mul 256 $values.resources.cpu)) }}{{ end -}}
{{- $resources := dict "cpu" (toString $values.resources.cpu) "memory" ($values.resources.memory | default $usualMemory) -}}
{{- if and (hasSuffix "Mi" $resources.memory) (lt (trimSuffix "Mi" $resources.memory | atoi) 128) -}}
{{- fail (printf "resources.memory is %s, but an agent needs at least 128Mi; leave it empty to get %s" $resources.memory $usualMemory) -}}
{{- end -}}
{{- $_ := set $agent "resources" (dict "requests" $resources "limits" $resources) -}}
{{- range $agent.env -}}
{{- if eq .name "LOADSWARM_JOIN_DNS" -}}
{{- $_ := set . "value" (.value | replace ".cluster.local." (printf ".%s." $values.clusterDomain)) -}}
{{- end -}}
{{- end -}}
{{- $_ := set (index $spec.volumes 0).secret "secretName" $values.swarmKey.secret -}}
{{- $_ := set (index $spec.volumes 1).secret "secretName" $values.secrets -}}
{{- range $spec.volumes -}}
{{- if and (eq .name "state") $values.history.claim -}}
{{- $_ := set (unset . "emptyDir") "persistentVolumeClaim" (dict "claimName" $values.history.claim) -}}
{{- end -}}
{{- end -}}
{{- if $values.runSecrets -}}
{{- include "loadswarm.patch" (dict "root" .root "spec" $spec "component" "secrets" "secret" $values.runSecrets) -}}
{{- end -}}
{{- if $values.api.enabled -}}
{{- include "loadswarm.patch" (dict "root" .root "spec" $spec "component" "api" "secret" $values.api.tokenSecret) -}}
{{- end -}}
{{- include "loadswarm.site" (dict "values" $values "agent" $agent) -}}
{{- $metadata := $object.spec.template.metadata -}}
{{- include "loadswarm.label" (dict "metadata" $metadata "labels" (merge (dict) ($values.podLabels | default dict) ($values.commonLabels | default dict)) "value" "podLabels") -}}
{{- include "loadswarm.annotate" (dict "metadata" $metadata "annotations" $values.podAnnotations) -}}
{{- /* Agents read their options and their plan only when they start, so a change of those must replace the pods. */ -}}
{{- $_ := set $metadata.annotations "loadswarm.io/checksum" (print (include "loadswarm.options" .root) (include "loadswarm.plan" .root) | sha256sum) -}}
{{- range $new := $values.env -}}
{{- range $agent.env }}{{ if eq .name $new.name }}{{ fail (printf "env cannot set %s, because every pod sets it itself" .name) }}{{ end }}{{ end -}}
{{- end -}}
{{- with $values.env }}{{ $_ := set $agent "env" (concat $agent.env .) }}{{ end -}}
{{- with $values.envFrom }}{{ $_ := set $agent "envFrom" (concat $agent.envFrom .) }}{{ end -}}
{{- with $values.extraVolumeMounts }}{{ $_ := set $agent "volumeMounts" (concat $agent.volumeMounts .) }}{{ end -}}
{{- with $values.extraVolumes }}{{ $_ := set $spec "volumes" (concat $spec.volumes .) }}{{ end -}}
{{- with $values.imagePullSecrets }}{{ $_ := set $spec "imagePullSecrets" . }}{{ end -}}
{{- with $values.affinity }}{{ $_ := set $spec "affinity" . }}{{ end -}}
{{- range $name, $value := $values.podSecurityContext }}{{ $_ := set $spec.securityContext $name $value }}{{ end -}}
{{- include "loadswarm.userIds" (dict "values" $values "spec" $spec) -}}
{{- $_ := set $spec "tolerations" $values.agents.tolerations -}}
{{- with $values.agents.nodeSelector -}}
{{- $_ := set $spec "nodeSelector" . -}}
{{- end -}}
{{- if and $values.priorityClass $values.priorityClassName }}{{ fail "set either priorityClass or priorityClassName" }}{{ end -}}
{{- with ternary "loadswarm" $values.priorityClassName $values.priorityClass }}{{ $_ := set $spec "priorityClassName" . }}{{ end -}}
{{- if hasKey . "replicas" -}}
{{- $_ := set $object.spec "replicas" .replicas -}}
{{- end -}}
{{- toYaml $object -}}
{{- end -}}
