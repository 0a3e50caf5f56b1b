//! Checks name constraints (RFC 5280, section 4.2.1.10).

use kafkascope_traffic::x509::host::{
    DIRECTORY, DNS, EMAIL, IP, Rules, URI, address, alternative_names, common_names, ip_address, is_general_name,
};
use kafkascope_traffic::x509::oid;

use super::certificate::{Certificate, canonical, shortened};
use super::der::{Der, EXPLICIT, SEQUENCE};

/// Limits names times constraints, for each certificate below a CA.
const MAX_COMPARISONS: usize = 100_000;

/// The tag of a `GeneralName`, and its value. That of a directory name is canonical.
type Name = (u8, Vec<u8>);

/// Checks the certificates below a CA, which start with the server's. The error continues a sentence about the CA.
pub(super) fn check(
    ca: &Certificate<'_>,
    below: &[&Certificate<'_>],
    host: Option<&str>,
    rules: Rules,
) -> Result<(), String> {
    let Some(extension) = ca.extension(oid::NAME_CONSTRAINTS) else { return Ok(()) };
    let [permitted, excluded] = subtrees(extension).ok_or("has invalid name constraints")?;
    for (depth, certificate) in below.iter().enumerate() {
        if depth > 0 && certificate.is_self_issued() {
            continue;
        }
        // Java also takes the common name of a CA for a host.
        let may_be_host = depth == 0 || rules == Rules::Java;
        let mut names = names(certificate, may_be_host).ok_or("has name constraints, and signed an invalid name")?;
        // A wildcard can stand for an excluded host.
        let host = host.filter(|host| depth == 0 && address(host).is_none());
        names.extend(host.map(|host| (DNS, host.into())));
        if names.len().saturating_mul(permitted.len() + excluded.len()) > MAX_COMPARISONS {
            return Err(format!("has name constraints that need more comparisons than the limit of {MAX_COMPARISONS}"));
        }
        for (tag, name) in &names {
            let compare = |subtrees: &[Name]| -> Option<Vec<bool>> {
                subtrees.iter().filter(|(kind, _)| kind == tag).map(|(_, base)| is_within(*tag, name, base)).collect()
            };
            let problem = match compare(&permitted).zip(compare(&excluded)) {
                Some((_, excluded)) if excluded.contains(&true) => "exclude",
                Some((permitted, _)) if permitted.is_empty() || permitted.contains(&true) => continue,
                Some(_) => "don't allow",
                None => "kafkascope can't apply to",
            };
            return Err(format!("has name constraints that {problem} {}", describe(*tag, name, certificate)));
        }
    }
    Ok(())
}

/// The permitted and the excluded names.
fn subtrees(extension: &[u8]) -> Option<[Vec<Name>; 2]> {
    let (mut lists, mut found) = (Der(extension).enter(SEQUENCE)?, [Vec::new(), Vec::new()]);
    for (tag, names) in [EXPLICIT, EXPLICIT + 1].into_iter().zip(&mut found) {
        let mut list = lists.enter(tag).unwrap_or(Der(&[]));
        while !list.is_empty() {
            // A minimum or maximum isn't allowed.
            let [base] = list.enter(SEQUENCE)?.values()?.try_into().ok()?;
            names.push(name(base)?);
        }
    }
    lists.is_empty().then_some(found)
}

fn names(certificate: &Certificate<'_>, may_be_host: bool) -> Option<Vec<Name>> {
    let mut names = alternative_names(&certificate.x509)?.into_iter().map(name).collect::<Option<Vec<_>>>()?;
    let subject = &certificate.x509.subject;
    if may_be_host && names.iter().all(|(tag, _)| *tag != DNS) {
        let is_host = |name: &String| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-.".contains(&byte));
        names.extend(common_names(&certificate.x509).filter(is_host).map(|name| (DNS, name.into())));
    }
    names.extend(subject.attributes(oid::EMAIL_ADDRESS).map(|email| (EMAIL, email.bytes().to_vec())));
    if !subject.is_empty() {
        names.push((DIRECTORY, certificate.canonical_subject.clone()));
    }
    Some(names)
}

fn name((tag, value): (u8, &[u8])) -> Option<Name> {
    match tag {
        DIRECTORY => Some((tag, canonical(value)?)),
        _ => is_general_name(tag).then(|| (tag, value.to_vec())),
    }
}

/// `None` if they can't be compared.
fn is_within(tag: u8, name: &[u8], base: &[u8]) -> Option<bool> {
    let ends_with = |name: &[u8], end: &[u8]| {
        name.len().checked_sub(end.len()).and_then(|at| name.get(at..)).is_some_and(|own| own.eq_ignore_ascii_case(end))
    };
    // With a leading dot, a base stands for the hosts in a domain.
    let is_host =
        |host: &[u8]| if base.starts_with(b".") { ends_with(host, base) } else { host.eq_ignore_ascii_case(base) };
    Some(match tag {
        DNS => base.is_empty() || is_host(name) || ends_with(name, &[b".", base].concat()),
        DIRECTORY => name.starts_with(base),
        IP if matches!((name.len(), base.len()), (4 | 16, 8 | 32)) => {
            let (network, mask) = base.split_at(base.len() / 2);
            name.len() == mask.len() && name.iter().zip(network).zip(mask).all(|((a, b), mask)| (a ^ b) & mask == 0)
        }
        EMAIL if base.contains(&b'@') => name.eq_ignore_ascii_case(base),
        EMAIL => is_host(str::from_utf8(name).ok()?.rsplit_once('@')?.1.as_bytes()),
        URI => {
            let authority = str::from_utf8(name).ok()?.split_once("://")?.1.split(['/', '?', '#']).next()?;
            let host =
                authority.split(':').next().filter(|host| !host.is_empty() && !authority.contains(['@', '[']))?;
            is_host(host.as_bytes())
        }
        _ => return None,
    })
}

fn describe(tag: u8, name: &[u8], certificate: &Certificate<'_>) -> String {
    match (tag, ip_address(name)) {
        (DNS | EMAIL | URI, _) => shortened(&String::from_utf8_lossy(name)),
        (IP, Some(address)) => address.to_string(),
        (DIRECTORY, _) if name == certificate.canonical_subject => certificate.subject(),
        _ => format!("a subjectAltName of {}", certificate.subject()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subtrees_have_valid_tags() {
        let permitted = |tag| subtrees(&[0x30, 9, 0xa0, 7, 0x30, 5, tag, 3, b'a', b'.', b'b']);
        assert_eq!(permitted(DNS), Some([vec![(DNS, b"a.b".to_vec())], Vec::new()]));
        assert_eq!(permitted(4), None);
    }
}
