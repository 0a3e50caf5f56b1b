//! Tests connections against scripted servers.

use std::net::TcpListener;

use kafkascope_certificates::{Roots, Trust};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa,
    Issuer, KeyPair, NameConstraints, date_time_ymd,
};
use rustls::crypto::aws_lc_rs::{default_provider, kx_group, sign};
use rustls::crypto::{ActiveKeyExchange, CryptoProvider, SupportedKxGroup};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{RootCertStore, ServerConfig, ServerConnection, StreamOwned, SupportedProtocolVersion};

use super::identity::Identity;
use super::*;

pub(crate) const STORES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/data/stores");

/// A certificate, followed by those of its issuers.
pub(crate) struct Party {
    pub(crate) chain: Vec<CertificateDer<'static>>,
    pub(crate) key: KeyPair,
    params: CertificateParams,
}

impl Party {
    pub(crate) fn new(name: &str, issuer: Option<&Self>, change: impl FnOnce(&mut CertificateParams)) -> Self {
        let (mut params, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, name);
        change(&mut params);
        let certificate = match issuer {
            Some(issuer) => params.signed_by(&key, &Issuer::from_params(&issuer.params, &issuer.key)),
            None => params.self_signed(&key),
        };
        let mut chain = vec![certificate.unwrap().der().clone()];
        chain.extend(issuer.iter().flat_map(|issuer| issuer.chain.clone()));
        Self { chain, key, params }
    }

    fn server(&self, version: &'static SupportedProtocolVersion, client_ca: Option<&Self>) -> ServerConfig {
        server(self.chain.clone(), &self.key.serialize_der().try_into().unwrap(), version, client_ca)
    }

    fn roots(&self) -> Roots {
        Roots::new(&self.chain[..1], "ssl.ca.location")
    }
}

fn authority(params: &mut CertificateParams) {
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
}

fn named(name: &str) -> impl Fn(&mut CertificateParams) {
    move |params| params.subject_alt_names = CertificateParams::new([name.to_owned()]).unwrap().subject_alt_names
}

pub(crate) fn expired(params: &mut CertificateParams) {
    params.not_after = date_time_ymd(2020, 2, 3);
}

fn server(
    chain: Vec<CertificateDer<'static>>,
    key: &PrivateKeyDer<'_>,
    version: &'static SupportedProtocolVersion,
    client_ca: Option<&Party>,
) -> ServerConfig {
    let provider = Arc::new(default_provider());
    let verifier = client_ca.map_or_else(WebPkiClientVerifier::no_client_auth, |ca| {
        let mut roots = RootCertStore::empty();
        roots.add(ca.chain[0].clone()).unwrap();
        WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone()).build().unwrap()
    });
    let key = SingleCertAndKey::from(CertifiedKey::new(chain, sign::any_supported_type(key).unwrap()));
    let builder = ServerConfig::builder_with_provider(provider).with_protocol_versions(&[version]).unwrap();
    builder.with_client_cert_verifier(verifier).with_cert_resolver(Arc::new(key))
}

/// Has a certificate of version 1 from `ca.pem`, with `localhost` as its common name.
pub(crate) fn stored_server(version: &'static SupportedProtocolVersion) -> ServerConfig {
    let chain = vec![CertificateDer::from_pem_file(format!("{STORES}/broker.pem")).unwrap()];
    server(chain, &PrivateKeyDer::from_pem_file(format!("{STORES}/broker.key")).unwrap(), version, None)
}

fn connector(trust: Trust, clients: &[&Party]) -> Connector {
    let identity = |party: &&Party| Identity::new(&party.key.serialize_der(), &[&party.chain[0]]).unwrap();
    let identities = clients.iter().map(identity).collect();
    Connector::with_tls(TlsSettings { trust: trust.into(), identities, versions: vec![&TLS13, &TLS12] })
}

fn listen(script: impl FnOnce(TcpStream) + Send + 'static) -> Address {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || script(listener.accept().unwrap().0));
    Address { host: "localhost".into(), port }
}

/// Echoes with frequent key updates, and ends without `close_notify`.
fn echo(config: ServerConfig) -> Address {
    listen(|socket| {
        let mut stream = StreamOwned::new(ServerConnection::new(config.into()).unwrap(), socket);
        let (mut buffer, mut reads) = (vec![0; 50_000], 0);
        while let Ok(length @ 1..) = stream.read(&mut buffer) {
            reads += 1;
            if reads % 50 == 1 {
                let _ = stream.conn.refresh_traffic_keys();
            }
            stream.write_all(&buffer[..length]).unwrap();
        }
        // Closing with unread data would reset the connection.
        let _ = stream.sock.shutdown(Shutdown::Write);
        let _ = io::copy(&mut stream.sock, &mut io::sink());
    })
}

/// Returns "ok" or the cause of the failure.
pub(crate) fn outcome(connector: &Connector, config: ServerConfig, host: &str) -> String {
    let mut upstream = match connector.connect(&Address { host: host.into(), ..echo(config) }) {
        Ok(upstream) => upstream,
        Err(error) => return error.cause,
    };
    upstream.writer.send(b"ok").unwrap();
    upstream.writer.finish();
    io::read_to_string(upstream.reader).unwrap_or_else(|error| {
        assert_eq!(error.kind(), ErrorKind::InvalidData, "{error}");
        error.to_string()
    })
}

