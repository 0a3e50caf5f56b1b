//! Expected values are those of protoc and of Python's protobuf, and for message indexes those of Confluent's registry.

use std::fs;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kafkascope_testing::{project_path, thoroughness, variants};
use prost::Message as _;

use super::*;

const SOURCES: [&str; 4] = ["shop/v1/order.proto", "common/legacy.proto", "common/modern.proto", "common/money.proto"];

fn data(name: &str) -> PathBuf {
    project_path("tests/data/proto").join(name)
}

fn with_imports(text: &str, files: &[(&str, &str)]) -> Result<Definitions, String> {
    let mut import = |path: &str| Ok(files.iter().find(|file| file.0 == path).map(|file| file.1.to_owned()));
    Definitions::from_text("main", text, &mut import)
}

fn load(text: &str) -> Definitions {
    with_imports(text, &[]).unwrap()
}

fn error(text: &str) -> String {
    with_imports(text, &[]).unwrap_err()
}

fn message<'a>(all: &'a Definitions, name: &str) -> &'a Message {
    all.messages.iter().find(|message| message.name == name).unwrap()
}

fn names<'a>(all: &'a Definitions, indexes: &[usize]) -> Vec<&'a str> {
    indexes.iter().map(|&index| all.messages[index].name.as_str()).collect()
}

/// `number name type`, with `*` if repeated, `?` for presence, and the oneof.
fn fields(all: &Definitions, name: &str) -> Vec<String> {
    let describe = |field: &Field| {
        let ty = match field.ty {
            FieldType::Enum(index) => format!("enum {}", all.enums[index].name),
            FieldType::Message(index) => all.messages[index].name.clone(),
            FieldType::Group(index) => format!("group {}", all.messages[index].name),
            scalar => format!("{scalar:?}"),
        };
        let marks = [if field.is_repeated { "*" } else { "" }, if field.has_presence { "?" } else { "" }].concat();
        let oneof = field.oneof.map_or_default(|index| format!(" in {index}"));
        format!("{} {} {ty}{marks}{oneof}", field.number, field.name)
    };
    message(all, name).fields.iter().map(describe).collect()
}

/// Checks what the decoder relies on.
fn assert_consistent(all: &Definitions) {
    let is_message = |index: &usize| *index < all.messages.len();
    assert!(all.top.iter().all(is_message));
    for message in &all.messages {
        assert!(message.nested.iter().all(is_message));
        let numbers: std::collections::BTreeSet<_> = message.fields.iter().map(|field| field.number).collect();
        assert_eq!(numbers.len(), message.fields.len());
        assert!(!message.is_map_entry || numbers.into_iter().eq([1, 2]));
        assert!(message.fields.iter().all(|field| match field.ty {
            FieldType::Enum(index) => index < all.enums.len(),
            FieldType::Message(index) | FieldType::Group(index) => is_message(&index),
            _ => true,
        }));
    }
}

fn base64_of(file: &descriptor::File) -> String {
    STANDARD.encode(file.encode_to_vec())
}

/// The files of the sample, as compiled by protoc.
fn compiled() -> Vec<descriptor::File> {
    descriptor::decode(&fs::read(data("order.binpb")).unwrap()).unwrap()
}

