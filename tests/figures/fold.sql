-- Second computations of the figures in the text of `list --fold`, written from the words that they are printed with.
--
-- fold.py adds the tables `lines` (line, section, api), `members` (line, exchange: the number of its first message) and
-- `member_packets` (line, packet). Unless a comment says otherwise, a query returns (line, item, value): each value
-- that the words sum up, with the message or connection that has it. Times are in seconds.

-- name: setup
CREATE MACRO elements(body, path) AS coalesce(json_extract(body, path), []);

CREATE TABLE folded AS
SELECT line, section, exchange, seconds(coalesce(e.time, response_time)) AS at_time,
    concat_ws(' ', e.client_id, client_ip, forwarded) AS client, e.*
FROM exchanges e JOIN members ON exchange = coalesce(request, response) JOIN lines USING (line);

CREATE TABLE halves AS
SELECT line, exchange, client, m.* REPLACE (try_cast(body AS JSON) AS body)
FROM (SELECT line, exchange, client, unnest([request, response]) AS message FROM folded)
    JOIN messages m USING (message);

-- A row for each partition in each message.
CREATE TABLE parts AS
WITH topics AS (
    SELECT line, exchange, client, connection, api, type, message, gap, unnest(
        elements(body, '$.topics[*]') || elements(body, '$.topicData[*]') || elements(body, '$.responses[*]')
        || elements(body, '$.groups[*].topics[*]') || elements(body, '$.v3AndBelowTopics[*]')
        || elements(body, '$.transactions[*].topics[*]') || elements(body, '$.results[*]')) AS t
    FROM halves
), partitions AS (
    SELECT * EXCLUDE (t),
        named(coalesce(nullif(t->>'name', ''), t->>'topic', t->>'topicName', t->>'_topicId', t->>'topicId')) AS topic,
        unnest(elements(t, '$.partitions[*]') || elements(t, '$.partitionData[*]')
            || elements(t, '$.partitionResponses[*]') || elements(t, '$.partitionIndexes[*]')) AS p
    FROM topics
)
SELECT *, try_cast(coalesce(p->>'partitionIndex', p->>'partition', p->>'index', p->>'$') AS INT) AS partition,
    coalesce(p->>'fetchOffset', p->>'committedOffset', p->>'baseOffset', p->>'offset',
        p->>'endOffset', p->>'startOffset')::BIGINT AS "offset",
    (p->>'_recordsSizeInBytes')::BIGINT AS bytes
FROM (SELECT *, row_number() OVER () AS place FROM partitions) WHERE coalesce(p->>'errorCode', '0') = '0'
-- Missing bytes cut the records of the last partition short.
QUALIFY NOT (gap > 0 AND bytes > 0 AND place = max(place) OVER (PARTITION BY message));

-- A row for each partition in each Fetch response. In a session, the offset is that of the last request that named it.
CREATE TABLE deliveries AS
WITH answers AS (
    SELECT *, (p->>'highWatermark')::BIGINT AS high, (p->>'lastStableOffset')::BIGINT AS stable,
        list_max([(b->>'baseOffset')::BIGINT + coalesce((b->>'lastOffsetDelta')::BIGINT, 0) + 1
            FOR b IN elements(p, '$.records[*]')]) AS next_offset
    FROM parts WHERE api = 'Fetch' AND type = 'response' AND gap = 0
), asked AS (
    SELECT answers.* EXCLUDE ("offset"), asks."offset" AS asked, asks.message AS asked_in
    FROM answers ASOF LEFT JOIN (FROM parts WHERE api = 'Fetch' AND type = 'request') asks
        ON answers.connection = asks.connection AND answers.topic = asks.topic AND answers.partition = asks.partition
        AND answers.exchange >= asks.message
), served AS (
    SELECT connection, topic, partition, message, seconds(time) AS at_time, first_offset,
        coalesce(asked, first_offset) AS start
    FROM (SELECT *, coalesce(p->>'$.records[0].baseOffset', p->>'$.records[0].offset')::BIGINT AS first_offset FROM asked)
    JOIN (SELECT message, time FROM messages) USING (message) WHERE next_offset > start
), steps AS (
    SELECT *, lag(at_time) OVER earlier AS previous_time, start < lag(start) OVER earlier AS is_back,
        (start, first_offset) = (lag(start) OVER earlier, lag(first_offset) OVER earlier) AS is_repeated
    FROM served WINDOW earlier AS (PARTITION BY connection, topic, partition ORDER BY message)
), turns AS (
    -- The first fetch, and those that don't go on. Consecutive ones from one offset are a circle.
    SELECT *, count(*) FILTER (is_new) OVER (PARTITION BY connection, topic, partition ORDER BY message) AS circle
    FROM (SELECT *, start IS DISTINCT FROM lag(start) OVER (PARTITION BY connection, topic, partition ORDER BY message)
        AS is_new FROM steps WHERE previous_time IS NULL OR is_back OR is_repeated)
), circles AS (
    -- After four rounds with later fetches between them, a consumer keeps going back until its next round is overdue.
    SELECT connection, topic, partition, message, start,
        if(count(round) OVER same >= 4 AND bool_or(is_back AND NOT is_new) OVER same,
            at_time + greatest(3 * max(round) OVER same, 2), NULL) AS until
    FROM (SELECT *, if(is_round, at_time - coalesce(lag(if(is_round, at_time, NULL)) OVER same, previous_time), NULL) AS round
        FROM (SELECT *, is_repeated OR NOT is_new AS is_round FROM turns)
        WINDOW same AS (PARTITION BY connection, topic, partition, circle ORDER BY message))
    WINDOW same AS (PARTITION BY connection, topic, partition, circle ORDER BY message)
)
-- A consumer that gets the same batches again stays at its fetch offset, and one that keeps going back where it returns to.
SELECT asked.*, coalesce(greatest(next_offset, asked), max(next_offset) OVER earlier) AS reached,
    CASE WHEN steps.is_repeated THEN steps.start WHEN seconds(time) <= until THEN circles.start ELSE reached END AS position
