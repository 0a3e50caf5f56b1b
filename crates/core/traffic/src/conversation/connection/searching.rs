//! Looks for the next frame while the position in a stream is unknown, and checks what was found.

use kafkascope_protocol::protocol::Side;
use kafkascope_protocol::wire::frame::correlation_id;

use super::{FrameStream, KafkaConnection, Position};
use crate::conversation::detect::Detection;
use crate::conversation::in_flight::InFlightRequest;
use crate::conversation::search::{Found, Search, Searcher, is_close};
use crate::conversation::shared::Shared;
use crate::conversation::stream::BufferedStream;

impl KafkaConnection {
    /// Continues the search for the next frame.
    #[cold]
    pub(super) fn search<S: ?Sized>(
        &mut self,
        shared: &Shared<'_, S>,
        side: Side,
        (bytes, start): (&[u8], u64),
        is_end: bool,
    ) -> Found {
        let pending = self.in_flight.oldest().and_then(InFlightRequest::correlation);
        let next_request = pending.or(self.last_request.map(|(.., correlation)| correlation));
        let Self { requests, responses, in_flight, .. } = self;
        let FrameStream { buffered: BufferedStream { chunks, budget, .. }, search, .. } =
            if side == Side::Request { requests } else { responses };
        let detector = &shared.detector;
        let mut searcher = Searcher { detector, side, bytes, start, chunks, budget, in_flight, next_request, is_end };
        let found = searcher.run(search.get_or_insert_with(|| Box::new(Search::new(start))));
        if let Found::Frame { at, evidence, .. } = found {
            self.log_at(shared.log, side, start + at as u64, format_args!("decoding resumes, because {evidence}"));
        }
        found
    }

    /// Takes back the last guess if the frame after it can't be one, so that its size doesn't swallow real frames.
    /// Returns the number of bytes that are needed to tell, if there are fewer.
    #[cold]
    pub(super) fn check_guess<S: ?Sized>(
        &mut self,
        shared: &Shared<'_, S>,
        side: Side,
        bytes: &[u8],
        offset: u64,
    ) -> Option<usize> {
        let (end, guessed) = self.stream(side).guess?;
        let is_possible = match side {
            _ if end != offset || self.expects_tokens => true,
            Side::Request => match shared.detector.request_header(bytes, u32::MAX) {
                Err(Detection::NeedMore(needed)) => return Some(needed),
                header => header.is_ok(),
            },
            Side::Response => match correlation_id(bytes) {
                None => return Some(8),
                Some(id) => self.in_flight.find(id).is_some() || is_close(guessed, id),
            },
        };
        let stream = self.stream(side);
        stream.guess = None;
        if !is_possible {
            stream.position = Position::Unknown;
            let decision =
                format_args!("the search goes on, because no frame can start after the one that was guessed");
            self.log_at(shared.log, side, offset, decision);
        }
        None
    }
}
