//! Holds the entries of messages back until their exchange has ended, for a grouping by a field such as `outcome`. Both
//! messages of an exchange count in its row.

use kafkascope_query::exchange::{Exchanges, Half};
use kafkascope_query::filter::{ExchangeFacts, Getter};
use kafkascope_traffic::conversation::Event;

use super::dimension::Grouping;
use super::key::{self, Atom};
use super::part::{GroupingPart, Item};
use super::table::Table;

/// The items of one message, each with its key.
type Items = Vec<(Item, Box<[u8]>)>;

#[derive(Debug)]
pub(super) struct ByExchange<'g> {
    grouping: &'g Grouping,
    exchanges: Exchanges<Items>,
    /// Those of the message that hasn't ended yet.
    items: Items,
}

impl<'g> ByExchange<'g> {
    pub(super) fn new(grouping: &'g Grouping) -> Self {
        Self { grouping, exchanges: Exchanges::default(), items: Items::new() }
    }

    pub(super) fn add(&mut self, part: &mut GroupingPart, table: &mut Table<'_>) {
        let mut links = std::mem::take(&mut part.links).into_iter();
        part.drain(|item, key| match *item {
            Item::Message(_) | Item::Entry(_) | Item::Inherited => self.items.push((*item, key.into())),
            Item::End => {
                let data = std::mem::take(&mut self.items);
                let size = data.iter().map(|item| size_of_val(item) + item.1.len()).sum();
                if let Some(link) = links.next() {
                    self.exchanges.add(Box::new(Half { link, data, size }));
                }
                self.count_complete(table);
            }
            Item::Unanswered(request, reason, time) => {
                self.exchanges.event(&Event::Unanswered(request, reason, time));
                self.count_complete(table);
                table.add(item, key);
            }
            Item::Closed(_) => table.add(item, key),
        });
    }

    pub(super) fn finish(&mut self, table: &mut Table<'_>) {
        self.exchanges.finish();
        self.count_complete(table);
    }

    pub(super) fn limit(&self) -> Option<&'static str> {
        self.exchanges.limit()
    }

    fn count_complete(&mut self, table: &mut Table<'_>) {
        while let Some(exchange) = self.exchanges.pop() {
            let facts = exchange.facts();
            for (item, key) in exchange.halves().flat_map(|half| &half.data) {
                table.add(item, &self.completed(key, facts));
            }
        }
    }

    /// A key with the values of its exchange.
    fn completed(&self, key: &[u8], facts: ExchangeFacts) -> Vec<u8> {
        let mut completed = Vec::new();
        for (field, value) in self.grouping.fields().zip(key::values(key)) {
            match field.getter() {
                Getter::Exchange(get) => Atom::from(&get(facts)).write(&mut completed),
                _ => completed.extend_from_slice(value),
            }
        }
        completed
    }
}
