"""Subcommands and Ansible modules accept the certificates that nodes accept, with every version of Python.

From Python 3.13 on, `ssl.create_default_context` refuses a CA without the extension keyUsage, which `openssl req -x509`
creates by default.
"""

from __future__ import annotations

import ssl
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import pytest
import redis
import trustme
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from redis.asyncio import SSLConnection

from elastickv.config.tls_client import TlsClientSettings
from elastickv.tools.migration.source import Tls
from tests.ansible.plugins import PROJECT, load


@pytest.fixture(autouse=True)
def defaults_of_python_3_13(monkeypatch):
    create = ssl.create_default_context

    def create_strict(*arguments, **options):
        context = create(*arguments, **options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_strict)
    monkeypatch.setattr(ssl.SSLContext, "load_default_certs", lambda *arguments: None)  # reading them takes long


def ca_without_key_usage():
    key, name, now = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=CA"), datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), 1, now - timedelta(days=1), now + timedelta(days=1))
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .sign(key, hashes.SHA256())
    )
    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return trustme.CA.from_pem(certificate.public_bytes(pem), private)


def context_of_redis_py(**options):
    """Return the context with which a connection of redis-py would wrap its socket."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ssl.SSLContext, "wrap_socket", lambda context, *arguments, **options: context)
        return redis.Redis(**options).connection_pool.make_connection()._wrap_socket_with_ssl(None)


def context_of_modules(ca_file):
    module = load(PROJECT / "plugins/module_utils/elastickv_redis.py", "tests_elastickv_redis")
    return module.tls_of({"ca_certs": ca_file, "client_cert_file": None})


CLIENTS = {
    "drill": lambda ca_file: SSLConnection(**TlsClientSettings(ca_file).for_redis_py).ssl_context.get(),
    "export": lambda ca_file: context_of_redis_py(ssl=True, **TlsClientSettings(ca_file).for_redis_py),
    "commands to the source of an import": lambda ca_file: context_of_redis_py(**Tls(ca_file).for_redis_py()),
    "replication and DynamoDB": lambda ca_file: Tls(ca_file).context(),
    "Ansible modules": context_of_modules,
}


def handshake(client_context, ca):
    server_context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    ca.issue_cert("n1").configure_cert(server_context)
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = client_context.wrap_bio(down, up, server_hostname="n1")
    for side in (client, server_context.wrap_bio(up, down, server_side=True)):
        with suppress(ssl.SSLWantReadError):
            side.do_handshake()
    client.do_handshake()


@pytest.mark.parametrize("client", CLIENTS)
def test_a_ca_needs_no_key_usage_but_must_be_the_one_of_the_file(client, tmp_path):
    ca, ca_file = ca_without_key_usage(), tmp_path / "ca.crt"
    ca.cert_pem.write_to_path(ca_file)
    context = CLIENTS[client](ca_file)
    handshake(context, ca)
    with pytest.raises(ssl.SSLCertVerificationError):
        handshake(context, trustme.CA())
