//! What rules return.

use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};

use kafkascope_base::time::Time;
use kafkascope_models::model::{Subject, Tally, Watched};
use kafkascope_models::observation::{Client, Misfit, Place, Symbol};
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::Side;

use crate::info::{Inference, Info, Severity};

/// The cases of one rule.
#[derive(Debug)]
pub(crate) struct Cases {
    pub info: &'static Info,
    pub all: Vec<Case>,
}

/// One occurrence of a problem, not yet in words.
#[derive(Debug)]
#[allow(clippy::struct_excessive_bools, reason = "independent properties")]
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
    pub count: u64,
    pub figures: Vec<(&'static str, Figure)>,
    pub variant: Cow<'static, str>,
    pub conditions: String,
    /// All conditions that the same problem can have, depending on which of its signs were captured.
    pub signs: &'static [&'static str],
    pub listed: Listed,
    pub also: Subject,
    pub extent: i64,
    pub rank: Option<i64>,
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
    pub(crate) fn add(&mut self, subject: Subject, tally: &Tally) -> &mut Case {
        self.all.push_mut(Case {
            info: self.info,
            subject,
            tally: tally.clone(),
            severity: self.info.severity,
            is_prominent: self.info.is_prominent,
            needs_harm: false,
            is_fallback: false,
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
            figures: Vec::new(),
            variant: Cow::Borrowed(""),
            conditions: String::new(),
            signs: &[],
            listed: Listed::default(),
            also: Subject::ALL,
            extent: 0,
            rank: None,
            kind: None,
            members: Vec::from_iter(subject.client),
            topics: Vec::new(),
            awaited: None,
        })
    }

    /// Adds a case whose summary says that something didn't happen. Its page marks that summary.
    pub(crate) fn add_absence(&mut self, subject: Subject, tally: &Tally, watched: Watched) -> &mut Case {
        self.add(subject, tally).watched(watched)
    }

    /// The cases that may be reported: an absence never is without a [`Watched`].
    pub(crate) fn into_proven(self) -> impl Iterator<Item = Case> {
        self.all.into_iter().filter(|case| {
            debug_assert!(case.is_proven(), "{} claims an absence without coverage: {}", case.info.name, case.variant);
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

    /// Adds a figure for the templates of the page.
    pub(crate) fn with(&mut self, name: &'static str, figure: impl Into<Figure>) -> &mut Self {
        self.figures.push((name, figure.into()));
        self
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

    /// Lets baselines and `live` treat filters with any of these conditions as the same problem.
    pub(crate) fn signs(&mut self, conditions: &'static [&'static str]) -> &mut Self {
        self.signs = conditions;
        self
    }

    /// Says how bad it is, if the count doesn't. A finding about several instances describes the worst.
    pub(crate) fn extent(&mut self, extent: impl TryInto<i64>) -> &mut Self {
        self.extent = extent.try_into().unwrap_or(i64::MAX);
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

    pub(crate) fn variant_if(&mut self, applies: bool, name: &'static str) -> &mut Self {
        if applies { self.variant(name) } else { self }
    }

    /// Adds the inference with this name on the page, unless the capture contradicts it. The first one that stands counts.
    pub(crate) fn infer(&mut self, name: &str, is_contradicted: bool) -> &mut Self {
        let inference = self.info.inferences.iter().find(|inference| inference.name == name);
        debug_assert!(inference.is_some(), "the page of {} has no inference {name}", self.info.name);
        self.inference = self.inference.or(inference.filter(|_| !is_contradicted));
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

    pub(crate) fn severity_if(&mut self, applies: bool, severity: Severity) -> &mut Self {
        if applies { self.severity(severity) } else { self }
    }

    /// Replaces the count of the tally.
    pub(crate) fn count(&mut self, count: u64) -> &mut Self {
        self.count = count;
        self
    }

    /// Of the ranked cases with the same subject, only the first with the highest rank is reported.
    pub(crate) fn rank(&mut self, rank: impl TryInto<i64>) -> &mut Self {
        self.rank = Some(rank.try_into().unwrap_or(i64::MAX));
        self
    }
}

/// A value in a summary.
#[derive(Debug, Clone)]
pub(crate) enum Figure {
    /// `None` or `false`. The optional parts of a template that name it are left out.
    Missing,
    Number(i128),
    Duration(Duration),
    Name(Symbol),
    /// Escaped. Empty for `true`.
    Text(String),
}

/// A count as a figure that is missing if it is 0.
pub(crate) fn some(count: u64) -> Option<u64> {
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

/// In nanoseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Duration(pub i64);

macro_rules! figures {
    ($(|$value:ident: $type:ty| $figure:expr;)*) => {
        $(impl From<$type> for Figure {
            fn from($value: $type) -> Self {
                $figure
            }
        })*
    };
}

figures! {
    |flag: bool| flag.then_some("").into();
    |number: u32| Self::Number(number.into());
    |number: u64| Self::Number(number.into());
    |number: i64| Self::Number(number.into());
    |duration: Duration| Self::Duration(duration);
    |name: Symbol| Self::Name(name);
    |text: String| Self::Text(text);
    |text: &str| Self::Text(text.to_owned());
    |address: IpAddr| Self::Text(address.to_string());
    |address: SocketAddr| Self::Text(address.to_string());
    |client: Client| match client {
        Client::Id(id) => id.into(),
        Client::Address(address) => address.into(),
    };
}

impl<T: Into<Self>> From<Option<T>> for Figure {
    fn from(figure: Option<T>) -> Self {
        figure.map_or(Self::Missing, Into::into)
    }
}
