//! Logs what connections were identified as.

use crate::conversation::reason::Reason;
use crate::conversation::shared::{KAFKA_PORT, Shared};
use crate::conversation::undecided::UndecidedConnection;
use crate::decisions::Place;
use crate::stream::{Connection, Direction};

impl<S: ?Sized> Shared<'_, S> {
    /// Logs that the user has decided.
    pub(super) fn log_declared(&self, connection: &Connection, client: Direction, is_kafka: bool) {
        let (place, server) = (Place::of(connection, None), connection.sender(client.opposite()));
        if is_kafka {
            let decision = format_args!("Kafka with the broker {server}, because --port or --decode-as says so");
            self.log.write_at(place, decision);
        } else {
            self.log.write_at(place, format_args!("ignored, because --decode-as says that {server} isn't Kafka"));
        }
    }

    pub(super) fn log_kafka(&self, undecided: &UndecidedConnection, client: Direction, reason: Reason) {
        let broker = undecided.connection.sender(client.opposite());
        let how_known = match (reason.needs_known_broker(), broker.port()) {
            (false, _) => "",
            (true, KAFKA_PORT) => " (known by its port)",
            (true, _) => " (known from another connection, or from the mark of generated packets)",
        };
        let decision = format_args!("Kafka with the broker {broker}{how_known}, because {reason}");
        self.log.write_at(undecided.place(), decision);
    }

    pub(super) fn log_other(&self, undecided: &UndecidedConnection, protocol: Option<&'static str>, reason: Reason) {
        let place = undecided.place();
        match protocol {
            Some(name) => self.log.write_at(place, format_args!("not Kafka, because {reason}; it starts like {name}")),
            None => self.log.write_at(place, format_args!("not Kafka, because {reason}")),
        }
    }
}
