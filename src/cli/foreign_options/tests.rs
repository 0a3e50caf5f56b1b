use super::table::FOREIGN_OPTIONS;
use crate::cli::args::Command;
use crate::cli::parser::parse;

/// `~` is a space inside of an argument.
fn error(line: &str) -> Option<String> {
    let words = ["kafkascope"].into_iter().chain(line.split(' ')).map(|word| word.replace('~', " ").into());
    parse(words, Command::list).err().map(|error| error.to_string())
}

#[test]
fn rewrites_lines_for_live_traffic() {
    for (typed, meant) in [
        ("-D", "live"),
        ("-i lo -C 1000 -G 60 -w a", "live -i lo --ring-size 1000M -w a"),
        ("-i lo --check --json", "check -i lo --format json"),
        ("-ni lo -Y topic=a.secrets&&partition=0", "live -i lo -f 'topic=a.secrets&&partition=0'"),
        ("-i eth0 -nn -s0 port 9092", "live -i eth0 port 9092"),
        ("-nni lo -B 4096 -C 100 -W 5 -w a", "live -i lo --buffer 4096KiB --ring-size 100M --ring-files 5 -w a"),
        ("-i lo -f tcp~port~9092 -Y error -w a -c 9", "live -i lo -w a -c 9 -f error 'tcp port 9092'"),
        ("live lo -a duration:3", "live --duration 3s lo"),
        ("-i lo -b filesize:500 -b files:3 -w a", "live -i lo --ring-size 500kB --ring-files 3 -w a"),
        ("-i lo -t port 9092", "live -i lo port 9092"),
        ("-i lo -V", "show -i lo"),
        ("live lo port 1 --records --format value", "records --format value -i lo --capture-filter 'port 1'"),
        ("stats -ni lo -a duration:3 port 1", "stats -i lo --duration 3s --capture-filter 'port 1'"),
        ("-i lo -t orders", "live -i lo --records -f topic=orders"),
        ("-b localhost:9092 -L", "proxy -- kcat -b localhost:9092 -L"),
        ("-Cb k -X sasl.password=a=b", "proxy -- kcat -Cb k -X 'sasl.password=***'"),
    ] {
        let error = error(typed).expect(typed);
        assert!(error.contains(&format!("\n  kafkascope {meant}\n")), "{typed}: {error}");
    }
}

#[test]
fn leaves_our_own_lines_alone() {
    for line in [
        "a -o ./json",
        "a -o 5",
        "a -f client_id~contains~net~Produce",
        "a -o kafka.18:49.txt",
        "a -f records.value~contains~%s",
        "a -f port~=~9092",
        "a -f host~=a.example",
        "a -f \"port~9092\"",
        "check -a a --format json",
        "live lo -B 4 -w a port 9092",
        "proxy -- kcat -o beginning -f %s",
    ] {
        assert_eq!(error(line), None, "{line}");
    }
    assert!(error("-V").unwrap().contains(env!("CARGO_PKG_VERSION")));
}

#[test]
fn every_row_leads_to_a_valid_line() {
    for foreign in FOREIGN_OPTIONS {
        for (name, value) in
            foreign.names.split(' ').flat_map(|name| foreign.values.split(' ').map(move |it| (name, it)))
        {
            let value = if value == "%" { "%k".to_owned() } else { value.replace('*', "x").replace('#', "7") };
            let leads_on = |start| error(format!("{start} {name} {value}").trim()).is_none_or(|it| it.contains("try:"));
            assert!(["-", "-i lo -w a --ring-size 1M", "-q"].into_iter().any(leads_on), "{name} {value}");
        }
    }
}

#[test]
fn random_lines_never_panic_or_repeat_a_password() {
    let mut random = fastrand::Rng::with_seed(1);
    let others = "-é -ÃÃ -ttté - -- = ( ) port 1 and or -i list proxy -Xsasl.password=hunter2".split(' ');
    let names: Vec<&str> = FOREIGN_OPTIONS.iter().flat_map(|foreign| foreign.names.split(' ')).collect();
    let pieces = [names, others.collect()];
    for _ in 0..300 {
        let words: Vec<&str> = (0..random.usize(1..6)).map(|at| *random.choice(&pieces[at % 2]).unwrap()).collect();
        let error = error(&words.join(" ")).unwrap_or_default();
        assert!(!(error.contains("try:") && error.contains("hunter2")), "{error}");
    }
}
