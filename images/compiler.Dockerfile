# Builds the compiled wheel with the Python of the node image. images/build.py copies the sources to /source and the result
# from /compiled, and keeps /cache in a volume, so that only changed C files are compiled again. Only this build step uses the
# network, for Debian's packages.
ARG BASE
FROM ${BASE}
RUN set -eu; \
    export DEBIAN_FRONTEND=noninteractive; \
    apt-get update -q; \
    apt-get install -y -q --no-install-recommends ccache gcc libc6-dev python3-dev; \
    apt-get clean; \
    rm -rf /var/lib/apt/lists/*
COPY . /tools
ENV USE_MYPYC=1 PYTHONPATH=/tools CCACHE_DIR=/cache CCACHE_MAXSIZE=200M
WORKDIR /source
CMD ["python3", "-c", "from setuptools.build_meta import build_wheel; build_wheel('/compiled')"]
