//! Reads what the metadata log and the requests of controllers say about nodes, topics and partitions.
//!
//! These are rare and nested in many ways, so each is read as a whole before it is interpreted.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{
    ClusterKey, DecodeOptions, Fault, Interest, Member, Scope, Span, Value, Visitor, dissect, topic_name,
};
use kafkascope_protocol::protocol::{Catalog, Plan};
use kafkascope_traffic::conversation::Message;

use super::EventType;
use super::changes::WITHHELD;
use super::item::{Item, ItemBuilder, MAX_VALUES};
use super::symbols::{ResourceName, TopicName, shown};

/// A statement, with the offset and time of its record if it is from the metadata log.
pub(crate) type Logged = (Statement, Option<(i64, Time)>);

/// Texts are escaped.
#[derive(Debug, Clone)]
pub(crate) enum Statement {
    Node(Registration),
    State(i64, NodeState),
    /// All brokers that `ZooKeeper` knows to be alive.
    Alive(Vec<i64>),
    Voters(Vec<i64>),
    Partition(TopicName, PartitionChange),
    /// With the kind of event, and what happened to the resource or the cluster.
    Change(EventType, Option<ResourceName>, String),
}

#[derive(Debug, Clone)]
pub(crate) struct Registration {
    pub id: i64,
    pub is_controller: bool,
    /// Differs for each start of the process.
    pub incarnation: Option<[u8; 16]>,
    pub listeners: Vec<Listener>,
    pub rack: Option<String>,
}

/// Texts are escaped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listener {
    pub name: Option<String>,
    pub host: String,
    pub port: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeState {
    Active,
    ShuttingDown,
    Fenced,
    /// The cluster no longer lists it.
    Gone,
}

impl NodeState {
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::ShuttingDown => "shutting down",
            Self::Fenced => "fenced",
            Self::Gone => "not listed",
        }
    }
}

/// What is `None` hasn't changed.
#[derive(Debug, Clone, Default)]
pub(crate) struct PartitionChange {
    pub partition: i64,
    /// -1 if it has none.
    pub leader: Option<i64>,
    pub epoch: Option<i64>,
    pub in_sync: Option<Box<[i32]>>,
    pub replicas: Option<Box<[i32]>>,
    pub adding: Option<Box<[i32]>>,
    pub removing: Option<Box<[i32]>>,
    pub is_unclean: bool,
}

/// Whether messages of this type can have statements outside of records.
pub(super) fn are_in(plan: &Plan) -> bool {
    const TYPES: [&str; 7] = [
        "BrokerRegistrationRequest",
        "ControllerRegistrationRequest",
        "UpdateMetadataRequest",
        "LeaderAndIsrRequest",
        "DescribeQuorumResponse",
        "DescribeClusterResponse",
        "ListPartitionReassignmentsResponse",
    ];
    TYPES.contains(&&*plan.name)
}

pub(super) fn read<'p>(catalog: &'p Catalog, message: &Message<'_, 'p>, cluster: ClusterKey) -> Vec<Logged> {
    let mut reader = Reader {
        catalog,
        message,
        cluster,
        builder: ItemBuilder::new(catalog),
        record: None,
        skips: false,
        has_fault: false,
        found: Vec::new(),
    };
    dissect::<dyn Visitor>(&message.layout, message.frame, &mut reader);
    reader.found
}

const MAX_LISTENERS: usize = 16;
/// No partition or quorum has more members.
pub(super) const MAX_REPLICAS: usize = 32;

