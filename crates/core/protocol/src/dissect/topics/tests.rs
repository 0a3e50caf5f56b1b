use super::*;

fn id(number: u32) -> TopicId {
    let mut id = [7; 16];
    id[..4].copy_from_slice(&number.to_be_bytes());
    id
}

fn at(seconds: i64) -> Time {
    Time::from_nanoseconds(seconds * Time::SECOND)
}

fn broker(number: u8) -> SocketAddr {
    ([10, 0, 0, number], 9092).into()
}

fn listed(by: u8, seconds: i64) -> Evidence {
    Evidence::Broker(at(seconds), broker(by))
}

fn lifetime(names: &TopicNames, number: u32) -> Lifetime {
    let topic = names.topic(id(number)).unwrap();
    names.lifetime(ClusterKey::FIRST, topic.name.as_bytes(), topic.generation)
}

fn generation(names: &TopicNames, number: u32) -> u32 {
    names.topic(id(number)).unwrap().generation
}

/// The id of the topic that a message means by a name.
fn meant(names: &TopicNames, name: &str, time: Time) -> Option<TopicId> {
    names.known_id(name, names.generation(name.as_bytes(), time))
}

#[test]
fn clones_see_the_names_known_when_they_were_made() {
    let mut names = TopicNames::default();
    names.insert(NO_TOPIC, b"nothing");
    names.insert(id(0), b"first");
    let earlier = names.clone();
    names.insert(id(1), b"second");
    names.insert(id(0), b"renamed");
    assert_eq!(names.name(id(0)).as_deref(), Some("first"));
    assert_eq!(names.name(id(1)).as_deref(), Some("second"));
    assert_eq!(earlier.name(id(0)).as_deref(), Some("first"));
    assert_eq!(earlier.name(id(1)), None);
    assert_eq!(names.name(NO_TOPIC), None);
    assert_eq!(names.changed_since(earlier.version()), [id(1)]);
    assert_eq!(names.unnamed(), 0);
}

#[test]
fn number_of_topics_is_limited() {
    let mut names = TopicNames::default();
    for number in 0..MAX_TOPICS as u32 {
        names.insert(id(number), b"topic");
    }
    assert!(!names.is_full());
    names.insert(id(MAX_TOPICS as u32), b"topic");
    assert!(names.name(id(MAX_TOPICS as u32 - 1)).is_some());
    assert_eq!(names.name(id(MAX_TOPICS as u32)), None);
    assert!(names.is_full());
}

#[test]
fn accepts_only_legal_topic_names() {
    // org.apache.kafka.common.internals.Topic: at most 249 of these characters.
    assert_eq!(topic_name(b"orders.v2_eu-1"), Some("orders.v2_eu-1"));
    assert_eq!(topic_name(&[b'x'; 249]).map(str::len), Some(249));
    for wrong in [b"".as_slice(), b"a b", b"a\x1b[31m", "\u{e9}".as_bytes(), &[b'x'; 250], b"\xff"] {
        assert_eq!(topic_name(wrong), None);
    }
}

#[test]
fn knows_the_metadata_topic_by_its_fixed_id() {
    let mut names = TopicNames::default();
    names.insert(CLUSTER_METADATA, b"other");
    assert_eq!(names.name(CLUSTER_METADATA).as_deref(), Some("__cluster_metadata"));
    // org.apache.kafka.common.Uuid.METADATA_TOPIC_ID
    assert_eq!(uuid_of(b"AAAAAAAAAAAAAAAAAAAAAQ"), Some(CLUSTER_METADATA));
    assert_eq!(uuid_of(b"AAAAAAAAAAAAAAAAAAAAA"), None);
}

#[test]
fn a_new_id_makes_a_second_topic_with_the_name() {
    let mut names = TopicNames::default();
    names.learn(id(1), b"orders", listed(1, 5));
    names.learn(id(2), b"orders", listed(1, 10));
    // A broker that lags behind, and an old record.
    names.learn(id(1), b"orders", listed(2, 11));
    names.learn(id(0), b"orders", Evidence::Stored);
    assert_eq!([0, 9, 10, 20].map(|time| meant(&names, "orders", at(time)).unwrap()), [1, 1, 2, 2].map(id));
    assert_eq!([1, 2, 0].map(|number| generation(&names, number)), [0, 1, 2]);
    assert_eq!([1, 2].map(|number| lifetime(&names, number).is_deleted()), [true, false]);
}

