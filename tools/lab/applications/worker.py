"""worker.py SERVERS: Worker.java for librdkafka. It lacks the commands that administer, and has `feed`."""

import random
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, ShareConsumer

POLL_SECONDS = 0.2


class Worker:
    def __init__(self) -> None:
        self.running = False
        self.paused = False
        self.has_records = threading.Event()
        self.thread = threading.Thread()
        self.producer: Any = None

    def obey(self, words: list[str], settings: dict[str, str]) -> None:
        match words:
            case ["consume", topic]:
                self.start(lambda: self.consume(Consumer(settings), topic))
            case ["share", topic]:
                self.start(lambda: self.consume(ShareConsumer(settings), topic))
            case ["feed", topic]:
                self.start(lambda: self.feed(Producer(settings), topic))
            case ["ready"]:
                pass
            case ["await-records"]:
                self.has_records.wait()
            case ["pause"]:
                self.paused = True
            case ["stop"]:
                self.running = False
                self.thread.join()
            case ["producer"]:
                self.producer = Producer(settings)
            case ["init"]:
                self.producer.init_transactions()
            case ["begin"]:
                self.producer.begin_transaction()
            case ["send", topic, count, size]:
                self.send(topic, int(count), int(size))
            case ["commit"]:
                self.producer.commit_transaction()
            case ["abort"]:
                self.producer.abort_transaction()
            case ["commit-refused"]:
                self.commit_in_vain()
            case _:
                raise ValueError(words)

    def start(self, work: Callable[[], None]) -> None:
        self.running = True
        self.paused = False
        self.has_records.clear()
        self.thread = threading.Thread(target=work, daemon=True)
        self.thread.start()

    def consume(self, client: Any, topic: str) -> None:
        client.subscribe([topic])
        while self.running:
            if self.paused:
                client.pause(client.assignment())
            if client.poll(POLL_SECONDS):
                self.has_records.set()
        client.close()

    def feed(self, client: Any, topic: str) -> None:
        keys = random.Random(topic)
        while self.running:
            client.produce(topic, b"order", str(keys.randrange(1000)))
            client.poll(0)
            time.sleep(0.3)
        client.flush()

    def send(self, topic: str, count: int, size: int) -> None:
        partitions = len(self.producer.list_topics(topic).topics[topic].partitions)
        for number in range(count):
            self.producer.produce(topic, bytes(size), partition=number % partitions)
        self.producer.flush()

    def commit_in_vain(self) -> None:
        try:
            self.producer.commit_transaction()
        except KafkaException:
            return
        raise RuntimeError("the transaction was still open")


def main() -> None:
    worker = Worker()
    for line in sys.stdin:
        settings = dict(word.split("=") for word in line.split() if "=" in word)
        worker.obey([word for word in line.split() if "=" not in word], {"bootstrap.servers": sys.argv[1], **settings})
        print("done", flush=True)


if __name__ == "__main__":
    main()