#[track_caller]
pub(crate) fn assert_has(text: &str, part: &str) {
    assert!(if part == "ok" { text == part } else { text.contains(part) }, "expected {part:?} in {text:?}");
}

#[track_caller]
fn check(trusted: &Party, broker: &Party, expected: &str) {
    let connector = connector(Trust::ChainAndName(trusted.roots()), &[]);
    for version in [&TLS12, &TLS13] {
        assert_has(&outcome(&connector, broker.server(version, None), "localhost"), expected);
    }
}

#[test]
fn reads_and_writes_at_once() {
    let broker = Party::new("localhost", None, |_| {});
    // More than the sockets buffer, so that a writer that blocks the reader never ends.
    let mut sent = vec![0; 1 << 20];
    fastrand::Rng::with_seed(1).fill(&mut sent);
    let sent = sent.repeat(24);
    for version in [&TLS12, &TLS13] {
        let address = echo(broker.server(version, None));
        let Upstream { mut reader, mut writer, .. } = connector(Trust::Anything, &[]).connect(&address).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| {
                sent.chunks(300_001).for_each(|chunk| writer.send(chunk).unwrap());
                writer.finish();
            });
            let (mut received, mut buffer) = (Vec::new(), vec![0; 100_000]);
            for size in [1, 4, 100_000, 16_384].into_iter().cycle() {
                match reader.read(&mut buffer[..size]).unwrap() {
                    0 => break,
                    length => received.extend_from_slice(&buffer[..length]),
                }
            }
            assert!(received == sent);
        });
    }
}

#[test]
fn verifies_chains_and_dates() {
    let ca = Party::new("root", None, authority);
    let middle = Party::new("middle", Some(&ca), authority);
    let old = Party::new("old", Some(&ca), |params| (authority(params), expired(params)).0);
    let short = Party::new("short", Some(&ca), |params| params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0)));
    let below_short = Party::new("below", Some(&short), authority);
    let ordinary = Party::new("ordinary", Some(&ca), named("other"));
    let kinds: [&dyn Fn(&mut CertificateParams); 3] = [&named("localhost"), &|_| {}, &authority];
    for kind in kinds {
        let broker = |issuer, change: fn(&mut CertificateParams)| {
            Party::new("localhost", issuer, |params| (kind(params), change(params)).0)
        };
        let plain = |issuer| broker(Some(issuer), |_| {});
        check(&ca, &plain(&ca), "ok");
        check(&ca, &plain(&middle), "ok");
        check(&ca, &plain(&short), "ok");
        check(&middle, &plain(&middle), "ok");
        check(&middle, &plain(&ca), "unknown CA, 'CN=root'; add it to ssl.ca.location");
        check(&Party::new("root", None, authority), &plain(&ca), "has another key");
        check(&ca, &plain(&old), "its CA 'CN=old' expired on 2020-02-03");
        check(&ca, &plain(&below_short), "this many intermediate CAs");
        check(&ca, &plain(&ordinary), "may not sign certificates");
        check(&ordinary, &plain(&ordinary), "may not sign certificates");
        check(&ca, &broker(Some(&ca), expired), "its certificate expired on 2020-02-03 00:00 UTC");
        check(&ca, &broker(Some(&ca), |params| params.not_before = date_time_ymd(3000, 1, 2)), "before 3000-01-02");
        let client = broker(Some(&ca), |params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth]);
        check(&ca, &client, "has no serverAuth");
        let (pinned, outdated) = (broker(None, |_| {}), broker(None, expired));
        check(&pinned, &pinned, "ok");
        check(&outdated, &outdated, "expired");
        check(&outdated, &pinned, "self-signed and unknown");
    }
}

#[test]
fn common_names_do_not_evade_name_constraints() {
    let ca = Party::new("root", None, |params| {
        authority(params);
        let permitted_subtrees = vec![GeneralSubtree::DnsName("example".into())];
        params.name_constraints = Some(NameConstraints { permitted_subtrees, excluded_subtrees: Vec::new() });
    });
    check(&ca, &Party::new("localhost", Some(&ca), |_| {}), "name constraints");
    check(&ca, &Party::new("localhost", Some(&ca), named("localhost")), "name constraints");
}

#[test]
fn verifies_names() {
    let ca = Party::new("root", None, authority);
    let other = Party::new("broker", Some(&ca), named("kafka.example"));
    check(&ca, &other, "is for kafka.example, not for localhost");
    check(&other, &other, "not for localhost");
    check(&ca, &Party::new("localhost", Some(&ca), named("kafka.example")), "only as its common name");
    let run = |trust, broker: &Party, host| outcome(&connector(trust, &[]), broker.server(&TLS13, None), host);
    assert_has(&run(Trust::Chain(ca.roots()), &other, "localhost"), "ok");
    assert_has(&run(Trust::Chain(ca.roots()), &Party::new("x", None, |_| {}), "localhost"), "self-signed");
    let by_address = |broker| run(Trust::ChainAndName(ca.roots()), &broker, "127.0.0.1");
    assert_has(&by_address(Party::new("x", Some(&ca), named("127.0.0.1"))), "ok");
    assert_has(&by_address(Party::new("127.0.0.1", Some(&ca), |_| {})), "only as its common name");
}

