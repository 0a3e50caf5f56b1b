use std::sync::atomic::AtomicBool;

use kafkascope_index::{Indexer, Step};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::project_path;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Options;

use super::*;

type Filter<'f> = &'f dyn Fn(&Entry) -> bool;

fn generations(ladder: &Ladder) -> Vec<&Generation> {
    ladder.arrows.iter().flat_map(|arrow| &arrow.generations).collect()
}

#[test]
fn filters_and_scopes_change_no_facts() {
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    let captures = Captures::open([project_path("tests/data/groups/rebalance-loop.pcap")], Reread::Yes).unwrap();
    Indexer::new(&index, captures, Options::default()).run(&AtomicBool::new(false));
    let join = index.entries(0, Step::Forward).find(|entry| entry.key == Some(ApiKey::JOIN_GROUP)).unwrap();
    let ladder = |by_client, listed: Option<&[u64]>| {
        let scope = LadderScope { messages: vec![join.index], by_client };
        Ladder::new(&index, DecodeOptions::new(&catalog), &scope, listed, &|| false).unwrap()
    };
    let whole = ladder(false, None);
    let all = generations(&whole);
    assert_eq!((all[2].cause, all[2].client.as_deref()), (Some(Cause::TimedOut), Some("thumbnails-2")));

    let second = whole.arrows.iter().filter(|arrow| !arrow.generations.is_empty()).nth(1).unwrap().row.index;
    let filters: [(&str, Filter<'_>); 6] = [
        ("requests", &|entry| entry.side == Side::Request),
        ("responses", &|entry| entry.side == Side::Response),
        ("heartbeats", &|entry| entry.key == Some(ApiKey::HEARTBEAT)),
        ("one member", &|entry| entry.connection == join.connection),
        ("until the middle of a rebalance", &|entry| entry.index <= second),
        ("from the middle of a rebalance", &|entry| entry.index > second),
    ];
    for (name, filter) in filters {
        let listed: Vec<_> = index.entries(0, Step::Forward).filter(filter).map(|entry| entry.index).collect();
        for by_client in [false, true] {
            let part = ladder(by_client, Some(&listed));
            let shown = generations(&part);
            assert!(shown.len() >= 2 && all.windows(shown.len()).any(|same| same == shown), "{name}: {shown:#?}");
            assert!(part.arrows.iter().all(|arrow| listed.contains(&arrow.row.index)), "{name}");
        }
    }
}
