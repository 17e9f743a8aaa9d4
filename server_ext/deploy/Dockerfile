# The four images of VisualGridDev; build.sh builds them, README.md describes them.
#
# BASE only does the work. It unpacks Debian's packages and wheels of the target's architecture into
# a folder, and that folder is the image. So an image has no package manager and no compiler, and
# arm64 is built on amd64 without emulation.

# The images get their packages from this Debian. Forky is the first release that has Python 3.14.
ARG BASE=debian:forky-slim

# hadolint ignore=DL3029
FROM --platform=$BUILDPLATFORM ${BASE} AS tools
ENV INTERPRETER=python3.14
# Debian keeps only the latest version of a package, so none can be pinned.
# hadolint ignore=DL3008
RUN apt-get -qq update \
    && DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends \
    ca-certificates "$INTERPRETER" python3-pip \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /build
COPY requirements.lock package-lock.json dist/*.whl server_ext/deploy/image/* ./
RUN sed -n '/^uv==/,/# via/p' requirements.lock > uv.txt \
    && "$INTERPRETER" -m pip install --quiet --no-cache-dir --no-compile --target /build/uv -r uv.txt

FROM tools AS worker-root
ARG TARGETARCH
ARG BYTECODE=yes
ARG WORKER_EXTRAS=telemetry
RUN --mount=type=cache,target=/cache \
    ./assemble.sh --arch "$TARGETARCH" --bytecode "$BYTECODE" --extras "$WORKER_EXTRAS" --kind worker \
    --argument WORKER_EXTRAS

FROM tools AS edge-root
ARG TARGETARCH
ARG BYTECODE=yes
ARG EDGE_EXTRAS=mesh,telemetry
RUN --mount=type=cache,target=/cache \
    ./assemble.sh --arch "$TARGETARCH" --bytecode "$BYTECODE" --extras "$EDGE_EXTRAS" --kind worker \
    --argument EDGE_EXTRAS

FROM tools AS server-root
ARG TARGETARCH
ARG BYTECODE=yes
ARG SERVER_EXTRAS=hub,kubernetes,mesh,sql,tables,telemetry
RUN --mount=type=cache,target=/cache \
    ./assemble.sh --arch "$TARGETARCH" --bytecode "$BYTECODE" --extras "$SERVER_EXTRAS" \
    --debian "bash etcd-server git" --python pip

FROM scratch AS common
ARG VERSION=unknown
LABEL org.opencontainers.image.licenses="BSD-3-Clause" org.opencontainers.image.version="$VERSION"
ENV PATH=/opt/vgd/bin:/usr/bin:/usr/sbin LANG=C.UTF-8 PYTHONUNBUFFERED=1 \
    HOME=/var/lib/vgd VGD_LOG_FORMAT=json
# tini reaps what kernels, jobs and exec nodes leave behind
ENTRYPOINT ["/usr/bin/tini", "--"]

FROM common AS worker
LABEL org.opencontainers.image.title="VisualGridDev worker"
COPY --from=worker-root /image /
# the worker's own loop answers on this port, so one that hangs is unhealthy
ENV VGD_METRICS_PORT=9464 VGD_MESH=off
USER 1000:1000
WORKDIR /var/lib/vgd
VOLUME /var/lib/vgd
EXPOSE 9464
HEALTHCHECK --interval=15s --timeout=10s --start-period=60s CMD ["vgd-health", "9464"]
CMD ["vgd", "worker", "--ephemeral"]

FROM common AS edge
LABEL org.opencontainers.image.title="VisualGridDev edge worker"
COPY --from=edge-root /image /
ENV VGD_METRICS_PORT=9464
USER 1000:1000
WORKDIR /var/lib/vgd
# its certificate, flows and their state: with these it starts again while no server is in reach
VOLUME /var/lib/vgd
EXPOSE 9464
HEALTHCHECK --interval=15s --timeout=10s --start-period=120s CMD ["vgd-health", "9464"]
CMD ["vgd", "worker"]

FROM common AS platform
COPY --from=server-root /image /

FROM platform AS server
LABEL org.opencontainers.image.title="VisualGridDev server"
USER 1000:1000
WORKDIR /var/lib/vgd
VOLUME /var/lib/vgd
EXPOSE 1880 1881 8790
HEALTHCHECK --interval=15s --timeout=10s --start-period=90s CMD ["vgd-health", "1881"]
CMD ["vgd", "serve", "--host", "0.0.0.0"]

FROM platform AS lab
LABEL org.opencontainers.image.title="VisualGridDev in JupyterLab"
# the home that Zero to JupyterHub mounts
ENV HOME=/home/jovyan SHELL=/usr/bin/bash VGD_LOG_FORMAT=text
USER 1000:1000
WORKDIR /home/jovyan
VOLUME /home/jovyan
EXPOSE 8888
HEALTHCHECK --interval=15s --timeout=10s --start-period=90s CMD ["vgd-health", "8888"]
CMD ["jupyter", "lab", "--ip=0.0.0.0", "--no-browser"]
