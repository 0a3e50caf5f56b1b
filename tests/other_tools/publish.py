#!/usr/bin/env python3
"""Runs .ci/publish.py with the real Cargo, on a small workspace, against a registry on loopback that has a rate limit."""

import hashlib
import json
import os
import struct
import subprocess
import tempfile
import threading
import time
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / ".ci/publish.py"
# Each crate depends on the one before it, so the alphabet gives the wrong order.
CRATES = [f"crate-{letter}" for letter in "gfedcba"]
BURST = 5
TOKEN = "right"

index = {}
refused = []


class Registry(BaseHTTPRequestHandler):
    def do_GET(self):
        name = self.path.rsplit("/", 1)[-1]
        if name == "config.json":
            self.answer(200, {"dl": f"{url}/download", "api": url})
        elif name in index:
            self.answer(200, index[name])
        else:
            self.answer(404, {})

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        (length,) = struct.unpack_from("<I", body)
        crate, archive = json.loads(body[4 : 4 + length]), body[8 + length :]
        name = crate["name"]
        if self.headers["Authorization"] != TOKEN:
            return self.refuse(403, "authentication failed")
        if len(index) >= BURST and name not in refused:
            refused.append(name)
            # The public registry's wording, as quoted in issues 483 of cargo-release and 177 of cargo-workspaces.
            later = formatdate(time.time() + 1, usegmt=True)
            return self.refuse(429, f"You have published too many new crates. Please try again after {later} or email us.")
        dependencies = [dependency | {"req": dependency["version_req"]} for dependency in crate["deps"]]
        checksum = hashlib.sha256(archive).hexdigest()
        index[name] = {"name": name, "vers": crate["vers"], "deps": dependencies, "cksum": checksum, "features": {}}
        return self.answer(200, {})

    def refuse(self, status, reason):
        self.answer(status, {"errors": [{"detail": reason}]})

    def answer(self, status, value):
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def write_workspace(folder):
    (folder / "Cargo.toml").write_text(f'[workspace]\nresolver = "3"\nmembers = {json.dumps([*CRATES, "private"])}\n')
    for name, dependency in zip([*CRATES, "private"], [None, *CRATES]):
        manifest = f'[package]\nname = "{name}"\nversion = "0.1.0"\nedition = "2024"\n'
        if name == "private":
            manifest += "publish = false\n"
        if dependency:
            manifest += f'[dependencies]\n{dependency} = {{ path = "../{dependency}", version = "=0.1.0", registry = "mock" }}\n'
        (folder / name / "src").mkdir(parents=True)
        (folder / name / "Cargo.toml").write_text(manifest)
        (folder / name / "src/lib.rs").touch()


def run(command, folder, token):
    variables = {
        "CARGO_HOME": f"{folder}/home",
        "CARGO_TARGET_DIR": f"{folder}/target",
        "CARGO_REGISTRIES_MOCK_INDEX": f"sparse+{url}/index/",
        "CARGO_REGISTRIES_MOCK_TOKEN": token,
        "no_proxy": "127.0.0.1",
    }
    return subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, timeout=300, check=False)


server = ThreadingHTTPServer(("127.0.0.1", 0), Registry)
url = f"http://127.0.0.1:{server.server_port}"
threading.Thread(target=server.serve_forever, daemon=True).start()
with tempfile.TemporaryDirectory() as workspace:
    write_workspace(Path(workspace))
    run(["cargo", "generate-lockfile"], workspace, TOKEN).check_returncode()
    publish = [SCRIPT, "--registry=mock"]

    unauthorized = run(publish, workspace, "wrong")
    assert unauthorized.returncode != 0 and "authentication failed" in unauthorized.stderr, unauthorized

    for _ in ("first", "again"):
        done = run(publish, workspace, TOKEN)
        assert done.returncode == 0, done
        assert list(index) == CRATES and refused == CRATES[BURST:], (list(index), refused)
print(f"{len(CRATES)} crates were published in the order of their dependencies, after {len(refused)} waits")
