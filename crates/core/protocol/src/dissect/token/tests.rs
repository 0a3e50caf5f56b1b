use super::*;
use crate::dissect::{
    DecodeContext, DecodeOptions, Fault, MessageLayout, NodeKind, NullVisitor, ShortName, Tree, Value, dissect,
    dissect_payload, value_of,
};
use crate::protocol::{Catalog, Side};

/// Returns the fields, faults and undecoded bytes of a token as text.
fn describe(catalog: &Catalog, mechanism: &str, token: &[u8]) -> Vec<String> {
    let plan = catalog.token_plan(mechanism, token).unwrap();
    let mut tree = Tree::default();
    dissect_payload(plan, token, &mut tree);
    check_tiles(&tree, token);
    let mut lines = vec![plan.name.to_string()];
    for node in tree.nodes() {
        let bytes = tree.bytes(token, node.span);
        let text = String::from_utf8_lossy(bytes);
        match node.kind {
            NodeKind::Value(place) => lines.push(match value_of(place.ty(), bytes).unwrap() {
                Value::Int(number) => format!("{} {number}", place.field().unwrap().key()),
                _ => format!("{} {text}", place.field().unwrap().key()),
            }),
            NodeKind::Part(Part::Undecoded(_)) => lines.push(format!("undecoded {text}")),
            NodeKind::Part(Part::Trailing(_)) => lines.push(format!("trailing {text}")),
            NodeKind::Fault(index) => lines.push(fault_text(tree.fault_at(index).unwrap())),
            _ => {}
        }
    }
    lines
}

fn fault_text(fault: &Fault) -> String {
    format!("!! {}: expected {}, found {}", fault.path, fault.expected(), fault.found())
}

fn check_tiles(tree: &Tree<'_>, bytes: &[u8]) {
    let mut end = 0;
    for node in tree.nodes().iter().filter(|node| node.is_leaf()) {
        assert_eq!(node.span.start, end, "{node:?}");
        end = node.span.end();
    }
    assert_eq!(end as usize, bytes.len());
}

#[test]
fn plain_examples_from_rfc_4616() {
    let catalog = Catalog::builtin();
    let describe = |token: &[u8]| describe(&catalog, "PLAIN", token);
    assert_eq!(describe(b"\0tim\0tanstaaftanstaaf"), ["SaslPlain", "username tim", "password tanstaaftanstaaf"]);
    let as_another = ["SaslPlain", "authorizationId Ursel", "username Kurt", "password xipj3plmq"];
    assert_eq!(describe(b"Ursel\0Kurt\0xipj3plmq"), as_another);
    // The rest may be a secret, so the fault doesn't contain it.
    let cut = ["SaslPlain", "!! username: expected a NUL after it, found 3 other bytes", "undecoded tim"];
    assert_eq!(describe(b"\0tim"), cut);
    assert_eq!(describe(b"\0tim\0pass\0word")[2..], ["password pass", "trailing \0word"]);
}

