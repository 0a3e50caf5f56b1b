// Lets Kafka's own classes read test vectors and write them again. Fails unless they write the same bytes, and read the same
// records as a vector's JSON has.
//
//   java -cp 'libs/*' Vectors.java vectors.ndjson others.ndjson
//
// The second file gets the vectors of the versions that this release doesn't have.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;

public class Vectors {
    /** The header or the body of a message. */
    private record Part(Message message, short version) {}

    public static void main(String[] arguments) throws Exception {
        ObjectMapper json = new ObjectMapper();
        int same = 0;
        List<String> others = new ArrayList<>();
        int failed = 0;
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            JsonNode vector = json.readTree(line);
            short version = vector.get("apiVersion").shortValue();
            ApiMessageType api = find(vector.get("apiKey").shortValue(), version);
            if (api == null) {
                others.add(line);
                continue;
            }
            try {
                List<Part> parts = parts(api, version, vector.get("type").asText());
                check(parts, HexFormat.of().parseHex(vector.get("_hex").asText()));
                checkRecords(parts.get(1).message(), vector.get("body"));
                same++;
            } catch (RuntimeException error) {
                System.out.println("FAILED: " + line.substring(0, line.indexOf(",\"_hex\"")) + ": " + error);
                failed++;
            }
        }
        Files.write(Path.of(arguments[1]), others);
        System.out.printf("%d vectors came back the same, %d failed, %d are unknown%n", same, failed, others.size());
        System.exit(failed == 0 && same > 0 ? 0 : 1);
    }

    /** Returns null if this release of Kafka doesn't have the version. */
    private static ApiMessageType find(short key, short version) {
        return Arrays.stream(ApiMessageType.values())
            .filter(api -> api.apiKey() == key)
            .filter(api -> api.lowestSupportedVersion() <= version && version <= api.highestSupportedVersion(true))
            .findAny()
            .orElse(null);
    }

    private static List<Part> parts(ApiMessageType api, short version, String type) {
        if (type.equals("request")) {
            Part header = new Part(new RequestHeaderData(), api.requestHeaderVersion(version));
            return List.of(header, new Part(api.newRequest(), version));
        }
        Part header = new Part(new ResponseHeaderData(), api.responseHeaderVersion(version));
        return List.of(header, new Part(api.newResponse(), version));
    }

    private static void check(List<Part> parts, byte[] frame) {
        ByteBufferAccessor input = new ByteBufferAccessor(ByteBuffer.wrap(frame).position(Integer.BYTES));
        ObjectSerializationCache cache = new ObjectSerializationCache();
        int size = 0;
        for (Part part : parts) {
            part.message().read(input, part.version());
            size += part.message().size(cache, part.version());
        }
        ByteBuffer output = ByteBuffer.allocate(Integer.BYTES + size).putInt(size);
        for (Part part : parts) {
            part.message().write(new ByteBufferAccessor(output), cache, part.version());
        }
        if (!Arrays.equals(frame, output.array())) {
            throw new IllegalStateException("Kafka wrote " + HexFormat.of().formatHex(output.array()));
        }
    }

    /** Compares the records that Kafka reads in a Produce request or a Fetch response with those of the JSON. */
    private static void checkRecords(Message body, JsonNode json) {
        List<Object> fields = new ArrayList<>();
        if (body instanceof ProduceRequestData request) {
            request.topicData().forEach(topic -> topic.partitionData().forEach(data -> fields.add(data.records())));
        } else if (body instanceof FetchResponseData response) {
            response.responses().forEach(topic -> topic.partitions().forEach(data -> fields.add(data.records())));
        } else {
            return;
        }
        List<String> read = new ArrayList<>();
        for (Object field : fields) {
            if (field instanceof MemoryRecords records) {
                records.batches().forEach(batch -> describe(batch, read));
            }
        }
        List<String> stated = new ArrayList<>();
        json.findParents("magic").forEach(batch -> describe(batch, stated));
        if (!read.equals(stated)) {
            throw new IllegalStateException("Kafka read " + read + " instead of " + stated);
        }
    }

    private static void describe(RecordBatch batch, List<String> lines) {
        batch.ensureValid();
        lines.add(List.of(batch.magic(), batch.compressionType().name, batch.isTransactional(), batch.isControlBatch(),
            batch.producerId(), batch.producerEpoch(), batch.baseSequence()).toString());
        for (var record : batch) {
            lines.add(record.offset() + " " + record.timestamp() + " " + hex(record.key()) + " " + hex(record.value()));
            for (var header : record.headers()) {
                ByteBuffer value = header.value() == null ? null : ByteBuffer.wrap(header.value());
                lines.add(hex(StandardCharsets.UTF_8.encode(header.key())) + "=" + hex(value));
            }
        }
    }

    private static void describe(JsonNode batch, List<String> lines) {
        lines.add(List.of(batch.get("magic"), batch.get("_compression").asText(),
            batch.path("_isTransactional").asBoolean(), batch.path("_isControlBatch").asBoolean(),
            batch.path("producerId").asLong(-1), batch.path("producerEpoch").asLong(-1),
            batch.path("baseSequence").asLong(-1)).toString());
        for (JsonNode record : batch.path("records")) {
            long timestamp = record.path("timestamp").asLong(-1);
            lines.add(record.get("offset") + " " + timestamp + " " + hex(record, "key") + " " + hex(record, "value"));
            record.path("headers").forEach(header -> lines.add(hex(header, "key") + "=" + hex(header, "value")));
        }
    }

    private static String hex(JsonNode object, String key) {
        if (object.has(key + "Base64")) {
            return hex(ByteBuffer.wrap(Base64.getDecoder().decode(object.get(key + "Base64").asText())));
        }
        return hex(object.get(key).isNull() ? null : StandardCharsets.UTF_8.encode(object.get(key).asText()));
    }

    private static String hex(ByteBuffer buffer) {
        if (buffer == null) {
            return "null";
        }
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes);
        return HexFormat.of().formatHex(bytes);
    }
}
