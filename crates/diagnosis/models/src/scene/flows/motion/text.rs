//! Puts the motion of a client into words.

use kafkascope_base::duration::Duration;
use kafkascope_base::units::amount;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes;

use super::{Motion, NOTABLE, Sign, Standstill};
use crate::model::{Calls, Fate, Subject};
use crate::scene::{Profile, Scene, Stage};

impl Scene<'_> {
    /// What shows the motion of a client, as a clause without its subject.
    pub fn motion_text(&self, client: &Profile<'_>) -> String {
        let pulse = self.flows.pulses.get(&client.instance);
        if let Some(standstill) = pulse.and_then(|pulse| pulse.standstill) {
            return self.standstill_text(client, standstill);
        }
        let ending = client.ending();
        let (_, end) = self.flows.period;
        let api_name = |api| codes::api(self.catalog, api);
        let error_name = |code| codes::name(self.catalog, code);
        match (self.motion(client), ending.work) {
            (Motion::Refused, Some(Calls { error: Some(code), .. })) => {
                format!("has no write acknowledged (last error {})", error_name(*code))
            }
            (Motion::Refused, _) => "has no write acknowledged".to_owned(),
            (Motion::Stopped, Some(work)) => {
                let silence = end - work.last.time;
                let stop = format!("sent no {} in the last {silence}", api_name(work.api));
                match unanswered_request(client, work) {
                    Some(request) => format!("got no response to #{request}, and {stop}"),
                    None => format!("{stop}, after #{}", work.last.message),
                }
            }
            (Motion::Empty, Some(work)) if end - work.last.time < NOTABLE => {
                let requests = amount(work.requests, &format!("{} request", api_name(work.api)));
                format!("got no records in {requests}")
            }
            (Motion::Unconfirmed, _) if client.sent.get(Fate::Unrequested) > 0 => "writes with acks=0".to_owned(),
            (Motion::Unconfirmed, _) => "writes, but no acknowledgment was captured".to_owned(),
            (Motion::Failing, Some(Calls { api, error: Some(code), .. })) => {
                format!("its last {} response has {}", api_name(*api), error_name(*code))
            }
            (Motion::Ended, _) => match ending.closed {
                None => "left its group".to_owned(),
                Some((time, _)) if end - time < Duration::SECOND => "disconnected at the end".to_owned(),
                Some((time, _)) => format!("disconnected {} before the end", end - time),
            },
            (Motion::Working, None) => "commits advance".to_owned(),
            (Motion::Working, Some(_)) => "working".to_owned(),
            _ => ending.text(self.catalog, end),
        }
    }

    fn standstill_text(&self, client: &Profile<'_>, Standstill { motion, place, sign }: Standstill) -> String {
        let partition = Subject::ALL.place(place).name(&self.connectivity.models.names);
        let stall = match sign {
            Sign::ReturnsTo(offset) => return format!("keeps fetching from offset {offset} of {partition}"),
            Sign::Stall(stall) => stall,
        };
        // A stall only counts from when work was waiting, and until the last sign that its end would have been captured.
        let time = stall.duration();
        // A client whose commits are refused may well have sent later offsets.
        let has_refused_commits = client.refusals(ApiKey::OFFSET_COMMIT) > 0;
        match (stall.stage, stall.offset) {
            (Stage::Fetched, _) => format!("fetched none of the waiting records of {partition} for at least {time}"),
            (Stage::Committed, Some(offset)) if has_refused_commits => {
                format!("has no accepted commit past offset {offset} of {partition} for at least {time}")
            }
            (Stage::Committed, None) if has_refused_commits => {
                format!("fetched, but has no accepted commit in {partition} for at least {time}")
            }
            (Stage::Committed, Some(offset)) if motion == Motion::Stuck => {
                format!("hasn't committed past offset {offset} of {partition} for at least {time}")
            }
            (Stage::Committed, _) => format!("fetched, but committed nothing in {partition} for at least {time}"),
        }
    }
}

/// The first overdue request on the connections that have had no response since the client's last Produce or Fetch.
fn unanswered_request(client: &Profile<'_>, work: &Calls) -> Option<u64> {
    let overdue = client.connections.iter().filter_map(|connection| connection.due_requests());
    let recent = overdue.filter(|requests| requests.last() >= Some(work.last.time));
    recent.flat_map(|requests| requests.citations.iter()).map(|citation| citation.message).min()
}
