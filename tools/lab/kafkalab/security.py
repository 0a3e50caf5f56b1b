"""Throwaway certificates, and the settings of brokers and clients for TLS and SASL."""

from pathlib import Path

from .listeners import BASE_PORTS, servers
from .system import run, write_lines

USER, PASSWORD, STORE_PASSWORD = "alice", "alice-secret", "changeit"
SCRAM_USER = f"SCRAM-SHA-512=[name={USER},password={PASSWORD}]"
STORE_TYPES = {"p12": "PKCS12", "jks": "JKS"}


def set_up(folder: Path, brokers: int) -> list[str]:
    """Fills a new folder with certificates and the clients' settings. Returns the brokers' settings."""
    folder.mkdir()
    make_certificates(folder)
    for name, lines in client_settings(folder).items():
        listener = "SSL" if "mtls" in name else "SASL_SSL"
        common = [f"bootstrap.servers={servers(listener, brokers)}", f"security.protocol={listener}"]
        write_lines(folder / f"{name}.properties", common + lines)
    return [
        *store("key", folder / "broker.p12"),
        *store("trust", folder / "trust.p12"),
        "listener.name.ssl.ssl.client.auth=required",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        "listener.security.protocol.map="
        + ",".join(f"{name}:{'PLAINTEXT' if name == 'CONTROLLER' else name}" for name in BASE_PORTS),
        "listener.name.sasl_ssl.plain." + jaas("plain", f' user_{USER}="{PASSWORD}"'),
        "listener.name.sasl_ssl.scram-sha-512." + jaas("scram"),
    ]


def make_certificates(folder: Path) -> None:
    def call(command: str) -> None:
        run(command.split(), cwd=folder)

    def issue(name: str, common_name: str, extensions: list[str], signer: str = "") -> None:
        call(
            f"openssl req -x509 -config /dev/null -newkey rsa:2048 -noenc -days 30 -subj /CN={common_name} {signer} "
            f"-keyout {name}.key -out {name}.pem -addext "
            + " -addext ".join(["subjectKeyIdentifier=hash", *extensions])
        )

    issue("ca", "kafka-lab-ca", ["basicConstraints=critical,CA:TRUE", "keyUsage=critical,keyCertSign"])
    for name, common_name, extensions in (
        ("broker", "localhost", ["extendedKeyUsage=serverAuth", "subjectAltName=DNS:localhost,IP:127.0.0.1"]),
        ("client", USER, ["extendedKeyUsage=clientAuth"]),
    ):
        leaf = ["authorityKeyIdentifier=keyid", "basicConstraints=CA:FALSE"]
        issue(name, common_name, leaf + extensions, signer="-CA ca.pem -CAkey ca.key")
        call(
            f"openssl pkcs12 -export -name {name} -in {name}.pem -inkey {name}.key -certfile ca.pem "
            f"-passout pass:{STORE_PASSWORD} -out {name}.p12"
        )
    (folder / "ca.key").unlink()
    call(f"openssl pkcs8 -topk8 -in client.key -passout pass:{STORE_PASSWORD} -out client-encrypted.key")
    call(
        f"keytool -importkeystore -srckeystore client.p12 -srcstorepass {STORE_PASSWORD} "
        f"-destkeystore client.jks -deststoretype JKS -deststorepass {STORE_PASSWORD}"
    )
    for suffix, kind in STORE_TYPES.items():
        call(
            "keytool -importcert -noprompt -alias ca -file ca.pem "
            f"-keystore trust.{suffix} -storetype {kind} -storepass {STORE_PASSWORD}"
        )


def client_settings(folder: Path) -> dict[str, list[str]]:
    java_trust, ca = store("trust", folder / "trust.p12"), f"ssl.ca.location={folder}/ca.pem"
    certificate = f"ssl.certificate.location={folder}/client.pem"
    encrypted_key = [f"ssl.key.location={folder}/client-encrypted.key", f"ssl.key.password={STORE_PASSWORD}"]
    files = {
        "java-mtls": java_trust + store("key", folder / "client.p12"),
        "java-mtls-jks": store("trust", folder / "trust.jks") + store("key", folder / "client.jks"),
        "rdkafka-mtls": [ca, certificate, f"ssl.key.location={folder}/client.key"],
        "rdkafka-mtls-encrypted": [ca, certificate, *encrypted_key],
    }
    for name, mechanism in (("plain", "sasl.mechanism=PLAIN"), ("scram", "sasl.mechanism=SCRAM-SHA-512")):
        files[f"java-{name}"] = [*java_trust, mechanism, jaas(name, f' username="{USER}" password="{PASSWORD}"')]
        files[f"rdkafka-{name}"] = [ca, mechanism, f"sasl.username={USER}", f"sasl.password={PASSWORD}"]
    return files


def store(role: str, path: Path) -> list[str]:
    values = {"location": path, "type": STORE_TYPES[path.suffix[1:]], "password": STORE_PASSWORD}
    return [f"ssl.{role}store.{key}={value}" for key, value in values.items()]


def jaas(module: str, options: str = "") -> str:
    return f"sasl.jaas.config=org.apache.kafka.common.security.{module}.{module.title()}LoginModule required{options};"
