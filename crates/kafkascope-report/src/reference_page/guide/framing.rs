//! The guide to frames and connections. Sources: Kafka's protocol guide, `NetworkReceive` and `SocketServerConfigs`.

use serde_json::json;

use super::examples::message;
use super::{Guide, Section, paragraph, table};

pub(super) const GUIDE: Guide = Guide {
    name: "Framing",
    title: "Framing",
    about: "How a TCP stream is divided into requests and responses, in which order they come, and how a connection \
            starts",
    sections: |_| Some(vec![frames()?, order(), negotiation()?, authentication()?]),
};

fn frames() -> Option<Section> {
    let blocks = vec![
        paragraph(
            "Each direction of a connection is a sequence of frames, and each frame is one request or response. There \
             are no delimiters or padding, and a frame needn't start or end where a TCP segment does.",
        ),
        table(
            &["Part", "Bytes", "Contents"],
            &[
                ["size", "4", "Length of the header and the body, as a big-endian int32. It doesn't count itself."],
                ["header", "4 or more", "Correlation ID; in requests also the API key, the version and the client ID"],
                ["body", "the rest", "Fields in the order of the schema, without names or type codes"],
            ],
        ),
        message("FindCoordinatorRequest", 0, &json!({ "key": "billing" }))?,
        message("FindCoordinatorResponse", 0, &json!({ "nodeId": 1, "host": "broker-1", "port": 9092 }))?,
        paragraph(
            "A broker closes the connection if the size is negative or exceeds socket.request.max.bytes (100 MiB by \
             default). A huge size usually means that the peer speaks another protocol: a TLS handshake starts with \
             the bytes 16 03, which read as a size of about 369 million.",
        ),
    ];
    let terms = &["frame", "size prefix", "length prefix", "message size", "socket.request.max.bytes"];
    Some(Section { anchor: "frames", title: "Frames", terms, blocks })
}

fn order() -> Section {
    let blocks = vec![
        paragraph(
            "Only clients send requests; a broker that connects to another one acts as a client. A client may send \
             more requests before the first is answered (pipelining). The broker handles the requests of a connection \
             one at a time and answers in the same order, so a slow request delays all later ones.",
        ),
        paragraph(
            "A response doesn't say which API or version it has. The client finds the request by the correlation ID \
             and decodes the response with the API key and version of that request. A Produce request with acks=0 \
             gets no response.",
        ),
    ];
    Section { anchor: "order", title: "Order of messages", terms: &["pipelining", "in flight", "acks=0"], blocks }
}

fn negotiation() -> Option<Section> {
    let api = |key, min, max| json!({ "apiKey": key, "minVersion": min, "maxVersion": max });
    let blocks = vec![
        paragraph(
            "Each API has its own version numbers, and each request states the version that it uses. Clients usually \
             start a connection with ApiVersions, which brokers answer even before SASL authentication. For each API, \
             they then use the highest version that both sides support. The answer only holds for this connection, \
             because the broker may be upgraded before the next one. A real response lists all APIs; this one has two.",
        ),
        message("ApiVersionsRequest", 0, &json!({}))?,
        message("ApiVersionsResponse", 0, &json!({ "apiKeys": [api(1, 4, 18), api(3, 0, 13)] }))?,
    ];
    let terms = &["API versioning", "compatibility", "supported versions"];
    Some(Section { anchor: "negotiation", title: "Version negotiation", terms, blocks })
}

fn authentication() -> Option<Section> {
    let blocks = vec![
        paragraph(
            "With TLS, the TLS handshake comes first, and the frames are the same inside of the encrypted stream. With \
             SASL, the client names its mechanism in a SaslHandshake request, whose version determines how the tokens \
             of the mechanism are sent. If authentication fails, the broker closes the connection.",
        ),
        table(
            &["SaslHandshake", "Tokens"],
            &[
                ["v0", "Each token is a frame with a size, but without a header."],
                ["v1", "Tokens are fields of SaslAuthenticate requests and responses, which can also report errors."],
            ],
        ),
        message("SaslHandshakeRequest", 1, &json!({ "mechanism": "PLAIN" }))?,
    ];
    Some(Section { anchor: "authentication", title: "Authentication", terms: &["SASL", "TLS", "SSL"], blocks })
}
