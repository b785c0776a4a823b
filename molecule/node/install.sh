#!/bin/sh
# Installs Debian's packages in the image of a machine, without starting their services.
set -eu
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
chmod 0755 /usr/sbin/policy-rc.d
apt-get update -q
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "$@"
apt-get clean
rm /usr/sbin/policy-rc.d
