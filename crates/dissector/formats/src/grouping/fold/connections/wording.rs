//! Puts the state of a connection into phrases.

use std::sync::Arc;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_query::summary::outline::{Outline, Sense, hash_of};
use kafkascope_query::summary::write_text;
use kafkascope_traffic::conversation::TLS;
use kafkascope_traffic::stream::{Direction, Handshake, Mark, Sent, Stage, Stall, Start, Transport, Unheard};

use crate::grouping::fold::Occurrence;
use crate::grouping::fold::brokers::Brokers;
use crate::grouping::fold::clients::ClientNumber;
use crate::grouping::fold::key::{Action, LineKey, Outcome};
use crate::grouping::fold::tally::Happening;

/// A SYN or a hello without an answer for this long wasn't just cut off by the end of the capture.
const PATIENCE: i64 = 2 * Time::SECOND;
/// A connection with fewer turns is idle.
const MIN_BUSY_TURNS: u64 = 10;
/// Shorter stalls and silences aren't mentioned.
const MIN_STALL: i64 = Time::SECOND;
/// From this many lost segments on, one in a hundred is a failure.
const MIN_LOSSES: u64 = 5;

/// A connection, with its client on the client's side.
#[derive(Debug)]
pub(super) struct Story {
    pub(super) client: ClientNumber,
    pub(super) transport: Arc<Transport>,
    pub(super) last_message: Option<Time>,
    /// What either side speaks, if it isn't Kafka.
    pub(super) protocol: Option<&'static str>,
    pub(super) end_of_capture: Time,
}

/// What a connection can contribute to a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Aspect {
    Opening,
    /// Data that has no messages.
    Turns,
    /// A broker sent nothing on any connection, while such data waited for an answer.
    Silence,
    Trouble,
    Closing,
}

impl Aspect {
    pub(super) const ALL: [Self; 5] = [Self::Opening, Self::Turns, Self::Silence, Self::Trouble, Self::Closing];
}

/// What a connection without messages seems to be for.
#[derive(Debug, Clone, Copy, Hash)]
enum Usage {
    Idle,
    Writes,
    Reads,
    Both,
}

/// What became of something, and what lets it share a line with others.
#[derive(Debug, Default)]
struct Telling {
    outline: Outline,
    kind: u64,
    has_failed: bool,
}

impl Telling {
    /// Adds words that set the line apart.
    fn state(&mut self, words: &str) {
        self.outline.phrase().words(words).end();
        self.kind = hash_of((self.kind, words));
    }

    fn fail(&mut self, words: &str) {
        self.state(words);
        self.has_failed = true;
    }

    fn duration(&mut self, before: &str, duration: Duration, after: &str) {
        self.outline.phrase().words(before).number(Sense::Nanoseconds, duration.nanoseconds()).words(after).end();
    }
}

fn at(mark: Mark) -> Occurrence {
    Occurrence { time: mark.time, number: mark.packet }
}

fn bytes(sent: &Sent) -> i64 {
    i64::try_from(sent.bytes).unwrap_or(i64::MAX)
}

impl Story {
    fn is_encrypted(&self) -> bool {
        self.transport.tls.is_some() || self.transport.has_tls_records || self.protocol == Some(TLS)
    }

    /// When an aspect began, if the connection has it.
    pub(super) fn moment(&self, aspect: Aspect) -> Option<Occurrence> {
        let transport = &*self.transport;
        let has_no_messages = self.last_message.is_none() && !transport.has_failed();
        let mark = match aspect {
            Aspect::Opening if transport.start != Start::Missed => transport.opened,
            Aspect::Turns if has_no_messages && self.has_turns() => transport.opened,
            Aspect::Silence if has_no_messages => self.longest_silence()?.asked,
            Aspect::Trouble if !transport.has_failed() => self.first_trouble()?,
            Aspect::Closing if !transport.has_failed() => match transport.closed?.by {
                Direction::Forward => transport.client.sent.closed?,
                Direction::Backward => transport.server.sent.closed?,
            },
            _ => return None,
        };
        Some(at(mark))
    }

    /// Whether there is more to say than how it was opened and closed.
    fn has_turns(&self) -> bool {
        let transport = &self.transport;
        match &transport.tls {
            Some(tls) => tls.stage >= Stage::Requested && tls.alert.is_none() || tls.is_incomplete,
            None => {
                transport.total(|sent| sent.bytes) > 1 || transport.start == Start::Missed && transport.closed.is_none()
            }
        }
    }

    fn longest_silence(&self) -> Option<&Unheard> {
        let longest = self.transport.client.sent.waits.unheard.first()?;
        let (start, end) = longest.times;
        (end.since(start) >= MIN_STALL).then_some(longest)
    }

