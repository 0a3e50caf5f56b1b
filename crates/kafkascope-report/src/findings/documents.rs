//! Findings for programs and services.

use std::fmt::Write;
use std::path::Path;

use kafkascope_base::time::Time;
use kafkascope_findings::{Finding, Severity};
use kafkascope_formats::escape::{self, xml};
use kafkascope_models::model::{Citation, Library};
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::stream::Mark;
use serde_json::{Value, json};

use super::Results;

/// One object per line, in an array.
pub(super) fn json(findings: &[Finding]) -> String {
    let lines: Vec<String> = findings.iter().map(object).collect();
    format!("[{}]\n", lines.join(",\n"))
}

fn object(finding: &Finding) -> String {
    let evidence: Vec<String> =
        finding.evidence.iter().map(evidence).chain(finding.packets.iter().map(packet)).collect();
    let (info, text) = (finding.info, |text: &str| Value::from(text));
    format!(
        concat!(
            r#"{{"name":{},"severity":{},"summary":{},"remedy":{},"#,
            r#""client_id":{},"filter":{},"count":{},"evidence":[{}],"caused_by":{},"is_marked":{},"basis":{}{}{}{}{}{}}}"#
        ),
        text(info.name),
        text(finding.severity.name()),
        text(&finding.summary),
        text(&finding.remedy()),
        Value::from(finding.client.clone()),
        text(&finding.filter),
        finding.count,
        evidence.join(","),
        Value::from(finding.caused_by),
        finding.is_marked(),
        text(finding.basis.name()),
        finding.side.map(|side| format!(r#","side":"{}""#, sender(side))).unwrap_or_default(),
        finding.misfit.as_ref().map(|it| format!(r#","repairs":{}"#, it.diagnosis.json())).unwrap_or_default(),
        finding.kind.map(|kind| format!(r#","kind":{}"#, text(kind))).unwrap_or_default(),
        if let count @ 2.. = finding.cases.len() { format!(r#","instances":{count}"#) } else { String::new() },
        precursors(finding)
    )
}

fn sender(side: Side) -> &'static str {
    if side == Side::Request { "client" } else { "broker" }
}

fn precursors(finding: &Finding) -> String {
    let all = finding.precursors.iter().map(|it| {
        let (key, number) = it.evidence.parts();
        json!({ "time": it.time.to_string(), "kind": it.kind, "summary": it.summary, key: number })
    });
    if finding.precursors.is_empty() { String::new() } else { format!(r#","preceded_by":{}"#, all.collect::<Value>()) }
}

fn evidence(evidence: &Citation) -> String {
    let mut buffer = [0; Time::TEXT_LENGTH];
    let time = evidence.time.write_rfc3339(&mut buffer);
    let field = evidence.field.as_ref().map(|field| {
        let path = Value::from(&*field.path);
        format!(r#","path":{path},"offset":{},"length":{}"#, field.offset, field.length)
    });
    format!(r#"{{"message":{},"time":"{time}"{}}}"#, evidence.message, field.unwrap_or_default())
}

fn packet(packet: &Mark) -> String {
    format!(r#"{{"packet":{},"time":"{}"}}"#, packet.packet, packet.time.write_rfc3339(&mut [0; Time::TEXT_LENGTH]))
}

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
            json!({
                "id": info.name,
                "shortDescription": { "text": info.title },
                "fullDescription": { "text": info.why },
                "help": { "text": info.general_advice().text(Library::Java) },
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
            let kind = finding.kind.map(|kind| format!(" {kind}")).unwrap_or_default();
            json!({
                "ruleId": finding.info.name,
                "level": finding.severity.name(),
                "message": { "text": escape::sarif_message(&format!("{}. {}", finding.summary, finding.remedy())) },
                "locations": [finding.evidence.first().map_or_else(|| whole_file.clone(), location)],
                "relatedLocations": finding.evidence.iter().skip(1).map(location).collect::<Vec<_>>(),
                "partialFingerprints": { "filter/v1": format!("{}{kind}", finding.filter) },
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
            xml(&first.summary),
            details.join("\n")
        );
    }
    format!("{text}  <system-out>{}</system-out>\n</testsuite>\n", xml(&results.closing().join(". ")))
}

fn details(finding: &Finding) -> String {
    let cause = finding.caused_by.map(|cause| format!("; probably caused by {cause}")).unwrap_or_default();
    format!("{} ({}; filter: {}{cause})", finding.summary, cited(finding), finding.filter)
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
pub(super) fn markdown(findings: &[Finding], closing: &[String]) -> String {
    let mut text = String::new();
    for finding in findings {
        let cause = finding.caused_by.map(|cause| format!(", probably as a result of `{cause}`")).unwrap_or_default();
        let _ = writeln!(
            text,
            "- **{}** `{}`{cause}: {}  \n  {}",
            finding.severity.name(),
            finding.info.name,
            escape::markdown(&finding.summary),
            escape::markdown(&finding.remedy()),
        );
        let _ = writeln!(text, "  <br>{}, filter {}", cited(finding), escape::markdown_code(&finding.filter));
        for it in &finding.precursors {
            let _ =
                writeln!(text, "  <br>before it: {}", escape::markdown(&format!("{} ({})", it.summary, it.evidence)));
        }
    }
    format!("{text}{}{}.\n", if text.is_empty() { "" } else { "\n" }, escape::markdown(&closing.join(". ")))
}