#[test]
fn the_newest_id_keeps_the_name_in_any_order() {
    const OLD: u32 = 1;
    const NEW: u32 = 2;
    // Each listing has a broker and an id.
    for listings in [
        &[(1, NEW), (2, OLD), (1, NEW)][..],
        &[(1, NEW), (2, OLD), (2, NEW), (3, OLD)],
        &[(1, OLD), (2, OLD), (1, NEW), (2, OLD)],
        &[(1, OLD), (2, NEW), (1, OLD), (1, NEW)],
    ] {
        let mut names = TopicNames::default();
        for (seconds, (by, number)) in (1..).zip(listings) {
            names.learn(id(*number), b"orders", listed(*by, seconds));
        }
        assert_eq!(meant(&names, "orders", at(9)), Some(id(NEW)), "{listings:?}");
        assert_eq!([OLD, NEW].map(|number| lifetime(&names, number).is_deleted()), [true, false], "{listings:?}");
    }
}

#[test]
fn a_lagging_broker_does_not_take_the_name_from_a_topic_that_was_just_created() {
    let mut names = TopicNames::default();
    names.learn(id(2), b"orders", Evidence::Controller(at(1)));
    names.created(b"orders", at(1), None);
    names.learn(id(1), b"orders", listed(2, 2));
    assert_eq!(meant(&names, "orders", at(3)), Some(id(2)));
    assert_eq!(lifetime(&names, 2), Lifetime { created: Some(at(1)), deleted: None, is_replaced: false });
    assert!(lifetime(&names, 1).is_deleted());
}

#[test]
fn while_brokers_disagree_a_name_means_the_topic_of_its_broker() {
    let mut names = TopicNames::default();
    let meant_at = |names: &TopicNames, seconds| {
        [1, 2].map(|number| names.generation_in(ClusterKey::FIRST, b"orders", at(seconds), Some(broker(number))))
    };
    names.learn(id(1), b"orders", listed(1, 1));
    names.learn(id(2), b"orders", listed(2, 2));
    assert_eq!([meant_at(&names, 3), meant_at(&names, 60)], [[0, 1], [1, 1]]);
    names.learn(id(2), b"orders", listed(1, 4));
    assert_eq!([meant_at(&names, 3), meant_at(&names, 4)], [[0, 1], [1, 1]]);
}

#[test]
fn a_creation_shows_that_an_earlier_topic_with_the_name_is_deleted() {
    let mut names = TopicNames::default();
    names.learn(id(1), b"orders", listed(1, 1));
    let requested = Some(names.version());
    // The second response is that of a proxy.
    names.created(b"orders", at(2), requested);
    names.created(b"orders", at(2), requested);
    names.learn(id(2), b"orders", listed(2, 3));
    assert_eq!(
        [1, 2].map(|number| (generation(&names, number), lifetime(&names, number).is_deleted())),
        [(0, true), (1, false)]
    );
}

#[test]
fn a_deleted_topic_stays_deleted() {
    let mut names = TopicNames::default();
    names.learn(id(1), b"orders", listed(1, 1));
    let before = names.clone();
    names.deleted(b"orders", at(2));
    names.learn(id(1), b"orders", listed(2, 3));
    names.created(b"orders", at(4), None);
    names.learn(id(1), b"orders", listed(2, 5));
    assert_eq!(meant(&names, "orders", at(6)), None);
    assert_eq!(lifetime(&names, 1), Lifetime { created: None, deleted: Some(at(2)), is_replaced: true });
    assert_eq!(lifetime(&before, 1), Lifetime::default());
}

