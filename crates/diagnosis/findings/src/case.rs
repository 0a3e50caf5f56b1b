//! What rules return.

use std::borrow::Cow;
use std::net::SocketAddr;

use kafkascope_base::dev_assert;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_models::figure::{Figures, Filled};
use kafkascope_models::model::{Citation, Subject, Tally, Watched};
use kafkascope_models::observation::{Client, Instance, Misfit, Place, Symbol};
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::Side;

use crate::info::{Inference, Info, Severity};
use crate::situations;

/// The cases of one rule.
#[derive(Debug)]
pub(crate) struct Cases {
    pub info: &'static Info,
    pub all: Vec<Case>,
}

/// One occurrence of a problem, not yet in words.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
pub(crate) struct Case {
    pub info: &'static Info,
    pub subject: Subject,
    pub tally: Tally,
    pub severity: Severity,
    /// As a note, it is shown in full if nothing is worse. The page has the default.
    pub is_prominent: bool,
    /// It is a note unless a warning or an error follows from it, and a quiet one unless its page is that of a note.
    pub needs_harm: bool,
    /// It is left out if another finding is about its subject.
    pub is_fallback: bool,
    /// Other findings can be its consequences, which are then shown by their headlines.
    pub can_be_cause: bool,
    /// Bounds of the problem's start that its tally doesn't show.
    earliest: Option<Time>,
    latest: Option<Time>,
    /// The proof that the capture would have shown what its summary says didn't happen.
    watched: Option<Watched>,
    /// Whether a cause on the page, by its name, can have this case as its effect.
    pub can_follow: fn(&str) -> bool,
    /// Who broke the protocol.
    pub side: Option<Side>,
    pub misfit: Option<Misfit>,
    /// The other side went on after this violation.
    pub is_tolerated: bool,
    /// Its cause is a violation of the protocol. Inferences and advice assume that both sides are correct.
    pub follows_violation: bool,
    pub inference: Option<&'static Inference>,
    /// The number of messages or connections concerned.
    pub count: u64,
    pub figures: Filled,
    /// The name of its sections on the page, or empty for the general ones.
    pub variant: Cow<'static, str>,
    /// What the capture shows about the situations that its page has advice for.
    pub situations: Vec<(&'static str, bool)>,
    /// What its filter requires besides its subject.
    pub conditions: String,
    /// All conditions that the same problem can have, depending on which of its signs were captured.
    pub signs: &'static [&'static str],
    pub listed: Listed,
    /// The numbers of cited messages that these conditions don't have to select.
    pub counterparts: Vec<u64>,
    /// What else it is about. Unlike its subject, this isn't in its filter.
    pub also: Subject,
    pub extent: Extent,
    pub rank: Option<Rank>,
    /// Tells apart findings with the same name and filter.
    pub kind: Option<&'static str>,
    /// The members of its group that are to blame, and the topics that it affects. Causes are linked by them.
    pub members: Vec<Client>,
    pub topics: Vec<Symbol>,
    /// The partitions that it is about, and the broker, if that is known by its id.
    pub places: Vec<Place>,
    pub node: Option<(ClusterKey, i64)>,
    /// Another broker that was silent while its own was slow.
    pub awaited: Option<SocketAddr>,
}

/// The end of a filter that lists what occurred. It differs between the instances that have one problem.
#[derive(Debug, Default)]
pub(crate) struct Listed {
    pub items: Vec<String>,
    pub separator: &'static str,
    pub end: &'static str,
}

impl Cases {
    /// Adds a case with the first summary that its figures fill. [`Case::variant`] chooses another one.
    pub(crate) fn add(&mut self, subject: Subject, tally: &Tally, figures: impl Figures) -> &mut Case {
        self.add_filled(subject, tally, Filled::new(figures))
    }

