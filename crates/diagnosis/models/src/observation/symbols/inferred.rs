//! Topics whose id and name were joined without proof. Only the models know them: messages and filters don't.

use kafkascope_base::sort::SmallCodeSort;
use kafkascope_query::filter::{literal, pattern_of};

use super::{Symbol, Symbols};

impl Symbols {
    pub(crate) fn infer(&mut self, id: Symbol, name: Symbol) {
        if self.inference(name).is_none() {
            self.inferred.extend([(id, (id, name)), (name, (id, name))]);
        }
    }

    /// Proof that comes later takes precedence.
    fn inference(&self, topic: Symbol) -> Option<(Symbol, Symbol)> {
        self.inferred.get(&topic).copied().filter(|(id, _)| !self.late.contains_key(id))
    }

    fn inferences(&self) -> impl Iterator<Item = (Symbol, Symbol)> {
        self.inferred.keys().filter_map(|topic| self.inference(*topic).filter(|(id, _)| id == topic))
    }

    /// Other symbols stay as they are.
    pub(super) fn inferred_name(&self, topic: Symbol) -> Symbol {
        self.inference(topic).map_or(topic, |(_, name)| name)
    }

    /// The id that was joined with a topic's name, as Kafka prints it.
    pub fn inferred_id(&self, topic: Symbol) -> Option<&str> {
        str::from_utf8(self.names.get(self.inference(topic)?.0.0).0?).ok()
    }

    /// The conditions that select all messages of such a topic, those with its name, and those with its id.
    pub fn inferred_conditions(&self, topic: Symbol) -> Option<[String; 3]> {
        let [id, name] = [self.inferred_id(topic)?.as_bytes(), self.bytes(topic)].map(|it| literal(&pattern_of(it)));
        Some([format!("topic in {{{name}, {id}}}"), format!("topic={name}"), format!("topic={id}")])
    }

    /// The ids with their escaped names, sorted by name.
    pub fn inferred_names(&self) -> Vec<(String, String)> {
        let mut all: Vec<Symbol> = self.inferences().map(|(_, name)| name).collect();
        all.small_code_sort_by_key(|name| (self.bytes(*name), *name));
        all.into_iter().filter_map(|name| Some((self.inferred_id(name)?.to_owned(), self.text(name)))).collect()
    }

    /// A sentence without a period, for outputs that rest on these joins.
    pub fn inference_note(&self) -> Option<String> {
        const SHOWN: usize = 3;
        let all = self.inferred_names();
        let mut list: Vec<String> = all.iter().take(SHOWN).map(|(id, name)| format!("{id} is {name}")).collect();
        if all.len() > SHOWN {
            list.push(format!("and {} more", all.len() - SHOWN));
        }
        (!list.is_empty()).then(|| format!("Inferred from fetches and commits: topic {}", list.join(", ")))
    }
}
