import java.io.InputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.*;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import javax.net.ssl.*;

/** Prints 1 or 0 for each numbered folder: whether a client that is set up like Kafka's completes a handshake. */
public class Verify {
    public static void main(String[] arguments) {
        for (int number = 0; Files.exists(Path.of(arguments[0], "" + number)); number++) {
            try {
                handshake(Path.of(arguments[0], "" + number));
                System.out.print(1);
            } catch (Exception refusal) {
                System.err.println(number + ": " + refusal);
                System.out.print(0);
            }
        }
    }

    static void handshake(Path folder) throws Exception {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        for (X509Certificate trusted : read(folder.resolve("trusted.pem"))) {
            store.setCertificateEntry("" + store.size(), trusted);
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(store);
        String host = Files.readString(folder.resolve("host"));
        SSLEngine client = context(null, trust.getTrustManagers()).createSSLEngine(host.isEmpty() ? "a" : host, 9093);
        client.setUseClientMode(true);
        SSLParameters parameters = client.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm(host.isEmpty() ? "" : "https");
        client.setSSLParameters(parameters);

        X509Certificate[] chain = read(folder.resolve("chain.pem"));
        PKCS8EncodedKeySpec key = new PKCS8EncodedKeySpec(Files.readAllBytes(folder.resolve("key")));
        KeyFactory factory = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm());
        Keys keys = new Keys(chain, factory.generatePrivate(key));
        SSLEngine server = context(new KeyManager[] {keys}, new TrustManager[0]).createSSLEngine();
        server.setUseClientMode(false);

        ByteBuffer up = ByteBuffer.allocate(1 << 16), down = ByteBuffer.allocate(1 << 16);
        client.beginHandshake();
        for (int round = 0; client.getHandshakeStatus() != SSLEngineResult.HandshakeStatus.NOT_HANDSHAKING; round++) {
            if (round == 100) throw new Error("the handshake doesn't end: " + folder);
            step(client, down, up);
            step(server, up, down);
        }
        client.getSession().getPeerCertificates();
    }

    static void step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws Exception {
        engine.unwrap(in.flip(), ByteBuffer.allocate(1 << 15));
        in.compact();
        for (Runnable task; (task = engine.getDelegatedTask()) != null; ) task.run();
        engine.wrap(ByteBuffer.allocate(0), out);
    }

    static SSLContext context(KeyManager[] keys, TrustManager[] trust) throws Exception {
        SSLContext context = SSLContext.getInstance("TLSv1.3");
        context.init(keys, trust, null);
        return context;
    }

    static X509Certificate[] read(Path file) throws Exception {
        try (InputStream in = Files.newInputStream(file)) {
            return CertificateFactory.getInstance("X.509").generateCertificates(in).toArray(new X509Certificate[0]);
        }
    }

    /** Sends any chain, which a key store wouldn't. */
    static class Keys extends X509ExtendedKeyManager {
        final X509Certificate[] chain;
        final PrivateKey key;

        Keys(X509Certificate[] chain, PrivateKey key) { this.chain = chain; this.key = key; }

        public String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) { return "key"; }
        public X509Certificate[] getCertificateChain(String alias) { return chain; }
        public PrivateKey getPrivateKey(String alias) { return key; }
        public String chooseServerAlias(String type, Principal[] issuers, Socket socket) { return null; }
        public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) { return null; }
        public String[] getServerAliases(String type, Principal[] issuers) { return null; }
        public String[] getClientAliases(String type, Principal[] issuers) { return null; }
    }
}
