//! What is kept of a capture while the other one is read.

use std::io;

use foldhash::HashMap;
use kafkascope_base::duration::Duration;
use kafkascope_document::{Counted, Filtering};
use kafkascope_findings::{Finding, Thresholds, check_scene};
use kafkascope_formats::format::FormatOptions;
use kafkascope_models::analysis::Analysis;
use kafkascope_models::model::Subject;
use kafkascope_models::observation::Needs;
use kafkascope_models::scene::Scene;
use kafkascope_pages::diff::DiffFormat;
use kafkascope_pipeline::{self as pipeline, Input, Summary};

use super::client::Client;
use super::cluster::{self, Parts};
use super::fact::Shared;
use super::findings::Found;
use crate::describe::{Facts, Scope, cluster_ids, flows_html};

/// A filter chooses the clients and the findings that are compared, but doesn't change their facts.
pub(super) const COUNTED: Counted = Counted::AllMessages;

/// A capture is lossy if it has a gap or an undecoded message for more than one in so many messages.
const LOSSY_ONE_IN: u64 = 10;

#[derive(Debug, Default)]
pub struct Snapshot {
    /// The number of the selected messages, and the time that they span.
    pub(super) messages: u64,
    pub(super) duration: Duration,
    pub(super) filtering: Filtering,
    pub(super) missing: Vec<String>,
    /// So much is missing that it has no rates, averages and shares.
    pub(super) is_lossy: bool,
    pub(super) clients: Vec<Client>,
    pub(super) cluster_ids: Vec<String>,
    pub(super) parts: Parts,
    pub(super) findings: Vec<Found>,
    /// The flows as HTML, if the capture is read for a web page.
    pub(super) flows: Option<String>,
}

impl Snapshot {
    pub fn read<'p>(
        input: Input<'_, 'p>,
        (thresholds, format): (&Thresholds, DiffFormat),
        options: &FormatOptions<'p>,
    ) -> io::Result<(Self, Summary)> {
        let mut analysis = Analysis::of_input(&input, options.decoding, Needs::FINDINGS);
        let mut summary = pipeline::run_relayed(input, &mut analysis)?;
        let snapshot = Scene::with(analysis.models(), analysis.catalog(), analysis.filter(), |scene| {
            let checked = check_scene(scene, thresholds);
            summary.limits.extend(analysis.limits().into_iter().chain(checked.limit));
            let (scope, mut flows) = (Scope::default(), None);
            if format == DiffFormat::Html {
                let mut facts = Facts::new(scene, &scope, &summary);
                facts.mark(&checked.findings);
                flows = flows_html(&facts)?;
            }
            io::Result::Ok(Self { flows, ..Self::new(scene, checked.findings, &summary) })
        })?;
        Ok((snapshot, summary))
    }

    fn new(Scene { description, catalog, .. }: Scene<'_>, findings: Vec<Finding>, summary: &Summary) -> Self {
        let (models, selected) = (description.models, &description.models.coverage.selected);
        let is_lossy = summary.is_one_way()
            || models.coverage.undecoded * LOSSY_ONE_IN > models.coverage.messages
            || summary.streams.gaps * LOSSY_ONE_IN > summary.messages.messages;
        let mut errors = HashMap::<Subject, Vec<(i64, u64)>>::default();
        for ((Subject { client, host, .. }, code), count) in models.clients.errors.counts() {
            let subject = Subject { client: *client, host: *host, ..Subject::ALL };
            errors.entry(subject).or_default().push((*code, count.responses.count));
        }
        let mut shared = Shared::default();
        let clients = description.clients.values().filter(|profile| profile.activity.is_selected).map(|profile| {
            let errors = errors.remove(&Subject::of(profile.instance)).unwrap_or_default();
            let mut client = Client::new(profile, &errors, models, catalog);
            if is_lossy {
                client.facts.forget_counts();
            }
            client.facts.share(&mut shared);
            client
        });
        Self {
            messages: selected.messages,
            duration: selected.times.map_or(Duration::ZERO, |(first, last)| last - first),
            filtering: models.coverage.filtering,
            missing: summary.missing(),
            is_lossy,
            clients: clients.collect(),
            cluster_ids: cluster_ids(models),
            parts: cluster::parts(description, catalog),
            findings: findings.into_iter().map(|finding| Found::new(finding, &models.names)).collect(),
            flows: None,
        }
    }
}
