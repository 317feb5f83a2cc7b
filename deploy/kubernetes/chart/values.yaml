# The image that you built and pushed, such as registry.example/skein:1. It is required.
image: ''
imagePullSecrets: []

# The name of an existing secret with the entries `cluster-key` and `http-token`.
# The default is the name of the release.
secretName: ''

# Environment variables of all nodes, such as { name: SKEIN_LOG_LEVEL, value: debug }.
env: []

# Further volumes of all nodes, such as { name: media, persistentVolumeClaim: { claimName: media } },
# and their mounts, such as { name: media, mountPath: /mnt/media }. To make one a share, also add
# --share=media=/mnt/media to the `args` of voters and workers.
volumes: []
volumeMounts: []

# The three voters store the cluster's state and files. They run modules too, unless you add --slots=0.
voters:
  # Further node options, such as --http-allow-host=skein.example.org.
  args: []
  # A node offers modules the CPU and memory of its limits.
  resources:
    requests: { cpu: '2', memory: 2Gi }
    limits: { cpu: '2', memory: 2Gi }
  nodeSelector: {}
  tolerations: []
  # A clean shutdown can take 75 s longer than the longest `grace` of the node's modules.
  terminationGracePeriodSeconds: 90
  # Kubernetes does not let an upgrade change these. Without a class, it uses its default one.
  storage:
    size: 20Gi
    className: ''

# Workers only run modules, and hand over their files when they stop.
workers:
  replicas: 0
  # Further node options, such as --label=big.
  args: []
  resources:
    # If the host's disk fills up, pods that use more than they requested are evicted first.
    requests: { cpu: '2', memory: 2Gi, ephemeral-storage: 5Gi }
    limits: { cpu: '2', memory: 2Gi }
  nodeSelector: {}
  tolerations: []
  # A worker also stays for up to 15 minutes, until other nodes have its files.
  terminationGracePeriodSeconds: 1020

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
  # A new voter that has not found the others is a cluster of its own, and must get no clients.
  httpGet: { path: '/readyz?members=2', port: http }
  periodSeconds: 5
  timeoutSeconds: 5
  # This gives a restarted node time to get its vote back. An update on Kubernetes 1.32
  # ignores minReadySeconds for parallel pods, and stops the next one at once.
  successThreshold: 3