FROM asked JOIN (SELECT message, time FROM messages) USING (message)
LEFT JOIN steps USING (connection, topic, partition, message)
ASOF LEFT JOIN circles USING (connection, topic, partition, message)
WHERE high >= 0 WINDOW earlier AS (PARTITION BY connection, topic, partition ORDER BY message);

-- The partitions that messages are about, including those that a fetch session implies and that got records.
CREATE TABLE places AS
SELECT line, type, exchange, message, client, topic, partition, "offset" FROM parts
UNION ALL
SELECT line, 'request', exchange, exchange, client, topic, partition, asked FROM deliveries
WHERE asked_in < exchange AND next_offset IS NOT NULL AND exchange < message;

-- Behind NAT, a connection has several legs, which count as one stream: that with the addresses of its messages. The
-- SYN of a leg without messages is a copy of the one before.
CREATE TABLE segments AS
WITH carriers AS (
    SELECT DISTINCT leg, connection, connection IN (source || '-' || destination, destination || '-' || source)
        AS is_own,
        message, address_of(broker_ip, broker_port) AS broker
    FROM (SELECT tcp.stream AS leg, source, destination, unnest(messages) AS message FROM packets)
    JOIN (SELECT message, connection, broker_ip, broker_port FROM messages) USING (message)
), by_messages AS (
    SELECT copy.leg AS copy, arg_min(own.leg, abs(own.message - copy.message)) AS original
    FROM (SELECT leg, connection, min(message) AS message FROM carriers WHERE NOT is_own GROUP BY ALL) AS copy
    JOIN (SELECT leg, connection, min(message) AS message FROM carriers WHERE is_own GROUP BY ALL) AS own
        USING (connection)
    GROUP BY ALL
), openings AS (
    SELECT tcp.stream, min(packet) AS opened, bool_and('second copy' IN notes) AS is_copy
    FROM packets WHERE tcp.flags = ['SYN'] GROUP BY ALL
), originals AS (
    FROM by_messages
    UNION ALL
    SELECT stream, arg_max(stream, opened) FILTER (NOT is_copy) OVER (ORDER BY opened)
    FROM openings QUALIFY is_copy AND stream NOT IN (SELECT leg FROM carriers)
)
SELECT packet, seconds(time) AS at_time, source, destination, notes,
    coalesce(original, tcp.stream) AS stream, tcp.stream AS leg, copy IS NOT NULL AS is_copy, tcp.flags, tcp.sequence,
    tcp.acknowledgment, tcp.length, tcp.rawWindow AS raw_window
FROM packets LEFT JOIN originals ON copy = tcp.stream WHERE tcp IS NOT NULL
-- A connection from before the capture is only followed from its first data on.
QUALIFY packet >= coalesce(min(packet) FILTER (tcp.length > 0 OR 'SYN' IN tcp.flags) OVER (PARTITION BY tcp.stream), 0);

-- The packets of each line's connections. The client sent the SYN or got its answer, or else has the higher port.
CREATE TABLE traffic AS
WITH clients AS (
    SELECT leg, coalesce(arg_min(source, packet) FILTER (flags = ['SYN']),
        arg_min(destination, packet) FILTER (flags = ['SYN', 'ACK']),
        any_value(destination) FILTER (source IN (SELECT address FROM calls)),
        any_value(source) FILTER (destination IN (SELECT address FROM calls)),
        arg_max(source, regexp_extract(source, '\d+$')::INT)) AS client
    FROM segments GROUP BY leg
)
SELECT line, s.*, s.source = client AS is_from_client
FROM member_packets JOIN segments opening USING (packet) JOIN segments s ON s.stream = opening.stream
    JOIN clients ON clients.leg = s.leg;

-- The side whose last data is the first alert of TLS 1.3, which has 24 bytes, or 40 with Java's padding.
CREATE TABLE alerts AS
SELECT stream, arg_min(source, packet) AS alerter FROM (
    FROM segments JOIN packets USING (packet) SELECT stream, segments.source, packet, length, protocol WHERE length > 0
    QUALIFY packet = max(packet) OVER (PARTITION BY stream, segments.source)
) WHERE protocol = 'TLS' AND length IN (24, 40) GROUP BY stream;

-- A connection is closed at its first FIN or RST, but a line cites that of the side that has ended its TLS session. A RST
-- during the handshake only rejects a segment of an earlier connection.
CREATE TABLE closings AS
SELECT DISTINCT ON (stream) stream, packet, at_time AS cited_at, 'RST' IN flags AS is_reset,
    arg_min(at_time, packet) OVER (PARTITION BY stream) AS closed_at
