//! The rows of records, which are read again from their messages.

use std::sync::{Arc, PoisonError, RwLock};

use foldhash::HashMap;
use kafkascope_base::table::Align::{Left, Right};
use kafkascope_base::text::sanitize;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_formats::records::RecordCells;
use kafkascope_formats::time_format::TimeFormat;
use kafkascope_index::records::Run;
use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_models::model::Role;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Field, RowFilter};
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_query::zone::Zone;
use kafkascope_render::regions::Region;

use crate::draw::theme::Theme;
use crate::table::sheet::{Cell, Column, Row, Sheet, Source};
use crate::table::target::Target;
use crate::views::Context;

/// The number of the column with the offsets.
pub(crate) const OFFSET: usize = 4;

/// Runs of records in capture order.
#[derive(Default)]
pub(super) struct Runs {
    runs: Vec<Run>,
    /// The rows without and with replication.
    rows: [Numbering; 2],
}

#[derive(Default)]
struct Numbering {
    /// The first row of each run, and its number.
    starts: Vec<(u64, usize)>,
    len: u64,
}

impl Runs {
    pub(super) fn push(&mut self, run: Run) {
        for rows in self.rows.iter_mut().skip(usize::from(run.history.role == Role::Replicated)) {
            rows.starts.push((rows.len, self.runs.len()));
            rows.len += run.positions.len() as u64;
        }
        self.runs.push(run);
    }

    fn numbering(&self, has_replication: bool) -> &Numbering {
        let [without, with] = &self.rows;
        if has_replication { with } else { without }
    }

    pub(super) fn len(&self, has_replication: bool) -> u64 {
        self.numbering(has_replication).len
    }

    /// The first row of a message, or of the next one with records.
    pub(super) fn first_row_from(&self, message: u64, has_replication: bool) -> Option<u64> {
        let starts = &self.numbering(has_replication).starts;
        let before = starts.partition_point(|(_, run)| self.runs.get(*run).is_some_and(|run| run.message < message));
        starts.get(before).map(|(row, _)| *row)
    }

    /// The record in a row, as a run of one.
    fn record(&self, row: u64, has_replication: bool) -> Option<Run> {
        let starts = &self.numbering(has_replication).starts;
        let (first, run) = starts.get(starts.partition_point(|(first, _)| *first <= row).checked_sub(1)?)?;
        let run = self.runs.get(*run)?;
        let position = run.positions.clone().nth(usize::try_from(row - first).ok()?)?;
        Some(Run { positions: position..position + 1, ..run.clone() })
    }
}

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
        let has_one = context.filter.parsed.as_ref().is_some_and(|filter| filter.conditions_on(&Field::Partition) != 0);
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
            Role::Replicated => theme.faint(),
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
            cells
                .age
                .map(|age| Cell::number(units::text(units::latency, age), age))
                .unwrap_or_default()
                .styled(theme.faint()),
            Cell::from(cells.notes).styled(if is_marked { theme.warning() } else { theme.faint() }),
            cells.key.into(),
            cells.value.into(),
        ];
        Row { is_marked, unlisted, ..Row::new(cells, Target::Record(run.clone())) }
    }
}

impl Source for RecordRows {
    fn read<'p>(&self, positions: &[u64], index: &MessageIndex<'p>, decoding: DecodeOptions<'p>) -> Vec<Row> {
        let wanted: Vec<Run> = {
            let runs = self.runs.read().unwrap_or_else(PoisonError::into_inner);
            positions.iter().filter_map(|row| runs.record(*row, self.has_replication)).collect()
        };
        let (start, mut buffer, mut rows) =
            (index.status().first.unwrap_or_default(), MessageBuffer::sequential(), Vec::new());
        for runs in wanted.chunk_by(|run, next| run.message == next.message) {
            let Some(Run { message: number, history, .. }) = runs.first() else { continue };
            let mut found: HashMap<_, _> =
                runs.iter().map(|run| ((run.batch, run.positions.start), (run, None))).collect();
            let outcome = index.message(*number, &mut buffer).map(|message| {
                let filter = (RowFilter::default(), Some(&**history));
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
