//! Checks a path of certificates whose signatures are valid (RFC 5280, section 6.1).

use std::collections::HashSet;

use kafkascope_traffic::x509::extension::{Content, Extension, KeyUsage};
use kafkascope_traffic::x509::host::Rules;
use kafkascope_traffic::x509::oid;
use rustls::pki_types::UnixTime;

use super::certificate::{Certificate, shortened};
use super::constraints;

/// Extensions that can restrict a certificate, and must be understood even if they aren't critical.
const RESTRICTIONS: [&[u8]; 7] = [
    oid::KEY_USAGE,
    oid::SUBJECT_ALT_NAME,
    oid::BASIC_CONSTRAINTS,
    oid::NAME_CONSTRAINTS,
    oid::POLICY_CONSTRAINTS,
    oid::EXTENDED_KEY_USAGE,
    oid::NETSCAPE_CERT_TYPE,
];

/// What a path is checked for.
#[derive(Clone, Copy)]
pub(super) struct Context<'a> {
    pub(super) rules: Rules,
    /// Set if the certificate is for this host.
    pub(super) host: Option<&'a str>,
    pub(super) now: UnixTime,
    /// The server sent its certificates in the order of a path. Java is stricter with a path that it has to build.
    pub(super) is_in_order: bool,
}

/// The path starts with the server's certificate and ends with a trusted one, which may be the same.
pub(super) fn check(path: &[&Certificate<'_>], context: Context<'_>) -> Result<(), String> {
    let mut rest = path;
    while let Some((certificate, below)) = rest.split_last() {
        let link = Link { certificate, below, is_anchor: rest.len() == path.len(), rules: context.rules };
        link.check(context).map_err(|cause| format!("{} {cause}", title(certificate, below)))?;
        rest = below;
    }
    Ok(())
}

/// Starts a sentence about a certificate in a path.
pub(super) fn title(certificate: &Certificate<'_>, below: &[&Certificate<'_>]) -> String {
    if below.is_empty() {
        return "its certificate".into();
    }
    format!("the certificate of its CA {}", certificate.subject())
}

/// A certificate in a path. Errors continue a sentence about it.
struct Link<'a> {
    certificate: &'a Certificate<'a>,
    /// Starts with the server's certificate. Empty for that one itself.
    below: &'a [&'a Certificate<'a>],
    /// It is the trusted one.
    is_anchor: bool,
    rules: Rules,
}

