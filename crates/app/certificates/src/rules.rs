//! Checks a path of certificates whose signatures are valid (RFC 5280, section 6.1).

use rustls::pki_types::UnixTime;
use x509_parser::extensions::{ParsedExtension, X509Extension};
use x509_parser::x509::X509Version;

use super::certificate::{Certificate, shortened};
use super::constraints;
use super::dialect::Rules;

/// Extensions that can restrict a certificate, and must be understood even if they aren't critical: key usage,
/// subjectAltName, basic, name and policy constraints, extended key usage, and Netscape's certificate type.
const RESTRICTIONS: [&str; 7] =
    ["2.5.29.15", "2.5.29.17", "2.5.29.19", "2.5.29.30", "2.5.29.36", "2.5.29.37", "2.16.840.1.113730.1.1"];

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
        self.certificate.x509.extensions().iter().try_for_each(|extension| self.check_extension(extension))
    }

    fn check_syntax(&self) -> Result<(), String> {
        let x509 = &self.certificate.x509;
        if x509.extensions_map().is_err() {
            return Err("has duplicate extensions".into());
        }
        let is_version_valid = match x509.version() {
            X509Version::V3 => true,
            X509Version::V1 | X509Version::V2 => x509.extensions().is_empty(),
            _ => false,
        };
        if !is_version_valid {
            return Err("has a version that is unknown or doesn't allow its extensions".into());
        }
        let has_critical_names = x509.subject_alternative_name().ok().flatten().is_some_and(|names| names.critical);
        if self.rules == Rules::Java && x509.subject().iter().next().is_none() && !has_critical_names {
            return Err("has neither a subject nor a critical subjectAltName".into());
        }
        let mut invalid = x509.extensions().iter().filter(|extension| extension.parsed_extension().error().is_some());
        match invalid.find(|extension| RESTRICTIONS.contains(&&*extension.oid.to_id_string())) {
            Some(extension) => Err(format!("has an invalid extension ({})", extension.oid)),
            None => Ok(()),
        }
    }

    fn check_may_sign(&self) -> Result<(), &'static str> {
        let x509 = &self.certificate.x509;
        let signs = x509.key_usage().ok().flatten().map(|usage| usage.value.key_cert_sign());
        let is_ca = match x509.basic_constraints().ok().flatten() {
            Some(constraints) => constraints.value.ca,
            // Old roots have no basic constraints.
            None => {
                self.is_anchor
                    && (x509.version() == X509Version::V1 || (self.rules == Rules::OpenSsl && signs == Some(true)))
            }
        };
        match (is_ca, signs) {
            (false, _) => Err("may not sign certificates: it doesn't have CA:TRUE"),
            (true, Some(false)) => Err("may not sign certificates: its key usage has no keyCertSign"),
            (true, _) => Ok(()),
        }
    }

    fn check_extension(&self, extension: &X509Extension<'_>) -> Result<(), String> {
        use ParsedExtension as Is;
        let (is_leaf, is_java) = (self.below.is_empty(), self.rules == Rules::Java);
        let cause = match extension.parsed_extension() {
            Is::BasicConstraints(constraints) => {
                let intermediates = self.below.iter().skip(1).filter(|ca| !ca.is_self_issued()).count();
                let is_exceeded = constraints.path_len_constraint.is_some_and(|limit| intermediates > limit as usize);
                is_exceeded.then_some("doesn't allow this many intermediate CAs (pathlen)")
            }
            Is::KeyUsage(usage) => {
                let exchanges_keys = usage.key_encipherment() || usage.key_agreement();
                let serves = usage.digital_signature() || (exchanges_keys && !is_java);
                (is_leaf && !serves).then_some("isn't for TLS servers: its key usage has no digitalSignature")
            }
            Is::ExtendedKeyUsage(usage) => {
                let serves = usage.server_auth || (usage.any && is_java);
                (!serves).then_some("isn't for TLS servers: its extended key usage has no serverAuth")
            }
            Is::NSCertType(kind) if is_leaf && !kind.ssl_server() => {
                Some("isn't for TLS servers: its nsCertType has no server")
            }
            // librdkafka doesn't evaluate policies. Java does, but only these can make it refuse.
            Is::PolicyConstraints(constraints) if is_java && constraints.require_explicit_policy.is_some() => {
                Some("requires an explicit policy, which kafkascope doesn't evaluate")
            }
            Is::PolicyMappings(_) if is_java => Some("has policy mappings, which kafkascope doesn't evaluate"),
            Is::CertificatePolicies(policies) if is_java && extension.critical => policies
                .iter()
                .any(|policy| policy.policy_qualifiers.is_some())
                .then_some("has critical policies with qualifiers, which kafkascope doesn't evaluate"),
            Is::NSCertType(_) | Is::CRLDistributionPoints(_) if !is_java => None,
            Is::CertificatePolicies(_)
            | Is::InhibitAnyPolicy(_)
            | Is::NameConstraints(_)
            | Is::PolicyConstraints(_)
            | Is::PolicyMappings(_)
            | Is::SubjectAlternativeName(_) => None,
            _ if extension.critical => {
                return Err(format!(
                    "has an unsupported critical extension ({})",
                    shortened(&extension.oid.to_id_string())
                ));
            }
            _ => None,
        };
        cause.map_or(Ok(()), |cause| Err(cause.into()))
    }
}