#[test]
fn scram_examples_from_rfc_5802_and_7677() {
    let catalog = Catalog::builtin();
    let describe = |token: &str| describe(&catalog, "SCRAM-SHA-256", token.as_bytes());
    // The exchange of RFC 7677.
    assert_eq!(
        describe("n,,n=user,r=rOprNGfwEbeRWgbNEkqO"),
        ["SaslScramClientFirst", "channelBindingFlag n", "username user", "nonce rOprNGfwEbeRWgbNEkqO"]
    );
    assert_eq!(
        describe("r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"),
        [
            "SaslScramServerFirst",
            "nonce rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
            "salt W22ZaJ0SNY7soEsUEjb6gQ==",
            "iterations 4096"
        ]
    );
    assert_eq!(
        describe(
            "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        ),
        [
            "SaslScramClientFinal",
            "channelBinding biws",
            "nonce rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
            "proof dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        ]
    );
    assert_eq!(
        describe("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="),
        ["SaslScramServerFinal", "serverSignature 6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="]
    );
    assert_eq!(describe("e=unknown-user"), ["SaslScramServerFinal", "error unknown-user"]);
    // A first client message with all possible attributes.
    assert_eq!(
        describe("p=tls-unique,a=adm=2Cin,m=x,n=us=3Der,r=abc,tokenauth=true,x=y=z,w="),
        [
            "SaslScramClientFirst",
            "channelBindingFlag p=tls-unique",
            "authorizationId adm=2Cin",
            "mandatoryExtension x",
            "username us=3Der",
            "nonce abc",
            "tokenAuth true",
            "name x",
            "value y=z",
            "name w",
            "value "
        ]
    );
    assert_eq!(
        describe("c=biws,r=abc,x=1,tokenauth=true,p=cHJvb2Y="),
        [
            "SaslScramClientFinal",
            "channelBinding biws",
            "nonce abc",
            "name x",
            "value 1",
            "name tokenauth",
            "value true",
            "proof cHJvb2Y="
        ]
    );
}

#[test]
fn invalid_scram_tokens() {
    let catalog = Catalog::builtin();
    let last = |token: &str| describe(&catalog, "SCRAM-SHA-512", token.as_bytes()).split_off(1);
    let cases: [(&str, &[&str]); 9] = [
        ("n", &["channelBindingFlag n", "!! authorizationId: expected a comma, found the end of the data"]),
        ("no,,n=u,r=1", &["!! channelBindingFlag: expected n, y or p=, found 11 other bytes", "undecoded no,,n=u,r=1"]),
        (
            "n,u,n=u,r=1",
            &[
                "channelBindingFlag n",
                "!! authorizationId: expected \"a=\", found 9 other bytes",
                "undecoded u,n=u,r=1",
            ],
        ),
        ("n,,r=1", &["channelBindingFlag n", "!! username: expected \"n=\", found 3 other bytes", "undecoded r=1"]),
        (
            "r=1,s=abc=,i=many",
            &["nonce 1", "salt abc=", "!! iterations: expected digits, found 4 other bytes", "undecoded many"],
        ),
        (
            "r=1,s=abc=,i=1,",
            &[
                "nonce 1",
                "salt abc=",
                "iterations 1",
                "!! extensions[0].name: expected a name followed by =, found the end of the data",
            ],
        ),
        ("r=1,s=abc=", &["nonce 1", "salt abc=", "!! iterations: expected \"i=\", found the end of the data"]),
        (
            "c=biws,r=1,p",
            &[
                "channelBinding biws",
                "nonce 1",
                "!! extensions[0].name: expected a name followed by =, found 1 other byte",
                "undecoded p",
            ],
        ),
        (
            "v=abc,=x",
            &[
                "serverSignature abc",
                "!! extensions[0].name: expected a name followed by =, found 2 other bytes",
                "undecoded =x",
            ],
        ),
    ];
    for (token, expected) in cases {
        assert_eq!(last(token), expected, "{token}");
    }
    // Tokens without a matching schema are not decoded.
    assert!(catalog.token_plan("SCRAM-SHA-256", b"{}").is_none());
    assert!(catalog.token_plan("SCRAM-SHA-1", b"n,,n=user,r=1").is_none());
    assert!(catalog.token_plan("GSSAPI", b"n").is_none());
    assert!(catalog.token_plan("", b"\0a\0b").is_none());
}

/// The example of RFC 7519, section 3.1, signed as in RFC 7515, appendix A.1.
const JWT: [&str; 3] = [
    "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9",
    "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ",
    "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk",
];

#[test]
fn oauthbearer_examples_from_rfc_7628() {
    let catalog = Catalog::builtin();
    let describe = |token: &str| describe(&catalog, "OAUTHBEARER", token.as_bytes());
    assert_eq!(
        describe(
            "n,a=user@example.com,\x01host=server.example.com\x01port=143\x01auth=Bearer \
             vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==\x01\x01"
        ),
        [
            "SaslOauthbearer",
            "channelBindingFlag n",
            "authorizationId user@example.com",
            "name host",
            "value server.example.com",
            "name port",
            "value 143",
            "name auth",
            "scheme Bearer",
            "token vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==",
        ]
    );
    let [header, claims, signature] = JWT;
    // With an extension as in KIP-342. Unlike in SCRAM, a comma ends nothing.
    assert_eq!(
        describe(&format!("n,,\x01auth=bearer {header}.{claims}.{signature}\x01x=,\x01\x01"))[1..],
        [
            "channelBindingFlag n".to_owned(),
            "name auth".to_owned(),
            "scheme bearer".to_owned(),
            format!("header {header}"),
            format!("claims {claims}"),
            format!("signature {signature}"),
            "name x".to_owned(),
            "value ,".to_owned(),
        ]
    );
    // An unsecured token (RFC 7519, section 6) has no signature.
    let unsecured = describe(&format!("n,,\x01auth=Bearer {header}.{claims}.\x01\x01"));
    assert_eq!(unsecured.last(), Some(&format!("claims {claims}")));
    // Anything but a valid JWT may be entirely secret: wrong number of parts, other schemes, parts that aren't JSON.
    for auth in [
        format!("Bearer {header}.{claims}"),
        format!("Bearer {header}.{claims}.{signature}.{signature}.{signature}"),
        format!("Bearer {claims}x.{header}.{signature}"),
        "Bearer a.b.c".to_owned(),
    ] {
        let token = auth.strip_prefix("Bearer ").unwrap();
        assert_eq!(describe(&format!("n,,\x01auth={auth}\x01\x01")).last(), Some(&format!("token {token}")));
    }
    let basic = describe(&format!("n,,\x01auth=Basic {header}.{claims}.{signature}\x01\x01"));
    assert_eq!(basic.last(), Some(&format!("token Basic {header}.{claims}.{signature}")));
    // A server error and the client's response to it.
    let error = r#"{"status":"invalid_token","scope":"example_scope"}"#;
    assert_eq!(describe(error), ["SaslOauthbearerError".to_owned(), format!("error {error}")]);
    assert_eq!(describe("\x01"), ["SaslOauthbearer"]);
}

#[test]
fn invalid_oauthbearer_tokens() {
    let catalog = Catalog::builtin();
    let last = |token: &str| describe(&catalog, "OAUTHBEARER", token.as_bytes()).split_off(1);
    let cases: [(&str, &[&str]); 5] = [
        ("n,,", &["channelBindingFlag n", "!! pairs: expected a 0x01 separator, found the end of the data"]),
        ("n,,\x01", &["channelBindingFlag n", "!! pairs: expected a 0x01 separator, found the end of the data"]),
        (
            "n,,\x01a=b",
            &[
                "channelBindingFlag n",
                "name a",
                "value b",
                "!! pairs[0].value: expected a 0x01 separator, found the end of the data",
            ],
        ),
        (
            "n,,\x01a=b\x01",
            &[
                "channelBindingFlag n",
                "name a",
                "value b",
                "!! pairs: expected a 0x01 separator, found the end of the data",
            ],
        ),
        (
            "n,,\x01a=b\x01cd\x01\x01",
            &[
                "channelBindingFlag n",
                "name a",
                "value b",
                "!! pairs[1].name: expected a name followed by =, found 4 other bytes",
                "undecoded cd\x01\x01",
            ],
        ),
    ];
    for (token, expected) in cases {
        assert_eq!(last(token), expected, "{token:?}");
    }
    assert_eq!(last("n,,\x01\x01x"), ["channelBindingFlag n", "trailing x"]);
}

#[test]
fn unescapes_scram_names() {
    assert_eq!(sasl_name(b"CN=3Dalice=2COU=3Dx"), b"CN=alice,OU=x");
    // Other escape sequences are unchanged.
    assert_eq!(sasl_name(b"a=2c=3=="), b"a=2c=3==");
}

#[test]
fn decodes_jwt_parts() {
    let claims = "{\"iss\":\"joe\",\r\n \"exp\":1300819380,\r\n \"http://example.com/is_root\":true}";
    assert_eq!(jwt_json(JWT[1].as_bytes()).as_deref(), Some(claims));
    assert_eq!(jwt_json(b"e30=").as_deref(), Some("{}"));
    assert_eq!(jwt_json(b"e+0"), None);
    assert_eq!(jwt_json(b"_w"), None, "not UTF-8");
}

/// One token for each step, with all possible fields.
const TOKENS: [(&str, &str); 8] = [
    ("PLAIN", "Ursel\0Kurt\0xipj3plmq"),
    ("SCRAM-SHA-256", "p=tls-unique,a=adm=2Cin,m=x,n=us=3Der,r=abc,tokenauth=true,x=y,w="),
    ("SCRAM-SHA-256", "m=x,r=abc,s=W22Z,i=4096,x=y,z=1"),
    ("SCRAM-SHA-512", "c=biws,r=abc,x=y,p=dHzb"),
    ("SCRAM-SHA-512", "v=6rriTRBi,x=y"),
    ("OAUTHBEARER", "n,a=u,\x01host=h\x01auth=Bearer e30.e30.sig\x01x=y\x01\x01"),
    ("OAUTHBEARER", "n,,\x01auth=Bearer opaque\x01\x01"),
    ("OAUTHBEARER", "{\"status\":\"invalid_token\"}"),
];

/// Decodes bytes as a bare token and as a payload and checks that leaves cover them.
fn walk(catalog: &Catalog, mechanism: &str, token: &[u8], missing: u32) {
    let known = DecodeContext { mechanism: ShortName::from(mechanism).unwrap(), ..DecodeContext::default() };
    let body = catalog.plan("SaslToken", 0);
    let layout = MessageLayout {
        body,
        has_size: false,
        truncated: missing,
        context: known,
        ..MessageLayout::unknown(Side::Request)
    };
    let mut tree = Tree::with_options(DecodeOptions::new(catalog));
    let outcome = dissect(&layout, token, &mut tree);
    check_tiles(&tree, token);
    assert_eq!(tree.faults().len(), outcome.faults as usize);
    assert!(missing == 0 || outcome.faults > 0);
    // A visitor without options receives the token as a single value.
    assert_eq!(dissect(&layout, token, &mut NullVisitor).faults, u32::from(missing > 0));
    if let Some(plan) = catalog.token_plan(mechanism, token) {
        let mut tree = Tree::default();
        let outcome = dissect_payload(plan, token, &mut tree);
        check_tiles(&tree, token);
        let left = tree.nodes().iter().any(|node| matches!(node.kind, NodeKind::Part(Part::Undecoded(_))));
        assert_eq!(left, outcome.undecoded > 0);
    }
}

#[test]
fn leaves_cover_arbitrary_tokens() {
    let catalog = Catalog::builtin();
    for (mechanism, token) in TOKENS {
        let token = token.as_bytes();
        assert!(dissect_payload(catalog.token_plan(mechanism, token).unwrap(), token, &mut NullVisitor).is_exact());
        for length in 0..=token.len() {
            walk(&catalog, mechanism, &token[..length], 0);
            walk(&catalog, mechanism, &token[..length], 9);
        }
        for place in 0..token.len() {
            for byte in [0, 1, b',', b'=', b'.', b' ', b'{', b'a', 0xff] {
                let mut changed = token.to_vec();
                changed[place] = byte;
                walk(&catalog, mechanism, &changed, 0);
                changed.insert(place, byte);
                walk(&catalog, mechanism, &changed, 0);
            }
        }
    }
    let mut generator = fastrand::Rng::with_seed(3);
    for _ in 0..2000 {
        let noise: Vec<u8> =
            (0..generator.usize(..40)).map(|_| *generator.choice(b"\0\x01n,=rsicpve.a {\"}").unwrap()).collect();
        for mechanism in ["PLAIN", "SCRAM-SHA-256", "OAUTHBEARER", "GSSAPI"] {
            walk(&catalog, mechanism, &noise, 0);
        }
    }
}

#[test]
fn very_long_tokens_are_not_decoded() {
    let catalog = Catalog::builtin();
    let known = DecodeContext { mechanism: ShortName::from("OAUTHBEARER").unwrap(), ..DecodeContext::default() };
    let body = catalog.plan("SaslToken", 0);
    let layout = MessageLayout { body, has_size: false, context: known, ..MessageLayout::unknown(Side::Request) };
    for (pairs, is_decoded) in [(1000, true), (MAX_TOKEN / 4, false)] {
        let token = format!("n,,\x01{}\x01", "a=b\x01".repeat(pairs));
        let mut tree = Tree::with_options(DecodeOptions::new(&catalog));
        dissect(&layout, token.as_bytes(), &mut tree);
        assert_eq!(tree.nodes().len() > 1000, is_decoded);
    }
}
