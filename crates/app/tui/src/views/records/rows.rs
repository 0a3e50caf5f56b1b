//! The rows of records, which are read again from their messages.

use std::sync::{Arc, PoisonError, RwLock};

use foldhash::HashMap;
use kafkascope_base::table::Align::{Left, Right};
use kafkascope_base::text::sanitize;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_formats::records::RecordCells;
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::records::{Run, Runs};
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_models::model::Role;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Field, RowFilter};
use kafkascope_query::history::History;
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_query::zone::Zone;
use kafkascope_render::regions::Region;

use crate::draw::theme::Theme;
use crate::table::sheet::{Cell, Column, Row, Sheet, Source};
use crate::table::target::Target;
use crate::views::Context;

/// The number of the column with the offsets.
pub(crate) const OFFSET: usize = 4;

pub(super) struct RecordRows {
    runs: Arc<RwLock<Runs>>,
    has_replication: bool,
    time: TimeFormat,
    zone: Zone,
    theme: Theme,
}

impl RecordRows {
    pub(super) fn sheet(runs: Arc<RwLock<Runs>>, has_replication: bool, context: &Context<'_, '_>) -> Sheet {
        let Context { list, theme, .. } = *context;
        // Records have no previous message.
        let time = if list.time == TimeFormat::Delta { TimeFormat::Relative } else { list.time };
        // If the filter names the partition, the client says more.
        let has_one =
            context.filter.parsed.as_ref().is_some_and(|filter| !filter.conditions_on(&Field::Partition).is_empty());
        let columns = vec![
            Column::new("Time", Right, 3),
            Column::new("Role", Left, 0),
            Column::new("Client", Left, if has_one { 2 } else { 4 }).at_least(12),
            Column::new("Partition", Left, if has_one { 4 } else { 0 }).at_least(12),
            Column::new("Offset", Right, 0),
            Column::new("Age", Right, 5),
            Column::new("Notes", Left, 1).at_least(8),
            Column::new("Key", Left, 0).at_least(10),
            Column::new("Value", Left, 0).at_least(22),
        ];
        Sheet::stored(columns, Arc::new(Self { runs, has_replication, time, zone: list.zone.clone(), theme }))
    }

    fn row(&self, cells: RecordCells, run: &Run, (time, start): (Time, Time)) -> Row {
        let (theme, role) = (self.theme, run.history.role);
        let ink = match role {
            Role::Produced => theme.region(Region::RequestBody),
            Role::Fetched => theme.region(Region::ResponseBody),
            Role::Replicated | Role::Snapshot => theme.faint(),
        };
        let is_marked = cells.has_trouble;
        let unlisted = cells.headers;
        let cells = vec![
            Cell::number(self.time.text(time, start, None, &self.zone).as_str(), time.since(start))
                .styled(theme.faint()),
            Cell::from(role.name()).styled(ink),
            cells.client.into(),
            cells.partition.into(),
            cells.offset.map_or_else(|| "?".into(), |offset| Cell::number(offset.to_string(), offset)),
            cells.age.map_or_default(|age| Cell::number(units::text(units::latency, age), age)).styled(theme.faint()),
            Cell::from(cells.notes).styled(if is_marked { theme.warning() } else { theme.faint() }),
            cells.key.into(),
            cells.value.into(),
        ];
        Row { is_marked, unlisted, ..Row::new(cells, Target::Record(run.clone())) }
    }
}

impl Source for RecordRows {
    fn read<'p>(&self, positions: &[u64], index: &MessageIndex<'p>, decoding: DecodeOptions<'p>) -> Vec<Row> {
        let wanted = self.runs.read().unwrap_or_else(PoisonError::into_inner).records(positions, self.has_replication);
        let (start, mut buffer, mut rows) =
            (index.status().first.unwrap_or_default(), MessageBuffer::sequential(), Vec::new());
        for runs in wanted.chunk_by(|run, next| run.message == next.message) {
            let Some(Run { message: number, history, .. }) = runs.first() else { continue };
            // Each run has only the history of its own batch.
            let mut batches: Vec<_> = runs.iter().flat_map(|run| &run.history.batches).copied().collect();
            batches.dedup_by_key(|batch| batch.start);
            let history = &History { batches, share_group: None, ..**history };
            let mut found: HashMap<_, _> =
                runs.iter().map(|run| ((run.batch, run.positions.start), (run, None))).collect();
            let outcome = index.message(*number, &mut buffer).map(|message| {
                let filter = (RowFilter::default(), Some(history));
                records::read(&message, (decoding, Decoding::Wanted), filter, &mut |record| {
                    if let Found::Record(batch, record, _) = record
                        && let Some((run, row)) = found.get_mut(&(batch.start, batch.position()))
                    {
                        let cells = RecordCells::new((&message, history), batch, record, decoding);
                        *row = Some(self.row(cells, run, (message.time, start)));
                    }
                })
            });
            let error = outcome.err().map_or_else(|| "record not found".to_owned(), |it| sanitize(&it.to_string()));
            rows.extend(runs.iter().map(|run| {
                let row = found.get_mut(&(run.batch, run.positions.start)).and_then(|(_, row)| row.take());
                row.unwrap_or_else(|| Row::new(vec![format!("#{number}: {error}").into()], Target::Record(run.clone())))
            }));
        }
        rows
    }
}