FROM (
    FROM segments QUALIFY packet > coalesce(min(packet) FILTER (flags = ['SYN', 'ACK']) OVER (PARTITION BY stream), 0)
) LEFT JOIN alerts USING (stream) WHERE 'FIN' IN flags OR 'RST' IN flags
ORDER BY stream, source IS DISTINCT FROM alerter, packet;

-- The TCP stream of each message.
CREATE TABLE streams AS
SELECT message, any_value(stream) AS stream
FROM (SELECT unnest(messages) AS message, packet FROM packets) JOIN segments USING (packet) GROUP BY message;

-- What a line counts, and when that happened. Lines about trouble on a connection have no such moment here.
CREATE TABLE occurrences AS
SELECT line, exchange AS number, at_time, client FROM folded
UNION ALL
SELECT line, min(packet), min(at_time), NULL FROM traffic JOIN lines USING (line) WHERE api = 'connect' AND NOT is_copy
    GROUP BY line, stream
UNION ALL
SELECT DISTINCT line, closings.packet, cited_at, NULL
FROM traffic JOIN lines USING (line) JOIN closings USING (stream) WHERE api = 'close'
UNION ALL
SELECT line, packet, seconds(time), NULL
FROM member_packets JOIN lines USING (line) JOIN packets USING (packet) WHERE api IN ('DNS', 'ICMP');

CREATE TABLE latencies AS
SELECT line, latency_ms / 1e3 AS latency FROM folded WHERE latency_ms >= 0
UNION ALL
SELECT line, arg_min(at_time, packet) FILTER (flags = ['SYN', 'ACK'])
    - min(at_time) FILTER (flags = ['SYN'] AND NOT is_copy) AS round_trip
FROM traffic JOIN lines USING (line) WHERE api = 'connect' GROUP BY line, stream
-- Some captures give several packets the same time.
HAVING count(*) FILTER (flags = ['SYN'] AND 'retransmitted' IN notes) = 0 AND round_trip > 0;

-- name: totals
-- (the time of the first packet, all exchanges, those of all lines)
SELECT (SELECT arg_min(time, packet)::TIMESTAMP::TEXT FROM packets),
    (SELECT list_sort(list(coalesce(request, response))) FROM exchanges),
        (SELECT list_sort(list(exchange)) FROM members);

-- name: count
-- "125×"
SELECT line, NULL, count(*) FROM folded GROUP BY line
UNION ALL
SELECT line, NULL, count(DISTINCT packet) FROM member_packets GROUP BY line;

-- name: period
-- "Period 0.0–37.9 s"
SELECT line, number, at_time FROM occurrences;

-- name: first
-- "First #11", "First packet 675"
SELECT line, NULL, arg_min(number, (at_time, number)) FROM occurrences GROUP BY line;

-- name: last
-- The JSON key `last_number`.
SELECT line, NULL, arg_max(number, (at_time, number)) FROM occurrences GROUP BY line;

-- name: mean gap
-- "Mean gap 305 ms", "3 s/client": from one to the next. Packets don't say which client opened a connection.
SELECT line, NULL, avg(gap)
FROM (SELECT line, at_time - lag(at_time) OVER (PARTITION BY line, client ORDER BY at_time) AS gap FROM occurrences)
GROUP BY line;

-- name: latency
-- "Latency p50 184 ms": the median.
SELECT line, NULL, quantile_disc(latency, 0.5) FROM latencies WHERE latency IS NOT NULL GROUP BY line;

-- name: longest latency
-- "latency up to 1.9 s"
SELECT line, NULL, max(latency) FROM latencies GROUP BY line;

-- name: waited
-- "the broker waited 500 ms for records": the median.
SELECT line, NULL, quantile_disc(waited_ms, 0.5) / 1e3 FROM folded GROUP BY line;

-- name: queued
-- "queued 1.5 s behind earlier requests": the median.
SELECT line, NULL, quantile_disc(queued_ms, 0.5) / 1e3 FROM folded GROUP BY line;

-- name: transfer
-- "transfer took 3.3 s": the median.
SELECT line, NULL, quantile_disc(transfer_ms, 0.5) / 1e3 FROM folded GROUP BY line;

-- name: pause
-- "pauses of up to 5 s": the client sent no request of this API for the topics of this line. That is at least the
-- longest gap in the API, and at most that in the line.
WITH gaps AS (
    SELECT line, at_time - lag(at_time) OVER (PARTITION BY line, client ORDER BY at_time) AS in_line,
        at_time - lag(at_time) OVER (PARTITION BY client, api ORDER BY at_time) AS in_api
    FROM folded
)
SELECT line, NULL, unnest([max(in_line), max(in_api)]) FROM gaps WHERE in_line IS NOT NULL GROUP BY line;

-- name: unusually slow
-- "unusually slow": true if each one took half a second, and longer than is usual for this client and API.
WITH timed AS (SELECT *, latency_ms - waited_ms AS took FROM folded)
SELECT line, NULL, bool_and(took >= 500 AND took > (
    SELECT quantile_disc(took, 0.25) FROM timed other WHERE other.client = timed.client AND other.api = timed.api))
