//! Fits advice to the client's library, and to what the capture shows.
//!
//! A step starts with [`FIX`] if the capture establishes the cause, and otherwise with `Check:`.
//!
//! A step is a template. `{linger.ms}` is a setting of the client by its name in Java; `settings.tsv` has the names in
//! the other libraries. If one setting of Java serves several purposes, a key names the one that is meant:
//! `{auto.offset.reset:start}`. Without a row of its own, it has the names of the setting. Rows with `yes` are
//! mechanisms that have no setting.
//!
//! A step is left out if the library has no such setting, or if it starts with a [`Condition`] that isn't met. It is followed
//! by what `constraints.tsv` has for its keys: what else the library needs for the change to work.

use std::cmp::Reverse;

use kafkascope_models::model::Library;

/// Checked against kafka-clients 4.1, librdkafka 2.15, kafka-python 3.0, KafkaJS 2.2, Sarama 1.62 and franz-go 1.22.
const SETTINGS: &str = include_str!("settings.tsv");
/// Key, library and sentence.
const CONSTRAINTS: &str = include_str!("constraints.tsv");

/// The label of a step that needs no further check.
pub(crate) const FIX: &str = "Fix: ";

/// The settings that brokers have in the place of those of clients.
const OF_BROKERS: [(&str, &str); 12] = [
    ("connections.max.idle.ms", "connections.max.idle.ms"),
    ("fetch.max.bytes", "replica.fetch.response.max.bytes"),
    ("fetch.max.wait.ms", "replica.fetch.wait.max.ms"),
    ("fetch.min.bytes", "replica.fetch.min.bytes"),
    ("max.partition.fetch.bytes", "replica.fetch.max.bytes"),
    ("receive.buffer.bytes", "replica.socket.receive.buffer.bytes"),
    ("request.timeout.ms", "request.timeout.ms"),
    ("sasl.jaas.config", "the listener's sasl.jaas.config"),
    ("sasl.mechanism", "sasl.mechanism.inter.broker.protocol"),
    ("security.protocol", "the protocol in listener.security.protocol.map"),
    ("ssl.keystore.location", "ssl.keystore.location"),
    ("ssl.truststore.location", "ssl.truststore.location"),
];

/// The name of a setting in a library. `None` if the library doesn't have it.
pub fn setting(key: &str, library: Library) -> Option<&'static str> {
    let row = |key| SETTINGS.lines().find(|row| row.split('\t').next() == Some(key));
    let row = row(key).or_else(|| row(without_purpose(key)))?;
    row.split('\t').nth(library as usize).map(without_purpose).filter(|name| *name != "-")
}

fn without_purpose(key: &str) -> &str {
    key.split_once(':').map_or(key, |(name, _)| name)
}

/// The keys of the settings in a template.
fn settings(template: &str) -> impl Iterator<Item = &str> {
    template.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0))
}

/// What to do, as templates of steps.
#[derive(Debug, Clone, Default)]
pub struct Advice(pub(crate) Vec<String>);