impl Item<'_> {
    fn nodes(&self, keys: &str) -> Option<Box<[i32]>> {
        let all = self
            .get(keys)?
            .children()
            .filter_map(|(_, it)| if let Self::Int(id, _) = it { Some(*id as i32) } else { None });
        Some(all.take(MAX_REPLICAS).collect())
    }

    fn registration(&self, is_controller: bool) -> Option<Statement> {
        let listeners = self.each("listeners|endPoints|endpoints").chain([self]).take(MAX_LISTENERS).filter_map(|it| {
            Some(Listener {
                name: it.text("name|listener").map(shown),
                host: shown(it.text("host")?),
                port: it.int("port")?,
            })
        });
        Some(Statement::Node(Registration {
            id: self.int("brokerId|controllerId|nodeId|voterId|id")?,
            is_controller,
            incarnation: self.id("incarnationId"),
            listeners: listeners.collect(),
            rack: self.text("rack").map(shown),
        }))
    }

    fn partition(&self) -> Option<PartitionChange> {
        Some(PartitionChange {
            partition: self.int("partitionId|partitionIndex")?,
            leader: self.int("leader").filter(|leader| *leader >= -1),
            epoch: self.int("leaderEpoch"),
            in_sync: self.nodes("isr"),
            replicas: self.nodes("replicas"),
            adding: self.nodes("addingReplicas"),
            removing: self.nodes("removingReplicas"),
            is_unclean: self.int("leaderRecoveryState") == Some(1),
        })
    }
}

struct Reader<'r, 'm, 'p> {
    catalog: &'p Catalog,
    message: &'r Message<'m, 'p>,
    cluster: ClusterKey,
    builder: ItemBuilder<'p>,
    record: Option<(i64, Time)>,
    skips: bool,
    has_fault: bool,
    found: Vec<Logged>,
}

impl Reader<'_, '_, '_> {
    fn topic(&self, item: &Item<'_>, keys: &str) -> Option<TopicName> {
        let name = item.text(keys).filter(|name| topic_name(name).is_some());
        match (name, item.id("topicId")) {
            (Some(name), Some(id)) => Some(TopicName::with_both(self.message, self.cluster, name, id)),
            (Some(name), None) => Some(TopicName::named(self.message, self.cluster, name)),
            (None, id) => Some(TopicName::with_id(self.message, self.cluster, id?)),
        }
    }

    fn interpret(&self, name: &str, it: &Item<'_>) -> Option<Vec<Statement>> {
        let state = |state| Some(vec![Statement::State(it.int("brokerId|id")?, state)]);
        let change = |kind, resource, text: &str| Some(vec![Statement::Change(kind, resource, text.to_owned())]);
        let topic = |keys| self.topic(it, keys).map(ResourceName::Topic);
        let resource = ResourceName::of(it, self.message, self.cluster);
        let nodes = |keys, is_controller| it.each(keys).filter_map(move |node| node.registration(is_controller));
        let ids = |list: &Item<'_>, keys| list.each(keys).filter_map(|it| it.int("id|voterId|replicaId")).collect();
        match name {
            "BrokerRegistrationRequest" | "RegisterBrokerRecord" => Some(vec![it.registration(false)?]),
            "ControllerRegistrationRequest" | "RegisterControllerRecord" => Some(vec![it.registration(true)?]),
            "DescribeClusterResponse" => Some(nodes("brokers", it.int("endpointType") == Some(2)).collect()),
            "UpdateMetadataRequest" => {
                Some(nodes("liveBrokers", false).chain([Statement::Alive(ids(it, "liveBrokers"))]).collect())
            }
            "LeaderChangeMessage" | "VotersRecord" => {
                Some(nodes("voters", true).chain([Statement::Voters(ids(it, "voters"))]).collect())
            }
            "DescribeQuorumResponse" => {
                let voters = ids(it.each("topics").next()?.each("partitions").next()?, "currentVoters");
                Some(nodes("nodes", true).chain([Statement::Voters(voters)]).collect())
            }
            "FenceBrokerRecord" => state(NodeState::Fenced),
            "UnfenceBrokerRecord" => state(NodeState::Active),
            "UnregisterBrokerRecord" => state(NodeState::Gone),
            "BrokerRegistrationChangeRecord" => match (it.int("fenced"), it.int("inControlledShutdown")) {
                (Some(1), _) => state(NodeState::Fenced),
                (Some(-1), _) => state(NodeState::Active),
                (_, Some(1)) => state(NodeState::ShuttingDown),
                _ => None,
            },
            "PartitionRecord" | "PartitionChangeRecord" => {
                Some(vec![Statement::Partition(self.topic(it, "")?, it.partition()?)])
            }
            "LeaderAndIsrRequest" | "ListPartitionReassignmentsResponse" => {
                let topics = it
                    .each("topicStates|topics")
                    .filter_map(|topic| Some((self.topic(topic, "topicName|name")?, topic)));
                let partitions = topics.flat_map(|(name, topic)| {
                    topic
                        .each("partitionStates|partitions")
                        .filter_map(move |it| Some(Statement::Partition(name.clone(), it.partition()?)))
                });
                Some(partitions.collect())
            }
            "TopicRecord" => change(EventType::TopicCreated, topic("name"), "was created"),
            "RemoveTopicRecord" => change(EventType::TopicDeleted, topic(""), "was deleted"),
            "ConfigRecord" => {
                let owner = it.text("resourceName").filter(|name| resource.is_none() && !name.is_empty());
                let owner = owner.map_or_default(|name| format!(" for {}", shown(name)));
                let setting = shown(it.text("name")?);
                let text = match it.get("value") {
                    Some(Item::Text(value)) => format!("changed {setting}{owner} to {}", shown(value)),
                    Some(_) => format!("changed {setting}{owner} to {WITHHELD}"),
                    None => format!("deleted its setting {setting}{owner}"),
                };
                change(EventType::Config, resource, &text)
            }
            "AccessControlEntryRecord" => {
                let mut text = format!("got an ACL for {}", shown(it.text("principal")?));
                if resource.is_none() {
                    text.extend([" on ", &shown(it.text("resourceName")?)]);
                }
                change(EventType::Acl, resource, &text)
            }
            "RemoveAccessControlEntryRecord" => change(EventType::Acl, None, "lost an ACL"),
            "ClientQuotaRecord" => {
                let quota = shown(it.text("key")?);
                let text = match it.get("value") {
                    Some(Item::Float(value)) if it.int("remove") == Some(0) => {
                        format!("changed the quota {quota} to {value}")
                    }
                    _ => format!("removed the quota {quota}"),
                };
                change(EventType::Config, None, &text)
            }
            "FeatureLevelRecord" => change(
                EventType::Config,
                None,
                &format!("set {} to {}", shown(it.text("name")?), it.int("featureLevel")?),
            ),
            _ => None,
        }
    }
}

