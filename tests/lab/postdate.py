"""postdate.py DIR: makes the certificates in the files below DIR valid from tomorrow, if their CA's key is there too."""
import base64
import datetime
import functools
import pathlib
import re
import sys

from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

top = pathlib.Path(sys.argv[1])
tomorrow = datetime.datetime.utcnow() + datetime.timedelta(days=1)
keys = {x509.load_pem_x509_certificate(key.with_suffix(".crt").read_bytes()).subject: load_pem_private_key(key.read_bytes(), None)
        for key in top.rglob("*ca.key")}


@functools.cache  # copies stay equal
def postdated(pem):
    c = x509.load_pem_x509_certificate(pem)
    if c.issuer not in keys:
        return pem
    builder = x509.CertificateBuilder(c.issuer, c.subject, c.public_key(), c.serial_number, tomorrow, c.not_valid_after, list(c.extensions))
    return builder.sign(keys[c.issuer], SHA256()).public_bytes(Encoding.PEM).strip()


def plain(text):
    return re.sub(rb"-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----", lambda m: postdated(m[0]), text)


for file in filter(pathlib.Path.is_file, top.rglob("*")):
    file.write_bytes(re.sub(rb"(?<=-data: )\S+", lambda m: base64.b64encode(plain(base64.b64decode(m[0]))), plain(file.read_bytes())))
