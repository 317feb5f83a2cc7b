{{/*
What voters and workers have in common. The plain manifest, deploy/kubernetes/skein.yaml, gives the
reason for each setting.
*/}}

{{/* A release named `skein` has the same labels as the plain manifest. */}}
{{- define "skein.voterLabels" -}}
{ app.kubernetes.io/name: {{ quote .Release.Name }} }
{{- end }}

{{/* The services and the disruption budget must not select workers. */}}
{{- define "skein.workerLabels" -}}
{ app.kubernetes.io/name: {{ .Release.Name }}-worker }
{{- end }}

{{- define "skein.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
shareProcessNamespace: true
securityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* This takes the values of `voters` or `workers`. */}}
{{- define "skein.podOfRole" -}}
terminationGracePeriodSeconds: {{ .terminationGracePeriodSeconds }}
{{- with .nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "skein.args" -}}
- up
- --name=$(POD_NAME)
- --no-mdns
{{- range until 3 }}
- --bootstrap={{ $.Release.Name }}-{{ . }}.{{ $.Release.Name }}-peers:9000
{{- end }}
- --p2p-port=9000
- --http-host=0.0.0.0
- --http-port=8080
{{- end }}

{{- define "skein.container" -}}
{{- $secret := .Values.secretName | default .Release.Name | quote -}}
image: {{ required "No image is set. Build and push Skein's image, and pass --set image=NAME:TAG." .Values.image | quote }}
env:
  - name: POD_NAME
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
  - name: POD_NAMESPACE
    valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
  - { name: SKEIN_DATA_DIR, value: /data/node }
  - name: SKEIN_KEY
    valueFrom: { secretKeyRef: { name: {{ $secret }}, key: cluster-key } }
  - name: SKEIN_HTTP_TOKEN
    valueFrom: { secretKeyRef: { name: {{ $secret }}, key: http-token } }
  {{- with .Values.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
ports:
  - { name: p2p, containerPort: 9000 }
  - { name: http, containerPort: 8080 }
startupProbe: {{- toYaml .Values.startupProbe | nindent 2 }}
livenessProbe: {{- toYaml .Values.livenessProbe | nindent 2 }}
readinessProbe: {{- toYaml .Values.readinessProbe | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }
volumeMounts:
  - { name: data, mountPath: /data }
  {{- with .Values.volumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
