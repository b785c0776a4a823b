# The base of the node image: Debian 13 with Python and redis-cli. Only this build step uses the network, for Debian's
# packages. images/build.py builds it again only when this file has changed.
#
# redis-cli is Valkey's, which has the BSD license. Debian 13 has Redis 8, which would bring the AGPL into the image.
ARG ORIGIN
FROM ${ORIGIN}
RUN set -eu; \
    export DEBIAN_FRONTEND=noninteractive; \
    apt-get update -q; \
    apt-get upgrade -y -q --no-install-recommends; \
    apt-get install -y -q --no-install-recommends python3 valkey-tools; \
    ln -s valkey-cli /usr/bin/redis-cli; \
    apt-get clean; \
    rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/log/* \
        /usr/share/man/* /usr/share/info/* /usr/share/lintian \
        /usr/bin/valkey-benchmark /usr/bin/valkey-check-* /usr/lib/python3/dist-packages/* ; \
    find /usr/share/doc -type f ! -name copyright -delete; \
    find /usr/share/locale -mindepth 1 -maxdepth 1 ! -name locale.alias -exec rm -rf {} +; \
    find / -xdev -name __pycache__ -prune -exec rm -rf {} +
