{{/* The namespace of the controller and its Plans. Without `--namespace`, it is system-upgrade. */}}
{{- define "drover.namespace" -}}
{{ .Release.Namespace | eq "default" | ternary "system-upgrade" .Release.Namespace }}
{{- end }}

{{/*
Whether the chart creates the namespace. It does so only without `--namespace`, and not if the
namespace was created outside this release, because Helm would then refuse to install.
*/}}
{{- define "drover.createsNamespace" -}}
{{- $existing := lookup "v1" "Namespace" "" "system-upgrade" }}
{{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" "" $existing }}
{{- if and (eq .Release.Namespace "default") (or (not $existing) (eq $owner .Release.Name)) }}yes{{ end }}
{{- end }}

{{/* The default registry of Rancher or RKE2 is used only for an image that names no registry. */}}
{{- define "drover.image" -}}
{{- $registry := dig "cattle" "systemDefaultRegistry" "" .Values.global | default (dig "systemDefaultRegistry" "" .Values.global) }}
{{- with .Values.image }}
{{- if and $registry (not (regexMatch "^(localhost|[^/]*[.:][^/]*)/" .repository)) }}{{ $registry }}/{{ end }}
{{- .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end }}
{{- end }}