#[test]
fn text_and_descriptors_have_the_same_fields() {
    for file in ["shop/v1/order.proto", "order.binpb"] {
        let all = Definitions::from_file(&data(file)).unwrap();
        assert_consistent(&all);
        assert_eq!(names(&all, &all.top), ["shop.v1.Order", "shop.v1.Scalars"]);
        let order = [
            "1 id Uint64",
            "2 note String?",
            "3 lines shop.v1.Order.LinesEntry*",
            "4 token Bytes? in 0",
            "5 cash common.Money? in 0",
            "6 states enum shop.v1.State*",
            "536870911 time google.protobuf.Timestamp?",
        ];
        assert_eq!(fields(&all, "shop.v1.Order"), order);
        assert_eq!(fields(&all, "shop.v1.Order.LinesEntry"), ["1 key String", "2 value shop.v1.Order.Line?"]);
        assert!(message(&all, "shop.v1.Order.LinesEntry").is_map_entry);
        let line = ["1 inner shop.v1.Order.Line.State?", "2 outer enum shop.v1.State", "3 price common.Money?"];
        assert_eq!(fields(&all, "shop.v1.Order.Line"), line);
        let scalars = "1 a Double,2 b Float,3 c Int32,4 d Int64,5 e Uint32,6 f Uint64,7 g Sint32,8 h Sint64,\
            9 i Fixed32,10 j Fixed64,11 k Sfixed32,12 l Sfixed64,13 m Bool,14 n String,15 o Bytes,\
            16 search common.Search?,17 modern common.Modern?";
        assert_eq!(fields(&all, "shop.v1.Scalars").join(","), scalars);
        let search = [
            "1 query String?",
            "2 page Int32?",
            "3 result group common.Search.Result*",
            "101 [common.Search.Filter.filters] common.Search.Filter*",
            "100 [common.shard] Uint64?",
        ];
        assert_eq!(fields(&all, "common.Search"), search);
        let modern = [
            "1 plain Int32",
            "2 tracked Int32?",
            "3 needed Int32?",
            "4 delimited group common.Modern?",
            "5 prefixed common.Modern?",
            "6 children common.Modern.ChildrenEntry*",
        ];
        assert_eq!(fields(&all, "common.Modern"), modern);
        assert_eq!(fields(&all, "common.Modern.ChildrenEntry"), ["1 key Int32", "2 value common.Modern?"]);
        assert_eq!(all.enums[0].values, [(0, "NEW".to_owned()), (0, "OPEN".to_owned()), (-1, "LOST".to_owned())]);
        let comments: Vec<_> = message(&all, "shop.v1.Order").fields.iter().map(|it| it.comment.as_deref()).collect();
        assert_eq!(comments[..4], [None, Some("Shown to the customer."), Some("By article."), None]);
    }
}

#[test]
fn indexes_count_declarations_of_a_text_but_all_messages_of_a_descriptor() {
    let text = Definitions::from_file(&data("shop/v1/order.proto")).unwrap();
    let set = Definitions::from_file(&data("order.binpb")).unwrap();
    let nested = |all, name| names(all, &message(all, name).nested);
    assert_eq!(nested(&text, "shop.v1.Order"), ["shop.v1.Order.Line"]);
    assert_eq!(nested(&text, "common.Search"), ["common.Search.Filter"]);
    assert_eq!(nested(&set, "shop.v1.Order"), ["shop.v1.Order.LinesEntry", "shop.v1.Order.Line"]);
    assert_eq!(nested(&set, "common.Search"), ["common.Search.Result", "common.Search.Filter"]);

    let all = load(
        "syntax = 'proto3'; message M { repeated .M.E e = 1; enum K { A = 0; }
         message E { option map_entry = true; int32 value = 2; string key = 1; }
         message N { option map_entry = false; } }",
    );
    assert_eq!(names(&all, &message(&all, "M").nested), ["M.E", "M.N"]);
    assert_eq!(fields(&all, "M.E"), ["1 key String", "2 value Int32"]);
    assert!(message(&all, "M.E").is_map_entry && !message(&all, "M.N").is_map_entry);
}

#[test]
fn indexes_follow_a_public_import() {
    let files = [("a", "import public 'b';"), ("b", "message B {}"), ("loop", "import public 'loop';")];
    let top = |text| with_imports(text, &files).map(|all| names(&all, &all.top).join(" "));
    assert_eq!(top("import public 'a';").unwrap(), "B");
    assert_eq!(top("import public 'a'; message M {}").unwrap(), "M");
    assert_eq!(top("import public 'google/protobuf/empty.proto';").unwrap(), "google.protobuf.Empty");
    assert_eq!(top("import 'b';").unwrap(), "");
    assert_eq!(top("import public 'loop';").unwrap(), "");
    assert_eq!(top("\nimport public 'c';").unwrap_err(), "main:2: import \"c\" not found");
}

