//! Where a search, an offset and the key for decompressed data put the cursor.

use kafkascope_config::screen::{Background, ColorDepth};
use kafkascope_render::json_import::message_from_json;
use ratatui::style::Color;
use serde_json::json;

use super::{TestUi, catalog, with_ui};
use crate::draw::theme::Theme;

/// A Fetch response with three batches. The first has a long JSON value, and the others are compressed.
fn with_batches(test: impl FnOnce(&mut TestUi)) {
    let items: Vec<_> = (0..30).map(|number| json!({ "sku": format!("sku-{number}") })).collect();
    let batch = |offset: i64, attributes: i16, value: &str| json!({ "baseOffset": offset, "attributes": attributes, "records": [{ "key": "k", "value": value }] });
    let batches = [batch(0, 0, &json!(items).to_string()), batch(1, 1, "second"), batch(2, 1, "third")];
    let body = json!({ "responses": [{ "topic": "orders", "partitions": [{ "records": batches }] }] });
    let request = json!({ "api": "Fetch", "apiVersion": 11, "type": "request" });
    let response = json!({ "api": "Fetch", "apiVersion": 11, "type": "response", "body": body });
    let frames = [request, response].map(|mut json| message_from_json(catalog(), &mut json).unwrap().frame);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, frames.concat()).unwrap();
    with_ui(file.path(), (120, 40), Theme::new(ColorDepth::Named, Background::Dark), |ui| {
        ui.press("j L");
        test(ui);
    });
}

fn cursor(ui: &TestUi) -> (u32, u32) {
    (ui.shown().hex.buffer, ui.shown().hex.cursor)
}

#[test]
fn search_steps_through_the_matches_in_one_value() {
    for pane in ["", "tab"] {
        with_batches(|ui| {
            let frame = ui.shown().message.frame.clone();
            let places: Vec<u32> =
                (0..).zip(frame.windows(5)).filter(|(_, bytes)| bytes == b"sku-2").map(|(at, _)| at).collect();
            ui.press(pane);
            ui.enter("/sku-2");
            for (number, place) in (1..).zip(&places) {
                assert_eq!(cursor(ui), (0, *place));
                ui.assert_shown(&[&format!("match {number} of 11 at {place:#06x}")]);
                ui.press("n");
            }
            assert_eq!((cursor(ui), ui.notice()), ((0, places[0]), "search wrapped around"));
            ui.press("N N");
            assert_eq!(cursor(ui), (0, places[9]));
            ui.assert_shown(&["value = …", r#"{"sku":"sku-28"}"#]);
            let cells = ui.app.panes().areas.hex.positions().map(|position| &ui.screen[position]);
            let marked: String =
                cells.filter(|cell| cell.bg == Color::LightYellow).map(ratatui::buffer::Cell::symbol).collect();
            assert_eq!(marked.matches("6b").count(), 9, "{}", ui.text());
        });
    }
}

#[test]
fn json_has_no_escapes_in_the_tree_and_colors_in_the_viewer() {
    with_batches(|ui| {
        ui.enter("/sku-0");
        ui.assert_shown(&[r#"value = [{"sku":"sku-0"}"#]);
        ui.enter("/sku-29");
        ui.press("enter");
        let text = ui.text();
        let (y, line) = text.lines().enumerate().find(|(_, line)| line.contains(r#""sku": "sku-28""#)).expect(&text);
        let color = |part: &str| ui.screen[(line.find(part).unwrap() as u16, y as u16)].fg;
        assert_eq!(["sku", ":", "-28"].map(color), [Color::LightCyan, Color::Reset, Color::Green]);
    });
}

#[test]
fn key_goes_between_the_selected_batch_and_its_decompressed_bytes() {
    with_batches(|ui| {
        ui.enter("/RecordBatch[0]");
        ui.press("b");
        assert_eq!(ui.notice(), "RecordBatch[0] has no decompressed data");
        ui.enter("/RecordBatch[2]");
        let batch = cursor(ui).1;
        ui.assert_shown(&["b decompressed"]);
        ui.press("b");
        assert_eq!(cursor(ui), (2, 0));
        ui.assert_shown(&["z2: RecordBatch[2] decompressed", "b compressed"]);
        ui.enter("/third");
        // The header of a batch has 61 bytes, and seven precede the value of this record.
        for expected in [(0, batch + 61), (2, 7)] {
            ui.press("b");
            assert_eq!(cursor(ui), expected);
        }
    });
}

#[test]
fn every_offset_in_the_tree_can_be_typed() {
    let place = regex::Regex::new(r"\[((?:z(\d):)?0x(\w+)), +[1-9]").unwrap();
    with_batches(|ui| {
        ui.enter("/second");
        let screen = ui.text();
        assert!(screen.contains("[z1:0x0007,") && screen.contains("[0x"), "{screen}");
        for printed in place.captures_iter(&screen) {
            ui.enter(&format!(":{}", &printed[1]));
            let buffer = printed.get(2).map_or(0, |buffer| buffer.as_str().parse().unwrap());
            assert_eq!(cursor(ui), (buffer, u32::from_str_radix(&printed[3], 16).unwrap()));
            ui.press("tab");
        }
        ui.enter(":#3:0x0");
        assert_eq!(ui.notice(), "#2 has no decompressed data z3");
    });
}
