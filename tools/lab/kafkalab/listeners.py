"""The addresses of the brokers. All are on loopback."""

MAX_BROKERS = 8
# A broker's port is this plus its number.
BASE_PORTS = {"PLAINTEXT": 9091, "SSL": 9191, "SASL_SSL": 9291, "CONTROLLER": 19091}
SECURE = ("SSL", "SASL_SSL")


def port(listener: str, broker: int) -> int:
    return BASE_PORTS[listener] + broker


def advertised(listener: str, broker: int) -> str:
    """Listeners with TLS have a name, because clients send no SNI for an address."""
    return f"{'localhost' if listener in SECURE else '127.0.0.1'}:{port(listener, broker)}"


def servers(listener: str, count: int) -> str:
    """Returns the value for `bootstrap.servers`."""
    return ",".join(advertised(listener, broker) for broker in range(1, count + 1))


def capture_filter() -> str:
    """Selects the ports that clients use."""
    return " or ".join(f"tcp portrange {port(name, 1)}-{port(name, MAX_BROKERS)}" for name in ("PLAINTEXT", *SECURE))
