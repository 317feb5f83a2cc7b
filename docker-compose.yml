# A cluster of four nodes. Start it with `docker compose up --build`; see docs/cluster/docker.md.
# The nodes differ only in their names and volumes, except that node1 publishes its HTTP port on
# loopback. To test a failover, kill any of them: `docker compose kill node1`.

x-node: &node
  build:
    context: .
    # These come from the environment if set. The Dockerfile has the defaults.
    args: [BASE_IMAGE, BUILD_IMAGE, SKEIN_BUILD_COMMIT]
  # An init process reaps the processes that modules leave behind.
  init: true
  restart: unless-stopped
  # After SIGTERM, modules get 30 s to finish and are then requeued. Allow a minute more than the longest `grace`.
  stop_grace_period: 60s
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  # The image defines the check: /readyz returns 200 once the node has joined a cluster with a leader.
  healthcheck:
    interval: 5s
    timeout: 5s
    start_period: 20s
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
  # The four nodes share one machine's cores.
  SKEIN_SLOTS: ${SKEIN_SLOTS:-2}

services:
  node1:
    <<: *node
    environment: { <<: *environment, SKEIN_NAME: node1 }
    volumes: ['key:/key', 'node1:/data']
    ports: ['127.0.0.1:${SKEIN_PORT:-8080}:8080']

  node2:
    <<: *node
    environment: { <<: *environment, SKEIN_NAME: node2 }
    volumes: ['key:/key', 'node2:/data']

  node3:
    <<: *node
    environment: { <<: *environment, SKEIN_NAME: node3 }
    volumes: ['key:/key', 'node3:/data']

  node4:
    <<: *node
    environment: { <<: *environment, SKEIN_NAME: node4 }
    volumes: ['key:/key', 'node4:/data']

volumes:
  # Holds the cluster key and the HTTP token. The first node to start creates them.
  key:
  node1:
  node2:
  node3:
  node4:
