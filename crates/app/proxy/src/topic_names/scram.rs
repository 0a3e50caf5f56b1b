//! The client's side of SCRAM (RFC 5802), without channel binding.
//!
//! Like Kafka, it hashes a password as it is. The crate rsasl applies `SASLprep` to it, so some valid passwords would
//! fail, and takes any number of iterations. The crate scram has no SHA-512.

use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use aws_lc_rs::rand::{SecureRandom, SystemRandom};
use aws_lc_rs::{digest, hmac, pbkdf2};
use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};

use crate::client_config::login::Login;

/// Kafka allows 4,096 to 16,384. With fewer, a false broker could guess the password faster. Many more would take
/// longer than the time limit.
const ITERATIONS: RangeInclusive<u32> = 4096..=100_000;
/// It says that there is neither channel binding nor a second identity.
const GS2_HEADER: &str = "n,,";

/// The algorithms of a mechanism.
pub(crate) struct Hash {
    hmac: &'static hmac::Algorithm,
    pbkdf2: &'static pbkdf2::Algorithm,
}

pub(crate) static SHA_256: Hash = Hash { hmac: &hmac::HMAC_SHA256, pbkdf2: &pbkdf2::PBKDF2_HMAC_SHA256 };
pub(crate) static SHA_512: Hash = Hash { hmac: &hmac::HMAC_SHA512, pbkdf2: &pbkdf2::PBKDF2_HMAC_SHA512 };

/// One login.
pub(crate) struct Scram<'l> {
    hash: &'static Hash,
    login: &'l Login,
    nonce: String,
}

/// What the broker has to sign, to prove that it knows the user's credentials.
pub(crate) struct ExpectedSignature {
    server_key: hmac::Key,
    auth_message: String,
}

pub(super) fn random_nonce() -> Result<String, String> {
    let mut bytes = [0; 24];
    SystemRandom::new().fill(&mut bytes).map_err(|_| "the system has no random numbers")?;
    Ok(BASE64_URL_SAFE_NO_PAD.encode(bytes))
}

impl<'l> Scram<'l> {
    pub(crate) fn new(hash: &'static Hash, login: &'l Login, nonce: String) -> Self {
        Self { hash, login, nonce }
    }

    pub(super) fn client_first(&self) -> String {
        format!("{GS2_HEADER}{}", self.client_first_bare())
    }

    fn client_first_bare(&self) -> String {
        let user = self.login.user.replace('=', "=3D").replace(',', "=2C");
        let extension = if self.login.is_token { ",tokenauth=true" } else { "" };
        format!("n={user},r={}{extension}", self.nonce)
    }

    /// Answers the broker's first token.
    pub(crate) fn client_final(&self, server_first: &[u8]) -> Result<(String, ExpectedSignature), String> {
        let challenge = Challenge::parse(server_first).ok_or("its first SCRAM token is malformed")?;
        if !challenge.nonce.starts_with(&self.nonce) {
            return Err("its SCRAM nonce doesn't start with the one that it was sent".to_owned());
        }
        let allowed = u32::try_from(challenge.iterations).ok().filter(|count| ITERATIONS.contains(count));
        let Some(iterations) = allowed.and_then(NonZeroU32::new) else {
            let (least, most) = ITERATIONS.into_inner();
            let count = challenge.iterations;
            return Err(format!("it asks for {count} SCRAM iterations, but only {least} to {most} are accepted"));
        };

        let algorithm = self.hash.hmac.digest_algorithm();
        let key = |bytes: &[u8]| hmac::Key::new(*self.hash.hmac, bytes);
        let mut salted_password = vec![0; algorithm.output_len()];
        let password = self.login.password.as_bytes();
        pbkdf2::derive(*self.hash.pbkdf2, iterations, &challenge.salt, password, &mut salted_password);
        let client_key = hmac::sign(&key(&salted_password), b"Client Key");
        let server_key = hmac::sign(&key(&salted_password), b"Server Key");
        let stored_key = digest::digest(algorithm, client_key.as_ref());

        let without_proof = format!("c={},r={}", BASE64_STANDARD.encode(GS2_HEADER), challenge.nonce);
        let auth_message = format!("{},{},{without_proof}", self.client_first_bare(), challenge.text);
        let signature = hmac::sign(&key(stored_key.as_ref()), auth_message.as_bytes());
        let proof: Vec<u8> =
            client_key.as_ref().iter().zip(signature.as_ref()).map(|(one, other)| one ^ other).collect();
        let token = format!("{without_proof},p={}", BASE64_STANDARD.encode(proof));
        Ok((token, ExpectedSignature { server_key: key(server_key.as_ref()), auth_message }))
    }
}

