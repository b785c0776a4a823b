# The image of an Elastickv node. This build does not use the network, because images/build.py first copies all files into
# the build context.
#
# The node runs as user 10001. The container starts as root, because a data directory that `docker run -v` or `mkdir` has
# created belongs to root. /app makes user 10001 its owner, drops all privileges and starts the node. With `--user 10001`,
# the container never runs as root, and the directory must already belong to that user.
ARG BASE
FROM ${BASE}

# Elastickv is copied last, so that a new version only changes the last layers, which are small.
COPY bin/ /usr/local/bin/
COPY packages/ /usr/local/lib/python3.13/dist-packages/
# Python does not compare these files with their sources, and does not write them again, so the root file system can be read-only.
RUN python3 -m compileall -q -j 0 --invalidation-mode unchecked-hash \
        /usr/lib/python3.13 /usr/local/lib/python3.13/dist-packages && \
    groupadd --gid 10001 elastickv && \
    useradd --uid 10001 --gid 10001 --no-create-home --home-dir /var/lib/elastickv --shell /usr/sbin/nologin \
        --no-log-init elastickv && \
    mkdir -p /var/lib/elastickv && chown 10001:10001 /var/lib/elastickv
COPY store/ /usr/local/lib/elastickv/
RUN python3 -m compileall -q -j 0 --invalidation-mode unchecked-hash /usr/local/lib/elastickv
COPY health.py /usr/local/lib/elastickv/health.py
COPY app /app

ENV ELASTICKV_RAFT_DATA_DIR=/var/lib/elastickv \
    PYTHONPATH=/usr/local/lib/elastickv \
    PYTHONUNBUFFERED=1 \
    LANG=C.UTF-8
WORKDIR /var/lib/elastickv
# gRPC and Raft, Redis, DynamoDB, metrics and health checks.
EXPOSE 50051 6379 8000 9090
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=15s --timeout=5s --start-period=30s --retries=3 CMD ["/app", "health"]
ENTRYPOINT ["/app"]

ARG VERSION
ARG REVISION
ARG CREATED
LABEL org.opencontainers.image.title="elastickv" \
      org.opencontainers.image.description="A Raft-replicated key-value store that speaks Redis, DynamoDB and gRPC" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}" \
      org.opencontainers.image.created="${CREATED}"