    /// Like [`Cases::add`], for figures that a model has stored.
    pub(crate) fn add_filled(&mut self, subject: Subject, tally: &Tally, figures: Filled) -> &mut Case {
        let variant =
            figures.headings.first().and_then(|heading| heading.strip_prefix("Summary: ")?.split(", ").next());
        self.all.push_mut(Case {
            info: self.info,
            subject,
            tally: tally.clone(),
            severity: self.info.severity,
            is_prominent: self.info.is_prominent,
            needs_harm: false,
            is_fallback: false,
            can_be_cause: true,
            places: Vec::new(),
            node: None,
            earliest: None,
            latest: None,
            watched: None,
            can_follow: |_| true,
            side: None,
            misfit: None,
            is_tolerated: false,
            follows_violation: false,
            inference: None,
            count: tally.count,
            figures,
            variant: Cow::Borrowed(variant.unwrap_or_default()),
            situations: Vec::new(),
            conditions: String::new(),
            signs: &[],
            listed: Listed::default(),
            counterparts: Vec::new(),
            also: Subject::ALL,
            extent: Extent::default(),
            rank: None,
            kind: None,
            members: Vec::from_iter(subject.client),
            topics: Vec::new(),
            awaited: None,
        })
    }

    /// Adds a case whose summary says that something didn't happen. Its page marks that summary.
    pub(crate) fn add_absence(
        &mut self,
        subject: Subject,
        tally: &Tally,
        watched: Watched,
        figures: impl Figures,
    ) -> &mut Case {
        self.add(subject, tally, figures).watched(watched)
    }

    /// The cases that may be reported: an absence never is without a [`Watched`].
    pub(crate) fn into_proven(self) -> impl Iterator<Item = Case> {
        self.all.into_iter().filter(|case| {
            dev_assert!(case.is_proven(), "{} claims an absence without coverage: {}", case.info.name, case.variant);
            case.is_proven()
        })
    }
}

impl Case {
    /// Like [`Cases::add_absence`], for a case that has been added before its summary was chosen.
    pub(crate) fn watched(&mut self, watched: Watched) -> &mut Self {
        self.watched = Some(watched);
        self
    }

    pub(crate) fn is_proven(&self) -> bool {
        self.watched.is_some() || !self.info.claims_absence(&self.variant)
    }

    /// See [`Finding::is_marked`](crate::Finding::is_marked).
    pub(crate) fn is_marked(&self) -> bool {
        self.severity > Severity::Note || self.is_prominent
    }

    /// Narrows the subject's filter down to the messages concerned. Baselines have the result, so it must not change.
    pub(crate) fn filter(&mut self, conditions: impl Into<String>) -> &mut Self {
        self.conditions = conditions.into();
        self
    }

    /// Like [`Case::filter`], for conditions that end with a list: their start, the separator and their end.
    pub(crate) fn filter_list(
        &mut self,
        [start, separator, end]: [&'static str; 3],
        items: impl Iterator<Item = String>,
    ) -> &mut Self {
        self.listed = Listed { items: items.collect(), separator, end };
        self.filter(start)
    }

    /// Cites a message that the first one is compared with. The filter names it by its number.
    pub(crate) fn compare_with(&mut self, counterpart: &Citation) -> &mut Self {
        self.tally.cite_counterpart(counterpart);
        self.counterparts.push(counterpart.message);
        self
    }

    /// Lets the filter name the cited messages by their numbers, because its conditions may not select them.
    pub(crate) fn name_citations(&mut self) -> &mut Self {
        self.counterparts.extend(self.tally.citations.iter().map(|citation| citation.message));
        self
    }

    /// Like [`Case::name_citations`], if its tally also has messages of other clients than this one.
    pub(crate) fn name_citations_unless_all_of(&mut self, client: Instance) -> &mut Self {
        let has_others = self.tally.peers.iter().any(|(peers, _)| peers.instance != client);
        if has_others { self.name_citations() } else { self }
    }

    /// Lets baselines and `live` treat filters with any of these conditions as the same problem.
    pub(crate) fn signs(&mut self, conditions: &'static [&'static str]) -> &mut Self {
        self.signs = conditions;
        self
    }

    /// Says how bad it is, if the count doesn't. A finding about several instances describes the worst.
    pub(crate) fn extent(&mut self, extent: impl Into<Extent>) -> &mut Self {
        self.extent = extent.into();
        self
    }