impl ExpectedSignature {
    /// Checks the broker's last token.
    pub(crate) fn verify(&self, server_final: &[u8]) -> Result<(), String> {
        let attribute = server_final.split(|byte| *byte == b',').next().unwrap_or_default();
        if attribute.starts_with(b"e=") {
            return Err("the login with SCRAM failed; check the user name and the password".to_owned());
        }
        let signature = attribute.strip_prefix(b"v=").and_then(|text| BASE64_STANDARD.decode(text).ok());
        hmac::verify(&self.server_key, self.auth_message.as_bytes(), &signature.unwrap_or_default()).map_err(|_| {
            "its SCRAM signature is wrong, so it doesn't know this user's credentials and may be an impostor".to_owned()
        })
    }
}

/// The broker's first token.
struct Challenge<'t> {
    text: &'t str,
    nonce: &'t str,
    salt: Vec<u8>,
    iterations: u128,
}

impl<'t> Challenge<'t> {
    fn parse(token: &'t [u8]) -> Option<Self> {
        let text = str::from_utf8(token).ok()?;
        let mut attributes = text.split(',');
        let mut next = |name: &str| attributes.next()?.strip_prefix(name);
        let nonce = next("r=")?;
        let salt = BASE64_STANDARD.decode(next("s=")?).ok()?;
        Some(Self { text, nonce, salt, iterations: next("i=")?.parse().ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client_config::login::Mechanism;

    const SERVER_FIRST: &[u8] =
        b"r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
    const SERVER_FINAL: &[u8] = b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

    fn login(user: &str) -> Login {
        Login { mechanism: Mechanism::ScramSha256, user: user.into(), password: "pencil".into(), is_token: false }
    }

    fn scram(login: &Login) -> Scram<'_> {
        Scram::new(&SHA_256, login, "rOprNGfwEbeRWgbNEkqO".into())
    }

    #[test]
    fn follows_the_example_of_rfc_7677() {
        let login = login("user");
        assert_eq!(scram(&login).client_first(), "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
        let (token, expected) = scram(&login).client_final(SERVER_FIRST).unwrap();
        let proof = "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
        assert_eq!(token, format!("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,{proof}"));
        assert_eq!(expected.verify(SERVER_FINAL), Ok(()));
        assert!(expected.verify(b"").is_err() && expected.verify(b"v=").is_err());
    }

    #[test]
    fn escapes_the_user_and_marks_tokens() {
        let login = Login { is_token: true, ..login("a=b,c") };
        assert_eq!(scram(&login).client_first(), "n,,n=a=3Db=2Cc,r=rOprNGfwEbeRWgbNEkqO,tokenauth=true");
    }

    #[test]
    fn no_changed_token_passes() {
        let login = login("user");
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..40 {
            let mut tokens = [SERVER_FIRST.to_vec(), SERVER_FINAL.to_vec()];
            let token = &mut tokens[random.usize(..2)];
            let at = random.usize(..token.len());
            token[at] ^= random.u8(1..);
            let outcome = scram(&login).client_final(&tokens[0]).and_then(|(_, expected)| expected.verify(&tokens[1]));
            assert!(outcome.is_err(), "{tokens:?}");
        }
    }
}
