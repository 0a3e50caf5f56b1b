//! Every rule has a complete page.

use std::fs;

use kafkascope_testing::project_path;

use crate::rules::{SOURCES, Source};
use crate::{Area, Info, infos, page};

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
        assert_eq!((info.summaries[0].0, info.advice[0].0), ("", ""), "{}", info.name);
        for threshold in &info.thresholds {
            assert!(!threshold.reason.is_empty(), "{}: the threshold {} has no reason", info.name, threshold.name);
        }
        for (_, summary) in &info.summaries {
            assert!(!is_hedged(summary), "{}: an inference needs a section of its own: {summary}", info.name);
        }
        for it in &info.inferences {
            assert!(is_hedged(&it.claim) && !is_hedged(&it.from), "{}: {it:?}", info.name);
            assert!(!it.from.is_empty() && !it.unless.is_empty(), "{}: {it:?}", info.name);
        }
        let inferences = info.inferences.iter().flat_map(|it| [&it.claim, &it.from]);
        for template in info.summaries.iter().map(|it| &it.1).chain(inferences) {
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

#[test]
fn causes_exist_and_have_no_cycles() {
    // A broker that is waited for doesn't wait itself.
    let is_other_broker = |cause: &crate::info::PossibleCause| cause.link == crate::info::Link::Awaited;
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

#[test]
fn the_manual_links_to_all_areas() {
    let manual = fs::read_to_string(project_path("docs/findings.md")).unwrap();
    for info in infos() {
        let area = info.area.name();
        assert!(manual.contains(&format!("[{area}](../{RULES}/{area})")), "{area}");
    }
}
