# Two images for the tests that upgrade a cluster. Both are based on the node image.
ARG BASE

# A release whose nodes do not start. Its other commands work.
FROM ${BASE} AS broken
ENTRYPOINT ["/bin/sh", "-c", "[ $1 != /app ] || shift; case $1 in -*) echo 'this release does not start' >&2; exit 1 ;; esac; exec /app \"$@\"", "sh"]

# An earlier release: its package, entry point and health check, from the history of the repository.
FROM ${BASE} AS released
RUN rm -r /usr/local/lib/elastickv
COPY elastickv/ /usr/local/lib/elastickv/elastickv/
COPY images/health.py /usr/local/lib/elastickv/health.py
COPY images/app /app
RUN python3 -m compileall -q --invalidation-mode unchecked-hash /usr/local/lib/elastickv