impl<'p> Visitor<'p> for Reader<'_, '_, 'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(DecodeOptions::new(self.catalog).ignoring_batches())
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        // The list of leaders has the partitions of an UpdateMetadata request.
        let array = if let Scope::Array(member, ..) = scope { member.field() } else { None };
        self.skips = array.is_some_and(|it| it.path.ends_with("UpdateMetadataRequest.TopicStates"));
        match scope {
            Scope::Body(plan) if !are_in(plan) => {}
            Scope::Body(_) | Scope::Payload(..) => {
                self.builder.start();
                self.has_fault = false;
            }
            _ => self.builder.enter(scope),
        }
    }

    fn interest(&self) -> Interest {
        if self.skips { Interest::None } else { Interest::All }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        self.skips = false;
        match scope {
            Scope::Body(plan) | Scope::Payload(_, plan) if let Some(item) = self.builder.finish() => {
                let statements = self.interpret(&plan.name, &item).filter(|_| !self.has_fault);
                self.found.extend(statements.into_iter().flatten().map(|statement| (statement, self.record)));
            }
            _ => self.builder.leave(scope),
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        self.builder.value(member, value);
    }

    fn record(&mut self, offset: i64, timestamp: i64) {
        self.record = Some((offset, Time::from_nanoseconds(timestamp.saturating_mul(Time::MILLISECOND))));
    }

    fn is_full(&self) -> bool {
        self.found.len() >= MAX_VALUES
    }

    fn fault(&mut self, _: &Fault) {
        self.has_fault = true;
    }
}
