//! Where a registry is: a file or a URL.

use std::ffi::OsString;
use std::fmt;
use std::path::{Path, PathBuf};

use kafkascope_base::text::display_text;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use ureq::http::uri::Authority;

use super::{Credentials, Secret};
use kafkascope_base::user_info::without_user_info;

/// A value of `--registry`, not yet validated. It is formatted without credentials.
#[derive(Clone, PartialEq, Eq)]
pub enum Location {
    /// No registry, even if the settings have one.
    Off,
    File(PathBuf),
    Url(Secret),
}

impl Location {
    /// A file is relative to `folder`.
    pub fn new(text: OsString, folder: &Path) -> Self {
        match text.to_str() {
            Some("" | "none") => Self::Off,
            Some(url) if url.contains("://") => Self::Url(Secret::new(url)),
            _ => Self::File(folder.join(text)),
        }
    }

    pub fn file(&self) -> Option<&Path> {
        if let Self::File(path) = self { Some(path) } else { None }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Off => f.write_str("none"),
            Self::Url(text) => Url::parse(text).map_or(Ok(()), |(url, _)| url.fmt(f)),
            // It may be a URL without its scheme.
            Self::File(path) => f.write_str(&without_user_info(&path.to_string_lossy())),
        }
    }
}

impl fmt::Debug for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Location({self})")
    }
}

/// The URL of a registry, without credentials and without a trailing slash.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Url {
    /// Scheme, host and port, in lower case.
    origin: String,
    /// Empty, or starts with a slash.
    path: String,
}

impl Url {
    /// Separates a URL from its credentials. Errors repeat no part of it.
    pub fn parse(text: &Secret) -> Result<(Self, Credentials), &'static str> {
        let (scheme, rest) = text.expose().trim().split_once("://").unwrap_or_default();
        let scheme = scheme.to_ascii_lowercase();
        let default_port = match &*scheme {
            "http" => ":80",
            "https" => ":443",
            _ => return Err("it must start with http:// or https://"),
        };
        if rest.contains("://") {
            return Err("only one URL can be given");
        }
        let (info, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
        // Otherwise it is unclear which part is the host.
        if info.contains(['/', '?', '#', '\\']) {
            return Err("percent-encode `/`, `?`, `#` and `\\` in credentials, and `@` in the path");
        }
        if rest.contains(['?', '#']) {
            return Err("it can't have a query or fragment");
        }
        let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let is_valid = host.parse::<Authority>().is_ok_and(|parsed| {
            !parsed.host().is_empty() && (parsed.host() == host || parsed.port_u16().is_some_and(|port| port > 0))
        });
        if !is_valid {
            return Err("invalid host or port");
        }
        if !path.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"<>\\^`{|}".contains(&byte)) {
            return Err("percent-encode special characters in the path");
        }
        let host = host.strip_suffix(default_port).unwrap_or(host).to_ascii_lowercase();
        let (user, password) = info.split_once(':').unwrap_or((info, ""));
        let decoded = |text: &str| Secret::unless_empty(&percent_decode_str(text).decode_utf8_lossy());
        let credentials = Credentials { user: decoded(user), password: decoded(password), ..Credentials::default() };
        Ok((Self { origin: format!("{scheme}://{host}"), path: path.trim_end_matches('/').to_owned() }, credentials))
    }

    /// Whether `other` is the same registry, or one of its contexts.
    pub fn includes(&self, other: &Self) -> bool {
        self.origin == other.origin && (self.path == other.path || other.above_context() == Some(&self.path))
    }

    pub fn is_https(&self) -> bool {
        self.origin.starts_with("https:")
    }

    /// Whether the URL selects one context.
    pub fn has_context(&self) -> bool {
        self.above_context().is_some()
    }

    fn above_context(&self) -> Option<&str> {
        self.path.rsplit_once('/')?.0.strip_suffix("/contexts")
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.origin, self.path)
    }
}

/// Encodes a segment of a path, or a value in a query.
pub fn encoded(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(text, RESERVED).to_string()
}

/// The path of a subject. Fails for names that could leave it: proxies resolve `..` even if it is encoded.
pub fn subject_path(subject: &str) -> Result<String, String> {
    if matches!(subject, "" | ".") || subject.split(['/', '\\', ';']).any(|segment| segment == "..") {
        return Err(format!("the subject {} can't be part of a URL", display_text(subject.as_bytes())));
    }
    Ok(format!("/subjects/{}", encoded(subject)))
}
