// Lets Kafka's own classes read test vectors and write them again. Fails unless they write the same bytes.
//
//   java -cp kafka-clients.jar Vectors.java vectors.ndjson others.ndjson
//
// The second file gets the vectors of the versions that this release doesn't have.

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;

public class Vectors {
    /** The keys before the header. Matching them saves a JSON library. */
    private static final Pattern START = Pattern.compile(
        "\\{(?<name>\"api\":\"\\w+\",\"apiKey\":(?<key>\\d+),\"apiVersion\":(?<version>\\d+),"
            + "\"type\":\"(?<type>\\w+)\",\"_instance\":\"\\w+\"),\"_hex\":\"(?<hex>[0-9a-f]+)\"");

    /** The header or the body of a message. */
    private record Part(Message message, short version) {}

    public static void main(String[] arguments) throws Exception {
        int same = 0;
        List<String> others = new ArrayList<>();
        int failed = 0;
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            Matcher vector = START.matcher(line);
            if (!vector.lookingAt()) {
                throw new IllegalArgumentException("not a vector: " + line);
            }
            short version = Short.parseShort(vector.group("version"));
            ApiMessageType api = find(Short.parseShort(vector.group("key")), version);
            if (api == null) {
                others.add(line);
                continue;
            }
            try {
                check(parts(api, version, vector.group("type")), HexFormat.of().parseHex(vector.group("hex")));
                same++;
            } catch (RuntimeException error) {
                System.out.println("FAILED: " + vector.group("name") + ": " + error);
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
}