#[test]
fn prefers_types_of_direct_imports() {
    let files = [
        ("direct", "package a; import 'indirect'; message X {}"),
        ("indirect", "package a.b; message X {} message Y {}"),
    ];
    let all = with_imports("package a.b; import 'direct'; message M { optional X x = 1; optional Y y = 2; }", &files);
    assert_eq!(fields(&all.unwrap(), "a.b.M"), ["1 x a.X?", "2 y a.b.Y?"]);
}

#[test]
fn accepts_cycles_and_copies_but_no_conflicts() {
    let text = "import 'a'; import './a'; message M { optional A a = 1; }";
    let a = "import 'copy'; message A { optional M m = 1; } extend M { optional bool x = 2; }";
    let all = with_imports(text, &[("a", a), ("./a", a), ("copy", text)]).unwrap();
    assert_eq!(fields(&all, "M"), ["1 a A?", "2 [x] Bool?"]);
    assert_eq!(with_imports(text, &[("a", "\nmessage M {}")]).unwrap_err(), "a:2: M is already defined in main");
}

#[test]
fn ignores_options_and_unused_imports() {
    let all = load(
        "\u{feff}syntax = 'proto3';\r\nimport 'gogo.proto'; import 'google/protobuf/descriptor.proto';
         /* Matches a/*.proto */
         option (x).y = { a: [1, -2.5e-3, 1f] b < c: '}' \"\\\"\" > [type.example/a.B] {} # }
         };
         extend google.protobuf.FieldOptions { gogo.Unknown u = 5000; }
         extend gogo.Missing { bool b = 1; }
         message M { option (a.map_entry) = true; int32 option = 1 [(a) = -inf, (b) = [A, B], (features) = EXPLICIT]; }
         service S { rpc Get (Nothing) returns (stream M) { option (http) = { get: '/' }; } }",
    );
    assert_eq!(fields(&all, "M"), ["1 option Int32"]);
}

#[test]
fn reads_edition_2024() {
    let all = load("edition = '2024'; import option 'o'; export message M { local enum E { A = 0; } E e = 1; }");
    assert_eq!(fields(&all, "M"), ["1 e enum M.E?"]);
}

#[test]
fn built_in_files_load_and_give_way_to_references() {
    let imports: Vec<_> = built_in::FILES.iter().map(|(path, _)| format!("import '{path}';")).collect();
    let all = load(&imports.concat());
    assert_consistent(&all);
    assert_eq!(fields(&all, "confluent.type.Decimal"), ["1 value Bytes", "2 precision Uint32", "3 scale Int32"]);

    let own =
        [("google/protobuf/wrappers.proto", "package google.protobuf; message BoolValue { optional bool v = 1; }")];
    let replaced = with_imports("import 'google/protobuf/wrappers.proto';", &own).unwrap();
    assert_eq!(fields(&replaced, "google.protobuf.BoolValue"), ["1 v Bool?"]);
    for all in [all, replaced, load("")] {
        for name in "Any Timestamp Duration FieldMask Empty Struct Value ListValue BoolValue BytesValue".split(' ') {
            assert_eq!(all.messages.iter().filter(|it| it.name == format!("google.protobuf.{name}")).count(), 1);
        }
        assert_eq!(all.enums.iter().filter(|it| it.name == "google.protobuf.NullValue").count(), 1);
    }
}

#[test]
fn reads_descriptors_in_base64() {
    let files = compiled();
    let mut import = |path: &str| {
        let file = files.iter().find(|file| file.name == path);
        Ok(file.map(|file| base64_of(&descriptor::File { name: "default".to_owned(), ..file.clone() }) + "\n"))
    };
    let all = Definitions::from_text("main", &base64_of(files.last().unwrap()), &mut import).unwrap();
    assert_eq!(all, Definitions::from_file(&data("order.binpb")).unwrap());
    assert_eq!(error("bm90aGluZw=="), "main: neither .proto text nor a file descriptor in base64");
}

