use super::{check_host, filter};

#[test]
fn excludes_the_port_of_sshd() {
    for connection in ["10.0.0.1 50000 10.0.0.2 2222", "fe80::1%eth0 50000 fe80::2%3 2222"] {
        assert_eq!(filter::exclusion(connection).unwrap(), "not tcp port 2222");
    }
    for connection in ["", "UNKNOWN 65535 UNKNOWN 65535", "::1 1 ::1", "::1 1 ::1 22)", "::1 1 ::1 22 or tcp"] {
        assert_eq!(filter::exclusion(connection), None, "{connection}");
    }
}

#[test]
fn filter_stays_inside_its_parentheses() {
    assert_eq!(filter::both("not x", "a or b"), "not x and (a or b)");
    assert_eq!(filter::both("not x", " "), "not x");
    for text in ["", "tcp", "(a or (b)) and (c)"] {
        assert_eq!(filter::check(text), Ok(()));
    }
    for text in ["tcp) or (tcp", "(tcp", "tcp)"] {
        assert_eq!(filter::check(text), Err(format!("invalid filter \"{text}\": unbalanced parentheses")));
    }
}

#[test]
fn hosts_are_neither_options_nor_commands() {
    for host in ["broker-7", "a.b@c.d@kafka_1.example", "fe80::1%eth0", "ssh://me@[::1]:2222"] {
        assert_eq!(check_host(host), Ok(()));
    }
    for host in ["", "-v", "me@-v", "ssh://-v", "a b", "a;b", "$(a)", "`a`", "a\nb", "a'b", "a|b", "a\\"] {
        assert!(check_host(host).is_err(), "{host}");
    }
}

#[cfg(unix)]
#[test]
fn sh_reads_quoted_words_unchanged() {
    use std::io::Write;
    use std::process::{Command, Stdio};

    let mut characters: Vec<char> = "''\"\\ \t\n\r$`(){}[]<>|&;*?!#~=%^:,-/aZ0é\u{1}\u{81}".chars().collect();
    if cfg!(target_os = "macos") {
        // Its `sh` is bash 3.2, which uses this character as an internal escape.
        characters.retain(|character| *character != '\u{1}');
    }
    let mut random = fastrand::Rng::with_seed(45);
    let word = |_| (0..random.usize(..7)).map(|_| characters[random.usize(..characters.len())]).collect::<String>();
    let words: Vec<String> = (0..3000).map(word).collect();
    let quoted: Vec<String> = words.iter().map(|word| super::quoted(word)).collect();
    // A word that escapes may be a redirection.
    let folder = tempfile::tempdir().unwrap();
    let mut sh = Command::new("sh").current_dir(&folder).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    writeln!(sh.stdin.take().unwrap(), "printf '%s\\000' {}", quoted.join(" ")).unwrap();
    let output = String::from_utf8(sh.wait_with_output().unwrap().stdout).unwrap();
    assert_eq!(output.split_terminator('\0').collect::<Vec<_>>(), words);
}