    fn first_trouble(&self) -> Option<Mark> {
        let sides = [&self.transport.client.sent, &self.transport.server.sent];
        let marks = sides.into_iter().flat_map(|sent| {
            let window = match sent.longest_zero_window {
                Some((mark, _)) if sent.zero_window_time >= MIN_STALL => Some(mark),
                _ => None,
            };
            [sent.first_losses.first().copied(), window, longest_stall(sent).map(|stall| stall.start)]
        });
        marks.flatten().min()
    }

    pub(super) fn happening(&self, aspect: Aspect, at: Occurrence, brokers: &Brokers) -> Happening {
        let transport = &self.transport;
        let mut subject = Outline::default();
        // A wrong address may be why an attempt has failed.
        let address = transport.server.address;
        let server = if transport.has_failed() { address.to_string() } else { brokers.name(address) };
        let preposition = if aspect == Aspect::Opening { "to " } else { "connection to " };
        subject.phrase().words(preposition).text(Sense::Plain, &server).end();
        let mut telling = Telling::default();
        let data_action = if self.is_encrypted() { Action::Tls } else { Action::Tcp };
        let mut latency = None;
        let action = match aspect {
            Aspect::Opening => {
                self.tell_opening(&mut subject, &mut telling);
                latency = transport.server.round_trip;
                Action::Connect
            }
            Aspect::Turns => {
                self.tell_turns(&mut subject, &mut telling);
                data_action
            }
            Aspect::Silence => {
                self.tell_silence(&mut telling);
                data_action
            }
            Aspect::Trouble => {
                self.tell_trouble(&mut telling);
                Action::Tcp
            }
            Aspect::Closing => {
                self.tell_closing(&mut telling);
                Action::Close
            }
        };
        let outcome =
            Outcome { errors: hash_of((aspect, telling.kind)), has_failure: telling.has_failed, ..Outcome::default() };
        let key = LineKey::new(self.client, action, outcome);
        let until = (aspect == Aspect::Turns).then_some(transport.last);
        Happening { key, at, until, packet: transport.opened.packet, latency, subject, result: telling.outline }
    }

    fn tell_opening(&self, subject: &mut Outline, telling: &mut Telling) {
        let transport = &self.transport;
        let is_overdue = self.end_of_capture.since(transport.opened.time) >= PATIENCE;
        let is_over = is_overdue || transport.closed.is_some();
        // A capture of one direction has no packets of the client at all.
        let is_client_mute = transport.client.sent.packets > 0 && transport.client.sent.bytes <= 1;
        match transport.start {
            Start::Refused => telling.fail("refused"),
            Start::Unanswered if is_overdue || transport.client.sent.syns > 1 => {
                telling.fail("no answer");
                let syns = transport.client.sent.syns.into();
                telling.outline.phrase().count(syns, "SYN", "SYNs").words(" per attempt").end();
            }
            Start::Unanswered => telling.state("no answer yet"),
            Start::Established | Start::Missed => telling.state("accepted"),
        }
        if let Some(tls) = &transport.tls {
            if let Some(name) = &tls.server_name {
                let mut text = String::new();
                write_text(&mut text, name, 255);
                subject.phrase().words("server name ").text(Sense::Plain, &text).end();
            }
            tell_handshake(tls, is_over, telling);
        } else if let Some(protocol) = self.protocol {
            let speaker = if self.last_message.is_some() { "the server answers in" } else { "the client speaks" };
            telling.fail(&format!("{speaker} {protocol}"));
        } else if transport.start == Start::Established && is_client_mute && is_over {
            telling.state("the client sends nothing");
        }
        let has_handshake = transport.start == Start::Established && transport.server.sent.syns > 0;
        let is_scaling_offered = transport.client.sent.window_scale.is_some();
        if has_handshake && is_scaling_offered && transport.server.sent.window_scale.is_none() {
            telling.state("without window scaling");
        }
    }

    fn tell_turns(&self, subject: &mut Outline, telling: &mut Telling) {
        let Transport { client, server, opened, last, .. } = &*self.transport;
        let waits = &client.sent.waits;
        let contents = if self.is_encrypted() { "not decrypted" } else { "no Kafka messages" };
        subject.phrase().words(contents).end();
        let sent = subject.phrase().words("client sent ").number(Sense::Bytes, bytes(&client.sent));
        sent.words(" in ").number(Sense::Nanoseconds, last.since(opened.time)).end();
        let replies = telling.outline.phrase().words("broker sent ").number(Sense::Bytes, bytes(&server.sent));
        replies.words(" in ").count(waits.turns, "reply", "replies").end();
        if let Some((_, wait)) = waits.longest {
            telling.duration("longest wait ", Duration::from_nanoseconds(wait), "");
        }
        // Writers, readers and idle connections have little in common.
        let usage = if waits.turns < MIN_BUSY_TURNS {
            Usage::Idle
        } else if client.sent.bytes > 2 * server.sent.bytes {
            Usage::Writes
        } else if server.sent.bytes > 2 * client.sent.bytes {
            Usage::Reads
        } else {
            Usage::Both
        };
        telling.kind = hash_of(usage);
    }

