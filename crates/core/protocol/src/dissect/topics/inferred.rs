//! Names that no message states or proves. The models infer them from the offsets that a consumer fetches and commits.
//!
//! They only name ids that nothing else names. They aren't versioned, because they rest on all messages.

use std::fmt;
use std::sync::{Arc, LazyLock};

use foldhash::HashMap;

use super::{ClusterKey, Topic, TopicId, TopicNames, room, uuid_text};

/// An id, and the topic that messages with a name mean.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inference {
    /// The id under which the topic is fetched.
    pub id: TopicId,
    /// The cluster in which it has the name.
    pub cluster: ClusterKey,
    /// The name under which its offsets are committed.
    pub name: Arc<str>,
    /// See [`Topic::generation`].
    pub generation: u32,
}

/// The inferences of a capture. Clones share them.
#[derive(Clone)]
pub struct Inferences(Arc<LazyLock<Found, Box<dyn FnOnce() -> Found + Send>>>);

struct Found {
    by_id: HashMap<TopicId, Inference>,
    by_name: HashMap<Arc<str>, Vec<TopicId>>,
}

impl Inferences {
    /// Inferences that were made already.
    pub fn new(all: Vec<Inference>) -> Self {
        let inferences = Self::on_demand(|| all);
        LazyLock::force(&inferences.0);
        inferences
    }

    /// `find` is called when the first id is looked up that nothing else names.
    pub fn on_demand(find: impl FnOnce() -> Vec<Inference> + Send + 'static) -> Self {
        // Other threads may be waiting for the result while they hold the room to inflate.
        Self(Arc::new(LazyLock::new(Box::new(|| Found::new(room::without_waiting(find))))))
    }

    pub(super) fn topic(&self, id: TopicId) -> Option<Topic> {
        let Inference { name, generation, .. } = self.0.by_id.get(&id)?;
        Some(Topic { name: name.clone(), generation: *generation, is_inferred: true })
    }
}

/// Clones are equal.
impl PartialEq for Inferences {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for Inferences {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inferences").finish_non_exhaustive()
    }
}

impl Found {
    fn new(all: Vec<Inference>) -> Self {
        let mut by_name = HashMap::<_, Vec<_>>::default();
        for inference in &all {
            by_name.entry(inference.name.clone()).or_default().push(inference.id);
        }
        Self { by_id: all.into_iter().map(|inference| (inference.id, inference)).collect(), by_name }
    }
}

impl TopicNames {
    /// Replaces the inferences and keeps the proven names. Later clones and forks share the new inferences.
    #[must_use]
    pub fn with_inferences(self, inferences: Option<Inferences>) -> Self {
        Self { inferences, ..self }
    }

    /// What [`TopicNames::with_inferences`] has got.
    pub fn inferences(&self) -> Option<&Inferences> {
        self.inferences.as_ref()
    }

    /// Whether [`TopicNames::topic`] may return an inferred name.
    #[inline]
    pub fn may_infer(&self) -> bool {
        self.inferences.is_some()
    }

    /// `None` while no lookup has needed them.
    fn found(&self) -> Option<&Found> {
        LazyLock::get(&self.inferences.as_ref()?.0)
    }

    pub(super) fn has_inference(&self, id: TopicId) -> bool {
        self.found().is_some_and(|found| found.by_id.contains_key(&id))
    }

    /// The inferences that were made so far and that no proof has overruled, sorted by name.
    pub fn inferred(&self) -> Vec<Inference> {
        let all = self.found().into_iter().flat_map(|found| found.by_id.values());
        let mut valid: Vec<Inference> = all.filter(|inference| self.known(inference.id).is_none()).cloned().collect();
        valid.sort_by_cached_key(|inference| (inference.name.clone(), inference.id));
        valid
    }

    /// The id that is [inferred](TopicNames::inferred) for a topic that messages give by name.
    pub fn inferred_id(&self, cluster: ClusterKey, name: &[u8], generation: u32) -> Option<TopicId> {
        let found = self.found()?;
        let ids = found.by_name.get(str::from_utf8(name).ok()?)?;
        let mut namesakes = ids.iter().filter_map(|id| found.by_id.get(id));
        let inference = namesakes.find(|it| it.cluster == cluster && it.generation == generation)?;
        self.known(inference.id).is_none().then_some(inference.id)
    }

    /// A sentence without a period, for outputs that rest on inferred names.
    pub fn inference_note(&self) -> Option<String> {
        const SHOWN: usize = 3;
        let all = self.inferred();
        if all.is_empty() {
            return None;
        }
        let text = |inference: &Inference| format!("{} is {}", uuid_text(inference.id), inference.name);
        let mut list: Vec<String> = all.iter().take(SHOWN).map(text).collect();
        if all.len() > SHOWN {
            list.push(format!("and {} more", all.len() - SHOWN));
        }
        Some(format!("Inferred from fetches and commits: topic {}", list.join(", ")))
    }
}
