//! Credentials for a registry, and the HTTP headers that carry them.

use std::ffi::OsString;
use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ureq::http::HeaderValue;

/// Text that must not be printed.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    pub fn new(text: &str) -> Self {
        Self(text.to_owned())
    }

    pub(crate) fn unless_empty(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| Self::new(text))
    }

    pub(crate) fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// What a URL, the environment or the settings say about authentication.
#[derive(Debug, Clone, Default)]
pub struct Credentials {
    pub user: Option<Secret>,
    pub password: Option<Secret>,
    pub token: Option<Secret>,
    /// Confluent Cloud needs these two with a token.
    pub cluster: Option<Secret>,
    pub identity_pool: Option<Secret>,
}

impl Credentials {
    /// Reads `KAFKASCOPE_REGISTRY_USER` and its siblings. `variable` looks up environment variables.
    pub fn from_environment(variable: impl Fn(&str) -> Option<OsString>) -> Self {
        let read = |name: &str| {
            let value = variable(&format!("KAFKASCOPE_REGISTRY_{name}"))?;
            // Values that were read from a file often keep its line end.
            Secret::unless_empty(value.to_string_lossy().trim_end_matches(['\r', '\n']))
        };
        Self {
            user: read("USER"),
            password: read("PASSWORD"),
            token: read("TOKEN"),
            cluster: read("CLUSTER"),
            identity_pool: read("IDENTITY_POOL"),
        }
    }

    /// Fills in what is missing from a source with lower precedence. The first source decides on Basic or Bearer.
    /// The URL has the highest precedence, followed by the environment and the settings.
    #[must_use]
    pub fn or(self, mut other: Self) -> Self {
        if self.token.is_some() {
            (other.user, other.password) = (None, None);
        } else if self.user.is_some() || self.password.is_some() {
            other.token = None;
        }
        Self {
            user: self.user.or(other.user),
            password: self.password.or(other.password),
            token: self.token.or(other.token),
            cluster: self.cluster.or(other.cluster),
            identity_pool: self.identity_pool.or(other.identity_pool),
        }
    }

    /// The headers of each request.
    pub fn headers(&self) -> Result<Vec<(&'static str, HeaderValue)>, &'static str> {
        let authorization = match (self.basic(), &self.password, &self.token) {
            (_, Some(_), Some(_)) => return Err("give either a password or a token, not both"),
            (_, _, Some(token)) => Some(format!("Bearer {}", token.0.strip_prefix("Bearer ").unwrap_or(&token.0))),
            (None, Some(_), None) => return Err("a password needs a user: set KAFKASCOPE_REGISTRY_USER"),
            (basic, _, None) => basic.map(|basic| format!("Basic {basic}")),
        };
        let headers = [
            ("authorization", authorization.as_deref()),
            ("target-sr-cluster", self.cluster.as_ref().map(Secret::expose)),
            ("confluent-identity-pool-id", self.identity_pool.as_ref().map(Secret::expose)),
        ];
        let given = headers.into_iter().filter_map(|(name, text)| Some((name, text?)));
        given
            .map(|(name, text)| {
                let value = HeaderValue::from_str(text).ok().filter(|_| text.is_ascii());
                let mut value = value.ok_or("the token, cluster or identity pool has invalid characters")?;
                value.set_sensitive(true);
                Ok((name, value))
            })
            .collect()
    }

    pub fn is_empty(&self) -> bool {
        self.user.is_none() && self.token.is_none()
    }

    /// Removes the credentials from a text of the server, which may repeat the request.
    pub fn removed_from(&self, text: &str) -> String {
        let basic = self.basic().map(Secret);
        let secrets = [&basic, &self.token, &self.password, &self.user].into_iter().flatten();
        let bare = secrets.map(|secret| secret.0.strip_prefix("Bearer ").unwrap_or(&secret.0));
        bare.fold(text.to_owned(), |text, secret| text.replace(secret, "***"))
    }

    fn basic(&self) -> Option<String> {
        let password = self.password.as_ref().map_or("", Secret::expose);
        Some(STANDARD.encode(format!("{}:{password}", self.user.as_ref()?.0)))
    }
}
