# The image of one Skein node. It works with BuildKit and the classic builder. See docs/cluster/docker.md.
#
# BASE_IMAGE is any image with Node.js 22.21, 24.5 or later. BUILD_IMAGE also needs npm.
ARG BASE_IMAGE=node:24-slim
ARG BUILD_IMAGE=${BASE_IMAGE}

FROM ${BUILD_IMAGE} AS build
WORKDIR /app
COPY package.json package-lock.json ./
COPY scripts scripts
# The install scripts download a separate Node.js, which only a development machine needs.
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY tsconfig.json ./
COPY src src
COPY clients clients
COPY examples examples
# The web UI includes the simulator.
COPY sim sim
# The context has no .git, so this argument gives the commit that `skein version` shows.
ARG SKEIN_BUILD_COMMIT
RUN npm run build

FROM ${BASE_IMAGE}
WORKDIR /app
# A new volume inherits the owner and mode of the directory that it is mounted on.
RUN mkdir -m 0700 /data /key \
 && chown 1000:1000 /data /key \
 && ln -s /app/dist/node.js /usr/local/bin/skein
# dist/ includes every package but the binary of esbuild.
COPY --from=build /app/node_modules/@esbuild node_modules/@esbuild
COPY --from=build /app/dist dist
COPY LICENSE package.json ./
COPY examples examples
ENV SKEIN_DATA_DIR=/data \
    SKEIN_KEY_FILE=/key/cluster.key
# A numeric user works with any base image. In the official images it is `node`.
USER 1000:1000
VOLUME ["/data", "/key"]
EXPOSE 8080 9000
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=20s --retries=3 \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.SKEIN_HTTP_PORT || 8080}/readyz`).then((answer) => process.exit(answer.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["node", "/app/dist/node.js"]
