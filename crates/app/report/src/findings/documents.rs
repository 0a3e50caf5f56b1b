//! Findings for services: code scanning, test reports, and issue trackers.

use std::fmt::Write;
use std::path::Path;

use kafkascope_document::{Block, Document, ListItem, Purpose, Span};
use kafkascope_findings::{Finding, Severity, lasting_filter};
use kafkascope_formats::escape::{self, xml};
use kafkascope_models::model::{Citation, Library};
use serde_json::{Value, json};

use crate::verdict::Results;

/// SARIF 2.1.0. Lines are message numbers, as `list` prints them.
pub(super) fn sarif(results: &Results<'_, '_>, source: &Path) -> String {
    let findings = &results.findings;
    let notification = |level: &str, text: &str| json!({ "level": level, "message": { "text": text } });
    let mut notifications = Vec::from_iter(results.inconclusive().map(|reason| notification("error", reason)));
    notifications.extend(results.caveats().iter().map(|caveat| notification("warning", caveat)));
    let invocation =
        json!({ "executionSuccessful": results.inconclusive().is_none(), "toolExecutionNotifications": notifications });
    let source = escape::uri(source);
    let rules: Vec<Value> = results
        .only
        .infos()
        .iter()
        .map(|info| {
            let advice = info.general_advice().text(Library::Java);
            json!({
                "id": info.name,
                "shortDescription": { "text": info.title },
                "fullDescription": { "text": info.why },
                "help": { "text": if advice.is_empty() { &info.why } else { &advice } },
                "helpUri": info.source,
                "defaultConfiguration": { "level": info.severity.name() },
            })
        })
        .collect();
    let location = |evidence: &Citation| {
        json!({
            "physicalLocation": {
                "artifactLocation": { "uri": source },
                "region": { "startLine": evidence.message },
            },
            "logicalLocations": [{
                "name": format!("message {}", evidence.message),
                "fullyQualifiedName": evidence.field.as_ref().map_or("", |field| &*field.path),
            }],
        })
    };
    let whole_file = json!({ "physicalLocation": { "artifactLocation": { "uri": source } } });
    let results: Vec<Value> = findings
        .iter()
        .map(|finding| {
            let kind = finding.kind.map_or_default(|kind| format!(" {kind}"));
            let text = format!("{} {}", finding.statement(), finding.remedy());
            json!({
                "ruleId": finding.info.name,
                "level": finding.severity.name(),
                "message": { "text": escape::sarif_message(text.trim_end()) },
                "locations": [finding.evidence.first().map_or_else(|| whole_file.clone(), location)],
                "relatedLocations": finding.evidence.iter().skip(1).map(location).collect::<Vec<_>>(),
                "partialFingerprints": { "filter/v1": format!("{}{kind}", lasting_filter(&finding.filter)) },
                "properties": {
                    "caused_by": finding.caused_by,
                    "basis": finding.basis.name(),
                    "packets": finding.packets.iter().map(|packet| packet.packet).collect::<Vec<_>>(),
                },
            })
        })
        .collect();
    let driver = json!({ "name": "kafkascope", "version": env!("CARGO_PKG_VERSION"), "rules": rules });
    let log = json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{ "tool": { "driver": driver }, "invocations": [invocation], "results": results }],
    });
    format!("{log:#}\n")
}

/// A test case for each kind of finding. Warnings and errors are failures. If the capture is inconclusive, the other
/// cases are skipped.
pub(super) fn junit(results: &Results<'_, '_>) -> String {
    let findings = &results.findings;
    let skipped = results.inconclusive().map(|reason| format!("><skipped message=\"{reason}\"/></testcase>\n"));
    let infos = results.only.infos();
    let failures = |name: &str| -> Vec<&Finding> {
        let serious = findings.iter().filter(|finding| finding.severity > Severity::Note);
        serious.filter(|finding| finding.info.name == name).collect()
    };
    let failed = infos.iter().filter(|info| !failures(info.name).is_empty()).count();
    let mut text = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <testsuite name=\"kafkascope\" tests=\"{}\" failures=\"{failed}\">\n",
        infos.len()
    );
    for info in infos {
        // Writing to a string can't fail.
        let _ = write!(text, "  <testcase classname=\"{}\" name=\"{}\"", info.area.name(), info.name);
        let failures = failures(info.name);
        let Some(first) = failures.first() else {
            text.push_str(skipped.as_deref().unwrap_or("/>\n"));
            continue;
        };
        let details: Vec<String> = failures.iter().map(|finding| xml(&details(finding))).collect();
        let _ = write!(
            text,
            ">\n    <failure type=\"{}\" message=\"{}\">{}</failure>\n  </testcase>\n",
            first.severity.name(),
            xml(&first.brief()),
            details.join("\n")
        );
    }
    format!("{text}  <system-out>{}</system-out>\n</testsuite>\n", xml(&results.closing().join(". ")))
}

fn details(finding: &Finding) -> String {
    let cause = finding.caused_by.map_or_default(|cause| format!("; probably caused by {cause}"));
    format!("{} ({}; filter: {}{cause})", finding.statement(), cited(finding), finding.filter)
}

/// `messages 3, 5; packets 17`.
pub(super) fn cited(finding: &Finding) -> String {
    let packets = finding.packets.iter().map(|packet| packet.packet);
    numbered("message", finding.messages())
        .into_iter()
        .chain(numbered("packet", packets))
        .collect::<Vec<_>>()
        .join("; ")
}

/// `messages 3, 5`, unless there are none.
pub(super) fn numbered(what: &str, numbers: impl IntoIterator<Item = u64>) -> Option<String> {
    let numbers: Vec<_> = numbers.into_iter().map(|number| number.to_string()).collect();
    (!numbers.is_empty()).then(|| format!("{what}{} {}", if numbers.len() == 1 { "" } else { "s" }, numbers.join(", ")))
}

/// A list of findings, and what was examined.
pub(super) fn list(results: &Results<'_, '_>) -> Document {
    let mut document = Document::default();
    document.add(Block::List(results.findings.iter().map(list_item).collect()));
    document.add(Block::Sentences(Purpose::Closing, vec![results.closing().join(". ")]));
    document
}

fn list_item(finding: &Finding) -> ListItem {
    use Span::{Code, Literal, Strong, Text};

    let mut summary = vec![Strong(finding.severity.name().into()), Literal(" "), Code(finding.info.name.into())];
    if let Some(cause) = finding.caused_by {
        summary.extend([Literal(", probably as a result of "), Code(cause.into())]);
    }
    summary.extend([Literal(": "), Text(finding.headline.clone())]);

    let evidence = vec![Text(cited(finding)), Literal(", filter "), Code(finding.filter.clone())];
    let mut details = vec![vec![Text(finding.summary.clone())]];
    details.extend(finding.advice.iter().map(|step| vec![Text(step.clone())]));
    details.push(evidence);
    for event in &finding.precursors {
        details.push(vec![Literal("before it: "), Text(format!("{} ({})", event.summary, event.evidence))]);
    }
    ListItem { summary, details }
}