#[test]
fn errors_name_file_line_and_cause() {
    let entry = |fields| format!("\nmessage E {{ option map_entry = true; {fields} }}");
    for (text, expected) in [
        ("message M {\n X x = 1; }", "main:2: unknown type X"),
        ("import 'a'; import 'b'; message M {\n map<bool, X> x = 1; }", "unknown type X (imports not found: a, b)"),
        ("message M { bool a = 1;\n bool b = 1; }", "main:2: a and b in M have the same number, 1"),
        ("message M { bool a = 1;\n bool a = 2; }", "main:2: M has two fields named a"),
        ("message M { bool a = 1; }\n extend M { bool b = 1; }", "main:2: a and [b] in M have the same number, 1"),
        ("message M {}\n enum M { A = 0; }", "main:2: M is already defined in main"),
        ("message M {}\n message M {}", "main:2: M is already defined in main"),
        ("extend X {\n bool b = 1; }", "main:2: unknown type X"),
        ("message M { bool a = 1 [\n(x) = 1\n];\n bool b 2; }", "main:4: expected '=', but found '2'"),
        ("message M { option a = 1\n bool b = 1; }", "main:2: expected ';', but found 'bool'"),
        ("\noption a = {", "main:2: unexpected end of file"),
        ("/*\n*/ /* a", "main:2: unterminated comment"),
        ("\nimport 'a\n';", "main:2: unterminated string"),
        ("\n\u{1b}", "main:2: unexpected character '\\u{1b}'"),
        (&entry("bool key = 1;"), "main:2: map entry E must have exactly one key (1) and one value (2)"),
        (&entry("E key = 1; E value = 2;"), "main:2: the key of map entry E must be an integer, bool or string"),
    ] {
        let actual = error(&format!("syntax = 'proto3'; {text}"));
        assert!(actual.ends_with(expected), "{actual}");
    }
    assert_eq!(error("edition = '2099';"), "main:1: expected edition \"2023\" or \"2024\", but found ''2099''");
    let failed = Definitions::from_text("main", "\nimport 'a';", &mut |_| Err("no\nanswer".to_owned()));
    assert_eq!(failed.unwrap_err(), "main:2: cannot import \"a\": no answer");
}

#[test]
fn limits_nesting() {
    let nested = |depth| {
        let (open, close) = ("message M {".repeat(depth), "}".repeat(depth));
        format!("syntax = 'proto3'; {open} map<bool, M> m = 1; {close}")
    };
    load(&nested(MAX_DEPTH));
    assert!(error(&nested(MAX_DEPTH + 1)).starts_with("main:1: "));
    error(&nested(5000));
    error(&format!("message M {{ {}", "oneof o { group G = 1 {".repeat(5000)));
    load(&format!("option (a) = {}{};", "{a:[".repeat(20_000), "]}".repeat(20_000)));

    for (depth, expected) in [(90, "nested more than 31 levels deep"), (120, "nor a file descriptor in base64")] {
        let wrap = |messages, _| vec![descriptor::Message { name: "M".to_owned(), messages, ..Default::default() }];
        let file = descriptor::File { messages: (0..depth).fold(Vec::new(), wrap), ..Default::default() };
        assert!(error(&base64_of(&file)).ends_with(expected));
    }
}

#[test]
fn limits_sizes() {
    let long = "é\t€".repeat(20_000);
    let all = load(&format!("/*{long}*/ option a = '{long}'; message M {{\n//{long}\n optional bool b = 1; }}"));
    assert!(all.messages[0].fields[0].comment.as_ref().unwrap().len() <= MAX_COMMENT);
    for name in ["a".repeat(600), "a . ".repeat(300)] {
        assert_eq!(error(&format!("extend {name};")), "main:1: name or string is longer than 512 bytes");
    }
    assert!(error(&format!("package {0}; message {0} {{}}", "a".repeat(300))).ends_with("longer than 512 bytes"));
    assert!(error(&format!("package {}a;", "a.".repeat(MAX_DEPTH))).ends_with("or 31 parts"));
    assert_eq!(error(&" ".repeat(MAX_BYTES + 1)), "main: larger than 8 MiB");
    assert_eq!(error(&";".repeat(MAX_TOKENS + 1)), "main:1: more than 500000 tokens");
    let file = descriptor::File { imports: vec![String::new(); MAX_DECLARATIONS + 1], ..Default::default() };
    assert_eq!(error(&base64_of(&file)), "main: more than 100000 declarations, including imported ones");

    let mut endless = |path: &str| Ok(Some(format!("import '{}';", path.parse::<u32>().unwrap() + 1)));
    let failed = Definitions::from_text("0", "import '1';", &mut endless);
    assert_eq!(failed.unwrap_err(), "999:1: cannot import \"1000\": more than 1000 files");
    let failed = with_imports("import 'a';", &[("a", &" ".repeat(MAX_BYTES))]);
    assert!(failed.unwrap_err().ends_with("more than 8 MiB in total"));
}

