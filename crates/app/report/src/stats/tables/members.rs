//! The table of the members of groups: by group, and then in the order in which they appeared.

use foldhash::HashMap;
use kafkascope_base::measured::Measured;
use kafkascope_document::{Cell, Columns, Counted, Table};
use kafkascope_models::model::{MemberState, Membership, Models, sum_of_lags};
use kafkascope_models::observation::Place;

use crate::stats::source::Source;

struct MemberRow<'a> {
    member: &'a Membership,
    has_assignment: bool,
    /// The partitions that the member had last. `None` if neither an assignment nor a commit shows them.
    partitions: Option<Vec<Place>>,
    /// The lag in each of these partitions, unless the group has no offset there.
    lags: Vec<Option<Measured<u64>>>,
}

pub(in crate::stats) fn table(source: &Source<'_, '_>) -> Table {
    let mut columns = Columns::<MemberRow<'_>>::new(Counted::AllMessages, source.filtering());
    columns.add("group", "Group", |row| source.name(row.member.group)).counts(Counted::Name);
    columns.add("client_id", "Client", |row| Some(source.name(row.member.instance.id?))).priority(1);
    columns.add("host", "Host", |row| row.member.instance.host.to_string());
    columns.add("state", "State", |row| source.models.member_state(row.member).map(MemberState::name)).priority(3);
    columns.add("partitions", "Partitions", |row| Some(source.partitions(row.partitions.as_ref()?))).priority(2);
    columns.add("commits", "Commits", |row| row.member.commits).priority(1);
    columns.add_measured("lag", "Lag", |row| sum_of_lags(row.lags.iter().copied()));
    columns.add("partitions_without_lag", "Lag unknown for", |row| Cell::unless_zero(row.unknown_lags()));
    columns.add("partitions_from", "Partitions from", MemberRow::source_of_partitions).priority(4);
    columns.add("member", "Member", |row| source.name(row.member.member)).priority(5).counts(Counted::Name);
    columns.table("Members", &rows(source.models))
}

fn rows(models: &Models) -> Vec<MemberRow<'_>> {
    let mut owned = HashMap::<_, Vec<Place>>::default();
    for (owner, place @ (topic, _)) in models.last_owners() {
        if models.is_gone(topic) {
            continue;
        }
        owned.entry((owner.group, owner.member)).or_default().push(place);
    }
    let mut members: Vec<&Membership> = models.groups.memberships().filter(|member| member.is_selected).collect();
    members.sort_by_key(|member| models.names.bytes(member.group));

    let mut rows = Vec::new();
    for member in members {
        let mut partitions = owned.remove(&(member.group, member.member));
        let has_assignment = models.assignment(member).is_some();
        if has_assignment {
            partitions.get_or_insert_default();
        }
        let has_offset = |place: &&Place| !models.partitions.commits.has_none(member.group, **place);
        let with_offsets = partitions.iter().flatten().filter(has_offset);
        let lags = with_offsets.map(|place| models.partitions.lag(member.group, *place)).collect();
        rows.push(MemberRow { member, has_assignment, partitions, lags });
    }
    rows
}

impl MemberRow<'_> {
    fn unknown_lags(&self) -> u64 {
        self.lags.iter().filter(|lag| lag.is_none()).count() as u64
    }

    fn source_of_partitions(&self) -> Option<&'static str> {
        if self.has_assignment {
            return Some("assignment");
        }
        self.partitions.is_some().then_some("commits")
    }
}
