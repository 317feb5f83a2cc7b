# A cluster of four nodes. Start it with `docker compose up --build`; see docs/cluster/docker.md.
# The nodes differ only in their names and volumes, except that two publish their HTTP ports on
# loopback. To test a failover, kill any of them: `docker compose kill node1`.
# To add or remove workers: `docker compose up --detach --scale worker=8`.

x-node: &node
  build:
    context: .
    # These come from the environment if set. The Dockerfile has the defaults.
    args: [BASE_IMAGE, BUILD_IMAGE, SKEIN_BUILD_COMMIT]
  # An init process reaps the processes that modules leave behind.
  init: true
  restart: unless-stopped
  # A clean shutdown can take 75 s longer than the longest `grace` of the node's modules.
  stop_grace_period: 90s
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # The image defines the check: /readyz returns 200 once the node has joined a cluster with a leader.
  healthcheck:
    # Each check starts Node.js, which adds up with many workers.
    interval: 15s
    timeout: 10s
    # Many containers that start at once slow each other down. The first success ends this period.
    start_period: 2m
    retries: 3

x-environment: &environment
  # Every node gets the full list and ignores its own entry. Names are resolved on each dial,
  # so a node can return with a different IP address.
  SKEIN_BOOTSTRAP: node1,node2,node3,node4
  # The nodes find each other by name, and mDNS cannot reach beyond the Compose network.
  SKEIN_NO_MDNS: '1'
  # HTTP clients need the token: SKEIN_HTTP_TOKEN if set, or else /key/http.token, which the first node creates.
  SKEIN_HTTP_HOST: 0.0.0.0
  SKEIN_HTTP_PORT: '8080'
  SKEIN_HTTP_TOKEN: ${SKEIN_HTTP_TOKEN:-}
  SKEIN_P2P_PORT: '9000'
  # Without a terminal, a node would log JSON. For a log collector, set SKEIN_LOG_FORMAT=json.
  SKEIN_LOG_FORMAT: ${SKEIN_LOG_FORMAT:-pretty}
  # All nodes share one machine's cores.
  SKEIN_SLOTS: ${SKEIN_SLOTS:-2}

services:
  # Two containers cannot share a data volume. With `container_name`, Compose refuses to scale these nodes.
  node1:
    <<: *node
    container_name: ${COMPOSE_PROJECT_NAME:-skein}-node1-1
    environment: { <<: *environment, SKEIN_NAME: node1 }
    volumes: ['key:/key', 'node1:/data']
    ports: ['127.0.0.1:${SKEIN_PORT:-8080}:8080']

  node2:
    <<: *node
    container_name: ${COMPOSE_PROJECT_NAME:-skein}-node2-1
    environment: { <<: *environment, SKEIN_NAME: node2 }
    volumes: ['key:/key', 'node2:/data']
    # Docker chooses a free port, which `docker compose port node2 8080` prints.
    ports: ['127.0.0.1::8080']

  node3:
    <<: *node
    container_name: ${COMPOSE_PROJECT_NAME:-skein}-node3-1
    environment: { <<: *environment, SKEIN_NAME: node3 }
    volumes: ['key:/key', 'node3:/data']

  node4:
    <<: *node
    container_name: ${COMPOSE_PROJECT_NAME:-skein}-node4-1
    environment: { <<: *environment, SKEIN_NAME: node4 }
    volumes: ['key:/key', 'node4:/data']

  # Workers are temporary nodes: they never vote, and hand over their files before they stop.
  worker:
    <<: *node
    deploy: { replicas: 0 }
    # Compose stops the workers first, while the other nodes can still receive their files.
    depends_on: [node1, node2, node3, node4]
    # The hand-over usually takes seconds, but may take 15 minutes after the modules have stopped.
    stop_grace_period: 17m
    # A repeated `up` or `down` sends the signal again. A second SIGTERM would end the hand-over, but SIGHUP does not.
    stop_signal: SIGHUP
    environment:
      <<: *environment
      # This makes the node temporary. It is the longest idle time, after which Docker restarts the worker.
      SKEIN_EXIT_WHEN_IDLE: 24d
      # The data is deleted with the container. Scaling down would leave a volume behind.
      SKEIN_DATA_DIR: /tmp/skein
    # This replaces the volume that the image declares, and stays empty.
    tmpfs: [/data]
    volumes: ['key:/key']

volumes:
  # Holds the cluster key and the HTTP token. The first node to start creates them.
  key:
  node1:
  node2:
  node3:
  node4:
