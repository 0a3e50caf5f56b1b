//! TLS connections recorded with rustls.

use std::fmt::Write as _;
use std::io::{Read, Write};
use std::sync::{Arc, Mutex};

use rustls::client::Resumption;
use rustls::crypto::{
    ActiveKeyExchange, CryptoProvider, GetRandomFailed, SecureRandom, SharedSecret, SupportedKxGroup, aws_lc_rs,
};
use rustls::pki_types::{PrivatePkcs8KeyDer, ServerName};
use rustls::server::ServerSessionMemoryCache;
use rustls::{
    ClientConfig, ClientConnection, Error, HandshakeKind, NamedGroup, ProtocolVersion, RootCertStore, ServerConfig,
    ServerConnection, SupportedCipherSuite,
};

use crate::stream::Direction;

/// A recorded connection.
#[derive(Default)]
pub(super) struct Recording {
    /// Encrypted bytes in order.
    pub(super) steps: Vec<(Direction, Vec<u8>)>,
    pub(super) key_log: String,
    pub(super) is_resumed: bool,
    pub(super) is_1_3: bool,
    plaintext: [Vec<u8>; 2],
}

impl Recording {
    pub(super) fn add_plaintext(&mut self, direction: Direction, bytes: &[u8]) {
        self.plaintext[direction as usize].extend_from_slice(bytes);
    }

    pub(super) fn plaintext(&self, direction: Direction) -> &[u8] {
        &self.plaintext[direction as usize]
    }
}

/// A connection to record.
#[derive(Clone)]
pub(super) struct Scenario {
    pub(super) suite: SupportedCipherSuite,
    /// Send `KeyUpdate` messages.
    pub(super) updates: bool,
    /// Answer the first `ClientHello` with a `HelloRetryRequest`.
    pub(super) retry: bool,
    /// Length of one of the responses.
    pub(super) large: usize,
    pub(super) seed: u64,
}

/// A deterministic random number generator.
#[derive(Debug)]
struct Seeded(Mutex<fastrand::Rng>);

impl SecureRandom for Seeded {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), GetRandomFailed> {
        self.0.lock().unwrap().fill(bytes);
        Ok(())
    }
}

/// A key exchange with constant keys. Traffic keys still depend on the randoms of the hello messages.
#[derive(Debug, Clone, Copy)]
struct Exchange(NamedGroup);

static EXCHANGES: [Exchange; 2] = [Exchange(NamedGroup::X25519), Exchange(NamedGroup::secp256r1)];

impl SupportedKxGroup for Exchange {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        Ok(Box::new(*self))
    }

    fn name(&self) -> NamedGroup {
        self.0
    }
}

impl ActiveKeyExchange for Exchange {
    fn complete(self: Box<Self>, _: &[u8]) -> Result<SharedSecret, Error> {
        Ok(SharedSecret::from(&[7; 32][..]))
    }

    fn pub_key(&self) -> &[u8] {
        &[4; 65]
    }

    fn group(&self) -> NamedGroup {
        self.0
    }
}

/// An Ed25519 key (RFC 8410, section 7), as its signatures are deterministic.
fn signing_key() -> PrivatePkcs8KeyDer<'static> {
    let header = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];
    PrivatePkcs8KeyDer::from([&header[..], &[9; 32]].concat())
}