    /// Names what else it is about, but isn't in its filter. A client here is the one who gets the advice.
    pub(crate) fn also(&mut self, subject: Subject) -> &mut Self {
        self.also = subject;
        self
    }

    /// Chooses the summary and the advice with this name, as far as the page has them.
    pub(crate) fn variant(&mut self, name: impl Into<Cow<'static, str>>) -> &mut Self {
        self.variant = name.into();
        self
    }

    /// Says whether a situation holds that a step of advice on the page is for. `None` if the capture doesn't show it.
    pub(crate) fn situation(&mut self, name: &'static str, holds: impl Into<Option<bool>>) -> &mut Self {
        dev_assert!(self.info.situations().any(|own| own == name), "{} has no advice for {name:?}", self.info.name);
        dev_assert!(!situations::is_common(name), "{name:?} is the same for all rules");
        self.situations.extend(holds.into().map(|holds| (name, holds)));
        self
    }

    /// Adds the inference with this name on the page. The rule must have looked for what the page lists under `Unless`.
    /// Only the first inference of a case counts.
    pub(crate) fn infer(&mut self, name: &str) -> &mut Self {
        let inference = self.info.inferences.iter().find(|inference| inference.name == name);
        dev_assert!(inference.is_some(), "the page of {} has no inference {name}", self.info.name);
        self.inference = self.inference.or(inference);
        self
    }

    /// Says that the problem may be older than its first citation, so that it can be the cause of what came since.
    pub(crate) fn may_begin_at(&mut self, time: impl Into<Option<Time>>) -> &mut Self {
        self.earliest = self.earliest.into_iter().chain(time.into()).min();
        self
    }

    /// Says that the first citations may be from before the problem, so that what came until then can be its cause.
    pub(crate) fn may_begin_as_late_as(&mut self, time: impl Into<Option<Time>>) -> &mut Self {
        self.latest = self.latest.max(time.into());
        self
    }

    /// The earliest and the latest time at which the problem may have begun.
    pub(crate) fn onset(&self) -> Option<(Time, Time)> {
        let times = || [self.earliest, self.tally.first(), self.latest].into_iter().flatten();
        times().min().zip(times().max())
    }

    /// Replaces the severity on the page.
    pub(crate) fn severity(&mut self, severity: Severity) -> &mut Self {
        self.severity = severity;
        self
    }

    /// Replaces the count of the tally.
    pub(crate) fn count(&mut self, count: u64) -> &mut Self {
        self.count = count;
        self
    }

    /// Of the ranked cases with the same subject, only the first with the highest rank is reported.
    pub(crate) fn rank(&mut self, rank: Rank) -> &mut Self {
        self.rank = Some(rank);
        self
    }
}

/// How bad a case is. Only cases of one rule with the same unit are compared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Extent {
    #[default]
    Unknown,
    Count(i128),
    Duration(Duration),
}

impl From<u64> for Extent {
    fn from(count: u64) -> Self {
        Self::Count(count.into())
    }
}

impl From<i64> for Extent {
    fn from(count: i64) -> Self {
        Self::Count(count.into())
    }
}

impl From<Duration> for Extent {
    fn from(duration: Duration) -> Self {
        Self::Duration(duration)
    }
}

/// Decides which of several cases with the same subject is reported: that with the highest priority, and then extent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rank {
    pub priority: u8,
    pub extent: Extent,
}

impl Rank {
    /// A rank with which all cases tie, so that the first case of each subject is reported.
    pub(crate) const EQUAL: Self = Self { priority: 0, extent: Extent::Unknown };

    pub(crate) fn by(extent: impl Into<Extent>) -> Self {
        Self { priority: 0, extent: extent.into() }
    }
}

/// A count as a figure that is missing if it is 0.
pub(crate) fn unless_zero(count: u64) -> Option<u64> {
    (count > 0).then_some(count)
}

/// The first of some ids: `1, 2, 3`.
pub(crate) fn numbers<'n>(ids: impl IntoIterator<Item = &'n i64>) -> String {
    let mut ids = ids.into_iter();
    let shown: Vec<String> = ids.by_ref().take(8).map(i64::to_string).collect();
    match ids.count() {
        _ if shown.is_empty() => "none".to_owned(),
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}
