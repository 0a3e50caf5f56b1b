//! A stream is a sequence of frames, each starting with its size. A receiver can't recover from bytes between them.

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::Mark;

use super::figures::lost_framing::LostFraming;
use super::{Harm, Rule, Sender, Violations};
use crate::model::Peers;
use crate::observation::{Observation, Reference};

const IN_REQUESTS: Rule = Rule { finding: "lost-framing", variant: "", harm: Harm::IfRefused };
const IN_RESPONSES: Rule = Rule { finding: "lost-framing", variant: "responses", harm: Harm::Known };

/// The framing of one connection.
#[derive(Debug, Default)]
pub(super) struct Frames {
    peers: Option<Peers>,
    last_request: Option<Reference>,
    last_response: Option<Reference>,
    loss: Option<Loss>,
}

/// The first place at which it was lost. The receiver never gets to later ones.
#[derive(Debug)]
struct Loss {
    side: Side,
    /// The number of the message before it.
    after: u64,
    /// The row of its violation, until the receiver has reacted.
    row: Option<u32>,
}

impl Frames {
    #[inline]
    pub(super) fn message(&mut self, message: &Observation<'_>, violations: &mut Violations) {
        self.peers.get_or_insert_with(|| Peers::of(message));
        if message.is_request() {
            self.last_request = Some(message.reference());
            return;
        }
        self.last_response = Some(message.reference());
        // If the broker answers a later request, it can't have got the bytes that the capture has.
        if let Some(loss) = self.loss.as_mut().filter(|loss| loss.side == Side::Request)
            && message.answers.is_some_and(|answered| answered.request > loss.after)
            && let Some(row) = loss.row.take()
        {
            violations.all.at(row).accepted += 1;
        }
    }

    pub(super) fn lose(&mut self, side: Side, packet: Mark, violations: &mut Violations) {
        let Some(peers) = self.peers else { return };
        if self.loss.is_some() {
            return;
        }
        let (rule, sender, previous) = match side {
            Side::Request => (IN_REQUESTS, Sender::Client(peers.instance), self.last_request),
            Side::Response => (IN_RESPONSES, Sender::Broker(peers.broker), self.last_response),
        };
        let Some(cited) = previous.or(self.last_request) else { return };
        let (row, violation) = violations.all.row((rule, sender, None));
        violation.messages.add_reference(cited, peers);
        violation.messages.cite_packet(packet);
        violation.describe(LostFraming { previous: previous.and_then(|message| message.key) });
        self.loss = Some(Loss { side, after: cited.message, row: Some(row) });
    }

    pub(super) fn close(&self, by: Option<Side>, violations: &mut Violations) {
        if let Some(Loss { side, row: Some(row), .. }) = self.loss
            && by.is_some_and(|by| by != side)
        {
            violations.all.at(row).closed += 1;
        }
    }
}
