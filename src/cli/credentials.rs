//! Keeps the passwords of URLs on the command line out of all messages, whichever option they were given to.

use std::ffi::OsString;
use std::sync::OnceLock;

use kafkascope_base::text::{escaped, sanitize};
use kafkascope_config::user_info::{HIDDEN, user_info, without_user_info};

/// Each with its `@`, in all the ways in which messages quote text.
static SPELLINGS: OnceLock<Vec<String>> = OnceLock::new();

/// Finds those of this process. A `filter` has none, although it may look like that: `time>12:00 and key=a@b`.
pub(super) fn learn(filter: Option<&str>) {
    let mut spellings = Vec::new();
    for argument in std::env::args_os() {
        let argument = argument.to_string_lossy();
        let is_filter = filter.is_some_and(|filter| filter.contains('@') && argument.ends_with(filter));
        // Without a colon, it is only the name of a user, as for --ssh.
        let Some(info) = user_info(&argument).filter(|info| !is_filter && info.contains(':')) else { continue };
        let info = format!("{info}@");
        let as_debug = format!("{info:?}").trim_matches('"').to_owned();
        spellings.extend([as_debug, escaped(&info), sanitize(&info), info]);
    }
    SPELLINGS.get_or_init(|| spellings);
}

/// A message without them.
pub(super) fn hidden(message: &str) -> String {
    let spellings = SPELLINGS.get().into_iter().flatten();
    spellings.fold(message.to_owned(), |message, spelling| message.replace(spelling, &format!("{HIDDEN}@")))
}

/// The command line without them, unless it has none.
pub(super) fn arguments_without() -> Option<Vec<OsString>> {
    let hide = |argument: OsString| {
        let text = argument.to_string_lossy();
        if user_info(&text).is_some() { without_user_info(&text).into_owned().into() } else { argument }
    };
    let arguments: Vec<OsString> = std::env::args_os().map(hide).collect();
    (!std::env::args_os().eq(arguments.iter().cloned())).then_some(arguments)
}
