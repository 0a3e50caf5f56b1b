"""A printed figure, the query that must confirm it, and the rules by which the two agree."""

import re
from dataclasses import dataclass
from typing import Any

# The error that a percentile may have, because the program keeps a histogram instead of all values.
PERCENTILE_ERROR = 0.01
# The exported tables have microseconds, and the program has nanoseconds.
TIME_RESOLUTION = 2e-6

SECONDS = {"µs": 1e-6, "ms": 1e-3, "s": 1, "min": 60, "h": 3600, "d": 86400}
UNITS = SECONDS | {"B": 1, "KiB": 2**10, "MiB": 2**20, "GiB": 2**30}
NUMBER = r"-?\d+(?:,\d{3})*(?:\.\d+)?"
UNIT = "|".join(UNITS)
QUANTITY = (
    rf"(?<![\w.,-])(?:[≥≤] |at least |(?:(?<=lag )|(?<=lag: ))at most )?(?:none|{NUMBER}(?: (?:{UNIT})\b(?: \d+ (?:{UNIT})\b)?)?)(?: when last seen)?"
)

Subject = dict[str, Any]


@dataclass(frozen=True)
class Printed:
    """The values that a printed figure stands for."""

    low: float
    high: float
    is_lower_bound: bool = False
    is_upper_bound: bool = False

    @classmethod
    def count(cls, value: int, *, is_exact: bool = True) -> Printed:
        """Stands for one whole number."""
        return cls(value, value, not is_exact)

    @classmethod
    def seconds(cls, value: float) -> Printed:
        """Stands for a time that isn't rounded."""
        return cls(value - TIME_RESOLUTION, value + TIME_RESOLUTION)

    @classmethod
    def parse(cls, text: str) -> Printed:
        """Reads a QUANTITY. The last digit of one with a unit may be rounded or cut off."""
        is_lower_bound = text.startswith(("≥", "at least")) or text.endswith("when last seen")
        terms = re.findall(rf"({NUMBER})(?: ({UNIT})\b)?", text.replace("none", "0"))
        size = sum(abs(float(digits.replace(",", ""))) * UNITS.get(unit, 1) for digits, unit in terms)
        digits, unit = terms[-1]
        step = 0 if unit in ("", "B") else UNITS[unit] / 10 ** len(digits.partition(".")[2])
        low, high = size - step / 2 - (TIME_RESOLUTION if unit in SECONDS else 0), size + step
        if "-" in text:
            low, high = -high, -low
        return cls(low, high, is_lower_bound, text.startswith(("≤", "at most")))

    def agrees_with(self, computed: float | list[float | None] | None) -> bool:
        """Compares with the value of a query, which may be a range. A range of fractions is that of a percentile."""
        low, high = computed if isinstance(computed, list) else (computed, computed)
        if low is None or high is None:
            return False
        if isinstance(computed, list) and isinstance(low, float):
            low, high = low - abs(low) * PERCENTILE_ERROR, high + abs(high) * PERCENTILE_ERROR
        return (self.is_upper_bound or self.low <= high) and (self.is_lower_bound or low <= self.high)


@dataclass(frozen=True)
class Claim:
    """A figure of the output. It must equal a column of a query, whose parameters are in the subject."""

    query: str
    column: str
    subject: Subject
    printed: Printed
    source: str


def client_key(client_id: str | None, host: str) -> str:
    """Returns the value that the queries have in the column `client`."""
    return f"{host} {client_id or ''}"


def client_keys(clients: list[dict[str, Any]]) -> list[str]:
    """Returns the keys of the clients in a JSON array."""
    return [client_key(client["client_id"], client["host"]) for client in clients]
