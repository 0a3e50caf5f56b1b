use super::*;

#[track_caller]
fn check(input: &str, expected: &[&str]) {
    let found = explain_messages(&Catalog::builtin(), input.as_bytes());
    let [found] = found.as_slice() else { panic!("{input}: {found:?}") };
    for part in expected {
        assert!(found.contains(part), "{input}: {found}");
    }
}

#[test]
fn explains_sizes() {
    let tls = ["369295616 is not a frame size, but the bytes 16 03 01 00: the start of a TLS handshake", "PLAINTEXT"];
    check("Invalid receive (size = 369295616 larger than 104857600)", &tls);
    check("369295616", &tls);
    check("Adjusted frame length exceeds 104857600: 369295620 - discarded", &tls);
    check(
        "invalid large response size 352518912 > limit 104857600; the first three bytes received appear to be a tls \
         alert record for TLS v1.2; is this a plaintext connection speaking to a tls endpoint?",
        &["15 03 03 00: a TLS alert", "security.protocol to SSL"],
    );
    check(
        "kafka: error decoding packet: message of length 1213486160 too large or too small",
        &["48 54 54 50: an HTTP response", "bootstrap.servers"],
    );
    check("Invalid receive (size = 1195725856 larger than 104857600)", &["an HTTP request (GET)"]);
    check("Invalid receive (size = 1145392197 larger than 104857600)", &["an HTTP request (DELETE)"]);
    check("1397966893", &["an SSH greeting"]);
    check("Invalid receive (size = -1)", &["ff ff ff ff", "a null length"]);
    check("1684108136", &["the text \"dash\""]);
    let real = "Receive failed: Invalid response size 4020574 (0..4000000): increase receive.message.max.bytes";
    check(real, &["may be a real frame size that exceeds the limit of 4000000", "receive.message.max.bytes"]);
    check(
        "9092/1: Receive failed: Invalid message size 117440690 (0..100000000): increase receive.message.max.bytes",
        &["07 00 00 b2", "a size from 45568 to 45823 that was read one byte early"],
    );
    check("251658240", &["the size 15 in little-endian byte order"]);
    check("Invalid receive (size = 251673600 larger than 104857600)", &["API key 60 that was read three bytes late"]);
    check("2147483647", &["not a frame size, and not the start of a known protocol"]);
    // A fetch limit of 128 MiB and 61 bytes of headers.
    check("134217789", &["may be a real frame size", "08 00 00 3d", "read one byte early"]);
    for error in ["bad frame length: 15728711", "Response size 15728711 is too large", "packet too big (15728711)"] {
        check(error, &["15728711 is a valid frame size", "has a lower limit"]);
    }
    check("100000", &["a valid frame size"]);
}

