//! Millions of runs in little memory: each is a few varints, which are read again a page at a time.

use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::encode::uvarlong;
use kafkascope_protocol::wire::{self, Bytes};
use kafkascope_query::history::{BatchHistory, History, Role};

use super::Run;

/// Runs in the order in which they were found. Their records are numbered as rows, with or without the replicated ones.
#[derive(Debug, Default)]
pub struct Runs {
    pages: Vec<Page>,
    count: usize,
    rows: RowCounts,
}

#[derive(Debug)]
struct Page {
    rows_before: RowCounts,
    /// The highest number of a message in this page or an earlier one.
    last_message: u64,
    bytes: Vec<u8>,
}

#[derive(Debug, Clone, Copy, Default)]
struct RowCounts {
    all: u64,
    replicated: u64,
}

const RUNS_PER_PAGE: usize = 64;
const ROLES: [Role; 4] = [Role::Produced, Role::Fetched, Role::Replicated, Role::Snapshot];

impl RowCounts {
    fn get(self, has_replication: bool) -> u64 {
        if has_replication { self.all } else { self.all - self.replicated }
    }
}

impl Runs {
    /// Adds a run. Of its history, only the part about its own batch is kept.
    pub fn push(&mut self, run: &Run) {
        if self.count.is_multiple_of(RUNS_PER_PAGE) {
            let last_message = self.pages.last().map_or(0, |page| page.last_message);
            if let Some(full) = self.pages.last_mut() {
                full.bytes.shrink_to_fit();
            }
            self.pages.push(Page { rows_before: self.rows, last_message, bytes: Vec::new() });
        }
        let Some(page) = self.pages.last_mut() else { return };
        page.last_message = page.last_message.max(run.message);
        write_run(&mut page.bytes, run);
        self.count += 1;
        let records = run.positions.len() as u64;
        self.rows.all += records;
        if run.history.role.is_replication() {
            self.rows.replicated += records;
        }
    }

    /// The number of rows.
    pub fn rows(&self, has_replication: bool) -> u64 {
        self.rows.get(has_replication)
    }

    /// The first row of a message, or of the next one with records.
    pub fn first_row_from(&self, message: u64, has_replication: bool) -> Option<u64> {
        let first = self.pages.partition_point(|page| page.last_message < message);
        let mut runs = self.pages.iter().skip(first).flat_map(|page| page.numbered_runs(has_replication));
        runs.find(|(_, run)| run.message >= message).map(|(row, _)| row)
    }

    /// The records in some rows, each as a run of one. This is fastest if the rows ascend.
    pub fn records(&self, rows: &[u64], has_replication: bool) -> Vec<Run> {
        let page_of = |row: u64| self.pages.partition_point(|page| page.rows_before.get(has_replication) <= row);
        let mut records = Vec::new();
        for neighbors in rows.chunk_by(|row, next| page_of(*row) == page_of(*next)) {
            let Some(page) = neighbors.first().and_then(|row| self.pages.get(page_of(*row).checked_sub(1)?)) else {
                continue;
            };
            let runs: Vec<(u64, Run)> = page.numbered_runs(has_replication).collect();
            records.extend(neighbors.iter().filter_map(|row| record_in(&runs, *row)));
        }
        records
    }
}

impl Page {
    /// Its runs, each with its first row.
    fn numbered_runs(&self, has_replication: bool) -> impl Iterator<Item = (u64, Run)> {
        let mut bytes = self.bytes.as_slice();
        let mut next_row = self.rows_before.get(has_replication);
        let runs = std::iter::from_fn(move || read_run(&mut bytes));
        runs.filter(move |run| has_replication || !run.history.role.is_replication()).map(move |run| {
            let row = next_row;
            next_row += run.positions.len() as u64;
            (row, run)
        })
    }
}

fn record_in(runs: &[(u64, Run)], row: u64) -> Option<Run> {
    let (first, run) = runs.get(runs.partition_point(|(first, _)| *first <= row).checked_sub(1)?)?;
    let position = run.positions.clone().nth(usize::try_from(row - first).ok()?)?;
    Some(Run { positions: position..position + 1, ..run.clone() })
}

fn write_run(out: &mut Vec<u8>, Run { message, batch, positions, history }: &Run) {
    let own = history.batch(*batch);
    let role = ROLES.iter().position(|role| *role == history.role).unwrap_or_default() as u64;
    for number in [*message, (*batch).into(), positions.start.into(), positions.end.into(), role, own.is_some().into()]
    {
        uvarlong(out, number);
    }
    let own = own.copied().unwrap_or_default();
    let optional = [
        history.resends,
        own.offset.map(i64::cast_unsigned),
        own.error.map(i64::cast_unsigned),
        own.produced.map(|time| time.nanoseconds().cast_unsigned()),
        own.is_aborted.map(u64::from),
    ];
    // A bit for each of these numbers says whether it follows.
    out.push(optional.iter().rfold(0, |bits, number| bits << 1 | u8::from(number.is_some())));
    for number in optional.into_iter().flatten() {
        uvarlong(out, number);
    }
}

fn read_run(bytes: &mut &[u8]) -> Option<Run> {
    let message = read_number(bytes)?;
    let mut small_number = || u32::try_from(read_number(bytes)?).ok();
    let batch = small_number()?;
    let positions = small_number()?..small_number()?;
    let role = *ROLES.get(small_number()? as usize)?;
    let has_own_history = small_number()? == 1;
    let bits = *bytes.split_off_first()?;
    let [resends, offset, error, produced, is_aborted] =
        std::array::from_fn(|bit| if bits >> bit & 1 == 1 { read_number(bytes) } else { None });
    let own = BatchHistory {
        start: batch,
        offset: offset.map(u64::cast_signed),
        error: error.map(u64::cast_signed),
        produced: produced.map(|time| Time::from_nanoseconds(time.cast_signed())),
        is_aborted: is_aborted.map(|flag| flag == 1),
    };
    let batches = if has_own_history { vec![own] } else { Vec::new() };
    Some(Run { message, batch, positions, history: Arc::new(History { role, resends, batches, share_group: None }) })
}

fn read_number(bytes: &mut &[u8]) -> Option<u64> {
    let (rest, number) = wire::uvarlong(Bytes::new(bytes)).ok()?;
    *bytes = rest.as_slice();
    Some(number)
}
