//! `stuck-consumer`: a consumer gets records, but doesn't get past them.

use std::net::IpAddr;

use foldhash::HashSet;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::bounded::Table;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Cases, Detector, Interest};
use crate::model::{Change, GroupEvent};
use crate::observation::{Client, Field, Observation, Place};
use kafkascope_protocol::dissect::Codec;

static INFO: Info = Info {
    name: "stuck-consumer",
    severity: Severity::Warning,
    area: Area::Groups,
    title: "A consumer doesn't get past a record",
    why: "The broker has delivered the record, so it sees no error. A consumer that can't decompress, deserialize or \
          process it stops there, and so does each one that takes over the partition.",
    remedy: "Look for an exception in the consumer's log, and at the record itself (records -f records.offset=N). Skip \
             it, or send it to a topic for dead letters. Unless the application has paused the partition or takes long \
             for one record, trying again won't help.",
    source: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-334+-+Include+partitions+in+exceptions+raised+during+\
             consumer+record+deserialization%2Fvalidation",
    thresholds: &[&SECONDS],
};

static SECONDS: Threshold = Threshold {
    name: "stuck-consumer.seconds",
    default: 15,
    about: "time for which it commits or fetches the same offset",
};

const CODEC_REMEDY: &str = "Add the codec to the consumer, or let the producer or the topic (compression.type) use one \
                            that it has. [KafkaJS] KafkaJS only has gzip; the others are separate packages.";
/// Repetitions of the same commit or fetch.
const MIN_REPEATS: u64 = 4;
/// A consumer that fails on a batch leaves this soon.
const MAX_REACTION: i64 = Time::SECOND;

#[derive(Debug, Default)]
pub(super) struct StuckConsumer {
    readers: Table<(IpAddr, Client, Place), Reader>,
    /// The last time that each client left a group.
    departures: Cases<(IpAddr, Client), Option<Time>>,
}

#[derive(Debug, Default)]
struct Reader {
    /// The start and the end of the latest records, and when they came.
    fetched: Option<(i64, i64, Time)>,
    /// The same offset again and again: in fetches that return records, and in commits although there are later ones.
    fetches: Repeats,
    commits: Repeats,
    codecs: u8,
    /// The latest records had a codec that earlier ones didn't.
    new_codec: Option<(Codec, Cited)>,
}

#[derive(Debug, Default)]
struct Repeats {
    offset: i64,
    cited: Cited,
}

impl Repeats {
    fn at(&mut self, offset: i64) -> &mut Cited {
        if std::mem::replace(&mut self.offset, offset) != offset {
            self.cited = Cited::default();
        }
        &mut self.cited
    }
}

impl StuckConsumer {
    fn fetch(&mut self, response: &Observation<'_>) {
        for (row, place) in response.partitions() {
            let Some(records) = row.carried().map(|carried| carried.all).filter(|all| all.records > 0) else {
                continue;
            };
            let Some((first, last)) = records.offsets else { continue };
            // Some consumers don't commit past a transaction marker at the end.
            let end = last.saturating_add((records.control_batches == [0; 3]).into());
            let reader = self.readers.row((response.client.ip(), response.sender(), place)).1;
            if reader.fetched.replace((first, end, response.time)).is_some_and(|(known, ..)| known == first) {
                reader.fetches.at(first).add(response, row.get(Field::Records));
            } else if reader.fetches.cited.count > 0 {
                reader.fetches = Repeats::default();
            }
            let is_new =
                |codec: &Codec| *codec != Codec::NONE && reader.codecs != 0 && reader.codecs & 1 << codec.0 == 0;
            reader.new_codec = records.codecs().find(is_new).map(|codec| {
                let mut cited = Cited::default();
                cited.add(response, row.get(Field::Records));
                (codec, cited)
            });
            reader.codecs = records.codecs().fold(reader.codecs, |all, codec| all | 1 << codec.0);
        }
    }

    fn commit(&mut self, request: &Observation<'_>) {
        for (row, offset) in request.rows_with(Field::CommittedOffset) {
            let key = row.place().map(|place| (request.client.ip(), request.sender(), place));
            let Some(reader) = key.and_then(|key| self.readers.find(&key)) else { continue };
            let Some((first, end, _)) = reader.fetched else { continue };
            let cited = reader.commits.at(offset.int());
            if offset.int() < end {
                cited.add(request, Some(offset));
            }
            if offset.int() > first {
                reader.new_codec = None;
            }
        }
    }
}

impl<'p> Detector<'p> for StuckConsumer {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::FETCH, ApiKey::OFFSET_COMMIT])
    }

    fn request(&mut self, request: &Observation<'p>) {
        if request.key == Some(ApiKey::OFFSET_COMMIT) {
            self.commit(request);
        }
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        if response.key == Some(ApiKey::FETCH) && request.is_some_and(|request| !request.is_replication) {
            self.fetch(response);
        }
    }

    fn group(&mut self, event: &GroupEvent<'_, 'p>) {
        if let Change::Left { .. } = event.change {
            *self.departures.row((event.participant.address, event.participant.client)).1 = Some(event.message.time);
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&SECONDS).saturating_mul(Time::SECOND);
        let mut reported = HashSet::default();
        for ((host, client, (topic, partition)), reader) in findings.cases(&self.readers) {
            let Some((first, _, time)) = reader.fetched else { continue };
            let left = self.departures.get(&(*host, *client)).copied().flatten();
            let has_failed = left.is_some_and(|left| (0..=MAX_REACTION).contains(&left.since(time)));
            let repeats = [(&reader.commits, "committed"), (&reader.fetches, "fetched from")].into_iter();
            let mut repeats = repeats.filter(|(it, _)| it.cited.count >= MIN_REPEATS && it.cited.duration() >= min);
            let (cited, offset, remedy, what) = match (repeats.next(), &reader.new_codec) {
                (Some((Repeats { offset, cited }, verb)), _) => {
                    let times = units::times(cited.count, cited.duration());
                    (cited, *offset, INFO.remedy, format!("it {verb} that offset {times}, although it had got them"))
                }
                (None, Some((codec, cited))) if has_failed && reader.commits.offset > 0 => {
                    let codec = codec.name();
                    let what = format!(
                        "it left its group right after the first batch with {codec}, so it probably can't decompress that"
                    );
                    (cited, first, CODEC_REMEDY, what)
                }
                _ => continue,
            };
            if reported.insert((*client, *topic)) {
                let mut draft = findings.draft(&INFO, cited);
                let (client, topic) = (draft.client(*client), draft.name("topic", *topic));
                draft.filter("api in {Fetch, OffsetCommit}");
                draft.remedy(remedy);
                draft.finish(format!(
                    "{client} didn't get past the records at offset {offset} of {topic}[{partition}]: {what}"
                ));
            }
        }
    }
}
