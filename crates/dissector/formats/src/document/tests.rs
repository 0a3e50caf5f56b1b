use kafkascope_document::{Block, Columns, Counted, Document, Filtering, Phrase, Row, Style, Table};
use serde_json::json;

use super::json::Json;
use super::{csv, markdown, text};
use crate::colors::Colors;

struct Topic {
    name: &'static str,
    lag: Option<u64>,
}

const TOPICS: [Topic; 2] = [Topic { name: "audit", lag: None }, Topic { name: "orders", lag: Some(1200) }];

fn columns() -> Columns<'static, Topic> {
    let mut columns = Columns::<Topic>::new(Counted::Selected, Filtering::default());
    columns.add("topic", "Topic", |topic| topic.name);
    columns.add("lag", "Lag", |topic| topic.lag).priority(1);
    columns
}

fn document(table: Table) -> Document {
    Document { blocks: vec![Block::Table(table)] }
}

fn lines(table: Table, width: usize) -> Vec<String> {
    text::lines(&document(table), width, Colors { enabled: false })
}

#[test]
fn one_definition_serves_all_formats() {
    let table = columns().table("Topics", &TOPICS);
    assert_eq!(lines(table.clone(), 80), ["Topic     Lag", "audit       -", "orders  1,200"]);
    assert_eq!(csv::write(&table, &mut crate::rows::ChangedCells::default()), b"topic,lag\naudit,\norders,1200\n");
    assert_eq!(columns().object(&TOPICS[1]), json!({ "topic": "orders", "lag": 1200 }));
    assert_eq!(
        Json::Table(&table).into_text(),
        "[\n{\"topic\":\"audit\",\"lag\":null},\n{\"topic\":\"orders\",\"lag\":1200}]\n"
    );
    assert_eq!(markdown::write(&document(table)), "| Topic | Lag |\n| --- | ---: |\n| audit |  |\n| orders | 1200 |\n");
}

#[test]
fn a_narrow_terminal_hides_optional_columns() {
    assert_eq!(lines(columns().table("Topics", &TOPICS), 10), ["Topic", "audit", "orders"]);
}

#[test]
fn remarks_stay_last_when_a_column_is_appended() {
    let mut columns = columns();
    columns.add("remark", "Remark", |_| Phrase::words("idle")).remark();
    columns.add("size", "Size", |_| 3_u64);
    let table = columns.table_with("Topics", &TOPICS, |topic| Row { is_marked: topic.lag.is_some(), ..Row::default() });
    assert_eq!(
        lines(Table { style: Style::Summary, ..table }, 80),
        ["  Topic     Lag  Size  Remark", "  audit             3  idle", "! orders  1,200     3  idle"]
    );
}

#[test]
fn sorting_leaves_the_others_last() {
    let [audit, orders] = TOPICS;
    let rows = [audit, orders, Topic { name: "others", lag: Some(5000) }];
    let mut table =
        columns().table_with("Topics", &rows, |topic| Row { is_others: topic.name == "others", ..Row::default() });
    table.sort(1);
    assert_eq!(
        csv::write(&table, &mut crate::rows::ChangedCells::default()),
        b"topic,lag\norders,1200\naudit,\nothers,5000\n"
    );
}
