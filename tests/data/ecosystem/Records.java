// Prints records.tsv: what Kafka Streams and MirrorMaker write. Needs kafka-clients, kafka-streams,
// kafka-streams-test-utils, connect-mirror and connect-mirror-client 4.1.0 with their dependencies:
//
//     javac -cp 'libs/*' -d out Records.java && java -cp 'libs/*:out' org.apache.kafka.connect.mirror.Records
package org.apache.kafka.connect.mirror;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.test.TestRecord;

public class Records {
    /** 2026-09-21T09:01:33.447Z */
    static final long TIME = 1789981293447L;
    static final Duration MINUTE = Duration.ofMinutes(1);

    /** Confluent's framing of an Avro record that has one short string. */
    static Serde<String> avro(int id) {
        return Serdes.serdeFrom(
            (topic, text) -> text == null ? null : ByteBuffer.allocate(6 + text.length())
                .put((byte) 0).putInt(id).put((byte) (2 * text.length())).put(text.getBytes()).array(),
            (topic, bytes) -> bytes == null ? null : new String(bytes, 6, bytes.length - 6));
    }

    static String hex(byte[] bytes) {
        return bytes == null ? "null" : HexFormat.of().formatHex(bytes);
    }

    static void print(String topic, byte[] key, byte[] value) {
        System.out.println(topic + "\t" + hex(key) + "\t" + hex(value));
    }

    static void streams(String application, Serde<String> k, Serde<String> v) {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> left = builder.stream("left", Consumed.with(k, v));
        KStream<String, String> right = builder.stream("right", Consumed.with(k, v));
        KTable<String, String> orders = builder.table("orders", Consumed.with(k, v));
        KTable<String, String> items = builder.table("items", Consumed.with(k, v),
            Materialized.as(Stores.persistentVersionedKeyValueStore("items", MINUTE.multipliedBy(9))));
        left.groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(MINUTE))
            .reduce((a, b) -> b, Materialized.as("windows"))
            .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()).withName("final"))
            .toStream().to(application + "-minutes",
                Produced.with(new WindowedSerdes.TimeWindowedSerde<>(k, MINUTE.toMillis()), v));
        left.groupByKey().windowedBy(SessionWindows.ofInactivityGapWithNoGrace(MINUTE))
            .reduce((a, b) -> b, Materialized.as("sessions"))
            .toStream().to(application + "-visits", Produced.with(new WindowedSerdes.SessionWindowedSerde<>(k), v));
        left.outerJoin(right, (a, b) -> a, JoinWindows.ofTimeDifferenceWithNoGrace(MINUTE), StreamJoined.with(k, v, v));
        right.join(items, (a, b) -> a, Joined.with(k, v, v, "grace", MINUTE));
        orders.groupBy((key, value) -> KeyValue.pair(value.substring(0, 3), value), Grouped.with("groups", k, v))
            .count();
        KTable<String, String> prices = builder.table("prices", Consumed.with(k, v));
        orders.leftJoin(prices, value -> value, (a, b) -> a, TableJoined.as("priced"), Materialized.with(k, v));
        orders.join(prices, (String value) -> value, (a, b) -> a, Materialized.with(k, v));
        Properties settings = new Properties();
        settings.put("application.id", application);
        try (TopologyTestDriver driver = new TopologyTestDriver(builder.build(), settings)) {
            String[][] inputs = {
                {"left", "ann", "tea", "0"}, {"left", "ann", "jam", "0"}, {"left", "ann", "pie", "2000"},
                {"right", "bob", "tea", "3000"}, {"prices", "tea", "low", "0"}, {"orders", "ann", "tea", "0"},
                {"orders", "ann", "teapot", "1"}, {"orders", "ann", null, "2"}, {"left", "bob", "tea", "200000"}};
            for (String[] input : inputs) {
                RecordHeaders headers = new RecordHeaders();
                headers.add("trace", new byte[] {7}).add("none", null);
                driver.createInputTopic(input[0], k.serializer(), v.serializer())
                    .pipeInput(new TestRecord<>(input[1], input[2], headers, TIME + Long.parseLong(input[3])));
            }
            for (String topic : new TreeSet<>(driver.producedTopicNames())) {
                driver.createOutputTopic(topic, new ByteArrayDeserializer(), new ByteArrayDeserializer())
                    .readKeyValuesToList().forEach(record -> print(topic, record.key, record.value));
            }
        }
    }

    public static void main(String[] arguments) {
        streams("avro", avro(2), avro(1));
        streams("text", Serdes.String(), Serdes.String());
        for (String separator : List.of(".", "_")) {
            DefaultReplicationPolicy policy = new DefaultReplicationPolicy();
            policy.configure(Map.of("replication.policy.separator", separator));
            Heartbeat heartbeat = new Heartbeat("east", "west", TIME);
            print(policy.heartbeatsTopic(), heartbeat.recordKey(), heartbeat.recordValue());
            print(policy.formatRemoteTopic("east", "heartbeats"), heartbeat.recordKey(), heartbeat.recordValue());
            Checkpoint checkpoint = new Checkpoint("billing", new TopicPartition("east.orders", 3), 47110, 46901, "");
            print(policy.checkpointsTopic("east"), checkpoint.recordKey(), checkpoint.recordValue());
            OffsetSync sync = new OffsetSync(new TopicPartition("orders", 3), 81234, 80077);
            print(policy.offsetSyncsTopic("west"), sync.recordKey(), sync.recordValue());
        }
    }
}