FROM timed GROUP BY line;

-- name: results
-- "125× … → 1 record": true if all of these requests have a response, or none has a complete one.
SELECT line, NULL, count(DISTINCT response IS NULL OR latency_ms IS NULL AND request IS NOT NULL AND gap > 0) = 1
    OR count(response) = count(*)
FROM folded LEFT JOIN (SELECT message AS response, gap FROM messages) USING (response) GROUP BY line;

-- name: in flight
-- "still in flight when the capture ends"
SELECT line, NULL, bool_and(outcome IN ('capture ended', 'pending') OR latency_ms IS NULL AND response IS NOT NULL)
FROM folded GROUP BY line;

-- name: unanswered for
-- "still no response after 13 s": until the last packet of any connection, or until the client has closed its side.
SELECT line, request, least((SELECT max(at_time) FROM segments), closed_at) - at_time
FROM folded JOIN streams ON message = request LEFT JOIN closings USING (stream) WHERE response IS NULL;

-- name: closed after
-- "no response: the broker closed the connection after 1 ms"
SELECT line, request, closed_at - at_time AS after
FROM folded JOIN streams ON message = request JOIN closings USING (stream) WHERE response IS NULL AND after >= 0;

-- name: sent after close
-- "sent 24 s after the broker had closed the connection"
SELECT line, request, at_time - closed_at AS after
FROM folded JOIN streams ON message = request JOIN closings USING (stream) WHERE response IS NULL AND after >= 0;

-- name: version
-- "request version 17"
SELECT line, request, api_version FROM folded;

-- name: partitions
-- "orders[0-2] and 3 more topics", "(mostly partition 1)": (line, side, topic, partition), once for each message.
SELECT line, type, topic, partition FROM places WHERE partition IS NOT NULL;

-- name: partitions with records
-- "→ orders[0,2]: 1 record": (line, topic, partition).
SELECT line, topic, partition FROM parts WHERE bytes > 0;

-- name: topics
-- "topics: orders, items and 5 more topics": (line, side, topic).
SELECT DISTINCT line, type, named(topic) FROM (SELECT line, type, unnest(topics) AS topic FROM halves);

-- name: session topics
-- "a, b and 5 more topics from the same offsets as before": those with a partition that an earlier request on the
-- connection has named, and no later one has removed.
WITH changes AS (
    SELECT connection, message, topic, partition, true AS is_added FROM parts WHERE api = 'Fetch' AND type = 'request'
    UNION ALL
    SELECT connection, message, named(coalesce(t->>'topic', t->>'_topicId', t->>'topicId')),
        unnest(elements(t, '$.partitions[*]'))::INT, false
    FROM (SELECT connection, message, unnest(elements(body, '$.forgottenTopicsData[*]')) AS t FROM halves)
)
SELECT DISTINCT line, topic
FROM (SELECT line, connection, max(exchange) AS exchange FROM folded WHERE api = 'Fetch' GROUP BY ALL)
    JOIN changes USING (connection)
WHERE message <= exchange GROUP BY line, connection, topic, partition HAVING arg_max(is_added, message);

-- name: groups with offsets
-- "→ group a, b or 5 other values: orders[0]: offset 7"
SELECT line, NULL, count(DISTINCT g->>'groupId')
FROM (SELECT line, unnest(elements(body, '$.groups[*]')) AS g FROM halves WHERE type = 'response')
WHERE json_array_length(g, 'topics') > 0 GROUP BY line;

-- name: offsets
-- "offset 7", "offset 7 rising to 9", "rising offsets", "offsets between 7 and 9":
-- (line, side, lowest, highest, it has risen and never fallen, number of partitions and clients).
WITH steps AS (
    SELECT *, "offset" - lag("offset") OVER (PARTITION BY line, type, client, topic, partition ORDER BY exchange)
        AS step
    FROM (
        SELECT line, type, exchange, client, named_at(topic, exchange) AS topic, partition, "offset" FROM places
        UNION ALL
        SELECT line, type, exchange, client, NULL, NULL, (body->>'currentMetadataOffset')::BIGINT FROM halves
    ) WHERE "offset" >= 0
)
SELECT line, type, min("offset"), max("offset"), coalesce(min(step) >= 0 AND max(step) > 0, false),
    count(DISTINCT (client, topic, partition))
FROM steps GROUP BY line, type;

-- name: blocked offsets
-- "an open transaction blocks at offset 5": the consumer is at the last stable offset, and the log goes on. As above.
WITH steps AS (
    SELECT *, stable - lag(stable) OVER (PARTITION BY line, client, topic, partition ORDER BY exchange) AS step
    FROM deliveries WHERE next_offset IS NULL AND stable BETWEEN 0 AND high - 1
        AND coalesce(reached, stable) BETWEEN stable AND high - 1
)
SELECT line, 'response', min(stable), max(stable), coalesce(min(step) >= 0 AND max(step) > 0, false),
    count(DISTINCT (client, topic, partition))
FROM steps GROUP BY line;

-- name: divergence
-- "orders[0] diverges: epoch 1 ends at offset 81": (line, message, epoch, offset).
SELECT line, message, (p->>'$.divergingEpoch.epoch')::INT AS epoch, (p->>'$.divergingEpoch.endOffset')::BIGINT
FROM parts WHERE epoch >= 0;

