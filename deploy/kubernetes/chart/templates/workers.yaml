apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-worker
  labels: {{ include "skein.workerLabels" . }}
spec:
  replicas: {{ .Values.workers.replicas }}
  selector:
    matchLabels: {{ include "skein.workerLabels" . }}
  template:
    metadata:
      labels: {{ include "skein.workerLabels" . }}
    spec:
      {{- include "skein.pod" . | nindent 6 }}
      {{- include "skein.podOfRole" .Values.workers | nindent 6 }}
      containers:
        - name: node
          {{- include "skein.container" . | nindent 10 }}
          args:
            {{- include "skein.args" . | nindent 12 }}
            # A temporary node never votes, and is not reported as offline once its pod is gone.
            # Kubernetes would only restart a node that exits, so this is the longest time allowed.
            - --exit-when-idle=24d
            {{- range .Values.workers.args }}
            - {{ quote . }}
            {{- end }}
          resources: {{- toYaml .Values.workers.resources | nindent 12 }}
      volumes:
        - { name: data, emptyDir: {} }
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
