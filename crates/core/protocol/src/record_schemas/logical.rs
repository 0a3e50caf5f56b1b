//! What numbers and bytes stand for, according to their schema.

/// What a number or bytes stand for: Avro's logical types.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Logical {
    /// Only themselves.
    None,
    /// A big-endian two's complement integer, with this number of digits after the point.
    Decimal(u8),
    /// A UUID.
    Uuid,
    /// Days since 1970.
    Date,
    /// Time since midnight, in units with this number of digits after the point of seconds.
    Time(u8),
    /// Time since 1970 in UTC, in units as for [`Logical::Time`].
    Timestamp(u8),
    /// The same in an unknown time zone.
    LocalTimestamp(u8),
    /// Months, days and milliseconds.
    Duration,
}

impl Logical {
    /// The logical types without parameters, by their names in Avro schemas.
    pub const NAMED: [(&'static str, Self); 11] = [
        ("uuid", Self::Uuid),
        ("date", Self::Date),
        ("time-millis", Self::Time(3)),
        ("time-micros", Self::Time(6)),
        ("timestamp-millis", Self::Timestamp(3)),
        ("timestamp-micros", Self::Timestamp(6)),
        ("timestamp-nanos", Self::Timestamp(9)),
        ("local-timestamp-millis", Self::LocalTimestamp(3)),
        ("local-timestamp-micros", Self::LocalTimestamp(6)),
        ("local-timestamp-nanos", Self::LocalTimestamp(9)),
        ("duration", Self::Duration),
    ];

    /// Name in Avro schemas.
    pub fn name(self) -> Option<&'static str> {
        match self {
            Self::Decimal(_) => Some("decimal"),
            _ => Self::NAMED.iter().find(|(_, logical)| *logical == self).map(|(name, _)| *name),
        }
    }
}

/// What a value stands for by a convention outside of its format, such as Kafka Connect's. The JSON form has the value
/// as it was written, and the readable form its text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Semantic {
    /// A number that means the same as one of Avro's dates and times.
    Logical(Logical),
    /// A length of time, in units as for [`Logical::Time`].
    Duration(u8),
    /// Like [`Logical::Decimal`], with a scale that may be negative.
    Decimal(i16),
    /// A struct with the `scale` and the bytes of a decimal, in `value`.
    VariableDecimal,
    /// `google.type.Date`.
    CivilDate,
    /// `google.type.TimeOfDay`.
    TimeOfDay,
}
