"""The claims of the paragraphs about clients, groups, topics, clusters and TLS, and of events."""

import re
from collections.abc import Iterator

from claims import Printed, Subject, client_keys
from describe_json import Json, client_named, row_subject
from line import PARTITION, Line, own_lines, unescape

FATES = (
    "<acknowledged> acknowledged",
    "<dropped> of them lost",
    "<refused> refused",
    "<duplicates> written twice",
    "<unconfirmed> unconfirmed",
    "<resent> record retr",
)
PERIODS = ("records? from <first> to <last>", "records? at <first>", "records? at <last>")
ANSWERED = "answered in (?:a median of )?<median>"
MEDIANS = (": median <median>, at most <most>", ": <median>$", ": <most>$")


def title_line(title: str) -> Line:
    line = Line(title)
    line.claim("hosts", {}, r"^(?P<client_id>\S+) at .* one of <hosts> hosts with this id")
    line.skip(r"^.* at \S+( \(.*\))?")
    return line


def paragraph_lines(title: str, block: str, report: Json) -> Iterator[Line]:
    groups = re.findall(r'in group "([^"]*)"', unescape(block))
    for text in own_lines(block):
        line = Line(re.sub(r"^- \*(.*?)\*", r"\1", unescape(text)), title)
        kind, _, name = title.partition(" ")
        subject = {}
        if client := re.match(r"(.*?) at ([^ ,]+)", title):
            key = client_named(client[1], client[2], report)
            subject = {"client": key, "clients": [key], "group": groups[0] if groups else None}
            claim_client_line(line, subject)
        elif kind == "group":
            claim_group_line(line, name_and_cluster(name)[0], report)
        elif kind == "topic":
            claim_topic_line(line, *name_and_cluster(name.replace(" (deleted)", "")), report)
        elif kind == "cluster":
            line.claim(
                "unhealthy_partitions", {}, "<partitions> (?P<state>under-replicated|offline) when last seen at <seen>"
            )
        elif kind == "TLS":
            pattern = r": (?P<address>\S+): <connections> connections?, sent <sent>, received <received>"
            line.claim("encrypted", {"is_broker": line.text.startswith("broker")}, pattern)
        claim_event(line, subject)
        yield line


def claim_client_line(line: Line, subject: Subject) -> None:
    label = line.text.partition(":")[0]
    if label in ("writes", "reads"):
        line.claim("writes" if label == "writes" else "client_records", subject, ": <records> records?")
        line.claim(label, subject, *PERIODS)
        line.imply("writes", "unacknowledged", subject, "all acknowledged", 0)
        pattern = r"(?P<topic>\S+) \((?:name inferred, |deleted, )*<partitions>(?: of (?:its )?<size>)? partition"
        line.claim("client_partitions", subject | {"verb": label}, pattern)
    elif label == "records":
        claim_fates(line, subject)
        claim_fetched(line, subject)
    elif label in ("lag", "fetch lag"):
        group = re.search(r'for group "([^"]*)"', line.text)
        claim_lags(line, subject | ({"group": group[1]} if group else {}))
    elif label == "requests":
        patterns = ("<count> Produce", "<unanswered> without a response", "<refused> with an error")
        line.claim("requests", subject | {"api": "Produce"}, *patterns)
    elif label == "latency":
        line.claim("produce_latency", subject, *("Produce responses" + pattern for pattern in MEDIANS))
        line.claim("age_when_sent", subject, *("when first sent" + pattern for pattern in MEDIANS))
        line.claim("age_when_fetched", subject, *("when first fetched" + pattern for pattern in MEDIANS))
        line.claim("age_when_fetched", subject, "when first fetched: median between .*, at most <most>")
        line.claim_range("age_when_fetched", "median", subject)
    elif label == "timestamps":
        line.claim("timestamps", subject, "<batches> batch", "older than <days> days", "the year <year>")
    elif label == "commits" and re.search("transaction|EndTxn", line.text):
        line.claim("requests", subject | {"api": "EndTxn"}, "<refused> EndTxn refused")
        line.claim("transactions", subject, "<count> transactions?,", ANSWERED)
        line.claim("transactions", subject, "<committed> transactions? committed and <aborted> aborted")
    elif label == "commits":
        line.claim("commits", subject, r"<count> commits?\b(?! refused)", "every <every>", ANSWERED)
        line.claim("commits", subject, "<count> accepted")
        line.claim("requests", subject | {"api": "OffsetCommit"}, "<refused> (?:commits? )?refused")
        line.claim("lower_commits", subject, "<commits> to a lower offset")
    elif label == "sent":
        line.claim("requests", subject, r"<count> (?P<api>[A-Z]\w+)(?: \(<failed> failed\))?")
    elif label in ("member", "refused"):
        for group in re.findall(r'"([^"]*)"', line.text.partition("whose protocol")[0]):
            line.add("member", "is_member", subject | {"group": group}, Printed.count(label == "member"))


def claim_fates(line: Line, subject: Subject) -> None:
    """Reads "14 acknowledged, 1 without a response, 26 with an unknown outcome", of which the last two count as one."""
    line.claim("writes", subject, *FATES)
    pattern = r"(\d[\d,]*) (?:without a response|with an unknown outcome)"
    if counts := re.findall(pattern, line.text):
        line.add("writes", "unknown", subject, Printed.count(sum(int(count.replace(",", "")) for count in counts)))
        line.skip(pattern)


