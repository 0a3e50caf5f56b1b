//! Finds the same clients in two captures, in which hosts, ports and the numbers in ids may differ.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use kafkascope_models::model::without_number;

/// What a client can be recognized by.
#[derive(Debug)]
pub(super) struct Identity {
    /// Without an id, its host.
    pub id: Result<String, IpAddr>,
    pub is_broker: bool,
    /// The topics of each role that it has; none if their names aren't known. Escaped, like the groups.
    pub writes: Option<BTreeSet<String>>,
    pub reads: Option<BTreeSet<String>>,
    pub groups: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Basis {
    Id,
    /// The ids only differ in numbers.
    Stem,
    /// No other unmatched client has this group, or these topics.
    Group,
    Topics,
    /// The only producer or consumer of each capture.
    Role,
}

/// The instances of a client in each capture.
pub(super) type Sides<'c, C> = [Vec<&'c C>; 2];

#[derive(Debug)]
pub(super) struct Matching<'c, C> {
    pub pairs: Vec<(Basis, Sides<'c, C>)>,
    /// The clients without a partner, each with its instances.
    pub rest: [Vec<Vec<&'c C>>; 2],
}

impl Identity {
    /// The same for the clients whose ids only differ in numbers.
    pub(super) fn family(&self) -> String {
        self.id.as_ref().map_or_else(ToString::to_string, |id| {
            Some(stem(id)).filter(|stem| stem.contains(char::is_alphabetic)).unwrap_or_else(|| id.clone())
        })
    }
}

/// What the instances of a client do together.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Work<'c> {
    /// As a producer and as a consumer.
    pub topics: [Option<BTreeSet<&'c String>>; 2],
    pub groups: BTreeSet<&'c String>,
}

impl<'c> Work<'c> {
    pub(super) fn of<C: AsRef<Identity>>(instances: &[&'c C]) -> Self {
        let mut work = Self::default();
        for client in instances.iter().copied().map(C::as_ref).filter(|client| !client.is_broker) {
            work.groups.extend(&client.groups);
            for (all, own) in work.topics.iter_mut().zip([&client.writes, &client.reads]) {
                if let Some(own) = own {
                    all.get_or_insert_default().extend(own);
                }
            }
        }
        work
    }

    fn roles(&self) -> [bool; 2] {
        self.topics.each_ref().map(Option::is_some)
    }

    fn has_topics(&self) -> bool {
        self.topics.iter().flatten().any(|topics| !topics.is_empty())
    }
}

impl<'c, C: AsRef<Identity>> Matching<'c, C> {
    pub(super) fn new(clients: [&'c [C]; 2]) -> Self {
        let mut all =
            Self { pairs: Vec::new(), rest: clients.map(|side| side.iter().map(|client| vec![client]).collect()) };
        let first = |instances: &[&'c C]| instances.first().copied().map(C::as_ref);
        all.join(Basis::Id, |instances| Some(&first(instances)?.id));
        all.join(Basis::Stem, |instances| Some((first(instances)?.family(), Work::of(instances))));
        all.join(Basis::Stem, |instances| Some((first(instances)?.family(), Work::of(instances).roles())));
        let mut taken = BTreeSet::from([[false; 2]]);
        all.join(Basis::Group, |instances| Some(Work::of(instances).groups).filter(|groups| !groups.is_empty()));
        all.join(Basis::Topics, |instances| Some(Work::of(instances)).filter(Work::has_topics).map(|work| work.topics));
        taken.extend(all.pairs.iter().flat_map(|(_, sides)| sides).map(|instances| Work::of(instances).roles()));
        all.join(Basis::Role, |instances| Some(Work::of(instances).roles()).filter(|roles| !taken.contains(roles)));
        all
    }

    /// Pairs the remaining clients that have the same key. With the same name they are one client, and else rivals.
    fn join<K: Ord>(&mut self, basis: Basis, key: impl Fn(&[&'c C]) -> Option<K>) {
        let mut found = BTreeMap::<Option<K>, [Vec<Vec<&'c C>>; 2]>::new();
        let [before, after] = std::mem::take(&mut self.rest);
        for client in before {
            found.entry(key(&client)).or_default()[0].push(client);
        }
        for client in after {
            found.entry(key(&client)).or_default()[1].push(client);
        }
        for (key, mut sides) in found {
            if matches!(basis, Basis::Id | Basis::Stem) {
                sides.iter_mut().filter(|side| side.len() > 1).for_each(|side| *side = vec![side.concat()]);
            }
            if key.is_some() && sides.iter().all(|side| side.len() == 1) {
                self.pairs.push((basis, sides.map(|side| side.concat())));
            } else {
                self.rest.iter_mut().zip(sides).for_each(|(rest, side)| rest.extend(side));
            }
        }
    }
}

/// An id with `*` for its numbers, hashes and UUIDs: `app-*-StreamThread-*-consumer`.
pub(super) fn stem(id: &str) -> String {
    let mut stem = String::new();
    for piece in id.split_inclusive(|letter: char| !letter.is_alphanumeric()) {
        let (word, separator) = piece.split_at(piece.trim_end_matches(|letter: char| !letter.is_alphanumeric()).len());
        let letters = word.get(..without_number(word.as_bytes()).len()).unwrap_or(word);
        let follows_number = stem.ends_with("*-");
        let is_hex = word.len() >= 4 && word.bytes().all(|letter| letter.is_ascii_hexdigit());
        let is_hash =
            is_hex && (follows_number || word.len() >= 8 || word.contains(|letter: char| letter.is_ascii_digit()));
        if is_hash || letters.is_empty() && !word.is_empty() {
            stem.truncate(stem.len() - if follows_number { 2 } else { 0 });
            stem.extend(["*", separator]);
        } else {
            stem.extend([letters, if letters == word { "" } else { "*" }, separator]);
        }
    }
    stem
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of producers that are written as `id:topic`.
    fn pairs(before: &str, after: &str) -> Vec<String> {
        let producer = |text: &str| {
            let (id, topic) = text.split_once(':').unwrap();
            let (id, writes) = (Ok(id.to_owned()), Some([topic.to_owned()].into()));
            Box::new(Identity { id, is_broker: false, writes, reads: None, groups: BTreeSet::new() })
        };
        let [before, after] = [before, after].map(|side| side.split(' ').map(producer).collect::<Vec<_>>());
        let pairs = Matching::new([&before, &after]).pairs.into_iter().map(|(basis, sides)| {
            let ids =
                sides.map(|side| side.iter().map(|client| client.id.clone().unwrap()).collect::<Vec<_>>().join("+"));
            format!("{basis:?} {}", ids.join(" "))
        });
        pairs.collect()
    }

    #[test]
    fn matches_by_id_and_then_by_role() {
        assert_eq!(pairs("a:x a:x b:y", "a:z c:y"), ["Id a+a a", "Topics b c"]);
        assert_eq!(pairs("p-1:x p-2:y", "p-3:y p-4:x p-5:x"), ["Stem p-1 p-4+p-5", "Stem p-2 p-3"]);
        assert_eq!(pairs("a:x", "b:y"), ["Role a b"]);
    }

    #[test]
    fn several_candidates_match_nothing() {
        assert_eq!(pairs("a:x", "b:x c:x"), [""; 0]);
        assert_eq!(pairs("a:x b:y", "a:x c:z"), ["Id a a"]);
    }

    #[test]
    fn stems_have_no_numbers() {
        assert_eq!(stem("app-0b7e4c31-abcd-4c31-a8f0-9d3e5b7c2a14-StreamThread-12"), "app-*-StreamThread-*");
        assert_eq!(stem("feed--k8s.wörker7"), "feed--k8s.wörker*");
    }
}
