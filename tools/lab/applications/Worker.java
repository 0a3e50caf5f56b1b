import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.serialization.*;

/** Worker SERVERS: a client of groups.py. It reads lines of `COMMAND ARGUMENT... SETTING=VALUE...`, and answers each. */
public class Worker {
    static final Duration POLL = Duration.ofMillis(200);
    static volatile boolean running;
    static volatile boolean paused;
    static volatile boolean hasRecords;
    static Thread member;
    static KafkaProducer<byte[], byte[]> producer;
    static Admin admin;

    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; System.out.println("done")) {
            var words = line.split(" ");
            var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0]));
            for (var word : words) {
                if (word.contains("=")) settings.put(word.split("=")[0], word.split("=")[1]);
            }
            try {
                obey(words, settings);
            } catch (Exception error) {
                error.printStackTrace();
                System.exit(1);
            }
        }
    }

    static void obey(String[] words, Map<String, Object> settings) throws Exception {
        switch (words[0]) {
            case "consume" -> start(() -> consume(words[1], settings));
            case "share" -> start(() -> share(words[1], settings));
            case "ready" -> {}
            case "await-records" -> {
                while (!hasRecords) Thread.sleep(POLL.toMillis());
            }
            case "pause" -> paused = true;
            case "stop" -> {
                running = false;
                member.join();
            }
            case "producer" -> producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "send" -> send(words[1], Integer.parseInt(words[2]), Integer.parseInt(words[3]));
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "commit-refused" -> commitInVain();
            case "admin" -> admin = Admin.create(settings);
            default -> administer(words[0], words[1], Integer.parseInt(words[2]));
        }
    }

    static void start(Runnable work) {
        running = true;
        paused = false;
        hasRecords = false;
        member = new Thread(work);
        member.start();
    }

    static void consume(String topic, Map<String, Object> settings) {
        try (var client = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            client.subscribe(List.of(topic));
            while (running) {
                if (paused) client.pause(client.assignment());
                hasRecords |= !client.poll(POLL).isEmpty();
            }
        }
    }

    static void share(String topic, Map<String, Object> settings) {
        try (var client = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            client.subscribe(List.of(topic));
            while (running) hasRecords |= !client.poll(POLL).isEmpty();
        }
    }

    static void send(String topic, int count, int size) {
        int partitions = producer.partitionsFor(topic).size();
        for (int number = 0; number < count; number++) {
            producer.send(new ProducerRecord<>(topic, number % partitions, null, new byte[size]));
        }
        producer.flush();
    }

    static void commitInVain() {
        try {
            producer.commitTransaction();
        } catch (org.apache.kafka.common.KafkaException expected) {
            return;
        }
        throw new IllegalStateException("the transaction was still open");
    }

    /** A group has the name of its topic. */
    static void administer(String command, String name, int number) throws Exception {
        var partition = new TopicPartition(name, number);
        var result = switch (command) {
            case "create" -> admin.createTopics(List.of(new NewTopic(name, number, (short) 1))).all();
            case "grow" -> admin.createPartitions(Map.of(name, NewPartitions.increaseTo(number))).all();
            case "reset" -> admin.alterConsumerGroupOffsets(name, Map.of(partition, new OffsetAndMetadata(0))).all();
            case "delete-offset" -> admin.deleteConsumerGroupOffsets(name, Set.of(partition)).all();
            case "delete-group" -> admin.deleteConsumerGroups(List.of(name)).all();
            case "quota" -> {
                var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, name));
                var rate = new ClientQuotaAlteration.Op("producer_byte_rate", (double) number);
                yield admin.alterClientQuotas(List.of(new ClientQuotaAlteration(client, List.of(rate)))).all();
            }
            case "move-coordinator" -> {
                var offsets = new TopicPartition("__consumer_offsets", Math.abs(name.hashCode()) % number);
                var topic = admin.describeTopics(List.of(offsets.topic())).allTopicNames().get().get(offsets.topic());
                int other = topic.partitions().get(offsets.partition()).leader().id() == 1 ? 2 : 1;
                var target = Optional.of(new NewPartitionReassignment(List.of(other)));
                yield admin.alterPartitionReassignments(Map.of(offsets, target)).all();
            }
            default -> throw new IllegalArgumentException(command);
        };
        result.get();
    }
}
