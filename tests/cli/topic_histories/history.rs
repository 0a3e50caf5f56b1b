//! Draws what happens to some topics, in such a way that a capture of it shows to which topic each record belongs.

use fastrand::Rng;
use kafkascope_protocol::dissect::uuid_text;

pub(super) const CLUSTERS: [&str; 2] = ["cluster-east", "cluster-west"];
/// Each cluster has topics with these names.
pub(super) const NAMES: [&str; 2] = ["orders", "carts"];

#[derive(Debug)]
pub(super) struct History {
    pub(super) clusters: usize,
    pub(super) topics: Vec<Topic>,
    pub(super) events: Vec<Event>,
    /// The files for `--topics`, in this order.
    pub(super) listings: Vec<String>,
    /// One of them has other ids for all names.
    pub(super) has_unused_ids: bool,
}

/// One topic, from its creation to its deletion.
#[derive(Debug)]
pub(super) struct Topic {
    pub(super) cluster: usize,
    pub(super) name: &'static str,
    pub(super) id: String,
    pub(super) partitions: usize,
    pub(super) naming: Naming,
    pub(super) is_deleted: bool,
    /// No two topics have the same number, so it tells which topic a row is about.
    pub(super) produced: u64,
    pub(super) fetched: u64,
}

/// What connects the name of a topic with its id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Naming {
    /// Metadata before its records.
    Early,
    /// Metadata after its records.
    Late,
    /// A listing.
    Given,
    /// Nothing, and all clients use this key.
    Never(Key),
}

/// How a message refers to a topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Key {
    Id,
    Name,
}

/// One exchange about one of [`History::topics`].
#[derive(Debug, Clone)]
pub(super) struct Event {
    pub(super) topic: usize,
    pub(super) action: Action,
}

#[derive(Debug, Clone)]
pub(super) enum Action {
    Create,
    Delete,
    /// The leader's Metadata has the topic.
    Metadata,
    /// Another broker's Metadata still has this id for the name.
    LaggingMetadata {
        old_id: String,
        is_first_mention: bool,
    },
    Produce {
        key: Key,
        batch: Batch,
    },
    Fetch {
        key: Key,
        batches: Vec<Batch>,
    },
}

/// The offsets of its records.
pub(super) type Batch = std::ops::Range<u64>;

impl History {
    pub(super) fn draw(random: &mut Rng) -> Self {
        let mut history = Self {
            clusters: random.usize(1..=CLUSTERS.len()),
            topics: Vec::new(),
            events: Vec::new(),
            listings: Vec::new(),
            has_unused_ids: random.bool(),
        };
        let mut sequences = Vec::new();
        for cluster in 0..history.clusters {
            for name in NAMES {
                sequences.push(history.draw_topics_of_name(cluster, name, random));
            }
        }
        history.events = interleave(sequences, random);
        history.draw_listings(random);
        history
    }

    /// Adds topics that have one name, one after the other, and returns their events.
    fn draw_topics_of_name(&mut self, cluster: usize, name: &'static str, random: &mut Rng) -> Vec<Event> {
        let first = self.topics.len();
        let last = first + random.usize(0..3);
        for number in first..=last {
            let namings = [Naming::Early, Naming::Late, Naming::Given, Naming::Never(draw_key(random))];
            self.topics.push(Topic {
                cluster,
                name,
                id: draw_id(random),
                partitions: random.usize(1..=3),
                naming: random.choice(namings).unwrap(),
                is_deleted: number < last || random.u8(..4) == 0,
                produced: number as u64 + 2,
                fetched: 0,
            });
        }
        let mut events = Vec::new();
        let mut is_creation_captured = random.bool();
        for number in first..=last {
            let mut actions = Vec::new();
            if is_creation_captured {
                actions.push(Action::Create);
            }
            let old_id = if number > first { self.topics[number - 1].stated_id() } else { None };
            actions.extend(self.topics[number].draw_life(old_id, !is_creation_captured && number == first, random));

            // Without these requests, only Metadata with the next id shows where one topic ends and the next begins.
            let topic = &self.topics[number];
            let is_shown_by_metadata =
                number < last && topic.stated_id().is_some() && self.topics[number + 1].naming == Naming::Early;
            is_creation_captured = !is_shown_by_metadata || random.bool();
            if topic.is_deleted && is_creation_captured {
                actions.push(Action::Delete);
            }
            events.extend(actions.into_iter().map(|action| Event { topic: number, action }));
        }
        events
    }

