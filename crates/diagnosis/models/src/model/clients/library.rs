//! Client libraries, as far as they differ in their settings.

/// A client library, or a wrapper of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Library {
    Java,
    Librdkafka,
    KafkaPython,
    KafkaJs,
    Sarama,
    FranzGo,
}

impl Library {
    pub const ALL: [Self; 6] =
        [Self::Java, Self::Librdkafka, Self::KafkaPython, Self::KafkaJs, Self::Sarama, Self::FranzGo];

    pub fn name(self) -> &'static str {
        match self {
            Self::Java => "Java",
            Self::Librdkafka => "librdkafka",
            Self::KafkaPython => "kafka-python",
            Self::KafkaJs => "KafkaJS",
            Self::Sarama => "Sarama",
            Self::FranzGo => "franz-go",
        }
    }

    /// Recognizes a library by the name that it sends in ApiVersions (KIP-511).
    pub fn of_software(name: &[u8]) -> Option<Self> {
        match name {
            b"apache-kafka-java" => Some(Self::Java),
            b"kafka-python" => Some(Self::KafkaPython),
            b"sarama" => Some(Self::Sarama),
            b"kgo" => Some(Self::FranzGo),
            _ => (name == b"librdkafka" || name.starts_with(b"confluent-kafka-")).then_some(Self::Librdkafka),
        }
    }

    /// Recognizes a library by an assignor that only it has.
    pub fn of_assignor(name: &[u8]) -> Option<Self> {
        (name == b"RoundRobinAssigner").then_some(Self::KafkaJs)
    }

    /// Recognizes a library by the client id that it uses unless the application sets one.
    pub(crate) fn of_client_id(id: &[u8]) -> Option<Self> {
        match id {
            b"rdkafka" => Some(Self::Librdkafka),
            b"kafkajs" => Some(Self::KafkaJs),
            b"sarama" => Some(Self::Sarama),
            b"kgo" => Some(Self::FranzGo),
            _ => id.starts_with(b"kafka-python-").then_some(Self::KafkaPython),
        }
    }
}
