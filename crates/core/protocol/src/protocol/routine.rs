//! Error codes that healthy clients get, from `schemas/routine_errors.tsv`.

use std::sync::LazyLock;

use super::Field;

/// An error code that is a step of the protocol in some APIs.
#[derive(Debug, Clone, Copy)]
pub struct Routine {
    code: i64,
    /// Their names, separated by spaces.
    pub apis: &'static str,
    /// What it does there.
    pub why: &'static str,
}

static TABLE: &str = include_str!("../../schemas/routine_errors.tsv");

static ROWS: LazyLock<Vec<Routine>> = LazyLock::new(|| {
    let row = |line: &'static str| {
        let mut columns = line.split('\t');
        Some(Routine { code: columns.next()?.parse().ok()?, apis: columns.nth(1)?, why: columns.next()? })
    };
    TABLE.lines().filter_map(row).collect()
});

impl Routine {
    /// Where an error code is routine.
    pub fn of(code: i64) -> Option<Self> {
        ROWS.iter().find(|row| row.code == code).copied()
    }
}

impl Field {
    /// Whether a value of the field is an error code that is [routine](Routine) in its message.
    pub fn is_routine(&self, code: i64) -> bool {
        let is_here = |api| self.path.strip_prefix(api).is_some_and(|rest| rest.starts_with("Response."));
        Routine::of(code).is_some_and(|routine| routine.apis.split(' ').any(is_here))
    }

    /// Whether a value of the field is an error code that reports a failure.
    #[inline]
    pub fn is_failure(&self, code: i64) -> bool {
        self.is_error_code && code != 0 && !self.is_routine(code)
    }

    /// Whether the field is the part of a SASL token in which a server refuses a login: the error of OAUTHBEARER
    /// (RFC 7628, section 3.2.2) or of SCRAM (RFC 5802, section 7). Other tokens don't have it.
    pub fn is_login_refusal(&self) -> bool {
        matches!(&*self.path, "SaslOauthbearerError.Error" | "SaslScramServerFinal.Error")
    }

    /// Whether the field says in words what has gone wrong, so that it may quote the request.
    pub fn is_error_text(&self) -> bool {
        self.name.ends_with("ErrorMessage") || &*self.name == "StatusDetail" || self.is_login_refusal()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Catalog;

    #[test]
    fn table_has_the_names_of_kafka() {
        let catalog = Catalog::builtin();
        let errors = catalog.enumerations().by_name("ErrorCode").unwrap();
        let lines: Vec<&str> = TABLE.lines().filter(|line| !line.starts_with('#')).collect();
        assert_eq!(lines.len(), ROWS.len());
        for (line, row) in lines.iter().zip(&*ROWS) {
            assert_eq!(line.split('\t').nth(1), errors.label(row.code));
            assert!(row.apis.split(' ').all(|api| catalog.api_by_name(api).is_some()), "{line}");
        }
    }

    #[test]
    fn a_code_is_routine_only_in_its_apis() {
        let catalog = Catalog::builtin();
        let is_failure = |message, code| {
            let fields = catalog.plan(message, 3).unwrap().fields();
            fields.iter().find(|field| field.is_error_code).unwrap().is_failure(code)
        };
        assert!(!is_failure("HeartbeatResponse", 27) && !is_failure("HeartbeatResponse", 0));
        assert!(is_failure("OffsetCommitResponse", 27) && is_failure("HeartbeatResponse", 25));
    }
}
