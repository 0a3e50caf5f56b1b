import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Orders produce|consume SERVERS CLIENT: the clients of rolling.py. They log each record, and end with their input. */
public class Orders {
    static final String TOPIC = "orders";
    static final String GROUP = "billing";
    // The shares of the partitions differ, so that a figure of one can't pass for that of another.
    static final int[] PARTITIONS = {0, 1, 2, 0, 1, 2, 0, 1, 0};
    static volatile boolean running = true;

    public static void main(String[] args) throws Exception {
        new Thread(Orders::stopAtEndOfInput).start();
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", args[1], "client.id", args[2]));
        if (args[0].equals("produce")) produce(settings);
        else consume(settings);
    }

    static void produce(Map<String, Object> settings) throws InterruptedException {
        try (var client = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; running; number++) {
                int partition = PARTITIONS[number % PARTITIONS.length];
                var record = new ProducerRecord<String, String>(TOPIC, partition, null, "order " + number);
                client.send(record, (metadata, error) -> System.out.println((error == null ? "acked " : "failed ") + partition));
                Thread.sleep(330);
            }
        }
    }

    static void consume(Map<String, Object> settings) {
        settings.put("group.id", GROUP);
        settings.put("auto.offset.reset", "earliest");
        settings.put("fetch.max.wait.ms", "2000");
        try (var client = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            client.subscribe(List.of(TOPIC));
            while (running) {
                for (var record : client.poll(Duration.ofMillis(200))) System.out.println("received " + record.partition());
            }
        }
    }

    static void stopAtEndOfInput() {
        try {
            System.in.readAllBytes();
        } catch (java.io.IOException error) {
            error.printStackTrace();
        }
        running = false;
    }
}
