//! `slow-broker`: a broker takes long to answer, although the network is fine.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::Table;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::survey::is_generated;
use crate::findings::{Detector, Interest};
use crate::model::{Connection, Spread};
use crate::observation::{Field, Observation, Reference};

static INFO: Info = Info {
    name: "slow-broker",
    severity: Severity::Warning,
    area: Area::Connections,
    title: "A broker is slow to answer",
    why: "The requests have arrived, and the broker isn't waiting for data or members. Everything else on their \
          connections waits too, and producers fill their buffers.",
    remedy: "Look at this broker's garbage collection, CPU limits and disks, and at its request metrics: \
             RequestQueueTimeMs and LocalTimeMs are its own, RemoteTimeMs is the wait for replicas.",
    source: "https://kafka.apache.org/documentation/#monitoring",
    thresholds: &[&MILLISECONDS],
};

static MILLISECONDS: Threshold = Threshold {
    name: "slow-broker.milliseconds",
    default: 1000,
    about: "delay of three requests; five times it for one, a fifth of it for many",
};

const REPLICATION_REMEDY: &str = "Look for a follower that is slow or gone (UnderReplicatedPartitions, RemoteTimeMs): \
                                  with acks=all the leader waits for it until replica.lag.time.max.ms. Then look at the \
                                  leader's disks.";

/// Requests that brokers answer at once when all is well.
const APIS: &[ApiKey] = &[
    ApiKey::PRODUCE,
    ApiKey::FETCH,
    ApiKey::LIST_OFFSETS,
    ApiKey::METADATA,
    ApiKey::API_VERSIONS,
    ApiKey::SASL_HANDSHAKE,
    ApiKey::SASL_AUTHENTICATE,
    ApiKey::OFFSET_COMMIT,
    ApiKey::OFFSET_FETCH,
    ApiKey::FIND_COORDINATOR,
    ApiKey::HEARTBEAT,
    ApiKey::CONSUMER_GROUP_HEARTBEAT,
    ApiKey::SHARE_GROUP_HEARTBEAT,
    ApiKey::STREAMS_GROUP_HEARTBEAT,
    ApiKey::INIT_PRODUCER_ID,
    ApiKey::ADD_PARTITIONS_TO_TXN,
    ApiKey::TXN_OFFSET_COMMIT,
    ApiKey::END_TXN,
];
/// Percentiles of fewer requests mean little.
const MANY: u64 = 20;
const MAX_WORST: usize = 32;
const MIN_SILENCE: i64 = 100 * Time::MILLISECOND;
const MIN_DELAY: i64 = 10 * Time::MILLISECOND;

#[derive(Debug, Default)]
pub(super) struct SlowBroker {
    brokers: Table<SocketAddr, Broker, 1024>,
}

#[derive(Debug, Default)]
struct Broker {
    /// Of Produce requests and of the others, so that many fast ones of another kind hide nothing.
    delays: [Spread; 2],
    /// The slowest first.
    worst: Vec<Slow>,
    /// Its last response, and the start and end of its last silence.
    last: Option<Time>,
    silence: (Time, Time),
}

#[derive(Debug)]
struct Slow {
    delay: i64,
    response: Reference,
    connection: u64,
    /// It needed all replicas, and the broker answered others in the meantime.
    is_replicated: bool,
}

