//! Names of topics that arrive after their messages.

use kafkascope_query::filter::Filter;

use super::*;

#[test]
fn late_names_apply_to_earlier_rows_and_to_the_filter() {
    const ID: &str = "mQIEEe6TRfSpM088Kh6Y4Q";
    let path = production();
    let catalog = Catalog::builtin();
    // The first records of a topic that is only recognized when a transaction ends.
    let whole = read(&catalog, &path);
    let filter = |text| Filter::parse(text, &catalog, &Zone::utc()).unwrap();
    let matching = |text| kafkascope_index::matching::matching(&whole, DecodeOptions::new(&catalog), filter(text));
    let first = whole.counterpart(matching("records>0 topic=__transaction_state")[0]).unwrap();
    let packets = *whole.message(first, &mut MessageBuffer::default()).unwrap().packets.last().unwrap();

    for (text, is_listed_before) in [("records>0", true), ("records>0 topic=__transaction_state", false)] {
        let options = Options { filter: Some(filter(text)), ..options() };
        with_live_ui(&options, (&path, packets), (200, 80), |ui, resume| {
            ui.wait_for(|ui| ui.app.list().filter().progress > 0 && (!is_listed_before || ui.text().contains(ID)));
            assert!(!ui.text().contains("__transaction_state["));
            drop(resume);
            ui.wait_for(|ui| ui.app.index().status().finished);
            ui.settle();
            assert_eq!(ui.app.list().messages().subset, Some(matching(text)));
            ui.press(&format!(": \"{first}\" enter"));
            assert!(
                ui.text().contains("__transaction_state[") && !ui.text().contains(&format!("{ID}[")),
                "{}",
                ui.text()
            );
        });
    }
}
