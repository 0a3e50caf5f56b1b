//! Shortens texts for the columns of a table. Different names stay different, and an IP address is shown whole or not
//! at all, because a part of it looks like another address.

mod address;
mod outline;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use foldhash::HashMap;
use kafkascope_base::width::{start, width};

pub use self::address::{address_or_port, cut_end, is_address};
use self::outline::Outline;

/// Names that are remembered. With more, the earlier ones are forgotten, and their short forms may be used again.
const MAX_NAMES: usize = 1 << 14;
/// Bytes of a name. A longer text is only cut at its end.
const MAX_LENGTH: usize = 1024;
/// Differences that a short form shows. Names that look the same even then get a number.
const MAX_DIFFERENCES: usize = 3;

/// Whether a value is an address, a time or a number. A part of it would look like another one.
pub fn must_stay_whole(value: &str) -> bool {
    const LONGEST_TIME: usize = "2026-11-29T10:00:02.897418000+01:00".len();
    let has_only_digits_and_separators = value.bytes().all(|byte| byte.is_ascii_digit() || b"+-.:TZ".contains(&byte));
    (has_only_digits_and_separators && value.len() <= LONGEST_TIME) || is_address(value)
}

/// The short forms of the names in one column. A name keeps its form as long as the column keeps its width.
#[derive(Debug, Clone, Default)]
pub struct ShortNames {
    columns: usize,
    /// Each name, with its short form if it needs one.
    names: HashMap<Arc<str>, Option<Arc<str>>>,
    /// The name that each short form stands for.
    owners: HashMap<Arc<str>, Arc<str>>,
    /// How many names have got a number.
    numbered: usize,
}

impl ShortNames {
    /// The short forms of some names in a column of this width.
    pub fn new<'n>(columns: usize, names: impl IntoIterator<Item = &'n str>) -> Self {
        let mut short = Self { columns, ..Self::default() };
        short.add(names);
        short
    }

    /// Changes the width of the column, and with it all short forms.
    pub fn resize(&mut self, columns: usize) {
        if columns != self.columns {
            let names = std::mem::take(&mut self.names);
            *self = Self::new(columns, names.keys().map(|name| &**name));
        }
    }

    /// Adds names. Of two similar ones that are added together, both show where they differ; otherwise the later does.
    pub fn add<'n>(&mut self, names: impl IntoIterator<Item = &'n str>) {
        if self.names.len() >= MAX_NAMES {
            *self = Self { columns: self.columns, ..Self::default() };
        }
        let mut outlines = Vec::new();
        for name in names {
            if name.len() > MAX_LENGTH || self.names.contains_key(name) {
                continue;
            }
            self.names.insert(name.into(), None);
            if !self.is_shown_whole(name) {
                outlines.push(Outline::new(name));
            }
        }
        // The numbers must not depend on the order of a hash table.
        outlines.sort_unstable_by_key(Outline::name);
        for _ in 0..MAX_DIFFERENCES {
            if !self.show_differences(&mut outlines) {
                break;
            }
        }
        for outline in &outlines {
            self.assign(outline);
        }
    }

    /// The form in which a name is shown. Only an address can be wider than the column.
    pub fn get<'n>(&'n self, name: &'n str) -> Cow<'n, str> {
        if self.is_shown_whole(name) {
            return name.into();
        }
        match self.names.get(name) {
            Some(Some(short)) => Cow::Borrowed(short),
            _ => shorten(name, self.columns),
        }
    }

    fn is_shown_whole(&self, name: &str) -> bool {
        width(name) <= self.columns || is_address(name)
    }

    /// Makes the names that would look the same keep their first difference. Returns whether there were any.
    fn show_differences(&self, outlines: &mut [Outline<'_>]) -> bool {
        let mut alike: BTreeMap<String, Vec<&mut Outline<'_>>> = BTreeMap::new();
        for outline in outlines {
            alike.entry(outline.text(self.columns)).or_default().push(outline);
        }
        let mut has_found = false;
        for (short, group) in alike {
            let owner = self.owners.get(&*short).map(|owner| &**owner);
            let mut names = group.iter().map(|outline| outline.name()).chain(owner);
            let first = names.next().unwrap_or_default();
            let Some(difference) = names.map(|other| common_start(first, other)).min() else { continue };
            has_found = true;
            for outline in group {
                outline.keep(difference);
            }
        }
        has_found
    }

    fn assign(&mut self, outline: &Outline<'_>) {
        let mut short = outline.text(self.columns);
        if self.owners.contains_key(&*short) {
            self.numbered += 1;
            let number = format!("~{}", self.numbered);
            if let Some(room) = self.columns.checked_sub(number.len()) {
                short = outline.text(room) + &number;
            }
        }
        let name: Arc<str> = outline.name().into();
        let short: Arc<str> = short.into();
        self.owners.insert(Arc::clone(&short), Arc::clone(&name));
        self.names.insert(name, Some(short));
    }
}

