//! A producer and a consumer that use topics of nearly the same name.
//!
//! Brokers create any topic that a client asks for by default, so a wrong name causes no error. The less alike two names are,
//! the more other evidence is needed.

use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::{Flow, Outflow};

use super::likeness::{Likeness, likeness};
use crate::prelude::*;

/// The number of empty topics, and of unread ones, that are compared with all others, so that the work stays linear.
const MAX_SUSPECTS: usize = 32;

/// A topic that gets records, and the reader of another topic that may be meant to get them.
pub(super) struct Mixup<'a> {
    pub written: &'a Flow<'a>,
    pub read_topic: Symbol,
    pub reader: &'a Outflow<'a>,
    pub symptom: Symptom,
}

pub(super) enum Symptom {
    /// The reader gets no records at all.
    StarvedConsumer,
    /// Nobody reads the written topic.
    StrayProducer,
}

pub(super) fn mixups<'a>(cx: &Context<'a>, min_duration: Duration) -> Vec<Mixup<'a>> {
    let present = cx.flows.topics.values().filter(|flow| !cx.is_gone(flow.topic));
    let named: Vec<&Flow<'a>> = present.filter(|flow| cx.names.generation(flow.topic).is_some()).collect();
    let written: Vec<&Flow<'a>> = named.iter().copied().filter(|flow| has_due_records(flow)).collect();
    let mut mixups = Vec::new();

    let starved = named.iter().filter_map(|flow| Some((flow.topic, starved_reader(cx, flow, min_duration)?)));
    for (read_topic, reader) in starved.take(MAX_SUSPECTS) {
        if let Some(intended) = intended_topic(cx, read_topic, reader, &written) {
            mixups.push(Mixup { written: intended, read_topic, reader, symptom: Symptom::StarvedConsumer });
        }
    }

    let explained: HashSet<Symbol> = mixups.iter().map(|mixup| mixup.written.topic).collect();
    let unread = written.iter().filter(|flow| is_unread(flow) && !explained.contains(&flow.topic));
    mixups.extend(unread.take(MAX_SUSPECTS).filter_map(|flow| stray_producer(cx, flow, &named)));
    mixups
}

/// Whether no consumer is known to read a topic.
pub(super) fn is_unread(flow: &Flow<'_>) -> bool {
    flow.readers.is_empty() && flow.partitions.iter().all(|inflow| !inflow.account.is_shared)
}

fn has_due_records(flow: &Flow<'_>) -> bool {
    flow.partitions.iter().any(|inflow| inflow.account.is_due())
}

/// A reader of a topic without writes, whose clients have neither fetched nor committed anything in any topic.
fn starved_reader<'a>(cx: &Context<'_>, flow: &'a Flow<'a>, min_duration: Duration) -> Option<&'a Outflow<'a>> {
    if !flow.producers.is_empty() || flow.written().is_some_and(|growth| growth.offsets > 0) {
        return None;
    }
    flow.readers.iter().find(|reader| {
        let mut clients = reader.clients.iter().filter_map(|client| cx.description.clients.get(client)).peekable();
        clients.peek().is_some()
            && clients
                .all(|client| client.fetched == Some(0) && client.advance == 0 && client.duration() >= min_duration)
    })
}

/// The written topic that a starved reader was most likely meant to read.
fn intended_topic<'a>(
    cx: &Context<'_>,
    read_topic: Symbol,
    reader: &Outflow<'_>,
    written: &[&'a Flow<'a>],
) -> Option<&'a Flow<'a>> {
    let reader_host = reader.clients.first().map(|client| client.host);
    let candidates = written.iter().copied().filter(|flow| match compare(cx, read_topic, flow.topic) {
        Likeness::Typo => true,
        Likeness::Variant => is_unread(flow),
        // One application often writes one topic of a family and reads another.
        Likeness::Related => {
            is_unread(flow) && flow.producers.iter().all(|producer| Some(producer.host) != reader_host)
        }
        Likeness::None => false,
    });
    candidates.max_by_key(|flow| (compare(cx, read_topic, flow.topic), is_unread(flow)))
}

/// Looks for a topic with readers of which the name of an unread topic is a typo.
fn stray_producer<'a>(cx: &Context<'_>, unread: &'a Flow<'a>, named: &[&'a Flow<'a>]) -> Option<Mixup<'a>> {
    for flow in named.iter().filter(|flow| flow.has_all_readers) {
        if let Some(reader) = flow.readers.first()
            && compare(cx, unread.topic, flow.topic) == Likeness::Typo
        {
            return Some(Mixup { written: unread, read_topic: flow.topic, reader, symptom: Symptom::StrayProducer });
        }
    }
    None
}

fn compare(cx: &Context<'_>, one: Symbol, other: Symbol) -> Likeness {
    if cx.names.cluster(one) != cx.names.cluster(other) {
        return Likeness::None;
    }
    likeness(&cx.names.text(one), &cx.names.text(other))
}