impl<'p> Detector<'p> for SlowBroker {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(APIS)
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        // Brokers delay failed logins on purpose.
        if matches!(response.key, Some(ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE))
            && response.error().is_some()
        {
            return;
        }
        let Some(answered) = response.answers.filter(|_| !response.has(Field::Throttle) && !response.is_incomplete)
        else {
            return;
        };
        // Without the whole request, it isn't known how long the broker was asked to wait.
        let Some(delay) = answered.delay().filter(|_| request.is_some_and(|request| request.is_decoded)) else {
            return;
        };
        let delay = delay.saturating_sub(answered.timing.transfer).saturating_sub(answered.round_trip().unwrap_or(0));
        let Broker { delays: [produce, other], worst, last, silence } = self.brokers.row(response.broker).1;
        let previous = last.replace(response.time).unwrap_or_default();
        if response.time.since(previous) >= MIN_SILENCE {
            *silence = (previous, response.time);
        }
        if response.key == Some(ApiKey::PRODUCE) { produce } else { other }.add(delay.max(0), 1);
        if delay >= MIN_DELAY && worst.get(MAX_WORST - 1).is_none_or(|least| least.delay < delay) {
            let was_silent = silence.1.since(silence.0.max(response.time.after(-delay))) >= delay / 2;
            let is_replicated =
                !was_silent && request.is_some_and(|request| request.top().int(Field::Acks) == Some(-1));
            let slow = Slow { delay, response: response.reference(), connection: response.connection, is_replicated };
            worst.insert(worst.partition_point(|known| known.delay >= delay), slow);
            worst.truncate(MAX_WORST);
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&MILLISECONDS).saturating_mul(Time::MILLISECOND);
        let p95 = |delays: &Spread| delays.percentile(95).filter(|_| delays.count() >= MANY);
        let fastest = [0, 1].map(|kind| self.brokers.rows().filter_map(|(_, it)| p95(it.delays.get(kind)?)).min());
        for (address, broker) in findings.cases(&self.brokers) {
            let slow =
                broker.worst.iter().filter_map(|slow| Some((slow, findings.models.connections.get(slow.connection)?)));
            let slow =
                slow.filter(|(slow, connection)| slow.delay >= min / 5 && !is_due_to_network(slow.delay, connection));
            let mut slow: Vec<_> = slow.collect();
            let Some(&(worst, _)) = slow.first() else { continue };
            let kind = usize::from(worst.response.key != Some(ApiKey::PRODUCE));
            let Some((delays, fastest)) = broker.delays.get(kind).zip(fastest.get(kind).copied()) else { continue };
            let stands_out = p95(delays).zip(fastest).filter(|(own, fastest)| *own >= min / 5 && own / 10 >= *fastest);
            let median = delays.percentile(50).filter(|median| delays.count() >= MANY && *median >= min / 5);
            let very_slow = slow.iter().filter(|(slow, _)| slow.delay >= min).count();
            // Coordinators take a moment for the first requests of each group.
            let is_often = (stands_out.is_some() || median.is_some()) && slow.len() >= if kind == 0 { 3 } else { 10 };
            if !is_often && very_slow < 3 && worst.delay / 5 < min {
                continue;
            }
            slow.retain(|(slow, _)| slow.delay >= min.min(worst.delay / 2));
            let is_replication = slow.iter().all(|(slow, _)| slow.is_replicated);
            slow.sort_by_key(|(slow, _)| slow.response.message);
            let is_proxied = slow.iter().any(|(_, connection)| is_generated(connection));
            let network = if is_proxied { "including the network's part" } else { "without the network's part" };
            let mut cited = Cited::default();
            for (slow, connection) in slow {
                cited.add_reference(slow.response, connection);
                cited.extend_to(slow.response.time.after(-slow.delay));
            }
            let mut draft = findings.draft(&INFO, &cited);
            draft.filter(&format!("broker={address} delay>={}ms", min / 5 / Time::MILLISECOND));
            if is_replication && stands_out.is_none() {
                draft.remedy(REPLICATION_REMEDY);
            }
            let rest = match (stands_out.map(|times| <[i64; 2]>::from(times).map(units::duration)), median) {
                (Some([own, fastest]), _) => {
                    format!("; its 95th percentile is {own}, that of another broker {fastest}")
                }
                (None, Some(median)) => format!("; the median is {}", units::duration(median)),
                (None, None) if very_slow > 1 => {
                    let least = if very_slow >= MAX_WORST { "at least " } else { "" };
                    format!("; {least}{very_slow} requests took {} or more", units::duration(min))
                }
                (None, None) => String::new(),
            };
            let (api, delay) = (worst.response.key.map(|key| draft.api_name(key)), units::duration(worst.delay));
            let api = api.unwrap_or_default();
            draft.finish(format!("the broker {address} took up to {delay} to answer {api}, {network}{rest}"));
        }
    }
}

/// Whether TCP was held up on a connection for a good part of a delay.
fn is_due_to_network(delay: i64, connection: &Connection) -> bool {
    let stalls = connection.transport.iter().flat_map(|it| [&it.client.sent, &it.server.sent]);
    stalls.filter_map(|sent| sent.longest_stall).any(|stall| stall.duration >= delay / 3)
}