/// Shortens a name without regard to others. Of an address that doesn't fit, at most the port remains.
pub fn shorten(name: &str, columns: usize) -> Cow<'_, str> {
    if width(name) <= columns {
        name.into()
    } else if is_address(name) {
        address_or_port(name, columns)
    } else if name.len() > MAX_LENGTH {
        start(name, columns)
    } else {
        Outline::new(name).text(columns).into()
    }
}

/// The number of bytes with which both texts start.
fn common_start(one: &str, other: &str) -> usize {
    one.bytes().zip(other.bytes()).take_while(|(one, other)| one == other).count()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const STREAMS: [&str; 4] = [
        "wc-8fd3f2ec-ac39-4777-9e18-a5f60b5cd7de-StreamThread-1-consumer",
        "wc-8fd3f2ec-ac39-4777-9e18-a5f60b5cd7de-StreamThread-2-consumer",
        "wc-8fd3f2ec-ac39-4777-9e18-a5f60b5cd7de-admin",
        "wc-0d3a8c76-1ad1-4dea-b4e1-2069961e2e6b-admin",
    ];

    fn together(names: &[&str], columns: usize) -> Vec<String> {
        let short = ShortNames::new(columns, names.iter().copied());
        names.iter().map(|name| short.get(name).into_owned()).collect()
    }

    #[test]
    fn a_uuid_gives_way_first() {
        assert_eq!(
            together(&STREAMS, 32),
            [
                "wc-8fd3…-StreamThread-1-consumer",
                "wc-8fd3…-StreamThread-2-consumer",
                "wc-8fd3f2ec…-admin",
                "wc-0d3a8c76…-admin"
            ]
        );
    }

    #[test]
    fn keeps_the_part_that_differs() {
        assert_eq!(together(&["consumer-checkout-17", "orders"], 12), ["consu…out-17", "orders"]);
        assert_eq!(together(&STREAMS[..2], 16), ["wc-8fd…1…onsumer", "wc-8fd…2…onsumer"]);
        let regions = ["billing-service-europe-batch-worker", "billing-service-asia-batch-worker"];
        assert_eq!(together(&regions, 16), ["bill…europe…rker", "billi…asia…orker"]);
    }

    #[test]
    fn different_names_stay_different_however_they_arrive() {
        let mut random = fastrand::Rng::with_seed(1);
        for round in 0..150 {
            let letters = [['é', '表', '-'][round % 3], 'a', 'a', 'a', 'a', 'a', 'a', 'a', 'a', 'a'];
            let columns = random.usize(4..30);
            let mut name = || (0..random.usize(3..60)).map(|_| random.choice(letters).unwrap()).collect::<String>();
            let names: BTreeSet<String> = (0..12).map(|_| name()).collect();
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let mut growing = ShortNames::new(columns, []);
            let mut one_by_one = Vec::new();
            for name in &names {
                growing.add([*name]);
                one_by_one.push(growing.get(name).into_owned());
            }
            assert!(names.iter().zip(&one_by_one).all(|(name, short)| growing.get(name) == *short));
            for short in [together(&names, columns), one_by_one] {
                assert_eq!(short.iter().collect::<BTreeSet<_>>().len(), names.len(), "{short:?}");
                assert!(short.iter().all(|short| width(short) <= columns), "{columns} {short:?}");
            }
        }
    }

    #[test]
    fn addresses_are_whole_or_left_out() {
        assert_eq!(
            together(&["192.168.100.200:9092", "[fd00::12:1]:9092"], 8),
            ["192.168.100.200:9092", "[fd00::12:1]:9092"]
        );
        assert_eq!(shorten("192.168.100.200:9092", 19), "…:9092");
        assert_eq!(shorten("fd00::12:1", 9), "…");
        assert_eq!(cut_end("old-0.9.0.1", 9), "old-0.9.…");
        let text = "at 10.81.1.11:9092, [fd00::7]:19092 and 172.16.0.1";
        for columns in 0..text.len() {
            for short in [shorten(text, columns), cut_end(text, columns)] {
                assert!(width(&short) <= columns, "{short}");
                let rest = ["10.81.1.11:9092", "[fd00::7]:19092", "172.16.0.1"]
                    .iter()
                    .fold(short.to_string(), |rest, address| rest.replace(address, ""));
                assert!(!rest.contains(|letter: char| letter.is_ascii_digit() || letter == '['), "{short}");
            }
        }
    }
}