#[test]
fn recognizes_files_by_content() {
    let folder = tempfile::tempdir().unwrap();
    let read = |bytes: &[u8]| {
        fs::write(folder.path().join("x.proto"), bytes).unwrap();
        Definitions::from_file(&folder.path().join("x.proto"))
    };
    let text = format!("\n{}", fs::read_to_string(data("common/money.proto")).unwrap());
    let expected = load(&text);
    for bytes in variants(&text) {
        assert_eq!(read(&bytes).unwrap(), expected);
    }
    let single = compiled().into_iter().find(|file| file.name == "common/money.proto").unwrap();
    assert_eq!(read(&single.encode_to_vec()).unwrap(), expected);
    assert_eq!(read(base64_of(&single).as_bytes()).unwrap(), expected);
    let set = fs::read(data("order.binpb")).unwrap();
    assert_eq!(read(&set.repeat(2)).unwrap(), read(&set).unwrap());
    assert!(read(&set[..100]).unwrap_err().ends_with("x.proto: neither .proto text nor valid file descriptors"));
}

#[test]
fn finds_the_nearest_import_and_refuses_other_paths() {
    let root = tempfile::tempdir().unwrap();
    let folder = root.path().join("sub");
    fs::create_dir(&folder).unwrap();
    let read = |import: &str| {
        fs::write(folder.join("main.proto"), format!("import public '{import}';")).unwrap();
        Definitions::from_file(&folder.join("main.proto")).map(|all| names(&all, &all.top).concat())
    };
    fs::write(root.path().join("a.proto"), "message Far {}").unwrap();
    assert_eq!(read("a.proto").unwrap(), "Far");
    fs::write(folder.join("a.proto"), "message Near {}").unwrap();
    assert_eq!(read("a.proto").unwrap(), "Near");
    for path in ["../a.proto", root.path().join("a.proto").to_str().unwrap()] {
        assert!(read(path).unwrap_err().ends_with("the path must be relative and must not contain \"..\""));
    }
}

#[test]
fn mutated_input_never_panics() {
    let sources = SOURCES.map(|name| fs::read_to_string(data(name)).unwrap());
    let files: Vec<_> = compiled().into_iter().map(|file| descriptor::File { source: None, ..file }).collect();
    let pieces: Vec<_> =
        "{ } [ ] ; = ' \" \\ /* */ // . - 0 1e é \n \0 option group map< import extend".split(' ').collect();
    let mut random = fastrand::Rng::with_seed(1);
    for round in 0..1500 * thoroughness().max(1) {
        let is_text = round % 3 != 0;
        let which = random.usize(..SOURCES.len());
        let mut bytes = if is_text { sources[which].clone().into_bytes() } else { files[which].encode_to_vec() };
        for _ in 0..random.usize(1..4) {
            let at = random.usize(..bytes.len());
            if is_text {
                let piece = if random.bool() { pieces[random.usize(..pieces.len())] } else { "" };
                bytes.splice(at..bytes.len().min(at + random.usize(..8)), piece.bytes());
            } else {
                bytes[at] = random.u8(..32);
            }
        }
        let text = if is_text { String::from_utf8_lossy(&bytes).into_owned() } else { STANDARD.encode(bytes) };
        let mut import = |path: &str| Ok(files.iter().find(|file| file.name == path).map(base64_of));
        match Definitions::from_text("main", &text, &mut import) {
            Ok(all) => assert_consistent(&all),
            Err(error) => assert!(!error.contains('\n')),
        }
    }
}
