use std::fmt::Write as _;
use std::fs;

use super::action::Action;
use super::*;

fn parse(text: &str) -> Result<Config, String> {
    Settings::parse(Path::new("config.toml"), text).map(|all| all.config).map_err(|error| error.to_string())
}

#[test]
fn missing_settings_have_defaults() {
    for text in ["", "# nothing\n", "[keys]\n[screen]\n"] {
        let config = parse(text).unwrap();
        assert_eq!(config.keymap().keys_of(Action::Quit), ["q"]);
        assert_eq!((config.background, config.depth, config.arrangement), (None, None, None));
        assert_eq!((config.time, config.hex_width), (TimeFormat::Relative, HexWidth::Auto));
        assert_eq!((config.detail, config.mouse), (false, true));
        assert_eq!(config.columns, Config::default().columns);
    }
}

#[test]
fn parses_all_settings() {
    let config = parse(
        r#"
        [keys]
        quit = "x"
        down = ["n", "ctrl-n"]
        search-next = "g n"
        suspend = []

        [screen]
        theme = "light"
        colors = "256"
        time = "delta"
        layout = "stacked"
        hex-width = 32
        decimal = true
        detail = true
        mouse = false
        columns = ["number", "api", "latency"]
        "#,
    )
    .unwrap();
    assert_eq!(config.keymap().keys_of(Action::Quit), ["x"]);
    assert_eq!(config.keymap().keys_of(Action::Move(super::action::Motion::Down)), ["n", "ctrl-n"]);
    assert_eq!(config.keymap().keys_of(Action::SearchNext), ["gn"]);
    assert_eq!(config.keymap().keys_of(Action::Suspend), [""; 0]);
    assert_eq!(config.background, Some(Background::Light));
    assert_eq!(config.depth, Some(ColorDepth::Palette));
    assert_eq!(config.time, TimeFormat::Delta);
    assert_eq!(config.arrangement, Some(Arrangement::Stacked));
    assert_eq!(config.hex_width, HexWidth::Fixed(32));
    assert_eq!((config.decimal, config.detail, config.mouse), (true, true, false));
    assert_eq!(config.columns, vec![Column::Number, Column::Api, Column::Latency]);
    // With and without quotes.
    assert_eq!(parse("[screen]\ncolors = true\nhex-width = \"8\"").unwrap().depth, Some(ColorDepth::True));
    assert_eq!(parse("[screen]\ncolours = true").unwrap().depth, Some(ColorDepth::True));
}

#[test]
fn errors_have_line_and_suggestion() {
    for (text, expected) in [
        ("[screen]\nthem = \"dark\"", "config.toml:2: unknown setting \"them\"; did you mean theme?"),
        ("\n[sreen]\n", "config.toml:2: unknown section \"sreen\"; did you mean screen?"),
        ("screen = 1", "config.toml:1: screen is a section; write [screen]"),
        (
            "[screen]\n\n\ntheme = \"blue\"",
            "config.toml:4: invalid value for theme; valid are \"auto\", \"dark\", \"light\"",
        ),
        ("[screen]\nmouse = 1", "config.toml:2: invalid value for mouse; valid are \"true\", \"false\""),
        (
            "[screen]\ntime = [1]",
            "config.toml:2: invalid value for time; valid are \"relative\", \"delta\", \"absolute\"",
        ),
        (
            "[screen]\ncolumns = [\n  \"api\",\n  \"tme\",\n]",
            "config.toml:4: unknown column \"tme\"; did you mean time?",
        ),
        ("[screen]\ncolumns = \"api\"", "config.toml:2: columns must be a list of strings: [\"…\", \"…\"]"),
        ("[keys]\nquitt = \"x\"", "config.toml:2: unknown action \"quitt\"; did you mean quit?"),
        (
            "[keys]\nquit = \"hyper-x\"",
            "config.toml:2: invalid key \"hyper-x\" for quit; valid are \"x\", \"X\", \"ctrl-x\", \"f5\", \"g g\" and \
             so on",
        ),
        (
            "[keys]\nzoom = \"z\"\nquit = \"j\"",
            "config.toml:3: \"j\" is bound to both down and quit; bind one of them to another key",
        ),
        (
            "[keys]\nquit = \"g\"",
            "config.toml:2: \"g\" (quit) is the start of \"gg\" (first); bind one of them to another key",
        ),
        ("[keys]\nquit = []\ncancel = []", "config.toml:3: no key is left to quit with; bind quit or cancel"),
        ("[keys]\nquit = 1", "config.toml:2: quit must be a list of strings: [\"…\", \"…\"]"),
    ] {
        assert_eq!(parse(text).map(|_| ()).unwrap_err(), expected, "{text}");
    }
    // ctrl-c quits when there is nothing to stop.
    assert!(parse("[keys]\nquit = []").is_ok() && parse("[keys]\ncancel = []").is_ok());
    let broken = parse("[screen]\ntheme = dark\n").map(|_| ()).unwrap_err();
    assert!(broken.starts_with("config.toml:2: "), "{broken}");
    let twice = parse("[screen]\nmouse = true\nmouse = true\n").map(|_| ()).unwrap_err();
    assert!(twice.starts_with("config.toml:3: "), "{twice}");
}

