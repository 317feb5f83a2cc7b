apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{ include "skein.voterLabels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "skein.voterLabels" . }}
  ports:
    - { name: p2p, port: 9000, targetPort: p2p }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ quote .Release.Name }}
  labels: {{ include "skein.voterLabels" . }}
spec:
  selector: {{ include "skein.voterLabels" . }}
  sessionAffinity: ClientIP
  ports:
    - { name: http, port: 8080, targetPort: http }