-- name: repeated commits
-- "the last 30 commits for orders[1] were all 22": that text for each client and partition, without its words.
WITH commits AS (
    SELECT *, arg_max("offset", exchange) OVER (PARTITION BY line, client, topic, partition) AS final
    FROM parts WHERE api LIKE '%OffsetCommit' AND type = 'request'
), marked AS (
    SELECT *, max(exchange) FILTER ("offset" != final) OVER (PARTITION BY line, client, topic, partition) AS last_other
    FROM commits
)
SELECT line, NULL, format('{} {}[{}] {}', count(*), topic, partition, final)
FROM marked WHERE exchange > coalesce(last_other, 0) GROUP BY line, client, topic, partition, final;

-- name: records
-- "1 to 3 records (mostly 1)": in a partition of a message. Transaction markers aren't records.
SELECT line, message, (
    SELECT coalesce(sum(records), 0) FROM batches b
    WHERE b.message = parts.message AND named(b.topic) = parts.topic AND b.partition = parts.partition
        AND NOT coalesce(control, false))
FROM parts WHERE bytes > 0;

-- name: record bytes
-- "94 to 287 B per partition"
SELECT line, message, bytes FROM parts WHERE bytes > 0;

-- name: request size
-- "20 KiB per message", for large messages without records.
SELECT line, message, size FROM halves
WHERE type = 'request' AND size >= 16384 AND message NOT IN (SELECT message FROM parts WHERE bytes > 0);

-- name: response size
-- The same for responses.
SELECT line, message, size FROM halves
WHERE type = 'response' AND size >= 16384 AND message NOT IN (SELECT message FROM parts WHERE bytes > 0);

-- name: record age
-- "first record 0.9 to 364 ms old": from its timestamp to the request; the oldest of the request's partitions.
SELECT line, message, max(time_ns - (p->>'$.records[0].records[0].timestamp')::HUGEINT * 1000000) / 1e9
FROM parts JOIN (SELECT message, time_ns FROM messages) USING (message)
WHERE type = 'request' AND (p->>'$.records[0].magic') = '2' AND (p->>'$.records[0].records[0].timestamp')::BIGINT >= 0
GROUP BY line, message;

-- name: lag
-- "no fetch lag", "fetch lag up to 25 offsets per partition": from the consumer's position after a fetch to the high watermark.
SELECT line, NULL, max(greatest(high - position, 0)) FROM deliveries WHERE position IS NOT NULL GROUP BY line;

-- name: last lag
-- "(16,780 after the last fetch)"
SELECT line, NULL, arg_max(lag, exchange)
FROM (SELECT line, exchange, max(greatest(high - position, 0)) AS lag FROM deliveries
    WHERE position IS NOT NULL GROUP BY ALL)
GROUP BY line;

-- name: leader
-- "leader 1 or 2"
SELECT line, message, (p->>'leaderId')::INT FROM parts WHERE (p->>'leaderId')::INT >= 0;

-- name: leader changes
-- "(4 leader changes)": a partition has another leader than in the previous response.
SELECT line, NULL, count(*) FILTER (leader != previous)
FROM (SELECT line, p->>'leaderId' AS leader,
    lag(p->>'leaderId') OVER (PARTITION BY line, topic, partition ORDER BY exchange) AS previous
    FROM parts WHERE (p->>'leaderId')::INT >= 0)
GROUP BY line;

-- name: replicas
-- "3 replicas"
SELECT line, message, json_array_length(p, 'replicaNodes') AS replicas FROM parts WHERE replicas > 0;

-- name: in sync
-- "2 in sync"
SELECT line, message, json_array_length(p, 'isrNodes') AS replicas FROM parts WHERE replicas > 0;

-- name: member ids
-- "member ids (5 different)": (line, side, number).
SELECT line, type, count(DISTINCT id)
FROM (SELECT line, type, coalesce(body->>'memberId', body->>'$.members[0].memberId') AS id FROM halves) WHERE id != ''
GROUP BY ALL;

-- name: fields
-- A word of a line with the field that it stands for, such as "generation 5" or "3 brokers":
-- (line, side, word, message, value).
SELECT line, type, field.word, message, field.value FROM (
    SELECT line, type, message, unnest([
        {'word': 'generation', 'value': (body->>'generationId')::DOUBLE},
        {'word': 'session timeout', 'value': (body->>'sessionTimeoutMs')::DOUBLE / 1e3},
        {'word': 'rebalance timeout', 'value': (body->>'rebalanceTimeoutMs')::DOUBLE / 1e3},
        {'word': 'session lifetime', 'value': nullif(try_cast(body->>'sessionLifetimeMs' AS DOUBLE), 0) / 1e3},
        {'word': 'throttled for', 'value': nullif((body->>'throttleTimeMs')::DOUBLE, 0) / 1e3},
        {'word': 'every', 'value': (body->>'pushIntervalMs')::DOUBLE / 1e3},
        {'word': 'waits for at least', 'value': nullif((body->>'minBytes')::DOUBLE, 1)},
        {'word': 'by replica', 'value': coalesce(body->>'replicaId', body->>'$.replicaState.replicaId')::DOUBLE},
        {'word': 'preferred read replica',
            'value': (body->>'$.responses[0].partitions[0].preferredReadReplica')::DOUBLE},
        {'word': 'to node', 'value': (body->>'nodeId')::DOUBLE},
        {'word': 'controller', 'value': (body->>'controllerId')::DOUBLE},
        {'word': 'producer', 'value': (body->>'producerId')::DOUBLE},
        {'word': 'the coordinator is broker',
            'value': CASE WHEN error IS NULL THEN coalesce(body->>'nodeId',
                body->>'$.coordinators[0].nodeId')::DOUBLE END},
        {'word': 'broker', 'value': nullif(json_array_length(body, 'brokers'), 0)},
        {'word': 'API', 'value': nullif(json_array_length(body, 'apiKeys'), 0)},
        {'word': 'member', 'value': nullif(json_array_length(body, 'members'), 0)},
        {'word': 'assignment', 'value': nullif(json_array_length(body, 'assignments'), 0)}
    ]) AS field FROM halves
) WHERE field.value >= 0;

