//! Fits remedies to the client's library.
//!
//! A remedy is a template. `{linger.ms}` is a setting of the client by its name in Java; `settings.tsv` has the names in
//! the other libraries. If one setting of Java serves several purposes, a key names the one that is meant:
//! `{auto.offset.reset:start}`. Without a row of its own, it has the names of the setting. Rows with `yes` are
//! mechanisms that have no setting.
//!
//! A sentence is left out if the library has no such setting, or if it starts with a condition that isn't met:
//! `[with linger.ms]`, `[without linger.ms]`, `[Java, kafka-python]` or `[not KafkaJS]`. It is followed by what
//! `constraints.tsv` has for its keys: what else the library needs for the change to work.

use crate::model::Library;

/// Checked against kafka-clients 4.1, librdkafka 2.15, kafka-python 3.0, KafkaJS 2.2, Sarama 1.62 and franz-go 1.22.
const SETTINGS: &str = include_str!("settings.tsv");
/// Key, library and sentence.
const CONSTRAINTS: &str = include_str!("constraints.tsv");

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
pub fn settings(template: &str) -> impl Iterator<Item = &str> {
    template.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0))
}

pub fn remedy(template: &str, library: Library) -> String {
    let sentences = template.trim_end_matches('.').split(". ").filter_map(|text| sentence(text, library));
    format!("{}.", sentences.collect::<Vec<_>>().join(". "))
}

fn sentence(template: &str, library: Library) -> Option<String> {
    let template = match template.strip_prefix('[').and_then(|rest| rest.split_once("] ")) {
        Some((condition, rest)) => is_met(condition, library).then_some(rest)?,
        None => template,
    };
    settings(template).try_fold(template.to_owned(), |text, key| {
        let mut text = text.replace(&format!("{{{key}}}"), setting(key, library)?);
        let start = format!("{key}\t{}\t", library.name());
        text.extend(CONSTRAINTS.lines().filter_map(|row| row.strip_prefix(&start)).flat_map(|it| [". ", it]));
        Some(text)
    })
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
    use crate::findings::infos;

    #[test]
    fn columns_are_in_the_order_of_libraries() {
        assert_eq!(SETTINGS.lines().next().unwrap(), Library::ALL.map(Library::name).join("\t"));
        assert!(SETTINGS.lines().all(|row| row.split('\t').count() == Library::ALL.len()));
    }

    #[test]
    fn sentences_fit_the_library() {
        let template = "Lower {max.poll.records}. Raise {fetch.max.wait.ms}. [KafkaJS, Sarama] Wait. [not Java] Stop.";
        assert_eq!(remedy(template, Library::Java), "Lower max.poll.records. Raise fetch.max.wait.ms.");
        assert_eq!(remedy(template, Library::Librdkafka), "Raise fetch.wait.max.ms. Stop.");
        assert_eq!(remedy(template, Library::KafkaJs), "Raise maxWaitTimeInMs. Wait. Stop.");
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
            let text = remedy(infos().into_iter().find(|info| info.name == name).unwrap().remedy, library);
            assert!(text.contains(expected) && !text.contains(wrong), "{name} for {library:?}: {text}");
        }
    }

    /// A name that isn't in the table would silently drop its sentence.
    #[test]
    fn all_remedies_have_known_settings_and_something_for_each_library() {
        let folder = kafkascope_testing::project_path("crates/kafkascope-analysis/src/findings");
        let (mut paths, mut used) = (vec![folder], Vec::new());
        while let Some(path) = paths.pop() {
            if let Ok(entries) = std::fs::read_dir(&path) {
                paths.extend(entries.map(|entry| entry.unwrap().path()));
                continue;
            }
            let source = std::fs::read_to_string(&path).unwrap();
            let is_name = |name: &&str| name.bytes().all(|byte| byte.is_ascii_lowercase() || b".:".contains(&byte));
            let conditions = ["[with ", "[without "].into_iter().flat_map(|start| source.split(start).skip(1));
            let names = settings(&source).chain(conditions.filter_map(|rest| rest.split(']').next()));
            for name in names.filter(is_name).filter(|name| without_purpose(name).contains('.')) {
                assert!(name.starts_with('.') || setting(name, Library::Java).is_some(), "{name} in {path:?}");
                let has_row = |table: &str| table.lines().any(|row| row.split('\t').next() == Some(name));
                assert!(!name.contains(':') || has_row(SETTINGS) || has_row(CONSTRAINTS), "{name} in {path:?}");
                used.push(name.to_owned());
            }
        }
        for row in CONSTRAINTS.lines() {
            let [key, library, _] = row.split('\t').collect::<Vec<_>>()[..] else { panic!("{row}") };
            assert!(used.iter().any(|name| name == key) && Library::ALL.map(Library::name).contains(&library), "{row}");
        }
        for info in infos() {
            for library in Library::ALL {
                let text = remedy(info.remedy, library);
                assert!(text.len() > 20 && !text.contains(['{', '[']), "{} for {library:?}: {text}", info.name);
            }
        }
    }
}
