#!/usr/bin/env python3
"""make.py FOLDER COUNT: writes certificates and keys, and the digests of the bytes that OpenSSL reads from each."""

import base64
import hashlib
import subprocess
import sys
from pathlib import Path

ALGORITHMS = [["ec", "-pkeyopt", "ec_paramgen_curve:P-256"], ["ec", "-pkeyopt", "ec_paramgen_curve:P-384"], ["ed25519"]]
RSA = ["rsa:2048"]
# An RSA key takes a hundred times as long to make as the others.
RSA_EVERY = 20


def openssl(*arguments: str, text: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=text, capture_output=True, check=True).stdout


def key_and_certificate(number: int) -> list[bytes]:
    algorithm = RSA if number % RSA_EVERY == 0 else ALGORITHMS[number % len(ALGORITHMS)]
    both = openssl("req", "-x509", "-noenc", "-subj", f"/CN={number}", "-keyout", "-", "-newkey", *algorithm)
    start = both.index(b"-----BEGIN CERTIFICATE")
    return [both[:start], both[start:]]


def digest(section: bytes) -> bytes:
    der = openssl("asn1parse", "-noout", "-out", "/dev/stdout", text=section)
    return base64.b64encode(hashlib.sha256(der).digest()) + b"\n"


def main() -> None:
    folder, count = Path(sys.argv[1]), int(sys.argv[2])
    sections = [section for number in range(count // 2) for section in key_and_certificate(number)]
    (folder / "sample.pem").write_bytes(b"".join(sections))
    (folder / "sample.sha256").write_bytes(b"".join(map(digest, sections)))


if __name__ == "__main__":
    main()
