//! Searches for a path of signatures from a server's certificate to a trusted one.

use kafkascope_traffic::x509::host::Rules;

use super::Roots;
use super::certificate::Certificate;
use super::rules::{self, Context, title};
use super::signature::{self, Algorithms};

/// Certificates in a path, including the server's and the trusted one.
const MAX_LENGTH: usize = 10;
/// Signatures that one search verifies. This also limits the number of paths.
const MAX_SIGNATURES: usize = 100;

/// What a search is given.
pub(super) struct Search<'a> {
    pub(super) roots: &'a Roots,
    pub(super) trusted: &'a [Certificate<'a>],
    pub(super) sent: &'a [Certificate<'a>],
    pub(super) context: Context<'a>,
    pub(super) algorithms: Algorithms<'a>,
}

/// Why a path failed. The one that got furthest has the best explanation.
struct Failure {
    progress: usize,
    cause: String,
}

/// Whether each certificate of a server names the next as its issuer, up to a trusted one.
pub(super) fn is_in_order(leaf: &Certificate<'_>, sent: &[Certificate<'_>], trusted: &[Certificate<'_>]) -> bool {
    let pairs = std::iter::once(leaf).chain(sent).zip(sent);
    let mut pairs = pairs.take_while(|(issued, _)| trusted.iter().all(|known| known.der != issued.der));
    pairs.all(|(issued, issuer)| issued.names_as_issuer(issuer))
}

impl<'a> Search<'a> {
    /// Succeeds if any path passes the rules.
    pub(super) fn run(&self, leaf: &'a Certificate<'a>) -> Result<(), String> {
        let is_trusted = self.trusted.iter().any(|trusted| trusted.der == leaf.der);
        let mut signatures = 0;
        self.follow(&[leaf], is_trusted, &mut signatures).map_err(|failure| {
            if signatures > MAX_SIGNATURES {
                return format!("its chain needs more signature checks than the limit of {MAX_SIGNATURES}");
            }
            failure.cause
        })
    }

    /// Completes a path in which each certificate is signed by the next. `is_trusted` is about the last one.
    fn follow(&self, path: &[&'a Certificate<'a>], is_trusted: bool, signatures: &mut usize) -> Result<(), Failure> {
        let fail = |progress, cause| Failure { progress, cause };
        let (last, below) = path.split_last().ok_or(fail(0, String::new()))?;
        if self.roots.rejected.iter().any(|rejected| rejected == last.der) {
            let cause = format!("{} is marked as not trusted for servers in the CA file", title(last, below));
            return Err(fail(usize::MAX, cause));
        }
        // OpenSSL only ends at a root.
        if is_trusted
            && (self.context.rules == Rules::Java || (last.is_self_issued() && last.fits_identifiers_of(last)))
        {
            return rules::check(path, self.context).map_err(|cause| fail(usize::MAX, cause));
        }
        if path.len() == MAX_LENGTH {
            return Err(fail(path.len(), format!("its chain has more certificates than the limit of {MAX_LENGTH}")));
        }
        let mut best: Option<Failure> = None;
        for (issuer, is_trusted) in self.candidates(last, path) {
            *signatures += 1;
            if *signatures > MAX_SIGNATURES {
                break;
            }
            let failure = if signature::has_issued(issuer, last, self.algorithms) {
                match self.follow(&[path, &[issuer]].concat(), is_trusted, signatures) {
                    Ok(()) => return Ok(()),
                    Err(failure) => failure,
                }
            } else {
                fail(path.len(), self.bad_signature(last, below, issuer, is_trusted))
            };
            if best.as_ref().is_none_or(|best| failure.progress > best.progress) {
                best = Some(failure);
            }
        }
        Err(best.unwrap_or_else(|| {
            let (issuer, remedy) = (last.issuer(), &self.roots.remedy);
            let cause = if below.is_empty() && last.is_self_issued() {
                format!("its certificate {issuer} is self-signed and unknown; {remedy}")
            } else {
                format!("its certificate is signed by an unknown CA, {issuer}; {remedy}")
            };
            fail(path.len(), cause)
        }))
    }

    /// The certificates to try as the issuer of the last one in a path, and whether they are trusted.
    fn candidates(&self, last: &Certificate<'_>, path: &[&Certificate<'_>]) -> Vec<(&'a Certificate<'a>, bool)> {
        let Context { rules, now, is_in_order, .. } = self.context;
        // Java only builds a path if it didn't get one.
        let sent = (1..).zip(self.sent).filter(|(at, _)| rules != Rules::Java || !is_in_order || *at == path.len());
        let all = self.trusted.iter().map(|issuer| (issuer, true)).chain(sent.map(|(_, issuer)| (issuer, false)));
        let is_new = |issuer: &Certificate<'_>| path.iter().all(|link| link.der != issuer.der);
        let all = all.filter(|(issuer, _)| last.names_as_issuer(issuer) && is_new(issuer));
        if rules == Rules::Java {
            return all.collect();
        }
        // OpenSSL chooses one without looking at signatures.
        Vec::from_iter(all.min_by_key(|(issuer, is_trusted)| {
            (!last.fits_identifiers_of(issuer), !is_trusted, issuer.check_validity(now).is_err())
        }))
    }

    /// Explains why a certificate with the issuer's name isn't the issuer.
    fn bad_signature(
        &self,
        last: &Certificate<'_>,
        below: &[&Certificate<'_>],
        issuer: &Certificate<'_>,
        is_trusted: bool,
    ) -> String {
        let (name, remedy) = (last.issuer(), &self.roots.remedy);
        let is_other_root = last.is_self_issued() && last.x509.public_key.encoded != issuer.x509.public_key.encoded;
        if !is_other_root {
            if let Err(cause) = signature::check_key(issuer) {
                return format!("{} {cause}", title(issuer, &[last]));
            }
            if let Err(cause) = signature::check_algorithm(last, self.algorithms) {
                return format!("{} {cause}", title(last, below));
            }
        }
        let other = if is_trusted { "the trusted CA of that name" } else { "the CA of that name in its chain" };
        if below.is_empty() && is_other_root {
            return format!("its certificate {name} is self-signed and unknown ({other} has another key); {remedy}");
        }
        format!("its certificate is signed by an unknown CA, {name} ({other} has another key); {remedy}")
    }
}