-- name: words
-- The messages that a phrase without figures applies to, for "lz4 (in 3 responses)": (line, side, word, message).
SELECT line, type, unnest([
    CASE WHEN api LIKE '%Fetch' AND type = 'response' AND error IS NULL AND gap = 0
        AND message NOT IN (SELECT message FROM parts WHERE bytes > 0 OR (p->>'divergingEpoch') IS NOT NULL)
        THEN 'no records' END,
    CASE coalesce(body->>'sessionEpoch', body->>'shareSessionEpoch') WHEN '0' THEN 'asks for a new session'
        WHEN '-1' THEN CASE WHEN coalesce(body->>'sessionId', '') != '0' THEN 'closes the session' END END,
    CASE json_type(body, 'topics') WHEN 'NULL' THEN 'all topics' END,
    CASE WHEN (body->>'topics') = '[]' THEN if(api_version = 0, 'all topics', 'no topics') END,
    CASE WHEN (body->>'isolationLevel') = '1' THEN 'READ_COMMITTED' END,
    CASE body->>'committed' WHEN 'true' THEN 'commit' WHEN 'false' THEN 'abort' END,
    CASE body->>'compressionType' WHEN '1' THEN 'gzip' WHEN '2' THEN 'snappy' WHEN '3' THEN 'lz4'
        WHEN '4' THEN 'zstd' END,
    CASE WHEN list_contains(elements(body, '$.topics[*].partitions[*].acknowledgementBatches[*].acknowledgeTypes[*]')::TEXT[],
        '2') THEN 'releases records' END,
    CASE WHEN list_contains(elements(body, '$.topics[*].partitions[*].acknowledgementBatches[*].acknowledgeTypes[*]')::TEXT[],
        '3') THEN 'rejects records' END,
    'acks=' || (body->>'acks'),
    CASE WHEN gap > 0 THEN 'bytes missing' END,
    CASE WHEN gap > 0 AND message = max(message) OVER (PARTITION BY connection, type)
        THEN 'cut off when the connection closed' END]), message
FROM halves
UNION
SELECT line, halves.type,
    unnest([if(control, NULL, codec), if(transactional AND NOT control, 'transactional', NULL)]), message
FROM halves JOIN batches USING (message)
UNION
SELECT line, halves.type, lower(control) || ' marker', message FROM halves JOIN records USING (message)
UNION
-- Padding starts with the offset -1.
SELECT line, type, 'last batch incomplete', message FROM parts
WHERE json_array_length(p, 'records') > 1
    AND NOT starts_with('//////////', left(rtrim(p->>'$.records[#-1]._partial', '=w8'), 10));

-- name: sent to
-- "sent to 10.0.0.1:9092", "connection to broker 1"
SELECT line, NULL, if(':' IN broker_ip, '[' || broker_ip || ']', broker_ip) || ':' || broker_port FROM folded
UNION
SELECT line, NULL, if(is_from_client, destination, source) FROM traffic WHERE NOT is_copy;

-- name: closed by
-- "closed by the broker", "reset by the client"
SELECT DISTINCT line, NULL, if(is_reset, 'reset', 'closed') || ' by the ' || if(is_from_client, 'client', 'broker')
FROM traffic JOIN closings USING (stream, packet);

-- name: open for
-- "had been open for 36 to 64 ms": from the SYN to the first FIN or RST.
SELECT line, stream, any_value(closed_at) - min(at_time) FROM traffic JOIN closings USING (stream)
WHERE 'SYN' IN flags GROUP BY line, stream;

-- name: last exchange
-- "last exchange completed 4.9 s earlier": before the close. Shorter times than a second aren't printed.
SELECT line, stream, any_value(closed_at) - max(seconds(coalesce(response_time, time))) AS earlier
FROM (SELECT DISTINCT line, stream FROM traffic) JOIN closings USING (stream) JOIN streams USING (stream)
    JOIN exchanges ON message = coalesce(request, response)
WHERE response IS NOT NULL OR outcome IN ('no response requested', 'response not captured')
GROUP BY line, stream HAVING earlier >= 1;

