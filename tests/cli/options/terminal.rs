//! The options that the terminal UI gets.

mod keys;

use clap::Arg;

use super::effects::Effect::{Hides, IsRead, KeepsResults, SeenBy, Shows};
use super::effects::{KEYS, LOGIN, REGISTRY, RUNNING, TLS, Trial, VALUES, flag, harmless_value, with};
use super::{Fixtures, commands, typed};
use crate::tui::Terminal;

/// The effect on the first screen of `open`.
fn on_screen(option: &str) -> Option<Trial> {
    Some(match option {
        "--count" => with("5", Shows(" 5 messages")),
        "--message" => with("5-6", Shows("2 of 32")),
        "--filter" => with("Produce", Shows("filter: Produce")),
        "--from" => with("+300ms", Shows("time >=")),
        "--to" => with("+300ms", Shows("time <")),
        "--follow" => flag(Shows("following")),
        "--read" => with(LOGIN, Shows("and 1 more")),
        "--tour" => flag(Shows("and 1 more")),
        "--keylog" => with(KEYS, Shows("ApiVersions")).of(TLS),
        "--topics" => with("@ids.txt", Shows("events.chat.created")).beside("-c 3 -f topic=events.*").of("@ids.pcap"),
        "--client-config" => with("@client.properties", IsRead("missing.jks")),
        "--port" => with("4711", Shows("1 message  1 connection")).of("@other-port.pcapng"),
        "--decode-as" => with("9092=none", Hides("ApiVersions")),
        "--check-checksums" => flag(Hides("ApiVersions")),
        "--max-frame" => with("10", Hides("110 messages")).of(RUNNING),
        "--decode" => with("*=hex", Shows("Produce")).beside("-f records.key=6b33"),
        "--registry" => with(REGISTRY, Shows("orders-header[0]")).beside("-f records.value.id").of(VALUES),
        "--registry-ca" => with("@wrong.pem", IsRead("certificate")).beside("--registry https://127.0.0.1:1"),
        "--schemas" => with("@schema.json", Shows("Probe")),
        "--show-secrets" => flag(Shows("SaslAuth")).beside("-f password=throwaway").of(LOGIN),
        "--max-inflate" => with("10", Hides("Produce")).beside("-f records.key=k3"),
        "--time" => with("absolute", Shows(" 18:36:51.112682 kjs")),
        "--time-zone" => with("+09:00", Shows(" 03:36:51.")).beside("--time absolute"),
        "--names" => flag(Shows("own-pc")).of("@names.pcapng"),
        "--config" => with("@wrong.toml", IsRead("surplus")),
        "--json" => flag(Shows("\"index\"")),
        "--debug" => flag(IsRead("would write over the terminal UI")),
        "--color" => flag(SeenBy(keys::removes_colors)),
        "--force" => flag(SeenBy(keys::allows_replacing_a_key_log)),
        "--quiet" => flag(SeenBy(keys::suppresses_notes)),
        "--jobs" => with("3", KeepsResults),
        _ => return None,
    })
}

pub(super) fn start(fixtures: &Fixtures, name: &str, line: &str) -> Option<Terminal> {
    let words: Vec<String> = fixtures.words(line).iter().map(|word| format!("'{word}'")).collect();
    let command =
        format!("cd '{}'; PATH='{}':$PATH kafkascope {}", fixtures.path(""), fixtures.path(""), words.join(" "));
    Terminal::start(name, (200, 50), &command)
}

/// Waits until the UI has read all of its input and applied its filter, or the program has ended.
fn settled(terminal: &Terminal) -> String {
    // Findings are only counted after that.
    let has_counts =
        |status: &str| ["finding", "note", "warning", "error", " 0 messages"].iter().any(|word| status.contains(word));
    let is_filtering = |screen: &str| screen.contains("filtering") || screen.contains("the filter yet");
    let is_settled = |screen: &str| {
        !is_filtering(screen) && screen.lines().nth(1).is_some_and(|status| has_counts(status) && !status.contains('%'))
    };
    terminal.wait("not settled", |screen| screen.contains("ENDED") || is_settled(screen))
}

fn try_on_screen(fixtures: &Fixtures, option: &Arg) {
    let name = typed(option);
    let trial = on_screen(&name).unwrap_or_else(|| panic!("say what the effect of {name} on the terminal UI is"));
    let (text, is_shown) = match trial.effect {
        Shows(text) | IsRead(text) => (text, true),
        Hides(text) => (text, false),
        SeenBy(attempt) => return attempt(&name),
        KeepsResults => {
            let line = format!("open {name} {} {}", trial.value, trial.capture);
            let Some(terminal) = start(fixtures, &format!("option{name}"), &line) else { return };
            terminal.expect(&["32 messages", "ApiVersionsRequest"]);
            return assert!(!terminal.quit().contains("has no effect"), "{line}");
        }
        _ => panic!("a screen can't show the effect of {name}"),
    };
    for (options, is_shown) in [(format!("{name} {}", trial.value), is_shown), (String::new(), !is_shown)] {
        let line = format!("open {} {options} {}", trial.beside, trial.capture);
        let Some(terminal) = start(fixtures, &format!("option{name}-{is_shown}"), &line) else { return };
        if is_shown {
            terminal.expect(&[text]);
        } else {
            let screen = settled(&terminal);
            assert!(!screen.contains(text) && !screen.contains("panicked"), "{line}:\n{screen}");
            assert!(!screen.contains("internal error"), "{line}:\n{screen}");
        }
    }
}

#[test]
fn options_of_the_terminal_ui_work_or_get_a_note() {
    let fixtures = Fixtures::new();
    let (_, options) = commands().into_iter().find(|(command, _)| command == "open").unwrap();
    // `endless` tries the options of an interface, which can't be given beside a file.
    for option in options.iter().filter(|option| option.get_help_heading() != Some("Live capture")) {
        if !option.is_hide_set() {
            try_on_screen(&fixtures, option);
            continue;
        }
        let name = typed(option);
        let line = format!("open {name} {} {}", harmless_value(&name).unwrap(), Trial::default().capture);
        let Some(terminal) = start(&fixtures, &format!("option{name}"), &line) else { return };
        terminal.expect(&["32 messages"]);
        let screen = terminal.quit();
        assert!(
            screen.contains(&format!("{name} has no effect")) || screen.contains("writes nothing to -o"),
            "{screen}"
        );
    }
}

#[test]
fn a_count_on_a_terminal_counts_the_matching_messages() {
    let capture = Trial::default().capture;
    // The response inherits its topic from the request, as on a pipe.
    let listed = crate::stdout(&["list", "-q", "-c", "2", "-f", "acks=-1", "--fields", "index", &capture[2..]]);
    let last = listed.lines().nth(1).unwrap();
    let Some(terminal) = start(&Fixtures::new(), "count-matches", &format!("-c 2 -f acks=-1 {capture}")) else {
        return;
    };
    terminal.expect(&[&format!("2 of {last} ")]);
}
