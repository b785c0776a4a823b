# The image of the scenarios' machines: Debian with systemd, sshd, sudo and a Docker engine that is not running yet. BASE is
# Debian 12 or 13. The scenario `refusals` needs docker-registry and libfaketime, `disaster` restic, and
# `failover-5` Prometheus.
ARG BASE
FROM ${BASE}
ENV container=docker
RUN set -eu; \
    export DEBIAN_FRONTEND=noninteractive; \
    # This prevents packages from starting their services.
    printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d; \
    chmod 0755 /usr/sbin/policy-rc.d; \
    apt-get update -q; \
    apt-get install -y -q --no-install-recommends \
        systemd systemd-sysv dbus openssh-server sudo iproute2 procps \
        python3 python3-requests docker.io iptables nftables ca-certificates \
        docker-registry libfaketime restic prometheus prometheus-alertmanager python3-apt; \
    command -v docker || apt-get install -y -q --no-install-recommends docker-cli; \
    apt-get clean; \
    rm -rf /usr/sbin/policy-rc.d /var/lib/apt/lists/* /var/cache/apt/* /var/log/* /etc/ssh/ssh_host_*; \
    # The roles start the Docker engine.
    systemctl disable docker.service docker.socket containerd.service docker-registry.service \
        prometheus.service prometheus-alertmanager.service; \
    systemctl mask getty.target systemd-udevd.service systemd-modules-load.service systemd-timesyncd.service \
        apt-daily.timer apt-daily-upgrade.timer; \
    useradd --create-home --shell /bin/bash admin; \
    printf 'admin ALL=(ALL) NOPASSWD: ALL\n' > /etc/sudoers.d/admin
# The scenario mounts its SSH keys at /etc/molecule.
RUN printf '%s\n' 'HostKey /etc/molecule/host_key' 'AuthorizedKeysFile /etc/molecule/login.pub' 'StrictModes no' \
        'UseDNS no' 'MaxSessions 100' 'MaxStartups 100' > /etc/ssh/sshd_config.d/molecule.conf
COPY sitecustomize.py /tmp/
RUN mv /tmp/sitecustomize.py /etc/python3.*/
COPY init.sh /init.sh
STOPSIGNAL SIGRTMIN+3
CMD ["/bin/sh", "/init.sh"]