-- name: SYNs
-- "no answer, 7 to 8 SYNs per attempt"
SELECT line, stream, count(*) FROM traffic WHERE flags = ['SYN'] AND 'second copy' NOT IN notes GROUP BY line, stream;

-- name: client bytes
-- "client sent 3.1 KiB"
SELECT line, stream, coalesce(max(sequence + length) FILTER (is_from_client AND length > 0)
    - min(sequence) FILTER (is_from_client AND length > 0), 0)
FROM traffic GROUP BY line, stream;

-- name: broker bytes
-- "broker sent 4.2 KiB"
SELECT line, stream, coalesce(max(sequence + length) FILTER (NOT is_from_client AND length > 0)
    - min(sequence) FILTER (NOT is_from_client AND length > 0), 0)
FROM traffic GROUP BY line, stream;

-- name: connection time
-- "client sent 3.1 KiB in 876 ms"
SELECT line, stream, max(at_time) - min(at_time) FROM traffic GROUP BY line, stream;

-- name: replies
-- "in 10 replies": data of the broker that follows data of the client.
SELECT line, stream, count(*) FILTER (follows_client AND NOT is_from_client)
FROM (SELECT *, lag(is_from_client) OVER (PARTITION BY line, stream ORDER BY packet) AS follows_client
    FROM traffic WHERE length > 0 AND NOT list_has_any(notes, ['retransmitted', 'second copy']))
GROUP BY line, stream;