#[test]
fn a_name_without_an_id_is_back_once_a_broker_has_denied_it() {
    let mut names = TopicNames::default();
    names.deleted(b"orders", at(1));
    names.listed_without_id(b"orders", false, broker(1), at(1));
    names.listed_without_id(b"orders", true, broker(2), at(1));
    assert_eq!(names.generation(b"orders", at(9)), 0);
    names.listed_without_id(b"orders", true, broker(1), at(1));
    assert_eq!(names.generation(b"orders", at(9)), 1);
}

#[test]
fn an_old_removal_in_the_metadata_log_does_not_delete_the_present_topic() {
    let mut names = TopicNames::default();
    names.insert(id(1), b"orders");
    names.removed(id(1), at(1));
    names.insert(id(2), b"orders");
    assert_eq!(meant(&names, "orders", at(0)), Some(id(2)));
    assert_eq!([1, 2].map(|number| lifetime(&names, number).is_deleted()), [true, false]);
}

#[test]
fn a_given_id_only_counts_once_a_message_has_it() {
    for given in [[1, 2, 3], [3, 2, 1]] {
        let mut names = TopicNames::default();
        for number in given {
            names.learn(id(number), b"orders", Evidence::Given);
        }
        assert_eq!(meant(&names, "orders", at(0)), None);
        names.see(id(2), at(1));
        names.see(id(3), at(2));
        assert_eq!(meant(&names, "orders", at(3)), Some(id(2)));
        assert_eq!([2, 3].map(|number| generation(&names, number)), [0, 1]);
        assert_eq!([2, 3].map(|number| lifetime(&names, number).is_deleted()), [false, false]);
    }
}

#[test]
fn an_inference_only_names_what_nothing_else_does() {
    let inference =
        |number| Inference { id: id(number), cluster: ClusterKey::FIRST, name: "guessed".into(), generation: number };
    let mut proven = TopicNames::default();
    proven.insert(id(1), b"proven");
    let names = proven.with_inferences(Some(Inferences::on_demand(move || vec![inference(1), inference(2)])));
    assert_eq!(names.topic(id(1)), Some(Topic { name: "proven".into(), generation: 0, is_inferred: false }));
    assert_eq!(names.inferred(), []);
    assert_eq!(names.topic(id(2)), Some(Topic { name: "guessed".into(), generation: 2, is_inferred: true }));
    assert_eq!(names.inferred(), [inference(2)]);
    assert_eq!((names.known(id(2)), names.unnamed()), (None, 0));
}

#[test]
fn deletion_and_creation_make_a_second_topic_without_ids() {
    let mut names = TopicNames::default();
    names.created(b"orders", at(1), None);
    names.deleted(b"orders", at(2));
    assert_eq!(names.generation(b"orders", at(9)), 0);
    names.created(b"orders", at(5), None);
    names.learn(id(1), b"orders", listed(1, 6));
    assert_eq!([4, 5].map(|time| meant(&names, "orders", at(time))), [None, Some(id(1))]);
}

#[test]
fn an_old_record_does_not_split_a_topic() {
    let mut names = TopicNames::default();
    names.learn(id(1), b"orders", Evidence::Stored);
    names.learn(id(2), b"orders", listed(1, 10));
    assert_eq!(meant(&names, "orders", at(0)), Some(id(2)));
    assert_ne!(generation(&names, 1), generation(&names, 2));
    assert_eq!(names.contradictions(), []);
}

#[test]
fn a_broker_overrules_what_batches_suggest() {
    let mut names = TopicNames::default();
    names.learn(id(1), b"input", Evidence::Records(at(1)));
    names.learn(id(1), b"output", listed(1, 2));
    names.learn(id(1), b"input", Evidence::Records(at(3)));
    names.learn(id(2), b"output", Evidence::Records(at(3)));
    assert_eq!([1, 2].map(|number| names.name(id(number))), [Some("output".into()), None]);
    assert_eq!(meant(&names, "input", at(3)), None);
}