/// Seeds to run: one by default, more with `KAFKASCOPE_ROUNDS=100`.
pub(super) fn seeds() -> std::ops::RangeInclusive<u64> {
    1..=std::env::var("KAFKASCOPE_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap())
}

pub(super) fn suites() -> Vec<SupportedCipherSuite> {
    let is_ecdsa = |suite: &SupportedCipherSuite| !format!("{suite:?}").contains("_RSA_");
    aws_lc_rs::ALL_CIPHER_SUITES.iter().copied().filter(is_ecdsa).collect()
}

#[derive(Debug, Default)]
struct Log(Mutex<String>);

impl rustls::KeyLog for Log {
    fn log(&self, label: &str, client_random: &[u8], secret: &[u8]) {
        let mut text = self.0.lock().unwrap();
        write!(text, "{label} ").unwrap();
        for (number, byte) in client_random.iter().chain(secret).enumerate() {
            let space = if number == client_random.len() { " " } else { "" };
            write!(text, "{space}{byte:02x}").unwrap();
        }
        text.push('\n');
    }
}

impl Scenario {
    pub(super) fn new(suite: SupportedCipherSuite) -> Self {
        Self { suite, updates: false, retry: false, large: 40_000, seed: 1 }
    }

    pub(super) fn record(&self) -> Recording {
        let (client, server, log) = self.configs();
        self.connect(&client, &server, &log)
    }

    /// Records a connection, and another one that resumes its session.
    pub(super) fn record_resumed(&self) -> [Recording; 2] {
        let (client, server, log) = self.configs();
        [self.connect(&client, &server, &log), self.connect(&client, &server, &log)]
    }

    fn configs(&self) -> (Arc<ClientConfig>, Arc<ServerConfig>, Arc<Log>) {
        let key = rcgen::KeyPair::try_from(&signing_key()).unwrap();
        let certificate = rcgen::CertificateParams::new(["broker".to_owned()]).unwrap().self_signed(&key).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(certificate.der().clone()).unwrap();
        let versions: &[_] = match self.suite.version().version {
            ProtocolVersion::TLSv1_3 => &[&rustls::version::TLS13],
            _ => &[&rustls::version::TLS12],
        };
        let seeded: &'static Seeded = Box::leak(Box::new(Seeded(Mutex::new(fastrand::Rng::with_seed(self.seed)))));
        let provider = CryptoProvider {
            cipher_suites: vec![self.suite],
            kx_groups: EXCHANGES.iter().map(|exchange| exchange as _).collect(),
            secure_random: seeded,
            ..aws_lc_rs::default_provider()
        };
        let mut server_provider = provider.clone();
        if self.retry {
            server_provider.kx_groups.rotate_left(1);
            server_provider.kx_groups.truncate(1);
        }
        let mut client = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(versions)
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        let log = Arc::new(Log::default());
        client.key_log = log.clone();
        client.resumption = Resumption::in_memory_sessions(8);
        let mut server = ServerConfig::builder_with_provider(Arc::new(server_provider))
            .with_protocol_versions(versions)
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![certificate.der().clone()], signing_key().into())
            .unwrap();
        server.session_storage = ServerSessionMemoryCache::new(8);
        (Arc::new(client), Arc::new(server), log)
    }

    fn connect(&self, client: &Arc<ClientConfig>, server: &Arc<ServerConfig>, log: &Log) -> Recording {
        log.0.lock().unwrap().clear();
        let name = ServerName::try_from("broker").unwrap();
        let mut wire = Wire {
            client: ClientConnection::new(client.clone(), name).unwrap(),
            server: ServerConnection::new(server.clone()).unwrap(),
            recording: Recording::default(),
        };
        wire.transfer();
        wire.recording.is_resumed = wire.server.handshake_kind() == Some(HandshakeKind::Resumed);
        let mut random = fastrand::Rng::with_seed(self.seed);
        for turn in 0..6 {
            for (direction, length) in
                [(Direction::Forward, 300 + 40 * turn), (Direction::Backward, if turn == 3 { self.large } else { 900 })]
            {
                let data: Vec<u8> = std::iter::repeat_with(|| random.u8(..)).take(length).collect();
                wire.send(direction, &data);
            }
            if self.updates && turn % 2 == 1 && client.crypto_provider().cipher_suites[0].tls13().is_some() {
                // The server updates its keys in response.
                wire.client.refresh_traffic_keys().unwrap();
                wire.transfer();
            }
        }
        wire.client.send_close_notify();
        wire.server.send_close_notify();
        wire.transfer();
        wire.recording.is_1_3 = wire.client.protocol_version() == Some(ProtocolVersion::TLSv1_3);
        wire.recording.key_log.clone_from(&log.0.lock().unwrap());
        wire.recording
    }
}

struct Wire {
    client: ClientConnection,
    server: ServerConnection,
    recording: Recording,
}

impl Wire {
    /// Exchanges data until neither side has any.
    fn transfer(&mut self) {
        while self.client.wants_write() || self.server.wants_write() {
            self.transfer_from(Direction::Forward);
            self.transfer_from(Direction::Backward);
        }
    }

    fn transfer_from(&mut self, direction: Direction) {
        let mut bytes = Vec::new();
        match direction {
            Direction::Forward => {
                while self.client.wants_write() {
                    self.client.write_tls(&mut bytes).unwrap();
                }
                let mut rest = &bytes[..];
                while !rest.is_empty() {
                    self.server.read_tls(&mut rest).unwrap();
                    self.server.process_new_packets().unwrap();
                }
            }
            Direction::Backward => {
                while self.server.wants_write() {
                    self.server.write_tls(&mut bytes).unwrap();
                }
                let mut rest = &bytes[..];
                while !rest.is_empty() {
                    self.client.read_tls(&mut rest).unwrap();
                    self.client.process_new_packets().unwrap();
                }
            }
        }
        if !bytes.is_empty() {
            self.recording.steps.push((direction, bytes));
        }
    }

    fn send(&mut self, direction: Direction, data: &[u8]) {
        self.recording.add_plaintext(direction, data);
        // As much as fits into the buffers of rustls.
        for data in data.chunks(1 << 14) {
            let mut received = vec![0; data.len()];
            match direction {
                Direction::Forward => {
                    self.client.writer().write_all(data).unwrap();
                    self.transfer_from(direction);
                    self.server.reader().read_exact(&mut received).unwrap();
                }
                Direction::Backward => {
                    self.server.writer().write_all(data).unwrap();
                    self.transfer_from(direction);
                    self.client.reader().read_exact(&mut received).unwrap();
                }
            }
            assert_eq!(received, data);
        }
    }
}
