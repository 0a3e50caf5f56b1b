//! What can be checked of the form of a finding: a headline, sentences of evidence, and steps with labels.

const MAX_HEADLINE: usize = 80;

/// Without what stands in quotation marks, and without the topics in names of partitions such as `orders[3]`.
fn without_names(text: &str) -> String {
    fn without_topic(word: &str) -> &str {
        word.find('[').and_then(|start| word.get(start..)).unwrap_or(word)
    }
    let unquoted: String = text.replace("\\\"", "").split('"').step_by(2).collect();
    unquoted.split(' ').map(without_topic).collect::<Vec<_>>().join(" ")
}

/// Counts the amounts. A number after a noun such as "broker" is a name, and `1 min 6 s` is one amount.
fn figures(headline: &str) -> usize {
    const BEFORE_NO_AMOUNT: [&str; 10] =
        ["broker", "follower", "controller", "node", "replica", "partition", "kafka", "tls", "voter", "min"];
    let words: Vec<&str> = ["."].into_iter().chain(headline.split(' ')).collect();
    let is_amount = |word: &str| word.trim_end_matches(',').parse::<f64>().is_ok();
    words.windows(2).filter(|pair| is_amount(pair[1]) && !BEFORE_NO_AMOUNT.contains(&&*pair[0].to_lowercase())).count()
}

pub(super) fn flaw_of_headline(headline: &str) -> Option<&'static str> {
    let text = without_names(headline);
    if text.chars().count() > MAX_HEADLINE {
        return Some("the headline is too long");
    }
    if text.ends_with('.') || [": ", "; ", ". ", " ("].iter().any(|joint| text.contains(joint)) {
        return Some("the headline isn't one clause");
    }
    (figures(&text) > 1).then_some("the headline has several figures")
}

pub(super) fn flaw_of_sentence(sentence: &str) -> Option<&'static str> {
    if sentence.starts_with(char::is_lowercase) || sentence.starts_with(' ') || !sentence.ends_with('.') {
        return Some("this is no whole sentence");
    }
    without_names(sentence).contains("; ").then_some("a semicolon chains facts")
}

pub(super) fn flaw_of_step(step: &str) -> Option<&'static str> {
    (!step.starts_with("Fix: ") && !step.starts_with("Check: ")).then_some("the step has no label")
}

#[test]
fn each_kind_of_flaw_is_found() {
    let name = "a".repeat(MAX_HEADLINE + 1);
    assert_eq!(flaw_of_headline(&format!("\"{name}: 1 2\" got no response to 3 requests from broker 2")), None);
    assert_eq!(flaw_of_headline(&format!("{name}[3] has no leader")), None);
    for headline in [&*name, "It is slow: it waits", "It is slow.", "It sent 3 requests in 1.5 s"] {
        assert!(flaw_of_headline(headline).is_some(), "{headline}");
    }
    assert_eq!(flaw_of_sentence("\"a; b\" sent 3 requests."), None);
    for sentence in ["it sent 3.", "It sent 3", "It sent 3; 2 failed."] {
        assert!(flaw_of_sentence(sentence).is_some(), "{sentence}");
    }
    assert!(flaw_of_step("Raise it.").is_some() && flaw_of_step("Fix: Raise it.").is_none());
}
