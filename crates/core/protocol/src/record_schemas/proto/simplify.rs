//! Rewrites `.proto` text for `protox-parse`, keeping every token on its line.
//!
//! The parser is stricter than registries about options, comments and import paths, and knows no editions. Its lexer
//! can recurse for each character of a token, and it copies option lists and names for each use. So this pass removes
//! the options that don't affect decoding, rewrites editions as proto3, and limits the number and length of tokens.

use super::descriptor::{EDITION_2023, EDITION_2024};
use super::{MAX_COMMENT, MAX_NAME, MAX_TOKENS, truncate};

/// Values of `features.field_presence` and `features.message_encoding`. No other feature has them.
const FEATURES: [&str; 5] = ["EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED", "LENGTH_PREFIXED", "DELIMITED"];

/// Line and cause.
type Error = (usize, String);

#[derive(Default)]
pub(super) struct Simplified {
    /// Options have the name `_`, and imports a placeholder as their path.
    pub text: String,
    pub imports: Vec<String>,
    pub edition: Option<i32>,
}

pub(super) fn simplify(text: &str) -> Result<Simplified, Error> {
    let lexer = Lexer { rest: text.trim_start_matches('\u{feff}'), line: 1 };
    let mut rewriter = Rewriter { lexer, out: Simplified::default(), line: 1, tokens: 0, name_length: 0 };
    rewriter.run()?;
    Ok(rewriter.out)
}

struct Rewriter<'a> {
    lexer: Lexer<'a>,
    out: Simplified,
    /// Current line of the output.
    line: usize,
    tokens: usize,
    /// Length of the current name, which can have spaces around its dots.
    name_length: usize,
}

impl<'a> Rewriter<'a> {
    fn run(&mut self) -> Result<(), Error> {
        // The first and the latest token of the current statement.
        let (mut first, mut previous) = ("", "");
        let mut depth = 0_usize;
        while let Some(token) = self.lexer.next()? {
            let Token { kind, text, line } = token;
            self.go_to(line);
            if kind == Kind::Comment {
                self.comment(text);
                continue;
            }
            let is_first = first.is_empty();
            if is_first {
                first = text;
            }
            self.count(token, previous)?;
            let is_edition = self.out.edition.is_some();
            match (kind, text) {
                (_, "option") if is_first => {
                    self.option_statement()?;
                    first = "";
                }
                (_, "[") => self.option_list()?,
                (_, "edition") if is_first && self.tokens == 1 => self.edition()?,
                (_, "export" | "local") if is_first && is_edition && self.precedes_type()? => {}
                (_, "option") if previous == "import" && first == "import" && depth == 0 => {}
                (Kind::String, _) if first == "import" && depth == 0 => {
                    if previous.starts_with(['"', '\'']) {
                        // Adjacent strings are one path.
                        if let Some(path) = self.out.imports.last_mut() {
                            path.push_str(unquote(text));
                        }
                    } else {
                        self.out.imports.push(unquote(text).to_owned());
                        self.write("\"_\"");
                    }
                }
                // Editions reserve names without quotes.
                (Kind::Word, _) if first == "reserved" && is_edition && is_reserved_name(text, previous) => {
                    self.write("\"name\"");
                }
                _ => self.write(text),
            }
            match text {
                "{" => (first, depth) = ("", depth + 1),
                "}" => (first, depth) = ("", depth.saturating_sub(1)),
                ";" => first = "",
                _ => {}
            }
            previous = text;
        }
        Ok(())
    }

    fn count(&mut self, token: Token, previous: &str) -> Result<(), Error> {
        let continues = previous.ends_with('.') || token.text.starts_with('.');
        self.name_length = token.text.len() + if continues { self.name_length } else { 0 };
        self.tokens += 1;
        if self.name_length > MAX_NAME {
            Err((token.line, format!("name or string is longer than {MAX_NAME} bytes")))
        } else if self.tokens > MAX_TOKENS {
            Err((token.line, format!("more than {MAX_TOKENS} tokens")))
        } else {
            Ok(())
        }
    }

    fn precedes_type(&self) -> Result<bool, Error> {
        Ok(matches!(self.lexer.clone().code()?.text, "message" | "enum"))
    }

    fn edition(&mut self) -> Result<(), Error> {
        self.lexer.expect("=")?;
        let value = self.lexer.code()?;
        self.out.edition = Some(match unquote(value.text) {
            "2023" => EDITION_2023,
            "2024" => EDITION_2024,
            _ => return Err(value.unexpected("edition \"2023\" or \"2024\"")),
        });
        self.write("syntax = \"proto3\"");
        Ok(())
    }

    fn option_statement(&mut self) -> Result<(), Error> {
        let mut kept = Vec::new();
        self.option(&mut kept)?;
        self.lexer.expect(";")?;
        for value in kept {
            self.write(&format!("option _ = {value};"));
        }
        // An empty statement keeps the option's comments away from the next field.
        self.go_to(self.lexer.line);
        self.write(";");
        Ok(())
    }

    fn option_list(&mut self) -> Result<(), Error> {
        let mut kept = Vec::new();
        loop {
            self.option(&mut kept)?;
            let token = self.lexer.code()?;
            match token.text {
                "," => {}
                "]" => break,
                _ => return Err(token.unexpected("',' or ']'")),
            }
        }
        if !kept.is_empty() {
            self.write(&format!("[_ = {}]", kept.join(", _ = ")));
        }
        Ok(())
    }

