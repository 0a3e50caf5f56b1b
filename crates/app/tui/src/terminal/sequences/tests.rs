use super::*;

/// Describes the events of some input, after which the terminal is silent. Splitting the input must not change them.
fn decoded(input: impl AsRef<[u8]>) -> String {
    let [whole, bytewise] = [usize::MAX, 1].map(|size| {
        let mut decoder = Decoder::default();
        let mut events: Vec<_> = input.as_ref().chunks(size).flat_map(|chunk| decoder.decode(chunk)).collect();
        if decoder.timeout().is_some() {
            events.extend(decoder.expire());
        }
        assert_eq!(decoder.decode(b"q"), [key(KeyCode::Char('q'), KeyModifiers::NONE)]);
        assert_eq!(decoder.timeout(), None);
        events
    });
    assert_eq!(whole, bytewise);
    described(whole)
}

fn described(events: Vec<Incoming>) -> String {
    let describe = |event| match event {
        Incoming::Key(key) => key.to_string(),
        Incoming::Mouse(mouse) => format!("{:?}@{},{}", mouse.kind, mouse.column, mouse.row),
        other => format!("{other:?}"),
    };
    events.into_iter().map(describe).collect::<Vec<_>>().join(" ")
}

#[test]
fn decodes_keys() {
    for (input, expected) in [
        ("aZä€🦀 \r\t\x7f", "a Z ä € 🦀 space enter tab backspace"),
        ("\0\x01\x08\n\x1a\x1c\x1f", "ctrl-space ctrl-a ctrl-h ctrl-j ctrl-z ctrl-4 ctrl-7"),
        ("\x1bx\x1bä\x1b\x18\x1b]x\x1b\x1b", "alt-x alt-ä ctrl-alt-x alt-] x esc esc"),
        ("\x1b[A\x1bOB\x1b[1;5C\x1b[1;2D\x1b[Z", "up down ctrl-right shift-left shift-tab"),
        ("\x1b[H\x1bOF\x1b[1~\x1b[8~\x1b[1;5H", "home end home end ctrl-home"),
        ("\x1b[2~\x1b[3;3~\x1b[5~\x1b[6~", "insert alt-delete pageup pagedown"),
        ("\x1bOP\x1bOR\x1bO2S\x1b[[E\x1b[17~\x1b[24~", "f1 f3 shift-f4 f5 f6 f12"),
        ("\x1b[64;7u\x1b[27u\x1b[27;5;13~\x1b[57414u\x1b[57419u", "ctrl-alt-@ esc ctrl-enter enter up"),
        // kUP, kDN, kDC, kUP5 and kHOM5 in the terminfo of rxvt-unicode.
        ("\x1b[a\x1b[b\x1b[3$\x1bOa\x1b[7^", "shift-up shift-down shift-delete ctrl-up ctrl-home"),
        ("\x1b\x1b[D\x1b\x1bOC\x1b\x1b\x1b[A", "alt-left alt-right esc alt-up"),
        ("\x1b\x1bj\x1b\x1b[<0;1;1M\x1b\x1b[99~", "esc alt-j esc Down(Left)@0,0 esc"),
    ] {
        assert_eq!(decoded(input), expected);
    }
}

#[test]
fn only_the_linux_console_means_shift_tab_by_esc_tab() {
    for (terminal, expected) in [("linux", "shift-tab"), ("screen.linux", "shift-tab"), ("xterm", "alt-tab")] {
        assert_eq!(described(Decoder::for_terminal(terminal).decode(b"\x1b\t")), expected);
    }
}

#[test]
fn esc_waits_for_a_split_sequence_but_is_answered_in_time() {
    let mut decoder = Decoder::default();
    decoder.decode(&[ESC]);
    assert!((17..50).contains(&decoder.timeout().unwrap().as_millis()));
}

#[test]
fn what_follows_esc_in_a_later_read() {
    for (rest, pauses, expected) in [
        ("[A", 1, "esc up"),
        ("[<32;7;4Mj", 1, "esc Drag(Left)@6,3 j"),
        ("[", 1, "esc ["),
        ("Ok", 1, "esc O k"),
        ("[A", 0, "up"),
        ("\x1b[A", 0, "esc up"),
        ("[A", 2, "esc [ A"),
    ] {
        let mut decoder = Decoder::default();
        let mut events = decoder.decode(&[ESC]);
        for _ in 0..pauses {
            assert!(decoder.timeout().is_some());
            events.extend(decoder.expire());
        }
        events.extend(decoder.decode(rest.as_bytes()));
        assert_eq!(described(events), expected);
    }
}

#[test]
fn decodes_the_mouse() {
    for (input, expected) in [
        ("\x1b[<0;300;2M\x1b[<32;1;1M\x1b[<2;1;1m", "Down(Left)@299,1 Drag(Left)@0,0 Up(Right)@0,0"),
        ("\x1b[<64;1;1M\x1b[<69;1;1M", "ScrollUp@0,0 ScrollDown@0,0"),
        ("\x1b[M !\"\x1b[M#!!\x1b[33;5;6M", "Down(Left)@0,1 Up(Left)@0,0 Down(Middle)@4,5"),
    ] {
        assert_eq!(decoded(input), expected);
    }
}

#[test]
fn skips_unknown_sequences_and_answers() {
    let keys = ["[E", "OE", "[99~", "[99$", "[I", "[97;1:3u", "[57441u", "[99999999999u"];
    let mice = ["[<128;1;1M", "[<35;1;1M", "[<0;0;0M", "[<0;-1;5M", "[<0M"];
    let answers = ["]11;rgb:0/0/0\x07", "]11;rgb:f/f/f\x1b\\", "[?62;4c", "[>1;2c", "[?997;1n", "[?1;2$y", "[1;2R"];
    for sequence in [&keys[..], &mice, &answers].concat() {
        assert_eq!(decoded(format!("a\x1b{sequence}b")), "a b", "{sequence:?}");
    }
    assert_eq!(decoded(b"a\xffb\xe2\x82c"), "a b c");
}

#[test]
fn incomplete_sequences_end() {
    for start in ["\x1b[1;", "\x1b[<0;1", "\x1b[?", "\x1b[M ", "\x1b[["] {
        assert_eq!(decoded(start), "");
        assert_eq!(decoded(format!("{start}\x1b[A")), "up");
    }
    assert_eq!(decoded("\x1b["), "alt-[");
    assert_eq!(decoded("\x1b]11;rgb\x03"), "ctrl-c");
}

#[test]
fn pasted_text_is_no_keys() {
    assert_eq!(decoded("\x1b[200~q\rä\x1b[A\x1b[201~j"), r#"Paste("q\rä\u{1b}[A") j"#);
    assert_eq!(decoded("\x1b[200~no end"), r#"Paste("no end")"#);
    let mut decoder = Decoder::default();
    decoder.decode(PASTE_START);
    assert_eq!(decoder.decode(&[CTRL_C]), []);
    assert_eq!(decoder.timeout(), None);
}

#[test]
fn keys_work_after_random_bytes() {
    let mut random = fastrand::Rng::with_seed(1);
    let alphabet = b"\x1b\x1b\x1b[[[]O<?;;:0129Mmu~A$\\\x07\0\xc3\xa4\xff";
    for _ in 0..5000 {
        decoded([(); 16].map(|()| *random.choice(alphabet).unwrap()));
    }
}
