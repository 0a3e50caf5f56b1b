"""What the applications do. It depends only on the seed, so the order of the random draws must stay."""

import random
from dataclasses import dataclass
from typing import TypedDict

TOPICS = (
    "orders payments inventory shipments invoices ledger-7 sessions metrics logs profiles export-2024 refunds "
    "quotes.v2 CDC_accounts prices carts reviews"
)
SERVICES = "checkout tracker warehouse storefront mailer gateway billing pricing fraud booking indexer loyalty"
AREAS = "web mobile search catalog ads email crm iot video maps chat store"
KINDS = "created updated deleted viewed audit retry dlq scored"
# This name is as long as a topic id.
LIKE_AN_ID = "customer-notifications"


class Producer(TypedDict):
    """Sends 1 to 10 records of one key, `rate` times a second. Their sizes are log-normal around `size`."""

    client: str
    topics: list[str]
    rate: float
    codec: str
    acks: int
    transactional: bool
    linger: int
    size: int
    spread: float


class Consumer(TypedDict):
    """Sleeps `pause` seconds after each record. `wait` is `fetch.max.wait.ms`."""

    client: str
    group: str
    topics: list[str]
    protocol: str
    wait: int
    min_bytes: int
    max_bytes: int
    pause: float


class Application(TypedDict):
    """The argument of the programs in `applications/`, as JSON."""

    library: str
    producers: list[Producer]
    consumers: list[Consumer]


@dataclass
class Plan:
    topics: list[str]
    # By address. The first one is the Java application.
    applications: dict[str, Application]
    lagging_group: str


def plan(seed: int, busy: bool) -> Plan:
    draw = random.Random(seed)

    def pick(words: str, count: int) -> list[str]:
        return draw.sample(words.split(), count)

    def producer(
        client: str, topics: list[str], rate: float, codec: str = "", acks: int = -1, transactional: bool = False
    ) -> Producer:
        return {
            "client": client,
            "topics": topics,
            "rate": rate * draw.uniform(0.7, 1.3) * (50 if busy else 1),
            "codec": codec or draw.choice(["none", "gzip"]),
            "acks": acks,
            "transactional": transactional,
            "linger": draw.choice([5, 20, 50]),
            "size": draw.choice([40, 80, 160]) * (6 if busy else 1),
            "spread": 1.4 if busy else 0.4,
        }

    def consumer(client: str, group: str, topics: list[str], protocol: str = "classic") -> Consumer:
        return {
            "client": client,
            "group": group,
            "topics": topics,
            "protocol": protocol,
            "wait": draw.choice([500, 1000]),
            "min_bytes": 1,
            "max_bytes": 1 << 20,
            "pause": 0,
        }

    applications: list[Application] = []

    def add(library: str, producers: list[Producer], consumers: list[Consumer], replicas: int = 1) -> None:
        applications.extend([Application(library=library, producers=producers, consumers=consumers)] * replicas)

    prefix = draw.choice(["events", "stream", "track"])
    own = [*pick(TOPICS, 11), LIKE_AN_ID]
    events = [f"{prefix}.{area}.{kind}" for area in pick(AREAS, 8) for kind in pick(KINDS, 6)]
    draw.shuffle(own)
    main, paid, booked, stock, sent, web, mail, jobs, done, archive, shared, _idle = own
    java, tracker, slow, front, back, replicated = pick(SERVICES, 6)
    # These libraries only have gzip built in.
    small = pick("kafka-python aiokafka kafkajs", 3)
    codecs = pick("zstd lz4 snappy", 3)

    source = producer(f"{java}-main", [main], 3)
    add(
        "java",
        [
            source,
            producer(f"{java}-jobs", [jobs, shared], 1.2, codecs[0]),
            producer(f"{java}-tx", [paid, booked], 0.5, transactional=True),
        ],
        [
            *(consumer(f"{java}-stock-{n}", f"{java}-stock", [stock, sent]) for n in (1, 2)),
            consumer(f"{java}-paid", f"{java}-paid", [paid, done], protocol="consumer"),
        ],
    )
    add(
        "confluent-kafka",
        [producer(tracker, draw.sample(events, 40), 2.5, codecs[1])],
        [
            {**consumer(f"analytics-{n}", "analytics", [f"^{prefix}\\..*"]), "wait": 2000, "min_bytes": 2000}
            for n in range(3)
        ],
    )
    # It reads 40 % of what `source` writes.
    lagging, pause = f"{slow}-reports", 1 / (2.2 * source["rate"])
    add(
        small[0],
        [producer(f"{slow}-out", [stock, sent], 0.9)],
        [{**consumer(slow, lagging, [main]), "max_bytes": 2000, "pause": pause}],
    )
    add(small[1], [producer(front, [web, mail], 0.9, acks=1)], [consumer(front, front, [main])])
    add(small[2], [producer(f"{back}-out", [archive], 0.9)], [consumer(back, back, [web, mail])])
    add(
        "confluent-kafka",
        [producer(replicated, [done, shared], 0.3, codecs[2])],
        [consumer(replicated, replicated, [jobs], protocol=draw.choice(["classic", "consumer"]))],
        replicas=6,
    )
    hosts = (f"127.0.1.{n}" for n in draw.sample(range(10, 100), len(applications)))
    return Plan(own + events, dict(zip(hosts, applications, strict=True)), lagging)


def words(seed: int) -> str:
    """Returns the text that values are cut from. It compresses about as well as prose."""
    draw = random.Random(seed)
    vocabulary = ["".join(draw.choices("etaoinshrdlucmfwypvbgk", k=draw.randint(2, 9))) for _ in range(300)]
    return " ".join(draw.choices(vocabulary, k=150_000))
