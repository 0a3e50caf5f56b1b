//! The types of events. Their names are part of the JSON output.

macro_rules! event_types {
    ($($variant:ident $name:literal,)*) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum EventType {
            $($variant,)*
        }

        impl EventType {
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }
        }
    };
}

event_types! {
    Abandoned "abandoned",
    Abort "abort",
    Acl "acl",
    Active "active",
    Assigned "assigned",
    Closed "closed",
    Config "config",
    Connected "connected",
    Disconnected "disconnected",
    Dns "dns",
    Election "election",
    Error "error",
    Fenced "fenced",
    Icmp "icmp",
    InSync "in-sync",
    Joined "joined",
    Jumped "jumped",
    LastError "last-error",
    Leader "leader",
    Left "left",
    LoggedIn "logged-in",
    Offsets "offsets",
    Partitions "partitions",
    Reassignment "reassignment",
    Rebalance "rebalance",
    RecordsDeleted "records-deleted",
    Refused "refused",
    Registered "registered",
    Removed "removed",
    Replicas "replicas",
    Revoked "revoked",
    Rewound "rewound",
    Shutdown "shutdown",
    Stopped "stopped",
    TopicCreated "topic-created",
    TopicDeleted "topic-deleted",
    TopicRecreated "topic-recreated",
    Truncated "truncated",
    Unlisted "unlisted",
    Unreachable "unreachable",
}
