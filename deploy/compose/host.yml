# One node per machine, on the machine's own network (Linux). Copy .env.example to .env, fill it in,
# and run `docker compose -f host.yml up --detach --wait`. See docs/cluster/docker.md.

name: skein

services:
  node:
    image: ${SKEIN_IMAGE:-skein}
    # The image is built locally, and a public registry may have an unrelated one of that name.
    pull_policy: ${SKEIN_PULL_POLICY:-never}
    network_mode: host
    # An init process reaps the processes that modules leave behind.
    init: true
    restart: unless-stopped
    # A clean shutdown can take 75 s longer than the longest `grace` of the node's modules.
    stop_grace_period: 90s
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    # Every node option in .env reaches the node. The variables below are required or have a default.
    env_file: .env
    environment:
      SKEIN_KEY: ${SKEIN_KEY:?set it in .env to the cluster key}
      SKEIN_NAME: ${SKEIN_NAME:?set it in .env to a name for this node}
      # With fixed ports, a port that is in use is an error, and the health check asks the right node.
      SKEIN_P2P_PORT: ${SKEIN_P2P_PORT:-9000}
      SKEIN_HTTP_PORT: ${SKEIN_HTTP_PORT:-8080}
    volumes: ['data:/data']

volumes:
  data:
