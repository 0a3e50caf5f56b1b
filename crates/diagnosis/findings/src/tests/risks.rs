//! Advice that can lose data, lower durability or keep a client from starting states that condition.

use kafkascope_models::model::Library;

use crate::infos;

/// What an item of advice mentions, and what it then has to say too. `|` separates alternatives, and `*` is any text.
const RISKS: &[(&str, &str)] = &[
    // Data is lost or repeated.
    ("lower*transaction.timeout.ms|transaction.timeout.ms:lower", "flink loses records*checkpoint"),
    ("more records into each transaction", "transaction.timeout.ms"),
    ("kafka-transactions.sh*abort", "records are lost"),
    ("format all|format the|formatted|reformat|kafka-storage", "loses its data"),
    ("set node.id", "only if*another leader"),
    ("delete the |delete segments|--delete", "only copy"),
    ("--reset-offsets", "stop*processed again|stop*lost"),
    ("--to-offset", "topic:partition"),
    ("skip it|skip the|past the record", "lost"),
    ("auto.offset.reset", "repeat"),
    ("another group id|group of their own|groups of their own", "committed offsets"),
    ("send asynchronously|write asynchronously|use callbacks", "check the results"),
    ("another thread|in parallel", "commit only what has been processed"),
    ("commit less often", "processed again"),
    ("add 1", "skips a record"),
    ("logappendtime", "event time"),
    ("lower retention|raise message.timestamp", "deleted"),
    ("a quota", "lost"),
    // Durability, order or privacy suffers.
    ("min.insync.replicas", "fewer replicas"),
    ("lower*replication factor|lower*replication.factor|replication.factor*lower", "test cluster*lost"),
    ("unclean.leader.election.enable=true|acks=0|acks=1", "lost"),
    ("auto.create.topics.enable", "one replica"),
    ("add partitions|more partitions", "move keys*kafka streams"),
    ("same partitioner", "moves keys"),
    ("use keys", "order*compaction"),
    ("raise {max.in.flight", "at most 5*order"),
    ("plaintext", "unencrypted"),
    ("metadata.version", "can't be undone"),
    // A client or broker stops, or doesn't start.
    ("group.protocol", "doesn't start*frameworks"),
    ("enable.idempotence|disableidempotentwrite", "acks=all*doesn't start"),
    ("raise {transaction.timeout|increase {transaction.timeout", "transaction.max.timeout.ms"),
    ("{transactional.id}", "across restarts"),
    ("raise {session.timeout|set {session.timeout", "group.max.session.timeout.ms"),
    ("lower {session.timeout", "group.min.session.timeout.ms"),
    ("lower {max.poll.interval", "removed"),
    ("group.instance.id", "its own {group.instance.id}"),
    ("{partition.assignment.strategy}|sticky assignor", "until all members have it"),
    ("compression.type|compress the", "all consumers have"),
    ("raise*{batch.size}|larger {batch.size}", "max.message.bytes"),
    ("raise max.message.bytes", "mirrormaker"),
    ("raise retention", "disks have room"),
    ("set advertised.listeners", "other clients"),
    ("create the topic", "internal"),
    ("--throttle", "never catches up"),
    ("with max.connections.per.ip|limit in max.connections.per.ip|max.connection.creation.rate", "healthy clients"),
];

fn mentions(text: &str, pattern: &str) -> bool {
    pattern.split('|').any(|parts| parts.split('*').try_fold(text, |rest, it| Some(rest.split_once(it)?.1)).is_some())
}

fn missing_condition(item: &str) -> Option<&'static str> {
    let item = item.to_lowercase();
    RISKS.iter().find(|(action, condition)| mentions(&item, action) && !mentions(&item, condition)).map(|it| it.1)
}

/// It must be in the same item, because others are left out for some libraries, and in short output.
#[test]
fn risky_advice_states_its_condition() {
    let mut wrong = Vec::new();
    for info in infos() {
        for item in info.advice.iter().flat_map(|(_, advice)| &advice.0).chain([&info.first_step]) {
            wrong.extend(missing_condition(item).map(|it| format!("{}: no {it:?} in: {item}", info.name)));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn harmful_advice_is_recognized() {
    for item in [
        "A lower transaction.timeout.ms of the producer ends it sooner.",
        "Format all nodes with the same cluster id.",
        "Bring the topic's replicas back in sync, or lower min.insync.replicas.",
        "Set group.protocol=consumer on one member after the other.",
        "Unless they are spares, add partitions.",
    ] {
        assert!(missing_condition(item).is_some(), "{item}");
    }
}

#[test]
fn constraints_of_a_library_stay_with_their_item() {
    let info = infos().iter().find(|info| info.name == "duplicate-records").unwrap();
    let first = info.general_advice().sentences(Library::Sarama).next().unwrap();
    assert!(mentions(&first, "Producer.Idempotent*Net.MaxOpenRequests=1"), "{first}");
}
