# A cluster of three nodes. It needs your image and a secret named `skein` with the entries
# `cluster-key` and `http-token`. See docs/cluster/kubernetes.md.

# Gives each pod a stable DNS name, by which the nodes find each other.
apiVersion: v1
kind: Service
metadata:
  name: skein-peers
  labels: { app.kubernetes.io/name: skein }
spec:
  clusterIP: None
  # A restarted pod must find the others before it has a quorum and becomes ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: skein }
  ports:
    - { name: p2p, port: 9000, targetPort: p2p }
---
# The HTTP API and web UI.
apiVersion: v1
kind: Service
metadata:
  name: skein
  labels: { app.kubernetes.io/name: skein }
spec:
  selector: { app.kubernetes.io/name: skein }
  # An upload and the run that uses it should reach the same node.
  sessionAffinity: ClientIP
  ports:
    - { name: http, port: 8080, targetPort: http }
---
# Evicting one pod at a time keeps the quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: skein
  labels: { app.kubernetes.io/name: skein }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: skein }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: skein
  labels: { app.kubernetes.io/name: skein }
spec:
  serviceName: skein-peers
  replicas: 3
  # After a full restart, no pod is ready until a majority runs, so they must start together.
  podManagementPolicy: Parallel
  # A restarted node needs a moment to get its vote back before an update stops the next one.
  minReadySeconds: 30
  selector:
    matchLabels: { app.kubernetes.io/name: skein }
  template:
    metadata:
      labels: { app.kubernetes.io/name: skein }
    spec:
      # The service `skein` would otherwise add variables such as SKEIN_PORT, which look like options.
      enableServiceLinks: false
      # Modules run inside the pod, and should not get access to the Kubernetes API.
      automountServiceAccountToken: false
      # The pause container then reaps the processes that modules leave behind.
      shareProcessNamespace: true
      # A clean shutdown can take 75 s longer than the longest `grace` of the node's modules.
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # The default would make the node's private files readable by the group at every start.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: skein }
      containers:
        - name: node
          # Replace this with the image that you built and pushed.
          image: registry.example/skein:latest
          args:
            - up
            - --name=$(POD_NAME)
            - --no-mdns
            # Further replicas join through the first three. A node ignores its own entry.
            - --bootstrap=skein-0.skein-peers:9000
            - --bootstrap=skein-1.skein-peers:9000
            - --bootstrap=skein-2.skein-peers:9000
            - --p2p-port=9000
            - --http-host=0.0.0.0
            - --http-port=8080
            # A pod keeps its name when it returns with another IP address.
            - --announce=$(POD_NAME).skein-peers:9000
            - --http-allow-host=skein
            - --http-allow-host=skein.$(POD_NAMESPACE)
            - --http-allow-host=skein.$(POD_NAMESPACE).svc
            - --http-allow-host=skein.$(POD_NAMESPACE).svc.cluster.local
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # The root of a volume belongs to root, so the node creates its own directory in it.
            - { name: SKEIN_DATA_DIR, value: /data/node }
            - name: SKEIN_KEY
              valueFrom: { secretKeyRef: { name: skein, key: cluster-key } }
            - name: SKEIN_HTTP_TOKEN
              valueFrom: { secretKeyRef: { name: skein, key: http-token } }
          ports:
            - { name: p2p, containerPort: 9000 }
            - { name: http, containerPort: 8080 }
          # The node offers modules the CPU and memory of these limits.
          resources:
            requests: { cpu: '2', memory: 2Gi }
            limits: { cpu: '2', memory: 2Gi }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            failureThreshold: 150
          # /livez does not depend on the quorum, so a partition restarts no pods.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            # A new voter that has not found the others is a cluster of its own, and must get no
            # clients. With `replicas: 1`, use the path /readyz instead.
            httpGet: { path: '/readyz?members=2', port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            # This gives a restarted node time to get its vote back. An update on Kubernetes 1.32
            # ignores minReadySeconds for parallel pods, and stops the next one at once.
            successThreshold: 3
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