#[test]
fn finds_sizes_in_any_wording() {
    let (alert, http, telnet) = (0x1503_0300, 0x4854_5450, -0x000b_0003);
    for (line, number, limit) in [
        ("Invalid length 352518912 given, it should be lesser than or equals to 5242880", alert, Some(5_242_880)),
        (
            "Closing socket connection to /10.8.0.20 due to invalid request: Request of length 1869767781 is not \
             valid, it is larger than the maximum size of 104857600 bytes.",
            0x6f72_6465,
            Some(104_857_600),
        ),
        ("Received frame with size in bytes: 5000 but maximum size in bytes is: 4000", 5000, Some(4000)),
        ("Adjusted frame length exceeds 8192: 8246 - discarded", 8242, Some(8192)),
        ("Adjusted frame length exceeds 8192: 8246, max_retries=5", 8242, Some(8192)),
        ("max.request.size=1048576 Invalid receive (size = 2000 larger than 1500)", 2000, Some(1500)),
        ("Adjusted frame length exceeds 104857600: 4294246401 - discarded", 0xfff4_fffd, Some(104_857_600)),
        ("CorruptedFrameException: negative pre-adjustment length field: -720899", telnet, None),
        ("Receive failed: Invalid response size -2147483555 (0..1000000000):", -2_147_483_555, Some(1_000_000_000)),
        ("invalid negative response size -720899", telnet, None),
        ("invalid large response size 352518912 &gt; limit 104857600", alert, Some(104_857_600)),
        ("kafka: error decoding packet: message of length 3 too large or too small", 3, None),
        ("Kafka request key 5635, version 256, length 1213486160", http, None),
        ("Frame size (352518912) larger than max length (15728640)!", alert, Some(15_728_640)),
        ("Received a frame of 352518912 bytes which exceeds the configured limit of 4096 bytes", alert, Some(4096)),
        ("IncompleteReadError: 3 bytes read on a total of 352518912 expected bytes", alert, None),
        ("memory allocation of 1213486160 bytes failed", http, None),
        ("Error: tried to allocate 1213486160 bytes", http, None),
        ("Message too large: 352518912", alert, None),
        (r#"{"level":"ERROR","message":"closed","responseSize":352518912}"#, alert, None),
    ] {
        assert_eq!(sizes::find(&line.to_lowercase()), Some(sizes::Size { number, limit }), "{line}");
    }
    check("Invalid receive (size = -720899)", &["ff f4 ff fd: a telnet command", "ctrl-c"]);
    check("Invalid receive (size = 1819479306 larger than 104857600)", &[r#""ls\r\n""#, "telnet"]);
    check("Invalid receive (size = 218762506 larger than 104857600)", &["PROXY", "empty lines in telnet"]);
}

#[test]
fn other_numbers_are_no_frame_sizes() {
    for line in [
        "Unsupported Message(Set) MagicByte 97 at offset 352518912",
        "Invalid message size at offset 1213486160",
        "Error: size mismatch for producer id 1195725856 at timestamp 1869767781",
        "socket.request.max.bytes=369295617 is not valid",
        "Invalid request: the maximum size is 369295617",
        "The message is 1200000 bytes when serialized which is larger than 1048576, which is the value of the \
         max.request.size configuration.",
        "Message batch size is 1869767781 bytes in append to partition a-0 which exceeds the maximum size of 1048588",
        "Broker: Message size too large (10)",
        "Failed to roll: segment size 1869767781 exceeds 1073741824",
        "Invalid length -1 for field name",
        "Sent request: size=6431",
        "Invalid response size, error 10",
        "Request size 6431, from 10.0.0.1:9092",
        "invalid request size from 10.0.0.1:9092",
        "Bad request (400), response is not valid: 12 bytes",
        r#"{"level":"DEBUG","message":"Response OffsetFetch(key: 9, version: 2)","correlationId":2,"size":6431}"#,
    ] {
        assert_eq!(sizes::find(&line.to_lowercase()), None, "{line}");
    }
}

#[test]
fn explains_api_keys_and_versions() {
    check("Unknown API key 1195725856", &["47 45 54 20: an HTTP request (GET)"]);
    check("unexpected ApiKeys id `18`, it should be between `0` and `16` (inclusive)", &["API key 18 is ApiVersions"]);
    check("Error parsing request header. Our best guess of the apiKey is: 116", &["No API has the key 116"]);
    check("had error: api key 31233 is invalid", &["No API has the key 31233"]);
    check("Error getting request for apiKey: 3 and apiVersion: 5", &["does not support Metadata version 5. Kafka "]);
    check(
        "java.lang.IllegalArgumentException: Invalid version for API key API_VERSIONS: 3",
        &["does not support ApiVersions version 3", "harmless"],
    );
    check("Received request api key FETCH with version 2 which is not enabled", &["Fetch version 2"]);
    check(
        "org.apache.kafka.common.errors.UnsupportedVersionException: The broker does not support LIST_OFFSETS with \
         version in range [2,5]. The supported range is [0,1].",
        &["needs ListOffsets version 2 to 5, but the broker supports 0 to 1: the broker is too old. Kafka "],
    );
    check("The broker does not support DESCRIBE_CONFIGS", &["does not list DescribeConfigs"]);
}

#[test]
fn explains_correlation_ids() {
    let lost = ["expected the response to request 4697, but received that to request 4702", "was lost"];
    check("Correlation id for response (4702) does not match request (4697)", &lost);
    check(
        "CorrelationIdError: Correlation IDs do not match: sent 4792, recv 4791",
        &["request 4792", "a late response"],
    );
    check("kafka: error decoding packet: correlation ID didn't match, wanted 4697, got 4702", &lost);
}

#[test]
fn explains_underflows() {
    check(
        "Protocol read buffer underflow for OffsetCommit v8 at 1/4 (rd_kafka_handle_OffsetCommit:1): expected 4 bytes \
         > 3 remaining bytes",
        &["(OffsetCommit v8, byte 1 of 4)", "--response-of OffsetCommit:8"],
    );
    check("SchemaException: Error reading field 'topics': java.nio.BufferUnderflowException", &["(field topics)"]);
    check(
        "Error reading field 'brokers': Error reading field 'host': Error reading string of length 12601, only 1745 \
         bytes available",
        &["(field host)", "The length 12601 is the text \"19\""],
    );
    check("insufficient data to decode packet, more bytes expected", &["ended before all of its fields"]);
    check("response did not contain enough data to be valid", &["ended before all of its fields"]);
}

#[test]
fn explains_failures_of_deserializers() {
    for part in ["key/value", "VALUE"] {
        check(
            &format!(
                "RecordDeserializationException: Error deserializing {part} for partition order-events-1 at offset 7."
            ),
            &["-f 'topic=order-events partition=1 offset=7'", "undecodable-record"],
        );
    }
    check("SerializationException: Unknown magic byte!", &["doesn't start with a schema id"]);
    check(
        "Expecting data with Confluent Schema Registry framing. Magic byte was 123, expecting 0",
        &["doesn't start with a schema id", "starts with {, so it is probably plain JSON"],
    );
    check("Unexpected magic byte 48. This message was not produced with a", &["starts with '0', so it may be text"]);
    let kcat =
        "% ERROR: Failed to format message in orders [0] at offset 7: Avro/Schema-registry message deserialization:";
    for (cause, expected) in [
        ("Invalid CP1 magic byte 123, expected 0", "probably plain JSON"),
        ("Payload is smaller (2) than framing (5)", "doesn't start with a schema id"),
    ] {
        check(
            &format!("{kcat} {cause}: message not produced with Schema-Registry Avro framing: terminating"),
            &[expected],
        );
    }
    check("SerializerError: message does not start with magic byte", &["doesn't start with a schema id"]);
    check("Error deserializing Avro message for id -1", &["doesn't start with a schema id"]);
    check("Error deserializing Protobuf message for id 1158", &["the Protobuf schema 1158"]);
    check("org.apache.kafka.common.errors.RecordDeserializationException", &["undecodable-record"]);
}

#[test]
fn ignores_other_text() {
    let catalog = Catalog::builtin();
    for input in ["", "0000000f", "16030100", "12", "00 00 00 0f", "Everything is fine.", "99999999999"] {
        assert_eq!(explain_messages(&catalog, input.as_bytes()), [""; 0], "{input}");
    }
}

#[test]
fn each_pattern_has_a_keyword() {
    for (pattern, _) in MESSAGES.iter().copied().flatten() {
        let literal = pattern.replace('\\', "");
        assert!(KEYWORDS.iter().any(|keyword| literal.contains(keyword)), "{pattern}");
    }
}