#[test]
fn a_copied_certificate_is_useless_without_its_key() {
    let broker = Party::new("localhost", None, |_| {});
    let impostor = Party { chain: broker.chain.clone(), ..Party::new("localhost", None, |_| {}) };
    check(&broker, &impostor, "handshake signature is invalid");
}

/// A key exchange that kafkascope doesn't have.
#[derive(Debug)]
struct X448;

impl SupportedKxGroup for X448 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, rustls::Error> {
        unreachable!("no client offers it")
    }

    fn name(&self) -> rustls::NamedGroup {
        rustls::NamedGroup::X448
    }
}

#[test]
fn reaches_brokers_with_one_key_exchange_or_names_it() {
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P521_SHA512).unwrap();
    let certificate = CertificateParams::new(["localhost".to_owned()]).unwrap().self_signed(&key).unwrap();
    let chain = vec![certificate.der().clone()];
    let connector = connector(Trust::ChainAndName(Roots::new(&chain, "ssl.ca.location")), &[]);
    for (group, expected) in [
        (kx_group::X25519MLKEM768, "ok"),
        (kx_group::SECP256R1MLKEM768, "ok"),
        (kx_group::SECP384R1MLKEM1024, "ok"),
        (kx_group::SECP256R1, "ok"),
        (&X448, "kafkascope needs a key exchange with X25519"),
    ] {
        let provider = CryptoProvider { kx_groups: vec![group], ..default_provider() };
        let builder = ServerConfig::builder_with_provider(provider.into()).with_protocol_versions(&[&TLS13]).unwrap();
        let config = (builder.with_no_client_auth())
            .with_single_cert(chain.clone(), key.serialize_der().try_into().unwrap())
            .unwrap();
        assert_has(&outcome(&connector, config, "localhost"), expected);
    }
}

#[test]
fn sends_the_host_name() {
    let config = stored_server(&TLS13);
    let address = listen(|socket| {
        let mut stream = StreamOwned::new(ServerConnection::new(config.into()).unwrap(), socket);
        stream.conn.complete_io(&mut stream.sock).unwrap();
        let name = stream.conn.server_name().unwrap().to_owned();
        stream.write_all(name.as_bytes()).unwrap();
    });
    let upstream = connector(Trust::Anything, &[]).connect(&address).unwrap();
    assert_eq!(io::read_to_string(upstream.reader).unwrap(), "localhost");
}

#[test]
fn chooses_and_explains_client_certificates() {
    let (ca, broker) = (Party::new("root", None, authority), Party::new("localhost", None, |_| {}));
    let (alice, stranger) = (Party::new("alice", Some(&ca), named("alice")), Party::new("bob", None, named("bob")));
    for version in [&TLS12, &TLS13] {
        let run =
            |clients| outcome(&connector(Trust::Anything, clients), broker.server(version, Some(&ca)), "localhost");
        let both = [&stranger, &alice];
        assert_has(&run(&both), "ok");
        assert_has(&run(&[]), "it requires a client certificate");
        assert_has(&run(&both[..1]), "it rejects the client certificate 'CN=bob'");
    }
}

#[test]
fn explains_servers_without_tls() {
    let connector = connector(Trust::Anything, &[]);
    let answer = |bytes: &'static [u8]| {
        listen(move |mut socket| {
            socket.read_exact(&mut [0; 4]).unwrap();
            socket.write_all(bytes).unwrap();
            if !bytes.is_empty() {
                let _ = io::copy(&mut socket, &mut io::sink());
            }
        })
    };
    assert_has(&connector.connect(&answer(b"")).unwrap_err().cause, "probably doesn't speak TLS");
    assert_has(&connector.connect(&answer(b"HTTP/1.1 400\r\n")).unwrap_err().cause, "it doesn't speak TLS");
    let stalled = Address { host: "127.0.0.1".into(), ..answer(b"\x16") };
    assert_has(&connector.connect_within(&stalled, &|| Duration::from_millis(100)).unwrap_err().cause, "timed out");
}

#[test]
fn tries_all_addresses() {
    // The port of a connected socket has no listener, and no other test can take it.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let open = listener.local_addr().unwrap();
    let socket = TcpStream::connect(open).unwrap();
    let closed = socket.local_addr().unwrap();
    assert_eq!(connect_to_any(&[closed, open], TIMEOUT).unwrap().peer_addr().unwrap(), open);
    let error = Connector::default().connect(&Address { host: "127.0.0.1".into(), port: closed.port() }).unwrap_err();
    assert_eq!(error.unreachable, Some((closed, Unreachable::Refused)));
    // This name fails without a query.
    assert_has(&resolve(&Address { host: "a\0".into(), port: 1 }, TIMEOUT).unwrap_err(), "cannot resolve");
}
