"""The earliest expiry in the chain of a node's certificate."""

from collections import defaultdict
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from elastickv.admin.notices import notices
from elastickv.network.tls import Tls, TlsFiles
from tests.kit.fakes.reports import report, three

NOW = datetime.now(UTC).replace(microsecond=0)
ISSUERS = {"n1": "middle", "middle": "root"}


def certificate(keys, name, days):
    issuer = ISSUERS.get(name, name)
    names = [x509.Name.from_rfc4514_string(f"CN={one}") for one in (issuer, name)]
    return (
        x509.CertificateBuilder(*names, keys[name].public_key(), x509.random_serial_number())
        .not_valid_before(NOW - timedelta(9))
        .not_valid_after(NOW + timedelta(int(days)))
        .add_extension(x509.BasicConstraints(name != "n1", None), critical=True)
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
        .sign(keys[issuer], None)
        .public_bytes(Encoding.PEM)
    )


@pytest.mark.parametrize(
    ("chain", "trusted", "days", "authority"),
    [
        ("n1:5 middle:50", "root:90", 5, ""),
        ("n1:50 middle:5", "root:90", 5, "middle"),
        ("n1:50", "middle:5 root:90", 5, "middle"),
        ("n1:50 middle:60", "other:90 root:5", 5, "root"),
        ("n1:50 middle:60", "other:1 root:90", 50, ""),
        ("n1:50 middle:60", "root:-1 root:2 root:30 root:3", 30, "root"),
        ("n1:50", "middle:2 middle:60 root:3 root:90", 50, ""),
    ],
)
def test_the_first_certificate_without_a_successor_counts(tmp_path, chain, trusted, days, authority):
    keys = defaultdict(Ed25519PrivateKey.generate)
    files = TlsFiles(tmp_path / "chain", tmp_path / "key", tmp_path / "trusted")
    files.key.write_bytes(keys["n1"].private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    for path, words in ((files.certificate, chain), (files.authorities, trusted)):
        path.write_bytes(b"".join(certificate(keys, *word.split(":")) for word in words.split()))
    tls = Tls(files, node_name="n1", node_id="n1")
    assert (tls.expires, tls.expiring_authority) == ((NOW + timedelta(days)).timestamp(), authority)


@pytest.mark.parametrize(("lifetime", "warned"), [(825, 90), (90, 15), (12, 2)])
def test_the_warning_comes_months_ahead_unless_the_lifetime_is_short(tmp_path, lifetime, warned):
    keys, left = defaultdict(Ed25519PrivateKey.generate), lifetime - 9
    files = TlsFiles(tmp_path / "chain", tmp_path / "key", tmp_path / "trusted")
    files.key.write_bytes(keys["n1"].private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    files.certificate.write_bytes(certificate(keys, "n1", left) + certificate(keys, "middle", 3650))
    files.authorities.write_bytes(certificate(keys, "root", 3650))
    tls = Tls(files, node_name="n1", node_id="n1")
    reports = three(n1=report("n1", certificate_expires=tls.expires, certificate_renewal_due=tls.renewal_due))

    def texts(days):
        return [each.text for each in notices(reports, [], (NOW + timedelta(days)).timestamp())]

    assert texts(left - warned - 0.5) == []
    assert texts(left - warned + 0.5)[0].startswith("the certificate of n1 expires in")