    fn draw_listings(&mut self, random: &mut Rng) {
        let line = |name: &str, id: &str| format!("Topic: {name}\tTopicId: {id}\tPartitionCount: 1\n");
        let given = self.topics.iter().filter(|topic| topic.naming == Naming::Given);
        self.listings = given.map(|topic| line(topic.name, &topic.id)).collect();
        if self.has_unused_ids {
            self.listings.push(NAMES.map(|name| line(name, &draw_id(random))).concat());
        }
        random.shuffle(&mut self.listings);
    }
}

impl Topic {
    /// What reports call it.
    pub(super) fn label(&self) -> &str {
        if self.naming == Naming::Never(Key::Id) { &self.id } else { self.name }
    }

    /// Its id, if a broker says in the capture that it belongs to the name.
    pub(super) fn stated_id(&self) -> Option<String> {
        matches!(self.naming, Naming::Early | Naming::Late).then(|| self.id.clone())
    }

    /// Draws its records and its Metadata. A topic that `is_older_than_capture` may have had a predecessor before that.
    fn draw_life(&mut self, old_id: Option<String>, is_older_than_capture: bool, random: &mut Rng) -> Vec<Action> {
        let mut actions = self.draw_records(random);
        match self.naming {
            Naming::Early => {
                let place = random.usize(..=actions.len());
                if let Some(old_id) = old_id {
                    actions.insert(place, Action::LaggingMetadata { old_id, is_first_mention: false });
                } else if is_older_than_capture {
                    actions.insert(place, Action::LaggingMetadata { old_id: draw_id(random), is_first_mention: true });
                    // Ids aren't used again, so only this shows that the other one is the old one.
                    actions.insert(random.usize(place + 1..=actions.len()), Action::Metadata);
                }
                actions.insert(0, Action::Metadata);
            }
            Naming::Late => actions.push(Action::Metadata),
            Naming::Given | Naming::Never(_) => {}
        }
        actions
    }

    /// Two batches are written. The consumer gets the first one, and perhaps the second.
    fn draw_records(&mut self, random: &mut Rng) -> Vec<Action> {
        let mut keys = [draw_key(random), draw_key(random), draw_key(random)];
        match self.naming {
            Naming::Never(key) => keys.fill(key),
            // A listing says nothing about a topic whose id isn't in the capture.
            Naming::Given => keys[random.usize(..3)] = Key::Id,
            Naming::Early | Naming::Late => {}
        }
        let [first_key, second_key, key] = keys;
        let middle = random.u64(1..self.produced);
        let first = Action::Produce { key: first_key, batch: 0..middle };
        let second = Action::Produce { key: second_key, batch: middle..self.produced };
        if random.bool() {
            self.fetched = self.produced;
            vec![first, second, Action::Fetch { key, batches: vec![0..middle, middle..self.produced] }]
        } else {
            self.fetched = middle;
            vec![first, Action::Fetch { key, batches: Vec::from_iter(Some(0..middle)) }, second]
        }
    }
}

/// Mixes sequences, and keeps the order within each.
fn interleave(sequences: Vec<Vec<Event>>, random: &mut Rng) -> Vec<Event> {
    let mut turns: Vec<usize> = Vec::new();
    for (number, sequence) in sequences.iter().enumerate() {
        turns.extend(std::iter::repeat_n(number, sequence.len()));
    }
    random.shuffle(&mut turns);
    let mut sequences: Vec<_> = sequences.into_iter().map(Vec::into_iter).collect();
    turns.into_iter().map(|number| sequences[number].next().unwrap()).collect()
}

fn draw_key(random: &mut Rng) -> Key {
    if random.bool() { Key::Id } else { Key::Name }
}

fn draw_id(random: &mut Rng) -> String {
    uuid_text(random.u128(..).to_be_bytes())
}
