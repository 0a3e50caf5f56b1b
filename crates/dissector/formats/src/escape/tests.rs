//! Independent parsers must read back the text that was escaped.

use ::markdown::mdast::Node;

use super::*;

/// Random texts full of markup, each with what a reader should see.
fn texts() -> impl Iterator<Item = (String, String)> {
    const MARKUP: &str = "a 1 é 日 😀 ` `` * ** _ __ ~ ~~ < > <h1> <!-- --> [ ] ( ) ![ ]( [^1] | \\ & &amp; &#60; $ # ! \
                          http://x.org www.x.org WWW. a@x.org mailto: : / . \" ' , ; = + - @ ＝ % %41 ? ]]> { } \
                          \u{a0} \u{ffff} \u{fffe}";
    let mut pieces: Vec<(&str, &str)> = MARKUP.split(' ').chain([" "; 5]).map(|piece| (piece, piece)).collect();
    pieces.extend([("\n", "\\n"), ("\r", "\\r"), ("\t", "\\t"), ("\0", "\\u0000"), ("\u{202e}", "\\u202e")]);
    pieces.push(("\u{e0041}", "\\udb40\\udc41"));
    let mut random = fastrand::Rng::with_seed(7);
    (0..2000 * kafkascope_testing::thoroughness())
        .map(move |_| (0..random.usize(1..9)).map(|_| *random.choice(&pieces).unwrap()).unzip())
}

/// The text of a document, with `¦` after each cell. Fails at any other markup.
fn plain(node: &Node) -> String {
    let inner = || node.children().unwrap().iter().map(plain).collect::<String>();
    match node {
        Node::Root(_) | Node::Paragraph(_) | Node::Table(_) | Node::TableRow(_) => inner(),
        Node::TableCell(_) => inner() + "¦",
        Node::Text(text) => text.value.clone(),
        Node::Html(html) if html.value == "<!-- -->" => String::new(),
        _ => panic!("{node:?}"),
    }
}

#[test]
fn markdown_has_no_markup() {
    let mut options = ::markdown::ParseOptions::gfm();
    options.constructs.math_text = true;
    let read = |source: String| plain(&::markdown::to_mdast(&source, &options).unwrap());
    for (text, seen) in texts() {
        let escaped = markdown(&text);
        assert_eq!(read(format!("a {escaped} and {escaped}")), format!("a {seen} and {seen}"));
        assert_eq!(read(format!("| a | b |\n| - | - |\n| {escaped} | c |")), format!("a¦b¦{seen}¦c¦"));
    }
    assert_eq!(markdown("NOT_LEADER_OR_FOLLOWER at 10.0.0.7:9092"), "NOT_LEADER_OR_FOLLOWER at 10.0.0.7:9092");
}

#[test]
fn code_spans_contain_all_text() {
    for (text, seen) in texts().filter(|(text, _)| !text.trim().is_empty()) {
        let source = format!("a {} b", markdown_code(&text));
        let html = ::markdown::to_html_with_options(&source, &::markdown::Options::gfm()).unwrap();
        let seen = seen.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;");
        assert_eq!(html, format!("<p>a <code>{seen}</code> b</p>"));
    }
}

#[test]
fn xml_is_well_formed() {
    for (text, seen) in texts() {
        let source = format!("<a b=\"{0}\">{0}</a>", xml(&text));
        let document = roxmltree::Document::parse(&source).unwrap();
        let seen = seen.replace('\u{fffe}', "\\ufffe").replace('\u{ffff}', "\\uffff");
        let element = document.root_element();
        assert_eq!((element.attribute("b"), element.text()), (Some(&*seen), Some(&*seen)));
    }
}

#[test]
fn csv_has_one_field_and_no_formula() {
    let formula = regex::Regex::new(r"^\s*[-=+@＝]").unwrap();
    let harmless = regex::Regex::new(r"^-([0-9]+\.?[0-9]*)?$").unwrap();
    for (text, seen) in texts() {
        let mut line = Vec::new();
        csv(&mut line, &text);
        // The texts have no letters that could follow a backslash in this way.
        let seen = seen.replace("\\n", "\n").replace("\\r", "\r");
        let expected = if formula.is_match(&seen) && !harmless.is_match(&seen) { format!("'{seen}") } else { seen };
        for delimiter in *b",;\t" {
            let reader = ::csv::ReaderBuilder::new().has_headers(false).delimiter(delimiter).from_reader(&*line);
            let rows: Vec<_> = reader.into_records().map(Result::unwrap).collect();
            assert_eq!(rows, [vec![&*expected]]);
        }
    }
}

#[test]
fn csv_doubles_quotes_at_any_position() {
    let mut random = fastrand::Rng::with_seed(1);
    for length in 0..200 {
        for alphabet in [&['"', 'a', 'é'][..], &['"']] {
            let text: String = (0..length).map(|_| *random.choice(alphabet).unwrap()).chain([',']).collect();
            let mut line = Vec::new();
            csv(&mut line, &text);
            assert_eq!(String::from_utf8(line).unwrap(), format!("\"{}\"", text.replace('"', "\"\"")));
        }
    }
}

#[test]
fn spreadsheet_cells_are_no_formulas() {
    for (text, expected) in [
        ("=1+1", "'=1+1"),
        (" @SUM(A1)", "' @SUM(A1)"),
        (r#""=1+1""#, r#""""=1+1""""#),
        ("a\t=1\n=2", r"a\t=1\n=2"),
        ("-1", "-1"),
        ("-", "-"),
        (r#"{"a": 1, "b": 2}"#, r#"{"a": 1, "b": 2}"#),
    ] {
        assert_eq!(super::spreadsheet_cell(text), expected);
    }
}

#[test]
fn negative_numbers_are_no_formulas() {
    for number in ["-1", "-0.50", "-1.5e-7", "-12345678901234567890123"] {
        assert_eq!(without_formula(number), number);
    }
    for formula in ["-1+1", "-1-A1", "-inf", "-e1", "--1", "-1e", "+1", "-1,2"] {
        assert_eq!(without_formula(formula), format!("'{formula}"));
    }
}

#[test]
#[cfg(unix)]
fn uris_consist_of_the_path() {
    for (text, _) in texts() {
        let source = uri(Path::new(&text));
        let parsed = fluent_uri::UriRef::parse(&*source).unwrap();
        assert_eq!(parsed.path().as_str(), source);
        assert_eq!(Path::new(&*parsed.path().decode().to_string().unwrap()), Path::new(&text));
    }
}

#[test]
fn sarif_messages_have_no_links_or_placeholders() {
    assert_eq!(sarif_message("orders[0] of {0}"), "orders[0] of {{0}}");
    assert_eq!(sarif_message(r"\[a](http://x)"), r"\\\[a\](http://x)");
}
