use super::*;

fn json(text: &str) -> String {
    match token_text(Type::Json, text.as_bytes()) {
        TokenText::Json(json) => json,
        TokenText::Text(text) => format!("text {}", String::from_utf8_lossy(&text)),
    }
}

#[test]
fn compacts_valid_json_and_keeps_other_text() {
    assert_eq!(json(" {\"b\" : 1.795981056233E9,\r\n\"a\":[ true ,-0] }"), r#"{"b":1.795981056233E9,"a":[true,-0]}"#);
    assert_eq!(json("\"\u{202e}\""), r#""\u202e""#);
    for text in [r#"{"a":1,"a":2}"#, "{\"a\":}", "{", "", "nul"] {
        assert_eq!(json(text), format!("text {text}"));
    }
    let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    assert_eq!(json(&deep), format!("text {deep}"));
}

#[test]
fn decodes_names_and_jwts() {
    assert_eq!(token_text(Type::SaslName, b"a=2Cb"), TokenText::Text(b"a,b".as_slice().into()));
    assert_eq!(token_text(Type::Text, b"a=2Cb"), TokenText::Text(b"a=2Cb".as_slice().into()));
    // {"alg":"none"}
    assert_eq!(token_text(Type::Jwt, b"eyJhbGciOiJub25lIn0"), TokenText::Json(r#"{"alg":"none"}"#.to_owned()));
    assert_eq!(token_text(Type::Jwt, b"?"), TokenText::Text(b"?".as_slice().into()));
    assert_eq!(string_member(r#"{"exp":1,"sub":"admin"}"#, "sub").as_deref(), Some("admin"));
    assert_eq!(string_member(r#"{"sub":7}"#, "sub"), None);
}