/// What stands in brackets at the start of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition<'t> {
    /// `[if SITUATION]`: the step comes first if the situation holds, and is left out if it doesn't. A fix is also left out
    /// if the capture doesn't decide that.
    If(&'t str),
    /// `[unless SITUATION]`: the step is left out if the situation holds.
    Unless(&'t str),
    /// `[despite a cause]`: the step also helps if the finding follows from another one. All others are then left out.
    DespiteCause,
    /// `[with linger.ms]`, `[without linger.ms]`, `[Java, kafka-python]` or `[not KafkaJS]`.
    Library(&'t str),
}

impl Advice {
    /// The keys of its settings.
    pub fn settings(&self) -> impl Iterator<Item = &str> {
        self.0.iter().flat_map(|template| settings(template))
    }

    pub fn text(&self, library: Library) -> String {
        self.sentences(library).collect::<Vec<_>>().join(" ")
    }

    /// The names of the situations that its steps depend on.
    pub(crate) fn situations(&self) -> impl Iterator<Item = &str> {
        self.0.iter().flat_map(|template| conditions(template).0).filter_map(|condition| match condition {
            Condition::If(name) | Condition::Unless(name) => Some(name),
            Condition::DespiteCause | Condition::Library(_) => None,
        })
    }

    /// The steps for one finding, in their order. `holds` has no answer for a situation that the capture doesn't decide.
    pub(crate) fn fitted(&self, has_cause: bool, holds: &dyn Fn(&str) -> Option<bool>) -> Self {
        let is_excluded = |condition: &Condition<'_>, is_fix: bool| match *condition {
            Condition::If(name) => !holds(name).unwrap_or(!is_fix),
            Condition::Unless(name) => holds(name) == Some(true),
            Condition::DespiteCause | Condition::Library(_) => false,
        };
        let is_confirmed =
            |condition: &Condition<'_>| matches!(*condition, Condition::If(name) if holds(name) == Some(true));

        let mut steps = Vec::new();
        for template in &self.0 {
            let (conditions, text) = conditions(template);
            let is_fix = text.starts_with(FIX);
            let may_contradict_cause = has_cause && !conditions.contains(&Condition::DespiteCause);
            if !may_contradict_cause && !conditions.iter().any(|condition| is_excluded(condition, is_fix)) {
                steps.push((template, conditions.iter().any(is_confirmed)));
            }
        }
        steps.sort_by_key(|(_, is_confirmed)| Reverse(*is_confirmed));
        Self(steps.into_iter().map(|(template, _)| template.clone()).collect())
    }

    /// For a broker that is the client of another one.
    pub(crate) fn for_brokers(&self) -> Vec<String> {
        let sentences = self.0.iter().filter_map(|template| {
            let text = settings(template).try_fold(template.clone(), |text, key| {
                let (_, name) = OF_BROKERS.iter().find(|(java, _)| *java == without_purpose(key))?;
                Some(text.replace(&format!("{{{key}}}"), name))
            });
            sentence(&text?, Library::Java)
        });
        let mut sentences: Vec<String> = sentences.collect();
        match sentences.first_mut() {
            Some(first) => first.push_str(" The client is a broker, so its settings are in server.properties."),
            None => sentences.push("Check: The client is a broker, so look at its server.properties.".to_owned()),
        }
        sentences
    }

    pub fn sentences(&self, library: Library) -> impl Iterator<Item = String> {
        self.0.iter().filter_map(move |template| sentence(template, library))
    }
}

/// Splits a step into its conditions and its text.
pub(crate) fn conditions(mut template: &str) -> (Vec<Condition<'_>>, &str) {
    let mut conditions = Vec::new();
    while let Some((condition, rest)) = template.strip_prefix('[').and_then(|rest| rest.split_once("] ")) {
        conditions.push(match condition.split_once(' ') {
            Some(("if", situation)) => Condition::If(situation),
            Some(("unless", situation)) => Condition::Unless(situation),
            Some(("despite", "a cause")) => Condition::DespiteCause,
            _ => Condition::Library(condition),
        });
        template = rest;
    }
    (conditions, template)
}

/// The sentence with its constraints, as one text: short output has only the first item of the advice.
fn sentence(template: &str, library: Library) -> Option<String> {
    let (conditions, template) = conditions(template);
    if conditions.iter().any(|condition| matches!(condition, Condition::Library(text) if !is_met(text, library))) {
        return None;
    }
    let (mut text, mut constraints) = (template.to_owned(), Vec::new());
    for key in settings(template) {
        text = text.replace(&format!("{{{key}}}"), setting(key, library)?);
        let start = format!("{key}\t{}\t", library.name());
        constraints.extend(CONSTRAINTS.lines().filter_map(|row| row.strip_prefix(&start)).map(|it| format!("{it}.")));
    }
    Some([vec![text], constraints].concat().join(" "))
}

fn is_met(condition: &str, library: Library) -> bool {
    let is_listed = |names: &str| names.split(", ").any(|name| name == library.name());
    match condition.split_once(' ') {
        Some(("with", key)) => setting(key, library).is_some(),
        Some(("without", key)) => setting(key, library).is_none(),
        Some(("not", names)) => !is_listed(names),
        _ => is_listed(condition),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::infos;

    #[test]
    fn columns_are_in_the_order_of_libraries() {
        assert_eq!(SETTINGS.lines().next().unwrap(), Library::ALL.map(Library::name).join("\t"));
        assert!(SETTINGS.lines().all(|row| row.split('\t').count() == Library::ALL.len()));
    }

    #[test]
    fn sentences_fit_the_library() {
        let templates =
            ["Lower {max.poll.records}.", "Raise {fetch.max.wait.ms}.", "[KafkaJS, Sarama] Wait.", "[not Java] Stop."];
        let advice = Advice(templates.map(str::to_owned).into());
        assert_eq!(advice.text(Library::Java), "Lower max.poll.records. Raise fetch.max.wait.ms.");
        assert_eq!(advice.text(Library::Librdkafka), "Raise fetch.wait.max.ms. Stop.");
        assert_eq!(advice.text(Library::KafkaJs), "Raise maxWaitTimeInMs. Wait. Stop.");
    }

    #[test]
    fn steps_fit_the_situation() {
        let templates = ["A.", "[unless full] B.", "[if full] [Java] C.", "[despite a cause] D."];
        let advice = Advice(templates.map(str::to_owned).into());
        let text = |has_cause, is_full| advice.fitted(has_cause, &|_| is_full).text(Library::Java);
        assert_eq!(text(false, Some(true)), "C. A. D.");
        assert_eq!(text(false, Some(false)), "A. B. D.");
        assert_eq!(text(false, None), "A. B. C. D.");
        assert_eq!(text(true, Some(true)), "D.");
        assert_eq!(advice.fitted(false, &|_| Some(true)).text(Library::Sarama), "A. D.");
    }

    #[test]
    fn a_fix_needs_its_situation_to_be_shown() {
        let advice = Advice(["[if full] Fix: A.", "[if full] Check: B."].map(str::to_owned).into());
        let text = |is_full| advice.fitted(false, &|_| is_full).text(Library::Java);
        assert_eq!([text(Some(true)), text(None), text(Some(false))], ["Fix: A. Check: B.", "Check: B.", ""]);
    }

    /// The expected settings are those that the source of each library reads for the purpose.
    #[test]
    fn remedies_name_what_works_in_the_library() {
        for (name, library, expected, wrong) in [
            ("skipped-records", Library::FranzGo, "set ConsumeStartOffset to", "ConsumeResetOffset"),
            ("skipped-records", Library::Java, "set auto.offset.reset to", ":start"),
            ("offset-out-of-range", Library::FranzGo, "ConsumeResetOffset", "offsets.retention.minutes"),
            ("sasl-mismatch", Library::Sarama, "Net.SASL.Enable", "Net.TLS"),
            ("commit-rejected", Library::FranzGo, "Commit more often", "PollRecords"),
            ("slow-rebalance", Library::Sarama, "Rebalance.Timeout in all members", "poll"),
            ("slow-rebalance", Library::Librdkafka, "can't be below session.timeout.ms", "max.poll.records"),
            ("unknown-topic", Library::FranzGo, "Producers need it too", "allow.auto"),
            ("uncompressed-text", Library::KafkaPython, "package zstandard", "GZIP"),
            ("dropped-idle-connection", Library::Sarama, "Net.KeepAlive", "connections.max"),
        ] {
            let text = infos().iter().find(|info| info.name == name).unwrap().general_advice().text(library);
            assert!(text.contains(expected) && !text.contains(wrong), "{name} for {library:?}: {text}");
        }
    }

    /// A name that isn't in the table would silently drop its sentence.
    #[test]
    fn all_remedies_have_known_settings_and_something_for_each_library() {
        let mut used = Vec::new();
        for (rule, (_, advice)) in infos().iter().flat_map(|info| info.advice.iter().map(|advice| (info.name, advice)))
        {
            let conditions = advice.0.iter().filter_map(|it| it.split_once("[with")?.1.split([' ', ']']).nth(1));
            for name in advice.settings().chain(conditions) {
                assert!(setting(name, Library::Java).is_some(), "{name} in {rule}");
                let has_row = |table: &str| table.lines().any(|row| row.split('\t').next() == Some(name));
                assert!(!name.contains(':') || has_row(SETTINGS) || has_row(CONSTRAINTS), "{name} in {rule}");
                used.push(name);
            }
            for library in Library::ALL {
                let text = advice.text(library);
                assert!(text.len() > 20 && !text.contains(['{', '[']), "{rule} for {library:?}: {text}");
            }
        }
        for row in CONSTRAINTS.lines() {
            let [key, library, _] = row.split('\t').collect::<Vec<_>>()[..] else { panic!("{row}") };
            assert!(used.contains(&key) && Library::ALL.map(Library::name).contains(&library), "{row}");
        }
    }
}
