//! Renders messages and their fields for copying, in the background: there may be many, or large ones.

use std::sync::Arc;

use kafkascope_base::units::counted;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::DecodeOptions;

use super::source::Source;
use super::worker::JobContext;
use crate::message::copy::{self, Copied, node_json};
use crate::message::unsent::{self, UnsentFormat};

pub(crate) struct CopyJob {
    pub(crate) what: Copyable,
    /// It is meant for a file instead of the clipboard.
    pub(crate) is_file: bool,
}

pub(crate) enum Copyable {
    /// A part of a message, in a form of the menu.
    Part {
        message: Arc<DecodedMessage<'static>>,
        part: copy::Source,
        form: char,
    },
    Message(u64),
    /// A changed copy or a repair, as a whole.
    Unsent(Arc<DecodedMessage<'static>>, UnsentFormat),
    /// The messages that the user has selected.
    Selected(Vec<u64>),
}

pub(crate) struct CopyReply {
    pub(crate) copied: Result<Copied, String>,
    pub(crate) is_file: bool,
}

pub(crate) fn render(
    source: &Source,
    decoding: DecodeOptions<'static>,
    CopyJob { what, is_file }: CopyJob,
    context: &JobContext<'_, CopyReply>,
) {
    let json = |number| source.json(number, decoding.impatient());
    let copied = match what {
        Copyable::Part { message, part, form } => {
            let json = |node| {
                let whole = if message.is_as_sent() { json(message.number)? } else { unsent::json(&message, decoding) };
                Ok(node_json(&message, node, &whole))
            };
            copy::copy(form, (&message, &unsent::file_stem(&message)), part, json, is_file)
        }
        Copyable::Unsent(message, format) => format.render(&message, decoding).map_err(|error| error.to_string()),
        Copyable::Message(number) => json(number).map(|content| Copied {
            what: format!("message {number} as NDJSON"),
            file_name: format!("message-{number}.ndjson"),
            content,
        }),
        Copyable::Selected(numbers) => {
            let wanted = numbers.iter().copied().take_while(|_| !context.is_cancelled());
            wanted.map(json).collect::<Result<Vec<_>, _>>().map(|lines| Copied {
                what: format!("{} as NDJSON", counted(numbers.len() as u64, "message", "messages")),
                file_name: "selected.ndjson".to_owned(),
                content: lines.concat(),
            })
        }
    };
    context.reply(CopyReply { copied, is_file });
}
