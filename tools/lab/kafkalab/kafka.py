"""A release of Apache Kafka: its installation, and the command lines of its tools."""

import os
import re
import shlex
import shutil
import zipfile
from collections.abc import Sequence
from pathlib import Path

from .listeners import servers
from .system import LabError, require, run

VERSION = "4.4.0"
KEY_LOGGER_VERSION = "4.0.0"
TOOLS = {
    "topics": "TopicCommand",
    "configs": "ConfigCommand",
    "acls": "AclCommand",
    "groups": "consumer.group.ConsumerGroupCommand",
    "share-groups": "consumer.group.ShareGroupCommand",
    "produce": "ConsoleProducer",
    "consume": "consumer.ConsoleConsumer",
    "share-consume": "consumer.ConsoleShareConsumer",
    "perf-produce": "ProducerPerformance",
    "perf-consume": "ConsumerPerformance",
    "transactions": "TransactionsCommand",
    "reassign": "reassign.ReassignPartitionsCommand",
    "elect": "LeaderElectionCommand",
    "features": "FeatureCommand",
}
# These make a short-lived JVM start faster and use less memory.
SMALL_JVM = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")


def install(area: Path, version: str) -> Path:
    """Gets the jars with Maven unless they are there, and returns their folder."""
    if not re.fullmatch(r"\d[\w.-]*", version):
        raise LabError(f"{version} isn't a version such as {VERSION}")
    folder = area / version
    libs, partial = folder / "libs", folder / "partial"
    if libs.is_dir():
        return libs
    require("java", "mvn")
    artifacts = [("org.apache.kafka", name, version) for name in ("kafka_2.13", "kafka-tools", "kafka-streams")]
    artifacts.append(("org.apache.logging.log4j", "log4j-slf4j-impl", "2.25.5"))
    entry = "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "pom.xml").write_text(
        '<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>'
        "<groupId>kafkascope</groupId><artifactId>lab</artifactId><version>1</version>"
        f"<dependencies>{''.join(entry.format(*artifact) for artifact in artifacts)}</dependencies></project>"
    )
    shutil.rmtree(partial, ignore_errors=True)
    copy = ["dependency:copy-dependencies", f"-DoutputDirectory={partial}", "-DincludeScope=runtime"]
    run(["mvn", "-q", "-B", *copy], cwd=folder)
    return partial.rename(libs)


def key_logger(area: Path) -> Path:
    """Returns the jar of a Java agent that writes a key log, and gets it with Maven unless it is there."""
    jar = area / f"extract-tls-secrets-{KEY_LOGGER_VERSION}.jar"
    if not jar.exists():
        require("mvn")
        artifact = f"-Dartifact=name.neykov:extract-tls-secrets:{KEY_LOGGER_VERSION}"
        run(["mvn", "-q", "-B", "dependency:copy", artifact, f"-DoutputDirectory={area}"], cwd=area)
    return jar


def java(libs: Path, *arguments: str, jvm: Sequence[str] = ()) -> list[str]:
    return ["java", *SMALL_JVM, *jvm, "-cp", f"{libs}/*", *arguments]


def tool(libs: Path, name: str, arguments: list[str]) -> list[str]:
    """Returns the command line of a tool, with a bootstrap server if it has none."""
    if "--bootstrap-server" not in arguments and not name.startswith("perf-"):
        arguments = ["--bootstrap-server", configured_servers(arguments) or servers("PLAINTEXT", 1), *arguments]
    main_class = f"org.apache.kafka.tools.{TOOLS[name]}"
    # Older releases have this tool in the broker's jar.
    if name == "configs" and not any(has_class(jar, main_class) for jar in libs.glob("kafka-tools-[0-9]*")):
        main_class = "kafka.admin.ConfigCommand"
    return java(libs, main_class, *arguments, jvm=shlex.split(os.environ.get("KAFKA_OPTS", "")))


def configured_servers(arguments: list[str]) -> str | None:
    if "--command-config" not in arguments[:-1]:
        return None
    settings = Path(arguments[arguments.index("--command-config") + 1]).read_text()
    found = re.search(r"^bootstrap\.servers=(.+)", settings, re.MULTILINE)
    return found[1] if found else None


def has_class(jar: Path, name: str) -> bool:
    with zipfile.ZipFile(jar) as archive:
        return name.replace(".", "/") + ".class" in archive.namelist()
