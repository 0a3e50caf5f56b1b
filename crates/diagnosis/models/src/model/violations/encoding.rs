//! Messages whose bytes don't fit their layout.

use std::borrow::Cow;

use foldhash::HashMap;
use kafkascope_base::bounded::SmallTable;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::repair::{Diagnosis, Kind, Reception, Region};
use kafkascope_query::exchange::Exchange;
use kafkascope_traffic::conversation::{ConnectionEvent, ConnectionEventKind};

use super::answers::has_other_subjects;
use super::sentences::sentences;
use super::{First, Harm, MAX_AWAITED, Rule, Sender, Violations};
use crate::model::CitedField;
use crate::observation::{Field, Misfit, Observation, Symbol, Symbols};

const REQUEST: Rule = Rule { finding: "malformed-request", variant: "", harm: Harm::IfRefused };
/// A client that goes on may still have read wrong values.
const RESPONSE: Rule = Rule { finding: "malformed-response", variant: "", harm: Harm::Known };

const MAX_GROUPS: usize = 16;

/// What is wrong with the bytes of a violation's messages.
#[derive(Debug)]
pub struct Malformed {
    /// The diagnosis of the first message.
    pub misfit: Misfit,
    pub region: First<Region>,
    pub mistake: First<String>,
    /// How Apache Kafka's parser reads them.
    pub reception: First<Option<String>>,
    /// The first groups that they are about.
    pub groups: Vec<Symbol>,
}

impl Malformed {
    fn new(misfit: Misfit) -> Self {
        Self {
            misfit,
            region: First::default(),
            mistake: First::default(),
            reception: First::default(),
            groups: Vec::new(),
        }
    }

    fn add(&mut self, diagnosis: &Diagnosis, group: Option<Symbol>) {
        self.region.add(diagnosis.region);
        self.mistake.add(sentences(&diagnosis.text()));
        self.reception.add(diagnosis.reception.as_ref().map(Reception::text));
        if let Some(group) = group
            && self.groups.len() < MAX_GROUPS
            && !self.groups.contains(&group)
        {
            self.groups.push(group);
        }
    }
}

/// Brokers only pass on what members tell each other, so it is the reader who has to tolerate it.
#[derive(Debug, Default)]
pub(super) struct MemberData {
    /// The groups of the connections that have just got malformed data.
    readers: HashMap<u64, Symbol>,
    /// Groups in which a member then left, instead of going on.
    pub abandoned: SmallTable<Symbol, ()>,
}

impl MemberData {
    pub(super) fn request(&mut self, request: &Observation<'_>) {
        // A leader may refresh its metadata before it assigns.
        if !self.readers.is_empty() && !matches!(request.key, Some(ApiKey::METADATA | ApiKey::HEARTBEAT)) {
            self.settle(request.connection, request.key == Some(ApiKey::LEAVE_GROUP));
        }
    }

    pub(super) fn connection(&mut self, event: &ConnectionEvent) {
        if let (Some(connection), ConnectionEventKind::Closed { by, .. }) = (event.connection, event.kind) {
            self.settle(connection.0, by == Some(Side::Request));
        }
    }

    fn settle(&mut self, connection: u64, has_left: bool) {
        if let Some(group) = self.readers.remove(&connection)
            && has_left
        {
            self.abandoned.row(group);
        }
    }

    pub(super) fn exchange(&mut self, exchange: &Exchange<Observation<'_>>) {
        let (Some(request), Some(response)) = (exchange.request(), exchange.response()) else { return };
        let Some(Misfit { diagnosis, .. }) = response.misfit.as_deref() else { return };
        let is_for_member = matches!(response.key, Some(ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP));
        let is_unreadable = diagnosis.region == Region::MemberData && diagnosis.fault.is_some();
        if is_for_member && is_unreadable && self.readers.len() < MAX_AWAITED {
            self.readers.extend(request.top().name(Field::Group).map(|group| (response.connection, group)));
        }
    }
}

