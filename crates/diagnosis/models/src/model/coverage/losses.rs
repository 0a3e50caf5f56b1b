//! The messages that the capture has lost or cut: on which connection, when, and of which API if that is known.

use kafkascope_base::bounded::Table;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;

use crate::model::connections::{Connection, Connections, Purposes};

/// Beyond this number for one connection and purpose, the last period is extended.
const MAX_PERIODS: usize = 64;

type Period = (Time, Time);

/// Something may have happened unseen in this period.
#[derive(Debug, Clone, Copy)]
pub(super) struct Loss {
    /// `None` if there was no room to keep it.
    pub connection: Option<u64>,
    /// `None` if the API isn't known.
    pub purposes: Option<Purposes>,
    pub period: Period,
}

#[derive(Debug, Default)]
pub(super) struct Losses {
    periods: Table<(u64, Option<Purposes>), Vec<Period>>,
}

impl Losses {
    /// A period that starts at [`Time::MIN`] stands for one that starts with the connection.
    #[cold]
    pub(super) fn add(&mut self, connection: u64, purposes: Option<Purposes>, (start, end): Period) {
        if purposes == Some(Purposes::NONE) {
            return;
        }
        let (_, periods) = self.periods.row((connection, purposes));
        let is_full = periods.len() >= MAX_PERIODS;
        match periods.last_mut() {
            Some((from, to)) if is_full || (*from..=*to).contains(&start) => {
                (*from, *to) = (start.min(*from), end.max(*to));
            }
            _ => periods.push((start, end.max(start))),
        }
    }

    /// The losses that messages have shown, and those that only TCP shows.
    pub(super) fn all(&self, connections: &Connections) -> Vec<Loss> {
        let mut losses = Vec::new();
        for (&(number, purposes), periods) in self.periods.rows() {
            let opened = connections.get(number).map_or(Time::MIN, Connection::opened);
            let period = |&(start, end): &Period| (if start == Time::MIN { opened } else { start }, end);
            losses.extend(periods.iter().map(|own| Loss { connection: Some(number), purposes, period: period(own) }));
        }
        let others = self.periods.others().into_iter().flatten();
        losses.extend(others.map(|period| Loss { connection: None, purposes: None, period: *period }));
        for connection in connections.all().iter().filter(|connection| connections.may_be_kafka(connection)) {
            let periods = unseen_periods(connection).into_iter().flatten();
            losses.extend(periods.map(|period| Loss { connection: connection.number, purposes: None, period }));
        }
        losses
    }
}

/// When a connection has had bytes that aren't in the capture, although no later message shows that.
fn unseen_periods(connection: &Connection) -> [Option<Period>; 2] {
    let Some(transport) = connection.transport.as_deref() else { return [None; 2] };
    if connection.is_undecrypted() || connection.other_protocol.is_some() || connection.is_forwarded {
        return [None; 2];
    }
    let has_one_direction = transport.is_one_way() && transport.total(|sent| sent.bytes) > 1;
    if has_one_direction || connection.may_hide_messages() {
        return [Some((connection.opened(), transport.last)), None];
    }
    [(Side::Request, &transport.client.sent), (Side::Response, &transport.server.sent)].map(|(side, sent)| {
        let last_message = connection.last_of(side);
        let end = connection.missed(side).last()?;
        let start = last_message.unwrap_or(connection.opened());
        (last_message < Some(sent.last_hole) && end >= start).then_some((start, end))
    })
}
