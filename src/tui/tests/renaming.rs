//! Names of topics that arrive after their messages.

use std::io::{Cursor, Read};
use std::sync::mpsc::{Receiver, channel};

use kafkascope_analysis::filter::Filter;

use super::*;

/// Waits for a signal, and then ends.
struct Pause(Receiver<()>);

impl Read for Pause {
    fn read(&mut self, _: &mut [u8]) -> std::io::Result<usize> {
        let _ = self.0.recv();
        Ok(0)
    }
}

/// The length of a pcap file with its first packets.
fn length_of(capture: &[u8], packets: usize) -> usize {
    (0..packets).fold(24, |at, _| at + 16 + u32::from_le_bytes(capture[at + 8..at + 12].try_into().unwrap()) as usize)
}

#[test]
fn late_names_apply_to_earlier_rows_and_to_the_filter() {
    const ID: &str = "mQIEEe6TRfSpM088Kh6Y4Q";
    let path = root().join("tests/data/topics/production.pcap.gz");
    let catalog = Catalog::builtin();
    // The first records of a topic that is only recognized when a transaction ends.
    let whole = read(&catalog, &path);
    let filter = |text| Filter::parse(text, &catalog, &Zone::utc()).unwrap();
    let matching =
        |text| kafkascope_analysis::index::matching::matching(&whole, DecodeOptions::new(&catalog), filter(text));
    let first = whole.counterpart(matching("records>0 topic=__transaction_state")[0]).unwrap();
    let packets = *whole.message(first, &mut MessageBuffer::default()).unwrap().packets.last().unwrap();
    let bytes = kafkascope_testing::read(&path);
    let (before, after) = bytes.split_at(length_of(&bytes, packets as usize));

    for (text, is_listed_before) in [("records>0", true), ("records>0 topic=__transaction_state", false)] {
        let (resume, pause) = channel();
        let mut captures = Captures::new();
        let feed = Cursor::new(before.to_vec()).chain(Pause(pause)).chain(Cursor::new(after.to_vec()));
        captures.add_live("test", feed, Reread::Yes).unwrap();
        let index = MessageIndex::new(&catalog);
        let options = Options {
            subject: Subject::default(),
            decoding: DecodeOptions::new(&catalog),
            colored: true,
            follow: false,
            filter: Some(filter(text)),
            config: Config::default(),
            zone: Zone::utc(),
        };
        std::thread::scope(|scope| {
            scope.spawn(|| {
                Indexer::new(&index, captures, conversation::Options::default()).run(&AtomicBool::new(false));
            });
            let (app, _) = App::new(&options, MONOCHROME, &index, scope);
            let mut ui = TestUi { terminal: Terminal::new(TestBackend::new(200, 80)).unwrap(), app };
            let start = Instant::now();
            while ui.app.filter.progress == 0 || is_listed_before && !ui.text().contains(ID) {
                ui.draw();
                assert!(start.elapsed() < Duration::from_mins(1), "{}", ui.text());
            }
            assert!(!ui.text().contains("__transaction_state["));
            drop(resume);
            while !index.status().finished {
                ui.draw();
            }
            ui.settle();
            assert_eq!(ui.app.list.messages.subset, Some(matching(text)));
            ui.press(&format!(": \"{first}\" enter"));
            assert!(
                ui.text().contains("__transaction_state[") && !ui.text().contains(&format!("{ID}[")),
                "{}",
                ui.text()
            );
        });
    }
}
