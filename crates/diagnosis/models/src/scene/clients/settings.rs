//! The settings of a client, as far as the capture shows them.
//!
//! Requests state some settings, although libraries don't always send the configured value. A few others are estimated
//! from what the client does.

use std::cmp::Reverse;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;

use super::bottleneck::MIN_EXCHANGES;
use super::profile::{Profile, Setting};
use crate::model::{Library, Models, SettingValue, Stated};
use crate::observation::{Instance, Symbols};

/// Two intervals may be alike by chance, so it takes three to show a timer.
const MIN_INTERVALS: u64 = 3;
/// A margin for timers that fire late.
const TIMER_TOLERANCE_PERCENT: i64 = 20;
/// Commits in quicker succession are taken for the application's own. It is a margin below the default intervals of
/// libraries, but `KafkaJS` commits after each batch.
const MIN_AUTO_COMMIT_INTERVAL: Duration = Duration::from_milliseconds(500);

impl Profile<'_> {
    /// The median time between commits, if it is steady.
    pub fn commit_interval(&self) -> Option<Duration> {
        self.activity.settings.commits.steady(MIN_INTERVALS, TIMER_TOLERANCE_PERCENT)
    }

    /// The median time between heartbeats of the classic protocol, if it is steady. In the other protocols, the broker
    /// chooses the interval.
    pub fn heartbeat_interval(&self) -> Option<Duration> {
        self.activity.settings.heartbeats.steady(MIN_INTERVALS, TIMER_TOLERANCE_PERCENT)
    }
}

/// The stated settings of a client by name, and then the estimated ones.
pub(crate) fn of(client: &Profile<'_>, offset_resets: &OffsetResets, names: &Symbols) -> Vec<Setting> {
    let mut settings = stated_settings(client, names);
    let mut estimate = |name, value: Option<SettingValue>| {
        if let Some(value) = value {
            settings.push(Setting { name, value, others: Vec::new(), message: None });
        }
    };
    estimate("linger.ms", linger_time(client).map(rounded_milliseconds));
    estimate("heartbeat.interval.ms", client.heartbeat_interval().map(rounded_milliseconds));
    // Applications that assign partitions themselves usually also choose their offsets, and when to commit them.
    let is_member = client.consumer.is_some() && client.activity.settings.is_stated("group.protocol");
    if is_member {
        estimate("auto.commit.interval.ms", auto_commit_interval(client).map(rounded_milliseconds));
        estimate("auto.offset.reset", offset_resets.of(client.instance).map(SettingValue::Word));
    }
    settings
}

fn stated_settings(client: &Profile<'_>, names: &Symbols) -> Vec<Setting> {
    let all = client.activity.settings.stated.iter();
    let mut faithful: Vec<&Stated> = all.filter(|stated| is_faithful(client, stated, names)).collect();
    faithful.sort_by_key(|stated| (stated.name, Reverse(stated.requests)));

    let mut settings = Vec::new();
    for values in faithful.chunk_by(|one, other| one.name == other.name) {
        let [most_frequent, others @ ..] = values else { continue };
        settings.push(Setting {
            name: most_frequent.name,
            value: most_frequent.value.clone(),
            others: others.iter().map(|stated| stated.value.clone()).collect(),
            message: Some(most_frequent.message),
        });
    }
    settings
}

/// How long the oldest record of a request steadily waits, unless it waits behind other batches.
fn linger_time(client: &Profile<'_>) -> Option<Duration> {
    let producer = client.producer.as_ref()?;
    // KafkaJS has no linger time.
    if client.library == Some(Library::KafkaJs) || !producer.time.has_queue_times || producer.pace.ages.are_queued() {
        return None;
    }
    producer.pace.ages.requests.steady(MIN_EXCHANGES, TIMER_TOLERANCE_PERCENT)
}

fn auto_commit_interval(client: &Profile<'_>) -> Option<Duration> {
    let consumer = client.consumer.as_ref()?;
    // KafkaJS commits after every batch, and a consumer that is behind commits when it gets to poll.
    if client.library == Some(Library::KafkaJs) || consumer.time.is_behind {
        return None;
    }
    client.commit_interval().filter(|interval| *interval >= MIN_AUTO_COMMIT_INTERVAL)
}

fn rounded_milliseconds(time: Duration) -> SettingValue {
    SettingValue::Number((time + Duration::MILLISECOND / 2).milliseconds())
}

/// Whether a value in a request is that of the setting.
fn is_faithful(client: &Profile<'_>, stated: &Stated, names: &Symbols) -> bool {
    let settings = &client.activity.settings;
    let values = |name| settings.values(name);
    match stated.name {
        // Flink takes a new id for each checkpoint, so the first few would pass for all.
        "transactional.id" | "group.id" | "group.instance.id" if !settings.has_all_values(stated.name) => false,
        // Members that are no consumers have other names for these settings.
        "group.protocol" | "max.poll.interval.ms" | "partition.assignment.strategy"
            if settings.is_other_member(names) =>
        {
            false
        }
        // Several libraries send a batch uncompressed if it wouldn't get smaller. Of these, franz-go compresses by default.
        "compression.type" if stated.value == SettingValue::Word("none") => {
            values(stated.name).count() == 1 && client.library != Some(Library::FranzGo)
        }
        // Producers and kafka-python always allow it. Others only do for some of their requests.
        "allow.auto.create.topics" => {
            let has_setting = client.library.is_some_and(|library| library != Library::KafkaPython);
            let is_decisive = stated.value == SettingValue::Flag(true) || values(stated.name).count() == 1;
            has_setting && is_decisive && client.consumer.is_some() && client.producer.is_none()
        }
        // aiokafka, which doesn't say its name, sends its session timeout instead.
        "max.poll.interval.ms" => {
            client.library.is_some() || values("session.timeout.ms").all(|timeout| *timeout != stated.value)
        }
        // aiokafka tries to join with its first assignor, then with the first two, and so on.
        "partition.assignment.strategy" => {
            values(stated.name).all(|other| *other == stated.value || !other.names().starts_with(stated.value.names()))
        }
        // Tools name groups that they don't belong to.
        "group.id" | "group.instance.id" => client.consumer.is_some(),
        _ => true,
    }
}

/// The `auto.offset.reset` of consumers, judged by where they began in partitions without a committed offset.
pub(crate) struct OffsetResets {
    /// The value is `None` if a consumer's partitions disagree.
    by_consumer: HashMap<Instance, Option<&'static str>>,
}

impl OffsetResets {
    pub(crate) fn new(models: &Models) -> Self {
        let mut by_consumer = HashMap::default();
        for ((instance, _), position) in models.partitions.positions.all.rows() {
            let Some(start) = &position.first_start else { continue };
            let Some(fetched) = start.fetched else { continue };
            let reset = match (start.earliest == Some(fetched), start.latest == Some(fetched)) {
                (true, false) => "earliest",
                (false, true) => "latest",
                // Sarama looks up both ends, which are the same in an empty partition.
                _ => continue,
            };
            let known = by_consumer.entry(*instance).or_insert(Some(reset));
            if *known != Some(reset) {
                *known = None;
            }
        }
        Self { by_consumer }
    }

    fn of(&self, consumer: Instance) -> Option<&'static str> {
        *self.by_consumer.get(&consumer)?
    }
}