def claim_fetched(line: Line, subject: Subject) -> None:
    """Reads "28 records fetched, none twice, none skipped; lag 0", which clients, groups and topics have in common."""
    line.claim("reads", subject, "<records> (?:distinct )?records? fetched", "<aborted> more in aborted")
    line.claim("reads", subject, "from <partitions> of its <size> partitions")
    line.claim("refetches", subject, "<records> twice")
    pattern = r"(\d[\d,]*) (?:fetched again|also on another connection)"
    if "also on another connection" in line.text:
        copies = sum(int(count.replace(",", "")) for count in re.findall(pattern, line.text))
        line.add("refetches", "copies", subject, Printed.count(copies))
        line.skip(pattern)
    else:
        line.claim("refetches", subject, "<own> fetched again" if "client" in subject else "<records> fetched again")
    line.claim("refetches", subject, "<shared> of them also fetched by another")
    line.claim("skipped", subject, "<offsets> skipped", "<offsets> offsets? committed without a fetch")
    claim_lags(line, subject)


def claim_lags(line: Line, subject: Subject) -> None:
    """Reads "lag 3 in 1 partition and unknown in 2, fetch lag 0"."""
    partitions = "(?: in <known> partitions? and unknown in <unknown>)?"
    line.claim("client_lag", subject, f"(?:^|[;,] )(?P<figure>lag|fetch lag):? <lag>(?: when last seen)?{partitions}")


def group_subject(group: str, topic: str, report: Json) -> Subject:
    flows = (flow for flow in report["flows"]["topics"] if flow["topic"] == topic)
    rows = (row_subject(flow, reader) for flow in flows for reader in flow["consumers"] if reader["group"] == group)
    return next(rows, {"group": group, "topic": topic})


def claim_group_line(line: Line, group: str, report: Json) -> None:
    label, _, text = line.text.partition(": ")
    if label == "state":
        line.claim("group", {"group": group}, "generation <generation>", "<rebalances> rebalances?")
    elif label in ("members", "refused"):
        for client_id, host in re.findall(r"(\S+) at ([^ ,]+)", text):
            subject = {"group": group, "client": client_named(client_id, host, report)}
            line.add("member", "is_member", subject, Printed.count(label == "members"))
    elif label == "reads":
        claim_fetched(line, group_subject(group, text.partition(":")[0], report))


def name_and_cluster(title: str) -> tuple[str, str | None]:
    name, _, cluster = title.replace(" in an unknown cluster", " in cluster unknown").partition(" in cluster ")
    return name, cluster or None


def claim_topic_line(line: Line, topic: str, cluster: str | None, report: Json) -> None:
    subject = {"topic": topic, "cluster": cluster}
    if line.text.startswith("sent"):
        line.claim("writes", subject, "<records> records? by")
        line.imply("writes", "unacknowledged", subject, "all acknowledged", 0)
        claim_fates(line, subject)
    elif group := re.match(r'read by: group "([^"]*)"', line.text):
        claim_fetched(line, group_subject(group[1], topic, report))
    elif reader := re.match(r'read by: "([^"]*)"', line.text):
        clients = [client for client in report["clients"] if client["client_id"] == reader[1]]
        claim_fetched(line, subject | {"clients": client_keys(clients)})
    line.claim("lost", subject, "<records> acknowledged records? truncated")
    line.claim("deleted", subject, "<unread> records? without a fetch")


def claim_event(line: Line, subject: Subject) -> None:
    cited = re.search(r"\((?:#(?P<message>\d+)|packet (?P<packet>\d+))\)", line.text)
    if cited is None:
        return
    subject = subject | {key: int(value) for key, value in cited.groupdict().items() if value}
    line.claim("citation", subject, r"\b[Aa]t <time> \(", "generation <generation>", "<unanswered> requests? unanswered")
    error = r'got (?P<error>[A-Z_]+)(?: for [a-z ]+ "(?P<name>[^"]*)")? <times> times in <period>'
    episodes = r"(?:, in <episodes> separate episodes of up to <longest>, [a-z, ]+ #(?P<success>\d+))?"
    line.claim("repeated_error", subject, error + episodes)
    rewind = f"(?:records of|fetched) {PARTITION}(?: as another client| from before[a-z ]*)? <times> times in <period>"
    line.claim("rewinds", subject, rewind)
    # The lab's judge compares the duration of a rebalance with the broker's logs.
    line.skip(r"(?<=rebalanced to generation )\d+ in [^(]*")
    lookups = r"(?P<host>\S+) got (?P<code>[A-Z]+) for (?P<name>[^ \"]+) <times> times in <period>"
    line.claim("failed_lookups", subject, lookups)
    line.claim("recreation", subject, "exists again, <period> after it was deleted")
    line.claim("idle", subject, "after <period> idle")
    line.claim("lost", subject, PARTITION + ": the (?:new )?leader reused offset <offset>(?:, so <records> records)?")
    truncation = r": replica \d+ was told to truncate its log from offset <before> to <after>"
    line.claim("truncation", subject, PARTITION + truncation)
    truncations = r": replica \d+ was told to truncate its log <times> times in <period>, once from offset <before> to <after>"
    line.claim("truncations", subject, PARTITION + truncations)
    line.claim("created_topic", subject, r"(?P<topic>\S+) \(<partitions> par[a-z]*(?:, <replicas> replica)?")
    if "set the offsets of group" in line.text:
        line.claim("copied", subject, r"\] to <value>")
    if re.search(r"sent [A-Z]\w+:|the cluster set", line.text):
        line.skip(r"\S*\.\.\.")
        for value in map(float, line.unclaimed()):
            line.add("copied", "value", subject, Printed(value, value))
        line.skip(".*")
