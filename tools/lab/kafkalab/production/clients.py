"""The client libraries: their installation, and the command that runs an application with each."""

import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from .. import kafka
from ..system import Command, require, run

SOURCES = Path(__file__).resolve().parents[2] / "applications"
PYTHON_PACKAGES = ("confluent-kafka==2.16.2", "kafka-python==3.0.13", "aiokafka==0.15.0")
KAFKAJS = "kafkajs@2.2.4"


@dataclass
class Clients:
    python: Path
    node_modules: Path
    class_path: str

    def application(self, library: str) -> Command:
        match library:
            case "java":
                jvm = ["-Xmx256m", *kafka.SMALL_JVM, "-XX:-UsePerfData", "-Djava.net.preferIPv4Stack=true"]
                return ["java", *jvm, "-cp", self.class_path, "App"]
            case "kafkajs":
                return ["env", f"NODE_PATH={self.node_modules}", "node", SOURCES / "app.js"]
            case _:
                return [self.python, "-B", SOURCES / "app.py"]

    def admin(self) -> Command:
        return [self.python, "-B", SOURCES / "admin.py"]


def install_python(area: Path) -> Path:
    """Returns a Python that has the client libraries."""
    venv = Path(os.environ.get("LAB_VENV") or area / "venv").resolve()
    python = venv / "bin/python"
    if not python.exists():
        run([sys.executable, "-m", "venv", venv])
    imports: Command = [python, "-B", "-c", "import aiokafka, confluent_kafka, kafka"]
    if subprocess.run(imports, capture_output=True, check=False).returncode:
        run([python, "-m", "pip", "install", "-q", *PYTHON_PACKAGES])
    return python


def install(area: Path, libs: Path, classes: Path) -> Clients:
    """Installs the libraries that are missing, and compiles the Java application into `classes`."""
    python = install_python(area)
    node_modules = Path(os.environ.get("LAB_NODE_MODULES") or area / "node_modules").resolve()
    if not (node_modules / "kafkajs").is_dir():
        require("npm")
        run(["npm", "install", "--ignore-scripts", "--prefix", node_modules.parent, KAFKAJS])
    run(["javac", "-proc:none", "-cp", f"{libs}/*", "-d", classes, SOURCES / "App.java"])
    return Clients(python, node_modules, f"{classes}:{libs}/*")
