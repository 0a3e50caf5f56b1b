//! Compares the clients that do the same work: the members of a group, and the instances of a producer.
//!
//! A client stands out if two thirds of such a family agree on a setting or software that it doesn't have, or if one of
//! its median times is far above the median of the family.

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::percentile::upper_percentile;
use kafkascope_base::units::brief;

use super::bottleneck::MIN_EXCHANGES;
use super::profile::{Difference, Profile, Role};
use crate::model::{Age, Times, without_number};
use crate::observation::{Instance, Symbol, Symbols};
use crate::scene::Ordered;

/// Of two clients, neither is the usual one.
const MIN_PEERS: usize = 3;
/// A time stands out if it is this many times the usual one, and this long. Both are margins for uneven load.
const OUTLIER_FACTOR: i64 = 10;
const MIN_OUTLIER: Duration = Duration::from_milliseconds(200);
/// These settings aren't compared: each instance has its own value, or the value that shows depends on its records.
const INDIVIDUAL_SETTINGS: [&str; 4] = ["group.instance.id", "transactional.id", "client.rack", "compression.type"];

/// What the clients of a family have in common.
#[derive(PartialEq, Eq, Hash)]
enum Work<'n> {
    Consuming { group: Symbol },
    Producing { id_without_number: &'n [u8], first_topic: Symbol },
}

/// A client in the role that it has in a family.
struct Peer<'a> {
    client: &'a Profile<'a>,
    role: &'a Role<'a>,
}

struct Outlier {
    instance: Instance,
    difference: Difference,
}

/// One client's value of a setting, or its software.
struct Value {
    instance: Instance,
    text: String,
}

/// One client's median of a time.
struct Median {
    instance: Instance,
    time: Duration,
    /// A high value would be the client's own problem. Otherwise, the value only helps to find the usual one.
    can_stand_out: bool,
}

/// Fills in the differences of each client.
pub(crate) fn compare(clients: &mut Ordered<Instance, Profile<'_>>, names: &Symbols) {
    let mut outliers = Vec::new();
    for family in families(clients, names).values().filter(|family| family.len() >= MIN_PEERS) {
        for (what, values) in values_by_property(family, names) {
            add_unusual_values(what, &values, &mut outliers);
        }
        for (what, medians) in medians_by_property(family) {
            add_unusual_times(what, medians, &mut outliers);
        }
    }
    for Outlier { instance, difference } in outliers {
        // A client that produces and consumes is in two families, which can both show the same difference.
        if let Some(client) = clients.get_mut(&instance)
            && client.differences.iter().all(|known| known.what != difference.what)
        {
            client.differences.push(difference);
        }
    }
}

fn families<'a>(clients: &'a Ordered<Instance, Profile<'_>>, names: &'a Symbols) -> Ordered<Work<'a>, Vec<Peer<'a>>> {
    let mut families = Ordered::<Work<'a>, Vec<Peer<'a>>>::default();
    for client in clients.values() {
        if let Some(role) = &client.consumer
            && let &[group] = client.groups.as_slice()
        {
            families.entry(Work::Consuming { group }).or_default().push(Peer { client, role });
        }
        if let Some(role) = &client.producer
            && let Some(id) = client.instance.id
            && let Some(first_topic) = role.places.iter().map(|(topic, _)| *topic).min()
        {
            let work = Work::Producing { id_without_number: without_number(names.bytes(id)), first_topic };
            families.entry(work).or_default().push(Peer { client, role });
        }
    }
    families
}

fn values_by_property(family: &[Peer<'_>], names: &Symbols) -> Ordered<&'static str, Vec<Value>> {
    let mut properties = Ordered::<&'static str, Vec<Value>>::default();
    for Peer { client, .. } in family {
        let instance = client.instance;
        for setting in &client.settings {
            let is_certain = !setting.is_estimate() && setting.others.is_empty();
            if is_certain && !INDIVIDUAL_SETTINGS.contains(&setting.name) {
                properties.entry(setting.name).or_default().push(Value { instance, text: setting.value.text(names) });
            }
        }
        if let Some(text) = client.software(names) {
            properties.entry("software").or_default().push(Value { instance, text });
        }
    }
    properties
}

fn add_unusual_values(what: &'static str, values: &[Value], outliers: &mut Vec<Outlier>) {
    let mut counts = HashMap::<&str, usize>::default();
    for value in values {
        *counts.entry(&value.text).or_default() += 1;
    }
    let two_thirds = (values.len() * 2).div_ceil(3);
    let Some((usual, peers)) = counts.into_iter().find(|(_, count)| *count >= two_thirds) else { return };
    for value in values.iter().filter(|value| value.text != usual) {
        let difference = Difference { what, own: value.text.clone(), usual: usual.to_owned(), peers };
        outliers.push(Outlier { instance: value.instance, difference });
    }
}

fn medians_by_property(family: &[Peer<'_>]) -> Ordered<&'static str, Vec<Median>> {
    let mut properties = Ordered::<&'static str, Vec<Median>>::default();
    let mut add = |what, median| properties.entry(what).or_default().push(median);
    for Peer { client, role } in family {
        let instance = client.instance;
        if let Some(time) = reliable_median(&role.pace.data.latencies) {
            add("median latency", Median { instance, time, can_stand_out: true });
        }
        let ages = &role.pace.ages;
        // A producer's batch waits from its first record on, whereas each fetched record has an age of its own.
        let age = ages.fetched.middle_of_median_range().or(ages.batches.median());
        if let Some(time) = age.filter(|age| *age >= Age::default()).map(Age::wait)
            && ages.batches.count >= MIN_EXCHANGES
        {
            // Otherwise, the records were already old when the client got them.
            let can_stand_out = role.time.has_queue_times || role.time.is_behind;
            add("median age of records", Median { instance, time, can_stand_out });
        }
        if let Some(time) = reliable_median(&role.pace.commits.latencies) {
            add("median time of a commit", Median { instance, time, can_stand_out: true });
        }
    }
    properties
}

fn reliable_median(times: &Times) -> Option<Duration> {
    if times.count >= MIN_EXCHANGES { times.median() } else { None }
}

fn add_unusual_times(what: &'static str, mut medians: Vec<Median>, outliers: &mut Vec<Outlier>) {
    if medians.len() < MIN_PEERS {
        return;
    }
    medians.sort_by_key(|median| median.time);
    let mut times: Vec<Duration> = medians.iter().map(|median| median.time).collect();
    let Some(usual) = upper_percentile(&mut times, 50) else { return };
    let threshold = MIN_OUTLIER.max(usual * OUTLIER_FACTOR);
    let peers = medians.partition_point(|median| median.time < threshold);
    for slow in medians.iter().skip(peers).filter(|median| median.can_stand_out) {
        let own = brief(slow.time.nanoseconds());
        let difference = Difference { what, own, usual: brief(usual.nanoseconds()), peers };
        outliers.push(Outlier { instance: slow.instance, difference });
    }
}
