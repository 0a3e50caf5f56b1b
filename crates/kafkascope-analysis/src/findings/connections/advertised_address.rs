//! `advertised-address`: brokers name addresses that a client can't use.

use foldhash::HashSet;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::series::Series;
use crate::findings::survey::{Path, is_generated};
use crate::findings::{Cases, Detector, Interest};
use crate::model::{Progress, address_of};
use crate::observation::{Client, Field, Observation, Symbol};

static INFO: Info = Info {
    name: "advertised-address",
    severity: Severity::Error,
    area: Area::Connections,
    title: "Brokers advertise an address that the client can't use",
    why: "Clients use the bootstrap address only to ask for the addresses of all brokers, and connect to those for \
          everything else. So connecting seems to work, but nothing is produced or consumed.",
    remedy: "Set advertised.listeners of the broker to an address that this client can resolve and reach. Clients in \
             different networks, such as in and outside of Docker, each need a listener of their own.",
    source: "https://kafka.apache.org/documentation/#brokerconfigs_advertised.listeners",
    thresholds: &[],
};

/// Tools that only list the cluster are done sooner.
const MIN_TRYING: i64 = 2 * Time::SECOND;
const MAX_PAUSE: i64 = 10 * Time::SECOND;
const MAX_ADDRESSES: usize = 16;

#[derive(Debug, Default)]
pub(super) struct AdvertisedAddress {
    cases: Cases<(Client, Path), Case>,
}

#[derive(Debug, Default)]
struct Case {
    /// Responses without errors that name brokers.
    responses: Series,
    /// The hosts and ports in the last of them.
    addresses: Vec<(Symbol, i64)>,
    /// The client has asked for a particular topic or coordinator.
    has_work: bool,
}

impl<'p> Detector<'p> for AdvertisedAddress {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::METADATA, ApiKey::FIND_COORDINATOR])
    }

    fn response(&mut self, response: &Observation<'p>, request: Option<&Observation<'p>>) {
        let Some((_, first)) = response.rows_with(Field::Host).next().filter(|_| response.error().is_none()) else {
            return;
        };
        let case = self.cases.row((response.sender(), (response.client.ip(), response.broker))).1;
        case.responses.at(response.time, MAX_PAUSE).add(response, Some(first));
        case.has_work |=
            response.key == Some(ApiKey::FIND_COORDINATOR) || request.is_some_and(|it| it.has(Field::Topic));
        if response.key == Some(ApiKey::METADATA) || case.addresses.is_empty() {
            let addresses =
                response.rows_with(Field::Host).filter_map(|(row, host)| host.name().zip(row.int(Field::Port)));
            case.addresses = addresses.take(MAX_ADDRESSES).collect();
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let survey = findings.survey;
        let failed = survey.connections().filter(|known| known.has_failed());
        let failed: HashSet<_> = failed.map(|known| (known.client.ip(), i64::from(known.broker.port()))).collect();
        let started: HashSet<_> = survey
            .connections()
            .filter(|known| known.has_start())
            .map(|known| (known.client.ip(), known.sender()))
            .collect();
        for ((client, (host, broker)), case) in findings.cases(&self.cases) {
            let is_stuck =
                survey.progress(*host, Some(*client)) < Progress::Working && started.contains(&(*host, *client));
            let Some((name, port)) = case.addresses.first().filter(|_| is_stuck && !findings.is_filtered) else {
                continue;
            };
            let is_proxied = survey.paths.get(&(*host, *broker)).into_iter().flatten().any(|known| is_generated(known));
            let ip = broker.ip().to_canonical();
            let is_local = |name: &[u8]| {
                name == b"localhost" || address_of(name).is_some_and(|it| it.is_loopback() || it.is_unspecified())
            };
            let is_reached = |(name, port): &(Symbol, i64)| {
                let name = findings.bytes(*name);
                let is_same = address_of(name) == Some(ip) || is_local(name) && ip.is_loopback();
                is_same && *port == i64::from(broker.port())
            };
            if case.addresses.iter().any(is_reached) {
                continue;
            }
            let cited = case.responses.longest();
            let is_local = case.addresses.iter().all(|(name, _)| is_local(findings.bytes(*name))) && !ip.is_loopback();
            let is_repeated = cited.count >= 3 && cited.duration() >= MIN_TRYING;
            // A name with the same port may well be that of the address.
            let differs = |(name, port): &(Symbol, i64)| {
                address_of(findings.bytes(*name)).is_some() || *port != i64::from(broker.port()) || ip.is_loopback()
            };
            let has_waited = cited.times.is_some_and(|(_, last)| survey.end.since(last) >= MIN_TRYING);
            let severity = match (is_local, case.has_work) {
                (true, _) if case.has_work || is_repeated => Severity::Error,
                (true, _) => Severity::Note,
                // `unreachable-broker` has the proof. A proxy resolves the names itself, and says when that fails.
                _ if is_proxied || failed.contains(&(*host, *port)) => continue,
                (_, true) if is_repeated => Severity::Warning,
                // Otherwise it may be working with another broker, which wasn't captured.
                (_, true) if has_waited && case.addresses.len() == 1 && case.addresses.iter().all(differs) => {
                    Severity::Note
                }
                _ => continue,
            };
            let mut draft = findings.draft(&INFO, cited);
            draft.severity(severity);
            let (client, name) = (draft.client(*client), draft.text(*name));
            draft.filter("api in {Metadata, FindCoordinator} type=response");
            let times = units::repeatedly(cited.count, cited.duration());
            let why = if is_local {
                "for the client, that is its own machine"
            } else {
                "it probably can't resolve or reach that"
            };
            draft.finish(format!(
                "{client} reached {broker}, which advertised {name}:{port}{times}, and never got to its work: {why}"
            ));
        }
    }
}