impl Link<'_> {
    fn check(&self, Context { host, now, is_in_order, .. }: Context<'_>) -> Result<(), String> {
        self.check_syntax()?;
        // Of a trusted certificate, Java asks little more than whether it may sign.
        let is_exempt = self.is_anchor && self.rules == Rules::Java;
        let is_as_sent = is_in_order && self.rules == Rules::Java;
        if let Some(issued) = self.below.last() {
            self.check_may_sign()?;
            if (self.is_anchor || !is_as_sent) && !issued.fits_identifiers_of(self.certificate) {
                return Err("has another key identifier or serial number than the one it signed refers to".into());
            }
            constraints::check(self.certificate, self.below, host, self.rules)?;
        }
        if self.below.is_empty() || !self.is_anchor || !is_as_sent {
            self.certificate.check_validity(now)?;
        }
        if is_exempt {
            return Ok(());
        }
        self.certificate.x509.extensions.iter().try_for_each(|extension| self.check_extension(extension))
    }

    fn check_syntax(&self) -> Result<(), String> {
        let x509 = &self.certificate.x509;
        let mut seen = HashSet::new();
        if !x509.extensions.iter().all(|extension| seen.insert(extension.id)) {
            return Err("has duplicate extensions".into());
        }
        if x509.version > 2 || (x509.version < 2 && !x509.extensions.is_empty()) {
            return Err("has a version that is unknown or doesn't allow its extensions".into());
        }
        let is_invalid = |extension: &Extension<'_>| matches!(extension.content, Content::Invalid);
        let names = x509.only_extension(oid::SUBJECT_ALT_NAME);
        let has_critical_names = names.is_some_and(|names| names.is_critical && !is_invalid(names));
        if self.rules == Rules::Java && x509.subject.is_empty() && !has_critical_names {
            return Err("has neither a subject nor a critical subjectAltName".into());
        }
        match x509.extensions.iter().find(|extension| is_invalid(extension) && RESTRICTIONS.contains(&extension.id)) {
            Some(extension) => Err(format!("has an invalid extension ({})", oid::dotted(extension.id))),
            None => Ok(()),
        }
    }

    fn check_may_sign(&self) -> Result<(), &'static str> {
        let x509 = &self.certificate.x509;
        let signs = self.certificate.key_usage().map(KeyUsage::has_key_cert_sign);
        let is_ca = match x509.only_extension(oid::BASIC_CONSTRAINTS).map(|constraints| &constraints.content) {
            Some(Content::BasicConstraints { is_ca, .. }) => *is_ca,
            // Old roots have no basic constraints.
            _ => self.is_anchor && (x509.version == 0 || (self.rules == Rules::OpenSsl && signs == Some(true))),
        };
        match (is_ca, signs) {
            (false, _) => Err("may not sign certificates: it doesn't have CA:TRUE"),
            (true, Some(false)) => Err("may not sign certificates: its key usage has no keyCertSign"),
            (true, _) => Ok(()),
        }
    }

    fn check_extension(&self, extension: &Extension<'_>) -> Result<(), String> {
        let (is_leaf, is_java) = (self.below.is_empty(), self.rules == Rules::Java);
        let cause = match extension.content {
            Content::BasicConstraints { path_length, .. } => {
                let intermediates = self.below.iter().skip(1).filter(|ca| !ca.is_self_issued()).count();
                let is_exceeded = path_length.is_some_and(|limit| intermediates > limit as usize);
                is_exceeded.then_some("doesn't allow this many intermediate CAs (pathlen)")
            }
            Content::KeyUsage(usage) => {
                let exchanges_keys = usage.has_key_encipherment() || usage.has_key_agreement();
                let serves = usage.has_digital_signature() || (exchanges_keys && !is_java);
                (is_leaf && !serves).then_some("isn't for TLS servers: its key usage has no digitalSignature")
            }
            Content::ExtendedKeyUsage { has_server_auth, has_any_purpose } => {
                let serves = has_server_auth || (has_any_purpose && is_java);
                (!serves).then_some("isn't for TLS servers: its extended key usage has no serverAuth")
            }
            Content::NetscapeCertType { is_for_servers: false } if is_leaf => {
                Some("isn't for TLS servers: its nsCertType has no server")
            }
            // librdkafka doesn't evaluate policies. Java does, but only these can make it refuse.
            Content::PolicyConstraints { requires_explicit_policy: true } if is_java => {
                Some("requires an explicit policy, which kafkascope doesn't evaluate")
            }
            Content::PolicyMappings if is_java => Some("has policy mappings, which kafkascope doesn't evaluate"),
            Content::CertificatePolicies { has_qualifiers: true } if is_java && extension.is_critical => {
                Some("has critical policies with qualifiers, which kafkascope doesn't evaluate")
            }
            Content::NetscapeCertType { .. } | Content::CrlDistributionPoints if !is_java => None,
            Content::CertificatePolicies { .. }
            | Content::InhibitAnyPolicy
            | Content::NameConstraints
            | Content::PolicyConstraints { .. }
            | Content::PolicyMappings
            | Content::SubjectAltName(_) => None,
            _ if extension.is_critical => {
                return Err(format!(
                    "has an unsupported critical extension ({})",
                    shortened(&oid::dotted(extension.id))
                ));
            }
            _ => None,
        };
        cause.map_or(Ok(()), |cause| Err(cause.into()))
    }
}
