import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** App PLAN: like app.py, with Kafka's own clients. A transactional producer aborts every fifth transaction. */
public class App {
    static final String SERVERS = System.getenv("LAB_SERVERS");
    static final String CA = System.getenv("LAB_CA");
    static final int PARTITIONS = 10;
    static final int MAX_VALUE = 200_000;
    static final int MAX_IN_FLIGHT = 100;
    static final Random RANDOM = new Random();
    static String words;

    public static void main(String[] args) throws Exception {
        var application = new ObjectMapper().readTree(args[0]);
        words = Files.readString(Path.of("words.txt"));
        application.get("consumers").forEach(role -> spawn(() -> consume(role)));
        if (System.in.read() >= 0) application.get("producers").forEach(role -> spawn(() -> produce(role)));
        System.in.readAllBytes();
        System.exit(0);
    }

    static Void consume(JsonNode role) {
        var settings = settings(role);
        settings.put("group.id", role.get("group").asText());
        settings.put("group.protocol", role.get("protocol").asText());
        settings.put("fetch.max.wait.ms", role.get("wait").asText());
        settings.put("auto.offset.reset", "earliest");
        settings.put("isolation.level", "read_committed");
        var client = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        client.subscribe(topics(role));
        while (true) client.poll(Duration.ofMillis(500));
    }

    static Void produce(JsonNode role) throws Exception {
        boolean transactional = role.get("transactional").asBoolean();
        var settings = settings(role);
        settings.put("linger.ms", role.get("linger").asText());
        settings.put("compression.type", role.get("codec").asText());
        settings.put("max.block.ms", "240000");
        if (transactional) settings.put("transactional.id", role.get("client").asText() + "-0");
        var client = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        var topics = topics(role);

        if (transactional) {
            client.initTransactions();
            client.beginTransaction();
        }
        for (var topic : topics) {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                client.send(new ProducerRecord<>(topic, partition, null, "{}")).get();
            }
        }
        if (transactional) client.commitTransaction();
        System.out.println("ready");

        var window = new Semaphore(MAX_IN_FLIGHT);
        for (int round = 0; ; round++) {
            Thread.sleep((long) (RANDOM.nextDouble(0.2, 1.8) * 1000 / role.get("rate").asDouble()));
            String key = role.get("client").asText() + "-" + RANDOM.nextInt(500);
            if (!transactional) {
                send(client, role, window, topics.get(RANDOM.nextInt(topics.size())), key);
                continue;
            }
            client.beginTransaction();
            for (var topic : topics) send(client, role, window, topic, key);
            // Aborting would discard the records that aren't sent yet.
            client.flush();
            if (round % 5 == 4) client.abortTransaction();
            else client.commitTransaction();
        }
    }

    /** Sends 1 to 10 records. */
    static void send(KafkaProducer<String, String> client, JsonNode role, Semaphore window, String topic, String key)
            throws InterruptedException {
        for (int left = RANDOM.nextInt(1, 11); left > 0; left--) {
            int at = RANDOM.nextInt(words.length() - MAX_VALUE);
            double size = role.get("size").asInt() * Math.exp(RANDOM.nextGaussian() * role.get("spread").asDouble());
            String note = words.substring(at, at + (int) Math.min(MAX_VALUE, size));
            window.acquire();
            long sent = System.currentTimeMillis();
            var record = new ProducerRecord<>(topic, key, "{\"at\":" + sent + ",\"note\":\"" + note + "\"}");
            record.headers().add("trace-id", Long.toHexString(RANDOM.nextLong()).getBytes());
            client.send(record, (metadata, error) -> {
                if (error == null) {
                    long now = System.currentTimeMillis();
                    System.out.println("acked " + sent + " " + now + " " + topic + " " + metadata.partition());
                }
                window.release();
            });
        }
    }

    static Map<String, Object> settings(JsonNode role) {
        var settings = new HashMap<String, Object>();
        settings.put("bootstrap.servers", SERVERS);
        settings.put("client.id", role.get("client").asText());
        settings.put("metadata.max.age.ms", "600000");
        if (CA != null) {
            settings.put("security.protocol", "SSL");
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", CA);
        }
        return settings;
    }

    static List<String> topics(JsonNode role) {
        var names = new ArrayList<String>();
        role.get("topics").forEach(name -> names.add(name.asText()));
        return names;
    }

    /** Ends the process if the work fails, so that production.py notices. */
    static void spawn(Callable<Void> work) {
        new Thread(() -> {
            try {
                work.call();
            } catch (Throwable error) {
                error.printStackTrace();
                System.exit(1);
            }
        }).start();
    }
}
