//! The folded exchanges.

use super::*;
use crate::views::ViewKind;

#[test]
fn a_line_leads_to_its_exchanges_and_their_bytes() {
    with_ui(&capture("44-java-txn.pcap"), (140, 60), MONOCHROME, |ui| {
        ui.press(r#"u / "EndTxn" enter"#);
        let row = ui.copied("c r");
        let count: u64 = row.split('×').next().unwrap().parse().unwrap();
        assert!(count > 1, "{row}");

        ui.press("enter");
        assert_eq!((ui.app.views().shown, ui.app.list().len()), (ViewKind::Exchanges, count), "{}", ui.text());
        ui.assert_shown(&["EndTxnRequest"]);

        ui.press("esc");
        assert_eq!((ui.app.views().shown, ui.app.list().filter().text.as_deref()), (ViewKind::Folded, None));
        assert_eq!(ui.copied("c r"), row);
        ui.press("enter u");
        assert_eq!(ui.copied("c r"), row);
        ui.press("u");
        assert_eq!((ui.app.views().shown, ui.app.list().filter().text.as_deref()), (ViewKind::Exchanges, None));
    });
}

/// The sum of the counts of all lines that have exchanges.
fn folded_exchanges(ui: &mut TestUi) -> u64 {
    let table = ui.copied("c t");
    let lines = table.lines().skip(1).filter(|line| line.contains("\t#"));
    lines.map(|line| line.split('×').next().unwrap().replace(',', "").parse::<u64>().unwrap()).sum()
}

#[test]
fn counts_add_up_to_the_filtered_exchanges() {
    with_ui(&capture("44-java-txn.pcap"), (140, 40), MONOCHROME, |ui| {
        ui.press("2");
        let all = ui.app.list().len();
        ui.press("u");
        assert_eq!(folded_exchanges(ui), all);

        ui.press(r#"f "api=Fetch records>0" enter"#);
        let filtered = folded_exchanges(ui);
        ui.press("u");
        assert!(filtered > 0 && filtered < all && filtered == ui.app.list().len(), "{}", ui.text());
    });
}

#[test]
fn lines_follow_live_traffic() {
    with_live_ui(&options(), (&capture("44-java-txn.pcap"), 40), (140, 200), |ui, resume| {
        ui.wait_for(|ui| ui.app.list().len() > 0);
        ui.press_with("u", TestUi::draw);
        ui.wait_for(|ui| ui.text().contains("ApiVersions"));
        assert!(!ui.text().contains("LeaveGroup"), "{}", ui.text());
        drop(resume);
        ui.wait_for(|ui| ui.text().contains("LeaveGroup"));
    });
}
