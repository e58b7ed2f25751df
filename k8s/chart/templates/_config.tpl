{{/* Renders the data of the ConfigMap loadswarm. */}}
{{- define "loadswarm.options" -}}
{{- $data := (include "loadswarm.source" (dict "root" . "file" "base/config.yaml") | fromYaml).data }}
{{- $_ := set $data "LOADSWARM_ALLOW_TARGET" (join "," .Values.allowTargets) }}
{{- with .Values.allowRate }}{{ $_ := set $data "LOADSWARM_ALLOW_RATE" (toJson .) }}{{ end }}
{{- with .Values.allowVus }}{{ $_ := set $data "LOADSWARM_ALLOW_VUS" (toJson .) }}{{ end }}
{{- with .Values.allowDuration }}{{ $_ := set $data "LOADSWARM_ALLOW_DURATION" . }}{{ end }}
{{- with .Values.operators }}{{ $_ := set $data "LOADSWARM_OPERATORS" (join "," .) }}{{ end }}
{{- $_ := set $data "LOADSWARM_LOG_LEVEL" .Values.logLevel }}
{{- with .Values.remoteWrite.url }}{{ $_ := set $data "LOADSWARM_REMOTE_WRITE_URL" . }}{{ end }}
{{- with (.Values.grafana).url }}{{ $_ := set $data "LOADSWARM_GRAFANA_URL" . }}{{ end }}
{{- with .Values.zone }}{{ $_ := set $data "LOADSWARM_ZONE" . }}{{ end }}
{{- with (.Values.mesh).join }}{{ $_ := set $data "LOADSWARM_JOIN" (join "," .) }}{{ end }}
{{- with .Values.target.url }}{{ $_ := set $data "LOADSWARM_TARGET_URL" . }}{{ end }}
{{- if and (or .Values.plan .Values.script.source) (not .Values.publishOnce) }}{{ $_ := set $data "LOADSWARM_PUBLISH" (include "loadswarm.planFile" .) }}{{ end }}
{{- if or .Values.allowScripts .Values.script.source (.Values.locust).enabled (.Values.jmeter).enabled (.Values.browser).enabled }}{{ $_ := set $data "LOADSWARM_ALLOW_SCRIPTS" "true" }}{{ end }}
{{- if (.Values.locust).enabled }}{{ $_ := set $data "LOADSWARM_PYTHON" .Values.locust.python }}{{ end }}
{{- if (.Values.jmeter).enabled }}{{ $_ := set $data "LOADSWARM_JMETER" .Values.jmeter.home }}{{ end }}
{{- if (.Values.browser).enabled }}{{ $_ := set $data "LOADSWARM_BROWSER" .Values.browser.path }}{{ end }}
{{- if .Values.script.source }}
{{- $_ := set $data "LOADSWARM_MIN_AGENTS" (toString .Values.script.minAgents) }}
{{- $lines := list }}
{{- range $name, $value := .Values.script.env }}{{ $lines = append $lines (printf "%s=%s" $name $value) }}{{ end }}
{{- with $lines }}{{ $_ := set $data "LOADSWARM_ENV" (join "\n" .) }}{{ end }}
{{- end }}
{{- if has .Values.runSecrets (list .Values.secrets .Values.swarmKey.secret .Values.api.tokenSecret) }}
{{- fail "runSecrets needs a Secret of its own, or plans could read the agents' credentials" }}
{{- end }}
{{- if .Values.runSecrets }}{{ $_ := set $data "LOADSWARM_SECRETS_DIR" "/etc/loadswarm/run-secrets" }}{{ end }}
{{- if .Values.api.enabled }}
{{- $_ := set $data "LOADSWARM_API_TOKEN_FILE" "/etc/loadswarm/api-tokens/tokens" }}
{{- with .Values.api.hosts }}{{ $_ := set $data "LOADSWARM_API_HOST" (join "," .) }}{{ end }}
{{- end }}
{{- $_ := mergeOverwrite $data .Values.options }}
{{- range get $data "LOADSWARM_ENV" | toString | splitList "\n" | compact }}{{ include "loadswarm.refuseCredential" . }}{{ end }}
{{- toYaml $data -}}
{{- end -}}

{{/* Fails if NAME=VALUE is a credential, because many people can read a ConfigMap and a Job's arguments. */}}
{{- define "loadswarm.refuseCredential" -}}
{{- $name := regexFind "^[^=]*" . }}
{{- $value := trimPrefix (print $name "=") . }}
{{- $isNamed := regexMatch "(?i)(token|secret|pass(word|wd|phrase)|authorization|(api|app|access|auth|client|license|private|secret|subscription)_?key|(^|_)(pass|pw|pwd))[0-9]*$" $name }}
{{- $isSwitch := regexMatch "(?i)^(true|false|on|off|yes|no|none|[0-9]{0,3})$" $value }}
{{- $mayBeNamed := regexMatch "(?i)secret|password|(key|auth|session|cookie|credentials?|jwt)$" $name }}
{{- $looksRandom := regexMatch "[A-Za-z0-9+]{20}|[0-9][A-Za-z]+[0-9]+[A-Za-z]" $value }}
{{- if or (and $isNamed (not $isSwitch)) (and $mayBeNamed $looksRandom) (regexMatch "://[^/:@]*:[^/@]+@" $value) }}
{{- fail (printf "the ConfigMap would show the credential %s of script.env. Put it into a Secret: kubectl -n NAMESPACE create secret generic loadswarm-run-secrets --from-literal=%s=VALUE. Then set runSecrets=loadswarm-run-secrets, and let the script read it from k6/secrets: await secrets.get(%q)" $name $name $name) }}
{{- end }}
{{- end -}}

{{- define "loadswarm.planFile" -}}
/etc/loadswarm/plan/{{ empty .Values.plan | ternary .Values.script.name "plan.yaml" }}
{{- end -}}

{{/* Renders the data of the ConfigMap loadswarm-plan, or nothing if the release has no test. */}}
{{- define "loadswarm.plan" -}}
{{- if and .Values.plan .Values.script.source }}{{ fail "set either plan or script.source, because agents publish one of them" }}{{ end }}
{{- if .Values.plan }}
plan.yaml: {{ .Values.plan | quote }}
{{- else if .Values.script.source }}
{{ .Values.script.name | quote }}: {{ .Values.script.source | quote }}
{{- end }}
{{- if or .Values.plan .Values.script.source }}
{{- range $name, $text := .Values.files }}
{{ $name | quote }}: {{ $text | quote }}
{{- end }}
{{- end }}
{{- end -}}