    fn tell_silence(&self, telling: &mut Telling) {
        let Some(silence) = self.longest_silence() else { return };
        let (from, to) = silence.times;
        telling.duration("no answer for ", to - from, ", and no data from this broker on any connection");
        if !silence.has_ended {
            telling.state("until the connection or the capture ended");
        }
        telling.kind = hash_of((telling.kind, self.transport.server.address));
        telling.has_failed = true;
    }

    fn tell_trouble(&self, telling: &mut Telling) {
        for (direction, sender, _) in self.transport.directions() {
            let [name, other] =
                if direction == Direction::Forward { ["client", "broker"] } else { ["broker", "client"] };
            let sent = &sender.sent;
            if sent.losses > 0 {
                let phrase = telling.outline.phrase().words(&format!("the {name} retransmitted "));
                phrase.count(sent.retransmissions, "segment", "segments").end();
                let is_frequent = sent.losses >= MIN_LOSSES && sent.losses >= sent.segments / 100;
                telling.has_failed |= is_frequent || sent.recovery >= MIN_STALL;
            }
            if let Some(stall) = longest_stall(sent) {
                let phrase = telling.outline.phrase().words(&format!("the {other} didn't acknowledge "));
                let phrase = match stall.size {
                    0 => phrase.words("a keep-alive"),
                    size => phrase.words("a segment of ").number(Sense::Bytes, size.into()),
                };
                phrase.words(" for ").number(Sense::Nanoseconds, stall.duration).end();
                if stall.idle >= MIN_STALL {
                    telling.duration("after ", Duration::from_nanoseconds(stall.idle), " without packets");
                }
                telling.has_failed = true;
            }
            if sent.zero_window_time >= MIN_STALL {
                let closed = Duration::from_nanoseconds(sent.zero_window_time);
                telling.duration(&format!("the {name}'s window was closed for "), closed, " in all");
                telling.has_failed = true;
            }
        }
    }

    fn tell_closing(&self, telling: &mut Telling) {
        let transport = &self.transport;
        let Some(closed) = transport.closed else { return };
        match (closed.by, closed.is_reset) {
            (Direction::Forward, false) => telling.state("closed by the client"),
            (Direction::Forward, true) => telling.state("reset by the client"),
            (Direction::Backward, false) => telling.fail("closed by the broker"),
            (Direction::Backward, true) => telling.fail("reset by the broker"),
        }
        if transport.start == Start::Established
            && let Some(lifetime) = closed.time.duration_since(transport.opened.time)
        {
            telling.duration("had been open for ", lifetime, "");
        }
        if closed.by == Direction::Backward
            && let Some(idle) = self.last_message.map(|last| closed.time.since(last)).filter(|idle| *idle >= MIN_STALL)
        {
            telling.duration("last exchange completed ", Duration::from_nanoseconds(idle), " earlier");
        }
    }
}

fn tell_handshake(tls: &Handshake, is_over: bool, telling: &mut Telling) {
    if let Some(version) = tls.version {
        telling.outline.phrase().words("TLS ").text(Sense::Plain, &version.to_string()).end();
    }
    match tls.alert {
        Some(alert) => {
            let sender = if alert.is_from_client { "client" } else { "broker" };
            telling.fail(&format!("TLS alert from the {sender}: {}", alert.name()));
        }
        None if tls.stage < Stage::Finished && is_over && !tls.is_incomplete => {
            telling.fail(&format!("the TLS handshake ends with {}", tls.stage.name()));
        }
        None => return,
    }
    if tls.has_client_certificate == Some(false) {
        telling.outline.phrase().words("no client certificate").end();
    }
    if let Some(certificate) = &tls.certificate {
        let mut names = String::new();
        write_text(&mut names, certificate.names.join(" ").as_bytes(), 120);
        let phrase = telling.outline.phrase().words("certificate for ").text(Sense::Plain, &names);
        let until = certificate.not_after.nanoseconds() / Time::MILLISECOND;
        phrase.words(" valid until ").number(Sense::Timestamp, until).end();
    }
}

/// The longest time in which the data of a side certainly wasn't acknowledged.
fn longest_stall(sent: &Sent) -> Option<Stall> {
    let stalls = sent.longest_stall.into_iter().chain(sent.last_stall);
    let stalls = stalls.filter(|stall| stall.is_proven() && stall.duration >= MIN_STALL);
    stalls.max_by_key(|stall| stall.duration)
}