    /// Reads `name = value`, and adds the values that affect decoding to `kept`.
    fn option(&mut self, kept: &mut Vec<&'a str>) -> Result<(), Error> {
        let name = self.lexer.code()?;
        let (mut token, mut parts) = (name, 0);
        while token.text != "=" || parts == 0 {
            if token.kind != Kind::Word && !matches!(token.text, "(" | ")") {
                return Err(token.unexpected(if parts == 0 { "the name of an option" } else { "'='" }));
            }
            token = self.lexer.code()?;
            parts += 1;
        }
        let wanted: &[&str] = match name.text {
            "map_entry" => &["true"],
            "features" | "features.field_presence" | "features.message_encoding" if parts == 1 => &FEATURES,
            _ => &[],
        };
        // Brackets are counted, so literals can be nested to any depth.
        let mut depth = 0_usize;
        loop {
            let token = self.lexer.code()?;
            match (token.kind, token.text) {
                (_, "{" | "[") => depth += 1,
                (_, "}" | "]") if depth > 0 => depth -= 1,
                (_, "-" | "+") => continue,
                (Kind::Word, word) if wanted.contains(&word) && !kept.contains(&word) => kept.push(word),
                (Kind::String, _) if self.lexer.clone().code()?.kind == Kind::String => continue,
                (Kind::Symbol, _) if depth == 0 => return Err(token.unexpected("the value of an option")),
                _ => {}
            }
            if depth == 0 {
                return Ok(());
            }
        }
    }

    fn comment(&mut self, text: &str) {
        if let Some(body) = text.strip_prefix("/*").and_then(|rest| rest.strip_suffix("*/")) {
            let body = truncate(body, MAX_COMMENT).replace("/*", "/ *");
            self.line += body.matches('\n').count();
            self.write(&format!("/*{body} */"));
        } else {
            self.write(&format!("//{}", truncate(text.trim_start_matches(['/', '#']), MAX_COMMENT)));
        }
    }

    fn go_to(&mut self, line: usize) {
        self.out.text.extend((self.line..line).map(|_| '\n'));
        self.line = line;
    }

    fn write(&mut self, text: &str) {
        self.out.text.extend([text, " "]);
    }
}

fn is_reserved_name(word: &str, previous: &str) -> bool {
    matches!(previous, "reserved" | ",") && !word.starts_with(|first: char| first.is_ascii_digit())
}

fn unquote(string: &str) -> &str {
    string.get(1..string.len().saturating_sub(1)).unwrap_or_default()
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A keyword, a number, or a name with its dots.
    Word,
    String,
    Symbol,
    Comment,
}

#[derive(Clone, Copy)]
struct Token<'a> {
    kind: Kind,
    text: &'a str,
    line: usize,
}

impl Token<'_> {
    fn unexpected(self, expected: &str) -> Error {
        (self.line, format!("expected {expected}, but found '{}'", truncate(self.text, 40)))
    }
}

#[derive(Clone)]
struct Lexer<'a> {
    rest: &'a str,
    line: usize,
}

impl<'a> Lexer<'a> {
    fn next(&mut self) -> Result<Option<Token<'a>>, Error> {
        self.take(self.rest.len() - self.rest.trim_start().len());
        let (rest, line) = (self.rest, self.line);
        let (kind, length) = match rest.as_bytes() {
            [] => return Ok(None),
            [b'/', b'/', ..] | [b'#', ..] => (Kind::Comment, rest.find('\n').unwrap_or(rest.len())),
            [b'/', b'*', body @ ..] => {
                let end = body.windows(2).position(|pair| pair == b"*/");
                (Kind::Comment, 4 + end.ok_or_else(|| (line, "unterminated comment".to_owned()))?)
            }
            [quote @ (b'"' | b'\''), body @ ..] => {
                (Kind::String, 2 + string_length(body, *quote).ok_or_else(|| (line, "unterminated string".to_owned()))?)
            }
            bytes @ [b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' | b'.', ..] => (Kind::Word, word_length(bytes)),
            [symbol, ..] if b"{}[]()<>,;:=+-/".contains(symbol) => (Kind::Symbol, 1),
            _ => return Err((line, format!("unexpected character {:?}", rest.chars().next().unwrap_or_default()))),
        };
        Ok(Some(Token { kind, text: self.take(length), line }))
    }

    /// The next token that isn't a comment.
    fn code(&mut self) -> Result<Token<'a>, Error> {
        let line = self.line;
        loop {
            match self.next()? {
                Some(Token { kind: Kind::Comment, .. }) => {}
                Some(token) => return Ok(token),
                None => return Err((line, "unexpected end of file".to_owned())),
            }
        }
    }

    fn expect(&mut self, symbol: &str) -> Result<(), Error> {
        let token = self.code()?;
        if token.text == symbol { Ok(()) } else { Err(token.unexpected(&format!("'{symbol}'"))) }
    }

    fn take(&mut self, length: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at_checked(length).unwrap_or((self.rest, ""));
        self.rest = rest;
        self.line += taken.matches('\n').count();
        taken
    }
}

/// Number of bytes before the closing quote, if it is on the same line.
fn string_length(body: &[u8], quote: u8) -> Option<usize> {
    let mut is_escaped = false;
    body.iter().take_while(|&&byte| byte != b'\n').position(|&byte| {
        let is_end = byte == quote && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })
}

fn word_length(bytes: &[u8]) -> usize {
    let is_number = matches!(bytes, [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..]);
    let continues = |pair: &&[u8]| match pair {
        [b'e' | b'E', b'+' | b'-'] => is_number,
        [_, byte] => byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.'),
        _ => false,
    };
    1 + bytes.windows(2).take_while(continues).count()
}
