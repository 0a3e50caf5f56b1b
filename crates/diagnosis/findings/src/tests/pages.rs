//! Every rule has a complete page.

use std::fmt::Write;
use std::fs;

use kafkascope_models::model::Library;
use kafkascope_testing::{assert_file, project_path};

use crate::rules::{SOURCES, Source};
use crate::{Advice, Area, Info, infos, page, situations};

const RULES: &str = "crates/diagnosis/findings/src/rules";

/// Without the extension.
fn path(info: &Info) -> String {
    format!("{RULES}/{}/{}", info.area.name(), info.name.replace('-', "_"))
}

fn checks_of_the_protocol() -> String {
    let folders = ["crates/diagnosis/models/src/model/violations", "crates/core/protocol/src/dissect/validate"];
    let files = folders.into_iter().flat_map(|folder| fs::read_dir(project_path(folder))).flatten();
    files.filter_map(|file| fs::read_to_string(file.ok()?.path()).ok()).collect()
}

fn is_hedged(template: &str) -> bool {
    let mut words = template.split(|it: char| !it.is_alphabetic() && it != '_');
    words.any(|word| ["probably", "may", "might", "perhaps", "likely", "suggests", "seems"].contains(&word))
}

#[test]
fn pages_are_complete() {
    for Source { area, page: text, .. } in SOURCES {
        let (info, ignored) = page::parse(text, *area);
        assert!(ignored.is_empty() && text.contains("- Severity: "), "{}: {ignored:?}", info.name);
        assert!(!info.why.is_empty() && info.source.starts_with("https://"), "{}", info.name);
        assert_eq!(info.summaries[0].0, "", "{}", info.name);
        // The rules for any error code only have advice for particular ones.
        let is_for_any_error = ["repeated-errors", "rejected-request"].contains(&info.name);
        assert_eq!(info.general_advice().0.is_empty(), is_for_any_error, "{}", info.name);
        for threshold in &info.thresholds {
            assert!(!threshold.reason.is_empty(), "{}: the threshold {} has no reason", info.name, threshold.name);
        }
        let observed = || info.summaries.iter().flat_map(|(_, it)| it.evidence.iter().chain([&it.headline]));
        for template in observed() {
            assert!(!is_hedged(template), "{}: an inference needs a section of its own: {template}", info.name);
        }
        for it in &info.inferences {
            assert!(is_hedged(&it.claim) && !is_hedged(&it.from), "{}: {it:?}", info.name);
            assert!(!it.from.is_empty() && !it.unless.is_empty(), "{}: {it:?}", info.name);
        }
        let inferences = info.inferences.iter().flat_map(|it| [&it.claim, &it.from]);
        for template in observed().chain(inferences) {
            let count = |character| template.matches(character).count();
            assert_eq!([count('['), count('{')], [count(']'), count('}')], "{template}");
        }
        let source = fs::read_to_string(project_path(&format!("{}.rs", path(&info)))).unwrap_or_default();
        let parts = fs::read_dir(project_path(&path(&info))).into_iter().flatten();
        let source =
            parts.filter_map(|part| fs::read_to_string(part.unwrap().path()).ok()).fold(source, |all, it| all + &it);
        let source = source + &if info.area == Area::Protocol { checks_of_the_protocol() } else { String::new() };
        let source = source.replace(char::is_whitespace, "");
        let variants = info.summaries.iter().map(|it| it.0).chain(info.advice.iter().map(|it| it.0));
        let variants = variants.chain(info.inferences.iter().map(|it| it.name));
        // The others are names of errors.
        for variant in variants.flat_map(|names| names.split(", ")).filter(|it| it.starts_with(char::is_lowercase)) {
            let forms = [format!("\"{variant}\""), format!("fills(\"Summary:{variant}")];
            assert!(
                forms.iter().any(|form| source.contains(&form.replace(' ', ""))),
                "{} never chooses {variant}",
                info.name
            );
        }
    }
}

fn all_rules() -> String {
    let areas = fs::read_dir(project_path(RULES)).unwrap().flat_map(|area| fs::read_dir(area.unwrap().path()));
    let files = areas.flatten().map(|file| file.unwrap().path()).filter(|file| file.extension() == Some("rs".as_ref()));
    files.map(|file| fs::read_to_string(file).unwrap()).collect()
}

/// A misspelled situation would never be decided, so its step would always stay.
#[test]
fn each_situation_is_decided_somewhere() {
    let rules = all_rules().replace(char::is_whitespace, "");
    for info in infos() {
        for name in info.situations().filter(|name| !situations::is_common(name)) {
            let call = format!("situation(\"{name}\",").replace(' ', "");
            assert!(rules.contains(&call), "{}: nothing says whether {name}", info.name);
        }
    }
}

#[test]
fn advice_for_any_situation_has_at_most_three_steps() {
    let mut long = Vec::new();
    for info in infos() {
        for (variant, advice) in &info.advice {
            let is_general = |step: &&String| !step.contains("[if ") && !step.contains("[unless ");
            let general = Advice(advice.0.iter().filter(is_general).cloned().collect());
            if general.sentences(Library::Java).count() > 3 {
                long.push(format!("{} {variant}: {}", info.name, general.text(Library::Java)));
            }
        }
    }
    assert!(long.is_empty(), "{long:#?}");
}

#[test]
fn causes_exist_and_have_no_cycles() {
    use crate::info::{Link, PossibleCause};
    // A broker that is waited for doesn't wait itself, and a silent one is settled first.
    let is_other_broker = |cause: &PossibleCause| matches!(cause.link, Link::Awaited | Link::Silent);
    let mut settled = Vec::new();
    for _ in infos() {
        let is_settled = |name| {
            let mut named = infos().iter().filter(|it| it.name == name || it.area.name() == name).peekable();
            named.peek().is_some() && named.all(|it| settled.contains(&it.name))
        };
        let is_ready = |info: &&&Info| {
            !settled.contains(&info.name) && info.causes.iter().all(|it| is_settled(it.name) || is_other_broker(it))
        };
        settled.push(infos().iter().find(is_ready).unwrap_or_else(|| panic!("only {settled:?} are in order")).name);
    }
}

/// The manual has an introduction, and then a table for each area.
#[test]
fn the_manual_has_the_title_of_each_finding() {
    let file = project_path("docs/reference/findings.md");
    let mut manual = fs::read_to_string(&file).unwrap().split("\n## ").next().unwrap().to_owned();
    for of_area in infos().chunk_by(|one, other| one.area == other.area) {
        writeln!(manual, "\n## {}\n\n| finding | meaning |\n| --- | --- |", of_area[0].area.name()).unwrap();
        for info in of_area {
            writeln!(manual, "| [{}](../../{}.md) | {} |", info.name, path(info), info.title).unwrap();
        }
    }
    assert_file(&file, &manual);
}
