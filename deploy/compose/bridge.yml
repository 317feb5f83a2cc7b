# One node per machine, on a bridge network with published ports. Copy .env.example to .env, fill it
# in, and run `docker compose -f bridge.yml up --detach --wait`. See docs/cluster/docker.md.

name: skein

services:
  node:
    image: ${SKEIN_IMAGE:-skein}
    # The image is built locally, and a public registry may have an unrelated one of that name.
    pull_policy: ${SKEIN_PULL_POLICY:-never}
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
      # mDNS does not cross a bridge, and other machines cannot reach the container's own address.
      SKEIN_NO_MDNS: '1'
      SKEIN_BOOTSTRAP: ${SKEIN_BOOTSTRAP:?set it in .env to the addresses of the machines}
      SKEIN_ANNOUNCE: ${MACHINE_ADDRESS:?set it in .env to the address of this machine}:${SKEIN_P2P_PORT:-9000}
      SKEIN_P2P_PORT: ${SKEIN_P2P_PORT:-9000}
      # The node listens on all of the container's addresses. `ports` decides who can reach it.
      SKEIN_HTTP_HOST: 0.0.0.0
      SKEIN_HTTP_PORT: ${SKEIN_HTTP_PORT:-8080}
    ports:
      - ${SKEIN_P2P_PORT:-9000}:${SKEIN_P2P_PORT:-9000}
      - ${SKEIN_HTTP_HOST:-127.0.0.1}:${SKEIN_HTTP_PORT:-8080}:${SKEIN_HTTP_PORT:-8080}
    volumes: ['data:/data']

volumes:
  data:
