# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Documentation of the options TLS_OPTIONS in module_utils/elastickv_redis.py."""

from __future__ import annotations


class ModuleDocFragment:
    DOCUMENTATION = r"""
options:
  ca_certs:
    description: Certificates of the trusted CAs (PEM), to connect with TLS.
    type: path
  client_cert_file:
    description: Certificate of the client (PEM), if the nodes demand one.
    type: path
  client_key_file:
    description: Private key of this certificate (PEM).
    type: path
"""