#[test]
fn the_capture_overrules_given_names() {
    let mut names = TopicNames::default();
    for (number, name) in [(1, "wrong"), (2, "stale"), (3, "recreated"), (4, "right")] {
        names.learn(id(number), name.as_bytes(), Evidence::Given);
    }
    names.see(id(3), at(0));
    for (number, name) in [(1, "orders"), (12, "stale"), (13, "recreated"), (4, "right"), (11, "wrong")] {
        names.learn(id(number), name.as_bytes(), listed(1, 10));
    }
    assert_eq!(names.name(id(1)).as_deref(), Some("orders"));
    let ids = ["wrong", "stale", "recreated"].map(|name| [0, 10].map(|time| meant(&names, name, at(time))));
    assert_eq!(ids, [[11, 11], [12, 12], [3, 13]].map(|pair| pair.map(|number| Some(id(number)))));
    let contradictions = [
        Contradiction { given: (id(1), "wrong".into()), found: (id(1), "orders".into()) },
        Contradiction { given: (id(2), "stale".into()), found: (id(12), "stale".into()) },
    ];
    assert_eq!(names.contradictions(), contradictions);
}

#[test]
fn looks_ahead_only_for_unknown_ids_and_only_as_far_as_needed() {
    #[derive(Debug)]
    struct Later(TopicNames, Arc<Mutex<u32>>);

    impl LookAhead for Later {
        fn read_until(&mut self, is_found: &dyn Fn(&TopicNames) -> bool) -> TopicNames {
            let mut read = self.1.lock().unwrap();
            while *read < 9 && !is_found(&self.0) {
                *read += 1;
                self.0.insert(id(*read), format!("topic-{read}").as_bytes());
            }
            self.0.clone()
        }
    }

    let (mut seed, read) = (TopicNames::default(), Arc::new(Mutex::new(0)));
    seed.learn(id(0), b"given", Evidence::Given);
    let names = seed.looking_ahead(Later(seed.fork(), read.clone()));
    let look_up = |number| (names.name(id(number)).map(|name| name.to_string()), *read.lock().unwrap());
    assert_eq!(look_up(0), (Some("given".to_owned()), 0));
    assert_eq!(look_up(3), (Some("topic-3".to_owned()), 3));
    assert_eq!(look_up(20), (None, 9));
    assert_eq!(seed.unnamed(), 1);
    let list = names.add_ids(&[id(20), id(3), id(0)]).unwrap();
    assert_eq!(names.list(list).unwrap().join(" "), format!("given topic-3 {}", uuid_text(id(20))));
}

#[test]
fn a_name_follows_its_server_to_another_cluster() {
    let (mut names, server) = (TopicNames::default(), ([10, 0, 0, 2], 9092).into());
    names.learn(id(2), b"orders", Evidence::Records(at(1)));
    names.note_source(server, 0);
    let first = names.add_cluster(b"a");
    names.learn(id(1), b"orders", listed(1, 2));
    let second = names.add_cluster(b"b");
    names.prove_cluster(server, 1, second);
    let found =
        [first, second].map(|it| (names.generation_in(it, b"orders", at(3), None), names.known_id_in(it, "orders", 0)));
    assert_eq!(found, [(0, Some(id(1))), (0, Some(id(2)))]);
}

#[derive(Debug)]
struct Finished(NameHistory);

impl LookAhead for Finished {
    fn read_until(&mut self, _: &dyn Fn(&TopicNames) -> bool) -> TopicNames {
        self.0.names.clone()
    }

    fn history(&self) -> Option<NameHistory> {
        Some(self.0.clone())
    }
}

#[test]
fn a_history_is_only_adopted_if_it_has_the_earlier_ids() {
    for (later_name, is_adopted) in [("parcels", true), ("orders", false)] {
        let mut given = TopicNames::default();
        given.insert(id(1), b"orders");
        let mut ahead = given.fork();
        ahead.learn(id(2), later_name.as_bytes(), listed(1, 9));
        let versions = [(1, given.version()), (100, ahead.version())].into();
        let mut names = given.looking_ahead(Finished(NameHistory { names: ahead, versions, messages: 100 }));
        assert_eq!(names.adopt_history(50).is_some(), is_adopted);
        assert_eq!((meant(&names, "orders", at(1)), names.known(id(2))), (Some(id(1)), None));
    }
}