#[cfg(not(windows))]
#[test]
fn default_path_follows_xdg() {
    let path = |set: &'static [(&'static str, &'static str)]| {
        default_path(move |name| set.iter().find(|(key, _)| *key == name).map(|(_, value)| OsString::from(value)))
    };
    let file = |path: &str| Some(PathBuf::from(path));
    assert_eq!(path(&[("HOME", "/home/me")]), file("/home/me/.config/kafkascope/config.toml"));
    assert_eq!(path(&[("HOME", "/home/me"), ("XDG_CONFIG_HOME", "/x")]), file("/x/kafkascope/config.toml"));
    assert_eq!(path(&[("HOME", "/home/me"), ("XDG_CONFIG_HOME", "x")]), path(&[("HOME", "/home/me")]));
    assert_eq!(path(&[]), None);
}

#[test]
fn only_default_file_may_be_missing() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("kafkascope").join("config.toml");
    let home = folder.path().as_os_str().to_owned();
    let variable = |name: &str| matches!(name, "XDG_CONFIG_HOME" | "APPDATA").then(|| home.clone());
    assert!(Settings::load(None, variable).is_ok());
    let error = Settings::load(Some(&file), variable).unwrap_err().to_string();
    assert!(error.starts_with("cannot read the configuration ") && error.ends_with("config.toml"), "{error}");
    fs::create_dir(file.parent().unwrap()).unwrap();
    fs::write(&file, "[screen]\nmouse = false\n").unwrap();
    assert!(!Settings::load(None, variable).unwrap().config.mouse);
    assert!(!Settings::load(Some(&file), |_| None).unwrap().config.mouse);
    assert!(Settings::load(Some(Path::new("")), |_| None).unwrap().config.mouse, "an empty name means the default");
}

#[test]
fn documentation_has_all_settings() {
    let path = kafkascope_testing::project_path("docs/reference/commands.md");
    let text = fs::read_to_string(path).unwrap();
    let (_, rest) = text.split_once("```toml\n").unwrap();
    let (example, _) = rest.split_once("```").unwrap();
    parse(example).unwrap();
    for setting in SCREEN {
        assert!(example.contains(&format!("\n{setting} = ")), "{setting}");
    }
    for (_, column, _) in Column::ALL {
        assert!(example.contains(&format!("\"{column}\"")), "{column}");
    }
}

/// The table of keys ends the page.
#[test]
fn documentation_has_all_keys() {
    const HEADER: &str = "| keys | name | effect |\n| --- | --- | --- |\n";
    let path = kafkascope_testing::project_path("docs/reference/keys.md");
    let page = fs::read_to_string(&path).unwrap();
    let (text, _) = page.split_once(HEADER).unwrap();

    let mut table = HEADER.to_owned();
    for (topic, entries) in action::TOPICS {
        writeln!(table, "| **{topic}** |").unwrap();
        for entry in entries {
            // A bar would end the cell, even in code.
            let keys: Vec<String> = entry.keys.iter().map(|key| format!("`{}`", key.replace('|', "\\|"))).collect();
            writeln!(table, "| {} | {} | {} |", keys.join(", "), entry.name, entry.help).unwrap();
        }
    }
    kafkascope_testing::assert_file(&path, &format!("{text}{table}"));
}
