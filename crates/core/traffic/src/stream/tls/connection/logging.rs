//! Logs which secrets a connection is decrypted with, or why it isn't. Secrets are only named by their labels.

use std::fmt;

use super::TlsConnection;
use crate::decisions::Place;
use crate::stream::tls::context::{Context, Failure};
use crate::stream::tls::key_material::Random;
use crate::stream::tls::keylog::{KeyLog, LABELS, Label};
use crate::stream::tls::suite::{Tls, TlsVersion};

impl TlsConnection {
    pub(super) fn log<S: ?Sized>(&self, context: &Context<S>, decision: fmt::Arguments<'_>) {
        context.log.write_at(Place::of(&self.connection, self.last_queued), decision);
    }

    /// `evidence` says what ties the secrets that are logged for `random` to this connection.
    #[cold]
    pub(super) fn log_secrets<S: ?Sized>(&self, context: &Context<S>, random: &Random, tls: Tls, evidence: &str) {
        if context.log.is_on() {
            let Tls { version, suite } = tls;
            let secrets = kinds_of_secrets(&context.keys, random, version);
            self.log(context, format_args!("trying {secrets} for TLS {version} with {suite}, because {evidence}"));
        }
    }

    #[cold]
    pub(super) fn log_failure<S: ?Sized>(&self, context: &Context<S>, failure: Failure) {
        if !context.log.is_on() {
            return;
        }
        let without_hellos = |rest| format!("its hello messages weren't captured, and {rest}");
        let reason = match failure {
            Failure::Unsupported(Tls { version, suite }) => format!("version {version} with {suite} isn't supported"),
            _ if !context.keys.has_sources() => "there is no key log".to_owned(),
            Failure::WithoutSecrets => "no secrets are logged for the random of its ClientHello".to_owned(),
            Failure::WrongSecrets => {
                "its records don't authenticate with the secrets that are logged for it".to_owned()
            }
            Failure::WithoutHellos { is_1_2: true, .. } => without_hellos("the keys of TLS 1.2 depend on them"),
            Failure::WithoutHellos { lacks_records: true, .. } => without_hellos("it has no whole record to try"),
            Failure::WithoutHellos { is_skipped: true, .. } => without_hellos("too many searches have failed"),
            Failure::WithoutHellos { .. } => without_hellos("no logged secret fits its records"),
        };
        // A key log may still grow.
        let so_far = if self.failure.is_none() && self.readers.is_none() { " so far" } else { "" };
        self.log(context, format_args!("not decrypted{so_far}, because {reason}"));
    }
}

fn kinds_of_secrets(keys: &KeyLog, random: &Random, version: TlsVersion) -> String {
    if version != TlsVersion::TLS_1_3 {
        let label = if keys.secret(random, Label::Master).is_some() { "CLIENT_RANDOM" } else { "RSA Session-ID" };
        return format!("the master secret ({label})");
    }
    let is_used = |label: Label| !matches!(label, Label::Master | Label::ClientEarly);
    let logged = LABELS.iter().filter(|(_, label)| is_used(*label) && keys.secret(random, *label).is_some());
    logged.map(|(name, _)| *name).collect::<Vec<_>>().join(", ")
}
