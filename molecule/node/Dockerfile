# The images of the scenarios' machines. BASE is Debian 12 or 13. Each stage is a kind of machine (molecule_kind), and
# make.py builds only the kinds that a scenario uses.
ARG BASE

# Only what Ansible needs: systemd, sshd, sudo and Python. A scenario mounts its SSH keys at /etc/molecule.
FROM ${BASE} AS bare
COPY init.sh install.sh sitecustomize.py /molecule/
RUN set -eu; \
    # Otherwise, dpkg waits for the disk after each file.
    echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/molecule; \
    # Debian 13 is the base of the node image. apt removes a package whose name ends with a minus.
    sh /molecule/install.sh systemd systemd-sysv dbus openssh-server sudo python3 $(test ! -L /usr/bin/redis-cli || echo valkey-tools-); \
    rm -f /usr/bin/redis-cli /etc/ssh/ssh_host_*; \
    systemctl mask getty.target systemd-udevd.service systemd-modules-load.service systemd-timesyncd.service \
        apt-daily.timer apt-daily-upgrade.timer; \
    useradd --create-home --shell /bin/bash admin; \
    echo 'admin ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/admin; \
    printf '%s\n' 'HostKey /etc/molecule/host_key' 'AuthorizedKeysFile /etc/molecule/login.pub' 'StrictModes no' \
        'UseDNS no' 'MaxSessions 100' 'MaxStartups 100' > /etc/ssh/sshd_config.d/molecule.conf; \
    cp /molecule/sitecustomize.py /etc/python3.*/
ENV container=docker
STOPSIGNAL SIGRTMIN+3
CMD ["/bin/sh", "/molecule/init.sh"]

# Also the packages that site.yml would install, and procps for the drills. The roles start the Docker engine.
FROM bare AS docker
RUN set -eu; \
    # docker-cli is a package of its own since Debian 13.
    sh /molecule/install.sh docker.io $(grep -q bookworm /etc/os-release || echo docker-cli) iptables nftables ca-certificates \
        python3-requests procps; \
    systemctl disable docker.service docker.socket containerd.service

# Also the programs for a registry, wrong clocks, backups, monitoring and endpoints.
FROM docker AS full
RUN set -eu; \
    sh /molecule/install.sh docker-registry libfaketime restic prometheus prometheus-alertmanager iproute2 python3-apt; \
    systemctl disable docker-registry.service prometheus.service prometheus-alertmanager.service
