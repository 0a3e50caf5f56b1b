//! The sections below the tables: labelled lines about a cluster, a client, a group or a topic.

pub(super) mod client;
pub(super) mod cluster;
pub(super) mod encrypted;
mod events;
pub(super) mod group;
mod pace;
mod reading;
mod settings;
pub(super) mod topic;

use kafkascope_document::Section;
use kafkascope_findings::{Area, Finding};
use kafkascope_models::model::Subject;

use super::facts::Facts;

/// The sections about a finding's client, and its group or topic. That of its cluster comes first if the finding is
/// about the cluster, or if there is no other.
pub(crate) fn sections_about(facts: &Facts<'_>, finding: &Finding) -> Vec<Section> {
    let subject = finding.subject;
    let own: Vec<Section> = of_client(facts, subject).into_iter().chain(of_group_or_topic(facts, subject)).collect();
    if finding.info.area != Area::Cluster && !own.is_empty() {
        return own;
    }
    let own_cluster =
        subject.cluster(facts.names).or_else(|| Some(facts.models.nodes.cluster_at(subject.broker?)?.key));
    let mut sections = cluster::sections(facts, |cluster| own_cluster.is_none_or(|own| own == cluster));
    sections.extend(own);
    sections
}

fn of_client(facts: &Facts<'_>, subject: Subject) -> Option<Section> {
    let host = subject.host?;
    let mut on_host =
        facts.description.clients.values().filter(|client| client.instance.host == host && !client.is_broker);
    let client = on_host.find(|client| subject.client_id().is_none_or(|id| client.instance.id == Some(id)))?;
    Some(client::section(facts, client))
}

fn of_group_or_topic(facts: &Facts<'_>, subject: Subject) -> Option<Section> {
    let has_filter_of = |wanted: Subject| {
        let filter = facts.filter(wanted);
        move |other| facts.filter(other) == filter
    };
    let sections = match subject.group {
        Some(name) => group::sections(facts, has_filter_of(Subject::ALL.group(name))),
        None => topic::sections(facts, has_filter_of(Subject::ALL.topic(subject.topic?))),
    };
    sections.into_iter().next()
}
