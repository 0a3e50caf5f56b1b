//! What is kept of a capture while the other one is read.

use std::io;

use foldhash::HashMap;
use kafkascope_analysis::analysis::Analysis;
use kafkascope_analysis::pipeline::{self, Input, Summary};
use kafkascope_findings::Thresholds;
use kafkascope_models::description::Description;
use kafkascope_models::model::Subject;
use kafkascope_models::observation::Needs;
use kafkascope_models::survey::Survey;
use kafkascope_query::filter::Matcher;

use super::client::Client;
use super::cluster::{self, Parts};
use super::fact::Shared;
use super::findings::Found;
use crate::describe::cluster_ids;
use crate::format::FormatOptions;

#[derive(Debug, Default)]
pub struct Snapshot {
    /// Of the selected messages. The duration is in nanoseconds.
    pub(super) messages: u64,
    pub(super) duration: i64,
    pub(super) missing: Vec<String>,
    /// So much is missing that it has no rates, averages and shares.
    pub(super) is_lossy: bool,
    pub(super) clients: Vec<Client>,
    pub(super) cluster_ids: Vec<String>,
    pub(super) parts: Parts,
    pub(super) findings: Vec<Found>,
}

impl Snapshot {
    pub fn read<'p>(
        input: Input<'_, 'p>,
        thresholds: &Thresholds,
        options: &FormatOptions<'p>,
    ) -> io::Result<(Self, Summary)> {
        let mut analysis = Analysis::new(options.decoding, Needs::FINDINGS, input.filter().map(Matcher::filter));
        let mut summary = pipeline::run_relayed(input, &mut analysis)?;
        let checked = kafkascope_findings::check(&analysis, thresholds);
        summary.limits.extend(analysis.limits().into_iter().chain(checked.limit));
        let (models, catalog) = (analysis.models(), analysis.catalog());
        let (description, selected) = (Description::new(&Survey::new(models)), &models.coverage.selected);
        let is_lossy = summary.is_one_way()
            || selected.undecoded * 10 > selected.messages
            || summary.streams.gaps * 10 > summary.messages.messages;
        let mut errors = HashMap::<Subject, Vec<(i64, u64)>>::default();
        for ((Subject { client, host, .. }, code), count) in models.clients.errors.counts.rows() {
            let subject = Subject { client: *client, host: *host, ..Subject::ALL };
            errors.entry(subject).or_default().push((*code, count.responses.count));
        }
        let mut shared = Shared::default();
        let clients = description.clients.values().filter(|it| it.activity.is_selected).map(|profile| {
            let errors = errors.remove(&Subject::of(profile.instance)).unwrap_or_default();
            let mut client = Client::new(profile, &errors, models, catalog);
            if is_lossy {
                client.facts.forget_counts();
            }
            client.facts.share(&mut shared);
            client
        });
        let snapshot = Self {
            messages: selected.messages,
            duration: selected.times.map_or(0, |(first, last)| last.since(first)),
            missing: summary.missing(),
            is_lossy,
            clients: clients.collect(),
            cluster_ids: cluster_ids(models),
            parts: cluster::parts(&description, catalog),
            findings: checked.findings.into_iter().map(|finding| Found::new(finding, &models.names)).collect(),
        };
        Ok((snapshot, summary))
    }
}
