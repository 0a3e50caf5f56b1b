//! What `describe` prints about a row of the overview.

use kafkascope_document::{Block, Link, Purpose, Scope, Table};
use kafkascope_report::describe;

use super::facts::Facts;
use super::writer::{Writer, linked_target};
use crate::table::sheet::Sheet;
use crate::table::target::Target;

/// The order of the blocks on the screen.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Heading,
    Subject,
    Flows,
    Brokers,
    Rest,
}

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>, subject: &Link) -> Sheet {
    let mut document = describe::document(&examination.analysis, &subject.scope, &examiner.thresholds, summary);
    document.blocks.sort_by_key(|block| rank(block, &subject.scope));

    let mut writer = Writer::new(examiner.theme, Target::Filter(subject.filter.clone()));
    writer.block(Block::Sentences(Purpose::Remark, vec![format!("Messages with {}", subject.filter)]));
    for block in document.blocks {
        match block {
            Block::Sentences(Purpose::Heading, mut sentences) => {
                // The last sentence is about the whole capture, like the overview.
                sentences.pop();
                writer.block(Block::Sentences(Purpose::Heading, sentences));
            }
            Block::Table(table) if table.title == "Partitions" => {
                if subject.scope.client.is_none() {
                    writer.preselect(row_with_highest_lag(&table));
                }
                // Partitions are in the order of their numbers, so the first ones aren't the most important.
                writer.table(&table, table.len(), |row| linked_target(&table, row));
            }
            other => writer.block(other),
        }
    }
    writer.finish()
}

fn rank(block: &Block, scope: &Scope) -> Rank {
    match block {
        Block::Sentences(Purpose::Heading, _) => Rank::Heading,
        Block::Table(table) if table.title == "Clients" && scope.client.is_some() => Rank::Subject,
        Block::Table(table) if table.title == "Brokers" && scope.broker.is_none() => Rank::Brokers,
        Block::Table(_) => Rank::Flows,
        _ => Rank::Rest,
    }
}

fn row_with_highest_lag(table: &Table) -> usize {
    let figure = |key, row| table.column(key)?.cell(row).number();
    let lag = |row| figure("lag", row).or_else(|| figure("fetch_lag", row));
    (0..table.len()).fold(0, |highest, row| if lag(row) > lag(highest) { row } else { highest })
}
