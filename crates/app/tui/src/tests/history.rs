//! Filters are remembered after quitting.

use kafkascope_os::history::FilterHistory;
use kafkascope_protocol::dissect::DecodeOptions;

use super::{Options, capture, options, start_ui};

#[test]
fn valid_filters_without_secrets_can_be_recalled_in_the_next_run() {
    let folder = tempfile::tempdir().unwrap();
    let history = FilterHistory::locate(|_| Some(folder.path().into()));
    let usual = Options { history: history.clone(), ..options() };
    let revealing = Options { decoding: DecodeOptions { show_secrets: true, ..usual.decoding }, ..usual.clone() };
    let typed = [
        "api=Fetch",
        "frame contains \"hunter2\"",
        "error or tcp.payload matches \"pass\"",
        "authBytes contains \"hunter2\"",
        "name=ssl.key.password configs.value=hunter2",
        "latency>",
        "fault",
    ];
    for (options, filters) in [(&usual, &typed[..]), (&revealing, &["api=SaslAuthenticate"])] {
        let mut ui = start_ui(options, &capture("tour.pcapng"), (120, 35));
        ui.settle();
        for filter in filters {
            ui.enter(&format!("f{filter}"));
            ui.press("esc");
        }
    }
    assert_eq!(history.unwrap().load(), ["api=Fetch", "fault"]);
    let mut ui = start_ui(&usual, &capture("tour.pcapng"), (120, 35));
    ui.settle();
    ui.press("f up up enter");
    assert_eq!(ui.app.list().filter().typed_text(), Some("api=Fetch"));
}
