//! `short-sasl-session`: clients have to log in again and again.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (instance, activity) in cx.clients.instances.rows() {
        if let Some((logins, lifetime)) = activity.sessions.as_deref().filter(|(_, lifetime)| *lifetime < cx.seconds())
        {
            let case = cases.add(Subject::of(*instance), logins).filter("api=SaslAuthenticate type=response");
            // One login may have used the rest of a token.
            case.with("lifetime", Duration(*lifetime)).severity_if(logins.count == 1, Severity::Note);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::tests::{check_file, summaries};

    #[test]
    fn reports_repeated_logins() {
        let findings = check_file("short-sasl-session.pcap");
        let expected = "audit logged in 9 times in 9.7 s, and its sessions end after at most 3 s";
        assert_eq!(summaries(&findings, "short-sasl-session"), [expected]);
        assert_eq!(findings[0].evidence[0].field.as_ref().unwrap().path, "sessionLifetimeMs");
    }
}
