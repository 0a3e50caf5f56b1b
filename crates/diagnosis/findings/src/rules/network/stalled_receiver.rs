//! `stalled-receiver`: a broker or client keeps its TCP window closed for `milliseconds`, so it doesn't read from its socket.
//!
//! It is a note if the receiver keeps sending meanwhile, or if it is a client that isn't silent for much longer than that.

use std::net::{IpAddr, SocketAddr};

use kafkascope_models::model::with_transports;
use kafkascope_traffic::conversation::MAX_DUE;
use kafkascope_traffic::stream::Sent;

use crate::prelude::*;

/// Many consumers only read while they poll. That does no harm until `request.timeout.ms`, whose default is this many times
/// the default threshold.
const CLIENT_FACTOR: i64 = 30;

figures! {
    #[fills("Summary", "Inference: stopped")]
    struct ZeroWindow { longest: Duration, is_busy: bool, packets: u64, silence: Duration }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Receiver {
    Broker(SocketAddr),
    Client(IpAddr),
}

/// The connections on which one receiver has kept its window closed.
#[derive(Default)]
struct ClosedWindows {
    connections: Tally,
    packets: u64,
    longest: Duration,
    /// The longest time in which the receiver had no window and also sent no data.
    silence: Duration,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let threshold = cx.duration_threshold("milliseconds");
    let mut receivers = Ordered::<Receiver, ClosedWindows>::default();
    for ((host, broker), connections) in cx.connectivity.paths() {
        for (connection, transport) in with_transports(connections) {
            for (receiver, peer) in
                [(Receiver::Broker(broker), &transport.server), (Receiver::Client(host), &transport.client)]
            {
                let Some((start, closed)) = peer.sent.longest_zero_window else { continue };
                // On live traffic, it must not be reported before the broker's silence, whose effect it may turn out to be.
                let is_too_early = matches!(receiver, Receiver::Broker(_))
                    && !transport.is_final
                    && cx.coverage.packets(connection).end() < start.time.after(MAX_DUE);
                if Duration::from_nanoseconds(closed) >= threshold && !is_too_early {
                    receivers.entry(receiver).or_default().add(connection, &peer.sent);
                }
            }
        }
    }
    for (receiver, windows) in receivers {
        report(cases, receiver, windows, threshold);
    }
}

impl ClosedWindows {
    fn add(&mut self, connection: &Connection, of_receiver: &Sent) {
        let Some((start, nanoseconds)) = of_receiver.longest_zero_window else { return };
        let duration = Duration::from_nanoseconds(nanoseconds);
        self.connections.add_packets(connection.peers(), [start]);
        self.connections.extend_to(start.time + duration);
        self.packets += of_receiver.zero_windows;
        self.longest = self.longest.max(duration);
        self.silence = self.silence.max(Duration::from_nanoseconds(of_receiver.zero_window_silence));
    }
}

fn report(cases: &mut Cases, receiver: Receiver, windows: ClosedWindows, threshold: Duration) {
    let ClosedWindows { connections, packets, longest, silence } = windows;
    let is_busy = silence < threshold;
    let figures = ZeroWindow { longest, is_busy, packets, silence };
    let case = match receiver {
        Receiver::Broker(broker) => {
            let case = cases.add(Subject::ALL.broker(broker), &connections, figures);
            // The broker's buffer had to fill first, and it had stopped answering before that.
            case.may_begin_at(connections.first().map(|first| first - silence))
        }
        Receiver::Client(host) => {
            let client = Instance { id: connections.common(|peers| peers.instance.id), host };
            let case = cases.add(Subject::of(client), &connections, figures).variant("client");
            if silence < threshold * CLIENT_FACTOR {
                case.severity(Severity::Note);
            }
            case
        }
    };
    case.extent(longest);
    if is_busy {
        case.severity(Severity::Note);
    } else {
        case.infer("stopped");
    }
}
