apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ include "skein.voterLabels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "skein.voterLabels" . }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ include "skein.voterLabels" . }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: 3
  podManagementPolicy: Parallel
  minReadySeconds: 30
  selector:
    matchLabels: {{ include "skein.voterLabels" . }}
  template:
    metadata:
      labels: {{ include "skein.voterLabels" . }}
    spec:
      {{- include "skein.pod" . | nindent 6 }}
      {{- include "skein.podOfRole" .Values.voters | nindent 6 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "skein.voterLabels" . }}
      containers:
        - name: node
          {{- include "skein.container" . | nindent 10 }}
          args:
            {{- include "skein.args" . | nindent 12 }}
            - --announce=$(POD_NAME).{{ .Release.Name }}-peers:9000
            - --http-allow-host={{ .Release.Name }}
            - --http-allow-host={{ .Release.Name }}.$(POD_NAMESPACE)
            - --http-allow-host={{ .Release.Name }}.$(POD_NAMESPACE).svc
            - --http-allow-host={{ .Release.Name }}.$(POD_NAMESPACE).svc.cluster.local
            {{- range .Values.voters.args }}
            - {{ quote . }}
            {{- end }}
          resources: {{- toYaml .Values.voters.resources | nindent 12 }}
      {{- with .Values.volumes }}
      volumes: {{- toYaml . | nindent 8 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.voters.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.voters.storage.size }} }