-- name: longest wait
-- "longest wait 202 ms": until the reply. Encrypted data doesn't show which write that answers, so this returns bounds:
-- (line, stream, from the client's last write, from its first write to the reply or the last packet).
WITH data AS (
    SELECT *, max(at_time) OVER (PARTITION BY line, stream) AS last_packet FROM traffic
    QUALIFY length > 0 AND NOT list_has_any(notes, ['retransmitted', 'second copy'])
), turns AS (
    SELECT *, at_time - lag(at_time) OVER connection AS since_last_data FROM data
    WINDOW connection AS (PARTITION BY line, stream ORDER BY packet)
    QUALIFY is_from_client IS DISTINCT FROM lag(is_from_client) OVER connection
)
SELECT line, stream, coalesce(max(since_last_data) FILTER (NOT is_from_client), 0), max(wait) FILTER (is_from_client)
FROM (SELECT *, coalesce(lead(at_time) OVER (PARTITION BY line, stream ORDER BY packet), last_packet) - at_time AS wait
    FROM turns)
GROUP BY line, stream HAVING bool_or(is_from_client);

-- name: unacknowledged for
-- "the broker didn't acknowledge a segment of 1.4 KiB for 13 s, after 5 s without packets": until its ACK, a RST or the
-- last packet. For the longest such time of each side: (line, stream, time, size when it was last sent, time before).
WITH waits AS (
    SELECT *, coalesce(
        (SELECT min(at_time) FROM segments later WHERE later.stream = sent.stream AND later.packet > sent.packet
            AND (later.source != sent.source AND later.acknowledgment > sent.sequence OR 'RST' IN later.flags)),
        (SELECT max(at_time) FROM segments later WHERE later.stream = sent.stream)) - at_time AS wait
    FROM (
        SELECT traffic.*, at_time - lag(at_time) OVER (PARTITION BY line, stream ORDER BY packet) AS idle,
            arg_max(length, packet) FILTER (length > 0) OVER (PARTITION BY line, stream, source, sequence)
                AS last_length
        FROM traffic JOIN lines USING (line) WHERE api = 'TCP'
    ) sent WHERE length > 0 OR 'keep-alive' IN notes
    UNION ALL BY NAME
    -- At the receiver, a segment that was lost only shows as a hole before the next one.
    SELECT line, stream, is_from_client, (SELECT max(at_time) FROM segments) - at_time AS wait,
        sequence - acknowledged AS last_length
    FROM traffic JOIN (
        SELECT stream, destination AS source, max(acknowledgment) AS acknowledged FROM segments GROUP BY ALL
    ) USING (stream, source)
    WHERE 'previous segment not captured' IN notes AND sequence > acknowledged
)
SELECT line, stream, max(wait), arg_max(last_length, wait), arg_max(idle, wait)
FROM waits WHERE wait >= 1 GROUP BY line, stream, is_from_client;

-- name: retransmissions
-- "the client retransmitted 5 segments": (line, side, stream, number).
SELECT line, if(is_from_client, 'client', 'broker'), stream, count(*) FROM traffic
    WHERE 'retransmitted' IN notes GROUP BY ALL;

-- name: broker silence
-- "no answer for 5 s, and no data from this broker on any connection": from when it acknowledged the client's data,
-- or from its last data if that is later.
WITH spoken AS (
    SELECT source AS broker, at_time, lead(at_time) OVER (PARTITION BY source ORDER BY packet) AS next_data
    FROM segments WHERE length > 0
), waits AS (
    SELECT line, stream, destination AS broker, min(at_time) FILTER (NOT is_from_client) OVER later AS asked, coalesce(
        min(at_time) FILTER (NOT is_from_client AND length > 0) OVER later, max(at_time) OVER later) AS until,
        is_from_client AND length > 0 AS is_question
    FROM traffic
    WINDOW later AS (PARTITION BY line, stream ORDER BY packet ROWS BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING)
)
SELECT line, stream, max(least(until, next_data) - greatest(asked, at_time))
FROM waits JOIN spoken USING (broker) WHERE is_question AND at_time < until AND coalesce(next_data, until) > asked
GROUP BY line, stream;

-- name: TLS version
-- "TLS 1.3"
SELECT DISTINCT line, NULL, regexp_extract(contents, 'ServerHello chooses \S+ in (TLS [\d.]*\d)', 1)
FROM traffic JOIN packets USING (packet) WHERE 'ServerHello chooses' IN contents;

-- name: closed window
-- "the broker's window was closed for 12.7 s in all"
SELECT line, stream, sum(until - at_time) AS closed
FROM (SELECT *, coalesce(lead(at_time) OVER (PARTITION BY line, stream, source ORDER BY packet),
    max(at_time) OVER (PARTITION BY line, stream)) AS until FROM traffic)
WHERE 'zero window' IN notes OR raw_window = 0 AND 'RST' NOT IN flags GROUP BY line, stream, source HAVING closed >= 1;

-- name: looked-up names
-- "a, b or 5 other values" in a line about DNS.
SELECT line, NULL, count(DISTINCT regexp_extract(contents, '"(.*?)"', 1)) FROM member_packets
    JOIN packets USING (packet) GROUP BY line;

-- name: clients
-- "5 clients at 10.0.0.1, 10.0.0.2": (section, number of clients, their hosts).
SELECT section, count(DISTINCT client), list(DISTINCT client_ip) FROM folded
    WHERE api != 'SaslToken' OR api IS NULL GROUP BY section;

-- name: silent
-- "silent for the last 20 s", "no Produce for the last 20 s": (section, API or null, range of seconds until the end).
SELECT section, api, until_end(max(seconds(coalesce(response_time, time))))
FROM folded GROUP BY GROUPING SETS ((section), (section, api)) HAVING api IS NOT NULL OR grouping(api) = 1;

-- name: reasons
-- "error responses", "malformed messages", "missing responses", "throttled", "high fetch lag": (section, words).
SELECT DISTINCT section, unnest([
    if(response IN (SELECT message FROM errors), 'error responses', NULL),
    if(request_faults > 0 OR response_faults > 0, 'malformed messages', NULL),
    if(response IS NULL, 'missing responses', NULL),
    if((try_cast(response_body AS JSON)->>'throttleTimeMs')::INT > 0, 'throttled', NULL)])
FROM folded
UNION
SELECT section, 'high fetch lag' FROM deliveries JOIN lines USING (line) WHERE high - position >= 100;

-- name: hosts
-- "All Kafka traffic is to or from 10.0.0.1": the two ends of each connection.
SELECT client_ip, broker_ip FROM exchanges
UNION SELECT host_of(source), host_of(destination) FROM traffic WHERE NOT is_copy;

-- name: addresses
-- "Broker addresses in use: 10.0.0.1:9092": the servers that have messages, or that sent more than a RST.
SELECT if(':' IN broker_ip, '[' || broker_ip || ']', broker_ip) || ':' || broker_port FROM exchanges
UNION
SELECT source FROM traffic WHERE NOT is_from_client AND NOT is_copy AND 'RST' NOT IN flags;

-- name: advertised
-- "10.0.0.1:9092 (broker 1)", "Advertised in responses: broker 1 at kafka-1:9092": (id, address).
SELECT DISTINCT (broker->>'nodeId')::INT AS id, (broker->>'host') || ':' || (broker->>'port')
FROM (SELECT unnest(elements(body, '$.brokers[*]') || elements(body, '$.coordinators[*]') || [body]) AS broker
    FROM halves WHERE api IN ('Metadata', 'FindCoordinator') AND type = 'response' AND (faults = 0 OR gap > 0))
WHERE id >= 0 AND (broker->>'port') IS NOT NULL AND coalesce(broker->>'errorCode', '0') = '0';

-- name: bodies
-- "a, b or 5 other values" are the values of one field. Any number that no other query confirms is copied from a field,
-- or is the length of an array or of bytes: (line, side, body without records).
SELECT DISTINCT line, type, if(api IN ('Produce', 'Fetch', 'ShareFetch') AND error IS NULL AND faults = 0,
    json_merge_patch(body, '{"topicData": null, "responses": null}'), body)::TEXT
FROM halves;

-- name: sums
-- "43 partitions, 148.9 KiB" of a log directory, "needs snapshot at offset 28", and
-- "978 records in 680 batches" of a malformed message.
SELECT line, message, unnest([len(sizes), list_sum(sizes)])
FROM (SELECT line, message,
    elements(unnest(elements(body, '$.results[*]')), '$.topics[*].partitions[*].partitionSize')::BIGINT[] AS sizes
    FROM halves WHERE api = 'DescribeLogDirs')
UNION ALL
SELECT line, message, unnest([p->>'$.snapshotId.endOffset', p->>'$.snapshotId.epoch']::BIGINT[]) FROM parts
WHERE (p->>'snapshotId') IS NOT NULL
UNION ALL
SELECT line, message, unnest([sum(records), count(*)]) FROM halves JOIN batches USING (message)
WHERE halves.faults > 0 GROUP BY line, message, topic, partition;
