//! Masks the password where a broker repeats it in its answer to the login.
//!
//! Once the token is masked, no later reader of the capture can recognize such a copy.

use std::collections::HashMap;
use std::fmt;
use std::net::SocketAddr;

use kafkascope_protocol::dissect::SecretSet;

/// Other clients may use the same login, and end their connections after it.
const MAX_LOGINS: usize = 1 << 12;

pub(super) struct Refusals {
    password: SecretSet,
    /// How far each login has got. The key is the address of its client and that of its broker.
    logins: HashMap<(SocketAddr, SocketAddr), Login>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Login {
    Sent,
    Answered,
}

impl Refusals {
    pub(super) fn new(token: &[u8]) -> Self {
        let mut password = SecretSet::default();
        password.add(token);
        Self { password, logins: HashMap::new() }
    }

    /// Takes the payload of the next segment, and returns whether it had a copy.
    pub(super) fn mask(
        &mut self,
        source: SocketAddr,
        destination: SocketAddr,
        payload: &mut [u8],
        has_token: bool,
    ) -> bool {
        if has_token {
            if self.logins.len() >= MAX_LOGINS {
                self.logins.clear();
            }
            self.logins.insert((source, destination), Login::Sent);
            return false;
        }
        if self.logins.is_empty() || payload.is_empty() {
            return false;
        }
        if let Some(login) = self.logins.get_mut(&(destination, source)) {
            *login = Login::Answered;
            return self.password.mask(payload) > 0;
        }
        // The client goes on. In later responses, the password can only be an ordinary word, such as a topic's name.
        if self.logins.get(&(source, destination)) == Some(&Login::Answered) {
            self.logins.remove(&(source, destination));
        }
        false
    }
}

impl fmt::Debug for Refusals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Refusals").finish_non_exhaustive()
    }
}