/// Counts the malformed messages of an exchange.
#[inline]
pub(super) fn add_malformed(exchange: &Exchange<Observation<'_>>, names: &Symbols, violations: &mut Violations) {
    // Without its request, the version of a response is a guess.
    let Some(request) = exchange.request().filter(|request| !request.is_incomplete || request.misfit.is_some()) else {
        return;
    };
    for message in [request].into_iter().chain(exchange.response()) {
        if let Some(misfit) = message.misfit.as_deref() {
            let misfit = without_contradicted_repairs(misfit, message, exchange, names);
            add(message, &misfit, request.top().name(Field::Group), violations);
        }
    }
}

/// A repair is wrong if the response would then be about other topics, partitions or groups than the request.
#[cold]
fn without_contradicted_repairs<'m>(
    misfit: &'m Misfit,
    message: &Observation<'_>,
    exchange: &Exchange<Observation<'_>>,
    names: &Symbols,
) -> Cow<'m, Misfit> {
    let (Some(request), Some(response)) = (exchange.request(), exchange.response()) else {
        return Cow::Borrowed(misfit);
    };
    // A broker answers what it has read. That is only the repaired request if it can't be read as it is.
    let is_answered_as_read = message.is_request() && misfit.diagnosis.reception != Some(Reception::Refused);
    if message.repaired.is_empty() || is_answered_as_read || request.misfit.is_some() && response.misfit.is_some() {
        return Cow::Borrowed(misfit);
    }
    let is_contradicted = |repaired: &Observation<'_>| match message.side {
        Side::Request => has_other_subjects(repaired, response, names),
        Side::Response => has_other_subjects(request, repaired, names),
    };
    let mut misfit = misfit.clone();
    misfit.diagnosis.reject_repairs(|position| message.repaired.get(position).is_some_and(is_contradicted));
    Cow::Owned(misfit)
}

#[cold]
fn add(message: &Observation<'_>, misfit: &Misfit, group: Option<Symbol>, violations: &mut Violations) {
    let diagnosis = &misfit.diagnosis;
    if diagnosis.region == Region::Records && message.has_corrupt_batch {
        return;
    }
    let mut rule = broken_rule(message.side, diagnosis);
    // With acks=0, no answer can show that this broker is more lenient than Apache Kafka.
    if message.is_request() && !message.expects_response() && diagnosis.reception == Some(Reception::Refused) {
        rule.harm = Harm::Known;
    }
    // One mistake is one finding, although not each of its messages shows the harm.
    let is_known =
        |harm: &Harm| violations.all.get(&(Rule { harm: *harm, ..rule }, Sender::of(message), message.key)).is_some();
    let similar: &[Harm] = match diagnosis.reception {
        _ if diagnosis.is_over_budget() && diagnosis.misread_from.is_none() => &[Harm::None],
        _ if diagnosis.is_over_budget() => &[Harm::Known, Harm::IfRefused, Harm::None],
        Some(Reception::Undecided { may_be_harmless: false, .. }) => &[Harm::Known],
        _ => &[],
    };
    rule.harm = similar.iter().copied().find(is_known).unwrap_or(rule.harm);
    let first = diagnosis.first();
    let violation = violations.add_with(rule, message, || Some(CitedField::new(first.path.clone(), first.span)));
    let malformed = violation.malformed.get_or_insert_with(|| Box::new(Malformed::new(misfit.clone())));
    malformed.add(diagnosis, group);
}

fn broken_rule(side: Side, diagnosis: &Diagnosis) -> Rule {
    let usual = if side == Side::Request { REQUEST } else { RESPONSE };
    if side == Side::Response && diagnosis.region != Region::Message {
        return Rule { variant: "passed on", ..usual };
    }
    let has_only_surplus = diagnosis.fault.is_none();
    let harm = match &diagnosis.reception {
        // Even if this message is answered, the next one is lost.
        _ if diagnosis.first().kind == Kind::Size || diagnosis.ends_early => Harm::Known,
        Some(Reception::Different(_)) => Harm::Known,
        // Other clients than Java's rely on what its parser overlooks, such as the sizes of tagged fields.
        Some(_) if side == Side::Response && !has_only_surplus => Harm::Known,
        Some(reception) if reception.seems_harmless() => Harm::None,
        _ if has_only_surplus && diagnosis.unreadable_from().is_none() => Harm::IfRefused,
        _ => usual.harm,
    };
    Rule { variant: if has_only_surplus { "surplus" } else { "" }, harm, ..usual }
}
