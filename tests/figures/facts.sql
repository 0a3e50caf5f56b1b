-- The tables that describe.sql and stats.sql share. They are derived from the exported ones, by Kafka's semantics.
-- Times are seconds since the first packet.
--
-- Only names come from `describe` itself: `inferred_names` has the topic ids that it marks as inferred,
-- `node_addresses` has the addresses of each broker, and `clusters` the cluster of each address if there are several.

SET TimeZone = 'UTC';
SET VARIABLE origin = (SELECT epoch_us(arg_min(time, packet)::TIMESTAMPTZ) FROM packets);
CREATE MACRO seconds(instant) AS (epoch_us(instant::TIMESTAMPTZ) - getvariable('origin')) / 1e6;
CREATE MACRO each(document, path) AS unnest(json_extract(document, path));
CREATE MACRO number(document, path) AS json_extract(document, path)::BIGINT;
CREATE MACRO text(document, path) AS json_extract_string(document, path);
CREATE MACRO address_of(ip, port) AS if(':' IN ip, '[' || ip || ']', ip) || ':' || port;
CREATE MACRO host_of(address) AS trim(regexp_replace(address, ':\d+$', ''), '[]');
CREATE MACRO topic_of(document) AS
    coalesce(text(document, 'name'), text(document, 'topic'), text(document, '_topicId'), text(document, 'topicId'));

-- The two values whose ranks are next to a percentile.
CREATE MACRO neighbours(sorted, share) AS
    [sorted[floor((len(sorted) - 1) * share)::INT + 1], sorted[ceil((len(sorted) - 1) * share)::INT + 1]];
CREATE MACRO percentile(value, share) AS neighbours(list_sort(list(value) FILTER (value IS NOT NULL)), share);

CREATE MACRO matches(cluster, wanted) AS cluster = '' OR wanted IS NULL OR cluster = wanted;

-- Each request with its response, without the second leg of a proxy. A client is a client id on a host.
CREATE TABLE calls AS
SELECT exchanges.* EXCLUDE (source, client_id, client_ip, request_body, response_body),
    coalesce(client_id, '') AS client_id, client_ip AS host, client_ip || ' ' || coalesce(client_id, '') AS client,
    address_of(broker_ip, broker_port) AS address,
    coalesce(cluster, '') AS cluster, seconds(time) AS sent, seconds(response_time) AS answered,
    try_cast(request_body AS JSON) AS question, try_cast(response_body AS JSON) AS answer,
    text(question, 'groupId') AS group_id
FROM exchanges LEFT JOIN clusters ON clusters.server = address_of(broker_ip, broker_port) WHERE NOT forwarded;

CREATE MACRO named(topic_or_id) AS coalesce((SELECT name FROM inferred_names WHERE id = topic_or_id), topic_or_id);

-- A topic that was deleted and created again is another one, which gets a mark behind its name.
CREATE TABLE recreations AS
WITH changes AS (
    SELECT api, response, answered, topic_of(entry) AS name FROM (
        SELECT *, unnest(json_extract(answer, '$.topics[*]') || json_extract(answer, '$.responses[*]')) AS entry
        FROM calls WHERE api IN ('CreateTopics', 'DeleteTopics')
    ) WHERE number(entry, 'errorCode') = 0
)
SELECT name, response AS since, answered - lag(answered) OVER same AS pause FROM changes
WINDOW same AS (PARTITION BY name ORDER BY response)
QUALIFY api = 'CreateTopics' AND lag(api) OVER same = 'DeleteTopics';
CREATE MACRO named_at(topic_or_id, moment) AS
    named(topic_or_id) || repeat('''', (SELECT count(*) FROM recreations WHERE name = topic_or_id AND since < moment));

-- The TCP packets.
CREATE TABLE segments AS
SELECT packet, seconds(time) AS second, source, destination, protocol, tcp.stream AS stream,
    tcp.flags AS flags, tcp.sequence AS sequence, tcp.length AS length, len(messages) > 0 AS has_message,
    tcp.acknowledgment AS acknowledgment, messages,
    list_has_any(notes, ['retransmitted', 'second copy']) AS is_copy,
    coalesce('ClientHello' IN contents, false) AS is_hello
FROM packets WHERE tcp IS NOT NULL;

-- The packets of TLS connections that weren't decrypted, unless they ended in the handshake, which takes one turn. The
-- client sent the SYN, or else has the higher port.
CREATE TABLE encrypted_segments AS
WITH data AS (
    SELECT *, source IS DISTINCT FROM lag(source) OVER (PARTITION BY stream ORDER BY packet) AS is_change
    FROM segments WHERE length > 0 AND NOT is_copy
), encrypted AS (
    SELECT stream FROM data GROUP BY stream
    HAVING bool_or(protocol = 'TLS') AND NOT bool_or(has_message)
        AND (NOT bool_or(is_hello) OR count(*) FILTER (is_change) >= 4)
), streams AS (
    SELECT stream, coalesce(arg_min(source, packet) FILTER (flags = ['SYN']),
        arg_max(source, split_part(source, ':', -1)::INT)) AS client
    FROM segments SEMI JOIN encrypted USING (stream) GROUP BY stream
)
SELECT segments.*, source = client AS is_from_client, if(is_from_client, destination, source) AS broker,
    host_of(client) AS client_host
FROM segments JOIN streams USING (stream);

CREATE TABLE has_gaps AS
SELECT EXISTS (FROM packets WHERE list_has_any(notes, ['previous segment not captured']))
    OR EXISTS (FROM messages WHERE gap > 0);

-- When the capture ends. What is only sent again, or only acknowledges, may belong to a connection that has ended.
CREATE TABLE capture_end AS
SELECT max(second) FILTER (NOT is_copy AND (length > 0 OR 'SYN' IN flags) OR packet = first_closing) AS earliest,
    max(second) AS latest
FROM (SELECT *, min(packet) FILTER (list_has_any(flags, ['FIN', 'RST'])) OVER (PARTITION BY stream) AS first_closing
    FROM segments);
CREATE MACRO until_end(instant) AS
    [(SELECT earliest FROM capture_end) - instant, (SELECT latest FROM capture_end) - instant];

-- The first FIN or RST of each connection.
CREATE TABLE closings AS
SELECT connection, client, min(second) AS second, arg_min(source, packet) = any_value(address) AS is_by_broker
FROM (SELECT DISTINCT connection, client, address FROM calls) JOIN (
    SELECT *, unnest([source || '-' || destination, destination || '-' || source]) AS connection
    FROM segments WHERE list_has_any(flags, ['FIN', 'RST'])
) USING (connection) GROUP BY ALL;

-- What the Fetch requests of a connection say about their sender.
CREATE TABLE fetch_connections AS
SELECT connection,
    coalesce(bool_or(coalesce(number(question, '$.replicaState.replicaId'), number(question, 'replicaId')) >= 0), false)
        AS is_follower,
    coalesce(bool_or(number(question, 'isolationLevel') = 1), false) AS reads_committed,
    coalesce(bool_or(text(question, 'rackId') <> ''), false) AS may_use_followers
FROM calls WHERE api IN ('Fetch', 'ShareFetch') GROUP BY ALL;

-- Each error of a response. Some are routine steps of the protocol.
CREATE TABLE errors AS
SELECT *, name IN ('MEMBER_ID_REQUIRED', 'CONCURRENT_TRANSACTIONS', 'ELECTION_NOT_NEEDED',
        'OFFSET_MOVED_TO_TIERED_STORAGE')
    OR (api, name) IN (('ApiVersions', 'UNSUPPORTED_VERSION'), ('Heartbeat', 'REBALANCE_IN_PROGRESS'),
        ('ConsumerGroupDescribe', 'GROUP_ID_NOT_FOUND')) AS is_routine
FROM (
    SELECT DISTINCT message, api,
        unnest([error] || regexp_extract_all(body, '"_\w*[eE]rrorCode":"([A-Z_]+)"', 1)) AS name
    FROM messages WHERE type = 'response' AND error IS NOT NULL AND NOT forwarded
) WHERE name <> 'NONE';

-- The bytes of each message that crossed the wire, at least and at most. A stream can only end within its last message.
-- If packets are missing or truncated as well, the tables don't say how much of that message was sent.
CREATE TABLE wire_sizes AS
WITH last_messages AS (SELECT max(message) AS message FROM messages GROUP BY connection, type), holes AS (
    SELECT EXISTS (FROM packets WHERE list_has_any(notes, ['previous segment not captured', 'truncated'])) AS has_holes
)
SELECT message, if(last_messages.message IS NULL, size, size - coalesce(gap, 0)) AS least_bytes,
    if(has_holes, size, least_bytes) AS most_bytes
FROM messages LEFT JOIN last_messages USING (message), holes;

-- Each message without the second leg of a proxy. A request has no client if its header can't be read, and a response has
-- none if no request of its connection was captured.
CREATE TABLE traffic AS
SELECT message, connection, coalesce(api, 'unknown') AS api, api_version, client_id, client_ip, least_bytes, most_bytes,
    latency_ms, delay_ms, waited_ms, seconds(time) AS second, type = 'request' AS is_request,
    client_id IS NOT NULL OR is_request AND (api_key IS NOT NULL OR messages.api IS NOT DISTINCT FROM 'SaslToken')
        OR request IS NOT NULL AS has_client,
    message IN (SELECT message FROM errors WHERE NOT is_routine) AS has_failed,
    connection IN (SELECT connection FROM fetch_connections WHERE is_follower) AS is_replication
FROM messages JOIN wire_sizes USING (message) WHERE NOT forwarded;

-- The requests that only a member of a group sends, or a client that wants to become one.
CREATE TABLE group_calls AS
FROM calls WHERE group_id IS NOT NULL AND api IN ('JoinGroup', 'SyncGroup', 'Heartbeat', 'LeaveGroup', 'OffsetCommit',
    'TxnOffsetCommit', 'ConsumerGroupHeartbeat', 'ShareGroupHeartbeat', 'StreamsGroupHeartbeat', 'ShareFetch');

-- Each partition of a request or response, for the APIs whose bodies list topics with partitions.
CREATE TABLE parts AS
WITH bodies AS (
    SELECT request AS message, true AS is_request, question AS body, * FROM calls
    UNION ALL SELECT response, false, answer, * FROM calls
), topics AS (
    SELECT * EXCLUDE (body, question, answer), unnest(
        json_extract(body, '$.topics[*]') || json_extract(body, '$.topicData[*]')
            || json_extract(body, '$.responses[*]')
    ) AS entry
    FROM bodies WHERE api IN ('Produce', 'Fetch', 'ShareFetch', 'ListOffsets', 'OffsetCommit', 'TxnOffsetCommit',
        'OffsetFetch', 'Metadata', 'DescribeTopicPartitions')
), partitions AS (
    SELECT * EXCLUDE (entry), topic_of(entry) AS topic_or_id, text(entry, 'topicId') AS topic_id, unnest(
        json_extract(entry, '$.partitions[*]') || json_extract(entry, '$.partitionData[*]')
        || json_extract(entry, '$.partitionResponses[*]')
    ) AS part
    FROM topics
)
SELECT message, is_request, request, response, api, connection, client, address, cluster, group_id, sent, answered,
    topic_or_id, topic_id, named_at(topic_or_id, message) AS topic, part,
    coalesce(number(part, 'errorCode'), 0) AS error_code,
    text(part, '_errorCode') AS error_name,
    coalesce(number(part, 'partitionIndex'), number(part, 'partition'), number(part, 'index')) AS partition,
    request_faults > 0 AS is_faulty,
    -- Missing bytes cut the records of the last partition short, unless its batches add up to its size.
    message IN (SELECT message FROM messages WHERE gap > 0) AND place = max(place) OVER (PARTITION BY message)
        AND NOT coalesce(list_sum([number(batch, 'batchLength') + 12 FOR batch IN json_extract(part, '$.records[*]')
            IF json_array_length(batch, 'records') = number(batch, 'recordsCount')])
            = number(part, '_recordsSizeInBytes'), false) AS is_partial
FROM (SELECT *, row_number() OVER () AS place FROM partitions);

-- What follows a fault in a request may be misread. A partition only counts once, and a write only if the response has
-- it too, or if the checksum of its batch is right.
DELETE FROM parts AS asked WHERE is_request AND is_faulty AND (
    NOT EXISTS (FROM parts WHERE (message, topic, partition) = (asked.response, asked.topic, asked.partition))
        AND api = 'Produce' AND text(part, '$.records[0]._crcValid') IS DISTINCT FROM 'true'
    OR rowid > (SELECT min(rowid) FROM parts
        WHERE (message, topic, partition) = (asked.message, asked.topic, asked.partition))
);

-- The responses that their client hadn't got when it closed the connection: its FIN or RST doesn't acknowledge them.
CREATE TABLE missed_responses AS
SELECT DISTINCT unnest(response.messages) AS response
FROM segments response JOIN segments closing ON closing.stream = response.stream AND closing.source = response.destination
WHERE list_has_any(closing.flags, ['FIN', 'RST']) AND closing.acknowledgment < response.sequence + response.length;

-- The first batch of each partition in a request or response, by its header.
CREATE TABLE batch_headers AS
SELECT *, number(part, '$.records[0].recordsCount') AS stated,
    number(part, '$.records[0].baseTimestamp') / 1e3 AS base_time
FROM parts WHERE number(part, '$.records[0].magic') = 2;

-- The records that an intact batch states, although they can't be decompressed. Its producer has sent them all the same,
-- and the broker answers for all of them.
CREATE TABLE unread_records AS
WITH numbered AS (
    SELECT header.*, codec, unnest(range(batches.records, stated)) AS delta
    FROM batch_headers AS header JOIN batches
        ON (batches.message, batches.topic, batches.partition) = (header.message, topic_or_id, header.partition)
    WHERE api = 'Produce' AND crc_valid AND codec <> 'none' AND json_array_length(part, 'records') = 1
)
SELECT asked.message, asked.topic_or_id AS topic, partition, 'produced' AS action, answer.error_name,
    nullif(number(answer.part, 'baseOffset'), -1) + delta AS "offset", to_timestamp(base_time) AS timestamp,
    text(asked.part, '$.records[0].crc') || '/' || delta AS value
FROM numbered AS asked LEFT JOIN (FROM parts WHERE NOT is_request) AS answer USING (request, topic, partition);

INSERT INTO records BY NAME SELECT * EXCLUDE (error_name), nullif(error_name, 'NONE') AS error FROM unread_records;
UPDATE batches SET records = records + (SELECT count(*) FROM unread_records AS unread
    WHERE (unread.message, unread.topic, unread.partition) = (batches.message, batches.topic, batches.partition));

-- Each sending of a record. It is a retry if the same content was sent before without an acknowledgment, or with the
-- same timestamp on a connection that was closed before the acknowledgment arrived. Timestamps also tell the records of a
-- producer apart if it sends equal contents. The outcome is unknown without a response, and after an error that can
-- follow the append.
CREATE TABLE attempts AS
WITH sendings AS (
    SELECT message, calls.connection, client, cluster, named_at(topic, message) AS topic, partition, "offset", sent,
        answered, response IN (FROM missed_responses) AS is_missed, records.rowid AS position, seconds(timestamp) AS created,
        hash(topic, key, value, key_bytes, value_bytes, headers) AS bytes,
        CASE WHEN number(question, 'acks') = 0 THEN 'unconfirmed'
            WHEN records.error IN ('REQUEST_TIMED_OUT', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND') THEN 'unknown'
            WHEN records.error = 'NOT_LEADER_OR_FOLLOWER' THEN 'redirected'
            WHEN records.error IS NOT NULL THEN 'refused'
            WHEN "offset" IS NULL THEN 'unknown' ELSE 'acknowledged' END AS fate
    FROM records JOIN calls ON message = request
    WHERE action = 'produced' AND (message, partition) IN (SELECT message, partition FROM parts)
), repetitive AS (
    SELECT client FROM sendings GROUP BY client, bytes, message HAVING count(DISTINCT created) > 1
    UNION SELECT client FROM sendings WHERE fate = 'acknowledged' GROUP BY client, bytes
    HAVING count(DISTINCT created) > 2
), identified AS (
    SELECT *, row_number() OVER (PARTITION BY message, content ORDER BY position) AS twin
    FROM (SELECT *, hash(bytes, if(client IN (FROM repetitive), created, NULL)) AS content FROM sendings)
), retries AS (
    SELECT *, coalesce(lag(fate) OVER same IN ('unknown', 'redirected', 'refused')
        OR lag(created) OVER same = created AND (lag(closed) OVER same < lag(answered) OVER same OR lag(is_missed) OVER same),
        false) AS is_retry
    FROM identified LEFT JOIN (SELECT connection, min(second) AS closed FROM closings GROUP BY ALL) USING (connection)
    WINDOW same AS (PARTITION BY client, content, twin ORDER BY message)
)
SELECT *, NOT coalesce(lead(is_retry) OVER (PARTITION BY client, content, twin ORDER BY message), false) AS is_last
FROM retries;

-- The acknowledged records that the log lacks: an earlier batch with the same sequence number has their offsets.
CREATE TABLE dropped AS
WITH numbered AS (
    SELECT attempts.*, batches.producer_id, batches.producer_epoch, batches.base_sequence
    FROM attempts JOIN batches ON (batches.message, named_at(batches.topic, batches.message), batches.partition)
        = (attempts.message, attempts.topic, attempts.partition)
    WHERE fate = 'acknowledged' AND batches.producer_id >= 0
)
FROM numbered
QUALIFY bytes <> first(bytes) OVER (
    PARTITION BY cluster, topic, partition, "offset", producer_id, producer_epoch, base_sequence ORDER BY message);

-- Each partition of a Fetch response. In a fetch session, the fetch offset is the last one that was named. In a response
-- that never ended, the partitions before the cut count.
CREATE TABLE fetches AS
WITH asked AS (
    SELECT connection, topic, partition, request, number(part, 'fetchOffset') AS fetch_offset
    FROM parts WHERE api = 'Fetch' AND is_request
), answers AS (
    SELECT * REPLACE (coalesce(request, 0) AS request),
        if(is_partial, [], json_extract(part, '$.records[*]')) AS batches
    FROM parts
    WHERE api IN ('Fetch', 'ShareFetch') AND NOT is_request
)
SELECT answers.* EXCLUDE (part, batches), is_follower, reads_committed, fetch_offset,
    number(part, 'highWatermark') AS high_watermark, number(part, 'lastStableOffset') AS last_stable_offset,
    number(part, 'logStartOffset') AS log_start_offset, json_extract(part, '$.acquiredRecords[*]') AS spans,
    if(number(batches[1], 'magic') = 2, number(batches[1], 'baseOffset'), number(batches[1], '$.records[0].offset'))
        AS first_offset,
    coalesce(text(batches[1], '_isTransactional') = 'true', false) AS begins_in_transaction,
    list_max([number(batch, 'baseOffset') + coalesce(number(batch, 'lastOffsetDelta'), 0) + 1
        FOR batch IN batches IF json_exists(batch, 'records')]) AS next_offset
FROM answers ASOF LEFT JOIN asked USING (connection, topic, partition, request)
JOIN fetch_connections USING (connection);

-- Each record that a consumer got, from the fetch offset on. A consumer with `read_committed` drops aborted records,
-- and a share consumer those that it hasn't acquired.
CREATE TABLE deliveries AS
SELECT fetches.message, fetches.connection, client, cluster, fetches.topic, fetches.partition, "offset", answered,
    seconds(timestamp) AS created, min(created) OVER (PARTITION BY records.message, records.topic, records.partition)
        AS earliest_created, control IS NOT NULL AS is_marker,
    control IS NULL AND reads_committed AND coalesce(aborted, false) AS is_dropped,
    NOT is_marker AND NOT is_dropped AS is_record, api = 'ShareFetch' AS is_acquired
FROM records JOIN fetches
    ON (records.message, records.topic, records.partition) = (fetches.message, topic_or_id, fetches.partition)
WHERE NOT is_follower AND NOT is_partial AND (api = 'Fetch'
    OR len([span FOR span IN spans IF "offset" BETWEEN number(span, 'firstOffset')
        AND number(span, 'lastOffset')]) > 0)
QUALIFY "offset" >= coalesce(fetch_offset, 0);

-- Each offset that a coordinator didn't refuse. Those of a transaction only count if its next EndTxn commits it.
CREATE TABLE commits AS
WITH endings AS (
    SELECT client, request, (question->'committed')::BOOLEAN AS is_committed
    FROM calls WHERE api = 'EndTxn' AND response IS NOT NULL AND error IS NULL
)
SELECT asked.request, asked.sent, asked.client, asked.cluster, asked.group_id, asked.topic, asked.partition,
    number(asked.part, 'committedOffset') AS "offset"
FROM parts AS asked ANTI JOIN (FROM parts WHERE error_code <> 0) USING (request, topic, partition)
ASOF LEFT JOIN endings ON asked.client = endings.client AND asked.request < endings.request
WHERE asked.is_request AND asked.response NOT IN (SELECT message FROM messages WHERE gap > 0)
    AND asked.response IS NOT NULL
    AND (asked.api = 'OffsetCommit' OR asked.api = 'TxnOffsetCommit' AND is_committed);

-- Each committed offset that a client looked up, which is -1 if the group has none.
CREATE TABLE lookups AS
WITH groups AS (
    SELECT response, client, cluster, group_id, unnest([answer] || json_extract(answer, '$.groups[*]')) AS entry
    FROM calls WHERE api = 'OffsetFetch'
), topics AS (
    SELECT response, client, cluster, coalesce(text(entry, 'groupId'), group_id) AS group_id,
        each(entry, '$.topics[*]') AS topic FROM groups
), partitions AS (SELECT * REPLACE (topic_of(topic) AS topic), each(topic, '$.partitions[*]') AS part FROM topics)
SELECT response, client, cluster, group_id, named_at(topic, response) AS topic, number(part, 'partitionIndex') AS partition,
    number(part, 'committedOffset') AS "offset"
FROM partitions;

-- Each sight of the end of a log: before and after an append, in a high watermark, or as the latest offset.
CREATE TABLE log_ends AS
SELECT message, cluster, topic, partition, unnest([min("offset"), max("offset") + 1]) AS "offset"
FROM attempts WHERE fate = 'acknowledged' GROUP BY message, cluster, topic, partition
UNION ALL
SELECT message, cluster, topic, partition, high_watermark FROM fetches WHERE error_code = 0 AND high_watermark >= 0
UNION ALL
SELECT answer.message, answer.cluster, topic, partition, number(answer.part, 'offset')
FROM parts AS asked JOIN parts AS answer USING (request, topic, partition)
WHERE asked.api = 'ListOffsets' AND asked.is_request AND NOT answer.is_request AND answer.error_code = 0
    AND number(asked.part, 'timestamp') = -1;

-- If an earlier response of a fetch session omitted a partition, its log ended where its first records begin. But with
-- `read_committed`, records come when their transaction ends, however old they are.
INSERT INTO log_ends
SELECT message, cluster, topic, partition, first_offset FROM fetches
WHERE fetch_offset IS NULL AND next_offset = high_watermark AND NOT is_follower
    AND NOT coalesce(reads_committed AND begins_in_transaction, false)
    AND message > (SELECT min(response) FROM calls WHERE calls.connection = fetches.connection AND api = 'Fetch');

-- The number of partitions of each topic, as the last Metadata response gave it.
CREATE TABLE topic_sizes AS
SELECT cluster, topic, arg_max(size, message) AS size
FROM (SELECT message, cluster, topic, count(*) AS size FROM parts WHERE api = 'Metadata' GROUP BY ALL) GROUP BY ALL;

-- The last committed offset of each group.
CREATE TABLE group_offsets AS
WITH last_offsets AS (
    SELECT cluster, group_id, topic, partition, arg_max("offset", message) AS "offset", max(message) AS message
    FROM (SELECT request AS message, * EXCLUDE (request, sent) FROM commits UNION ALL FROM lookups)
    WHERE "offset" >= 0 GROUP BY ALL
), deletions AS (
    SELECT response, cluster, unnest(text(question, '$.groupsNames[*]')) AS group_id, NULL AS topic, NULL AS partition
    FROM calls WHERE api = 'DeleteGroups' AND error IS NULL
    UNION ALL
    SELECT response, cluster, group_id, topic, partition FROM parts
    WHERE api = 'OffsetDelete' AND is_request AND request IN (SELECT request FROM calls WHERE error IS NULL)
    UNION ALL
    SELECT response, cluster, group_id, topic, partition FROM lookups
    WHERE "offset" < 0 AND response IN (SELECT response FROM calls WHERE error IS NULL)
)
SELECT * EXCLUDE message FROM last_offsets AS own
WHERE NOT EXISTS (
    FROM deletions WHERE response > own.message AND (cluster, group_id) = (own.cluster, own.group_id)
        AND (topic IS NULL OR (topic, partition) = (own.topic, own.partition)));

-- The next offset that each consumer would fetch. It doesn't advance while the consumer gets the same batches again,
-- and it is unknown after an error. `loop_start` is an offset that it keeps going back to.
CREATE TABLE positions AS
WITH served AS (
    SELECT *, lag(fetch_offset) OVER (PARTITION BY connection, topic, partition ORDER BY message) AS previous_offset,
        count(fetch_offset) OVER (PARTITION BY client, topic, partition, fetch_offset) AS rounds
    FROM fetches WHERE next_offset IS NOT NULL
), steps AS (
    SELECT message, client, cluster, topic, partition,
        if(fetch_offset = previous_offset, fetch_offset, next_offset) AS "offset",
        if(rounds >= 4, fetch_offset, NULL) AS loop_start, high_watermark
    FROM served
    UNION ALL BY NAME
    SELECT message, client, cluster, topic, partition FROM fetches WHERE error_code <> 0
    UNION ALL BY NAME
    SELECT message, client, cluster, topic, partition, number(part, 'fetchOffset') AS "offset" FROM parts
    WHERE api = 'Fetch' AND is_request
)
SELECT client, cluster, topic, partition, max(message) AS message, arg_max_null("offset", message) AS "offset",
    min(loop_start) AS loop_start, arg_max(high_watermark, message) AS last_watermark
FROM steps GROUP BY ALL;

-- The end of each log at the broker that showed it last, because a new leader may have a shorter log, and whether it
-- was known in the last 2 s. A response in a fetch session omits what hasn't changed. With acks=1, consumers may only
-- get the records up to an earlier `available_end`.
CREATE TABLE final_ends AS
WITH by_broker AS (
    SELECT cluster, topic, partition, max(message) AS message, max("offset") AS "offset"
    FROM log_ends JOIN messages USING (message) GROUP BY cluster, topic, partition, broker_ip, broker_port
), forgotten AS (
    SELECT connection, request, topic_of(entry) AS topic_or_id, each(entry, '$.partitions[*]')::BIGINT AS partition
    FROM (SELECT connection, request, each(question, '$.forgottenTopicsData[*]') AS entry FROM calls)
), sessions AS (
    SELECT cluster, topic, topic_or_id, partition, connection, max(message) AS message
    FROM parts WHERE api = 'Fetch' GROUP BY ALL
), sights AS (
    SELECT cluster, topic, partition, seconds(time) AS seen FROM log_ends JOIN messages USING (message)
    UNION ALL
    SELECT cluster, topic, partition, (SELECT max(answered) FROM calls WHERE connection = sessions.connection)
    FROM sessions WHERE message > ALL (
        SELECT request FROM forgotten WHERE (connection, topic_or_id, partition)
            = (sessions.connection, sessions.topic_or_id, sessions.partition))
)
SELECT cluster, topic, partition, log_end,
    if(EXISTS (FROM calls WHERE number(question, 'acks') = 1), least(watermark, log_end), log_end) AS available_end,
    seen >= (SELECT max(seconds(time)) - 2 FROM packets) AS is_current
FROM (SELECT cluster, topic, partition, arg_max("offset", message) AS log_end FROM by_broker GROUP BY ALL)
JOIN (SELECT cluster, topic, partition, max(seen) AS seen FROM sights GROUP BY ALL) USING (cluster, topic, partition)
LEFT JOIN (
    SELECT cluster, topic, partition, arg_max(high_watermark, message) AS watermark FROM fetches WHERE error_code = 0
    GROUP BY ALL
) USING (cluster, topic, partition);

-- The offsets up to the end of the log. The `figure` 'lag' counts from the last commit of a group, and 'fetch lag' from
-- the position of the given clients. 'either' is the JSON key `lag`, which prefers a commit in the capture to a position,
-- and that to an offset which was only looked up. A consumer in a loop has `most` at its start. One that the log has
-- outgrown may have finished, so its figure isn't `is_certain`. Nor is that after a commit beyond the last known end.
CREATE MACRO lags(figure, wanted_group, readers) AS TABLE
WITH committed AS (
    SELECT *, (cluster, topic, partition) IN (SELECT cluster, topic, partition FROM commits WHERE group_id = wanted_group)
        AS is_captured
    FROM group_offsets WHERE group_id = wanted_group AND figure <> 'fetch lag'
), fetched AS (
    SELECT cluster, topic, partition, arg_max("offset", message) AS position, min(loop_start) AS loop_start,
        arg_max(last_watermark, message) AS last_watermark
    FROM positions
    WHERE (client IN readers OR client IN (SELECT client FROM group_calls WHERE group_id = wanted_group))
        AND figure <> 'lag'
    GROUP BY ALL
), starts AS (
    SELECT *, if(is_captured OR position IS NULL, "offset", NULL) AS commit
    FROM committed FULL JOIN fetched USING (cluster, topic, partition)
)
SELECT cluster, topic, partition, greatest(available_end - coalesce(commit, position), 0) AS lag,
    greatest(log_end - coalesce(commit, least(loop_start, position)), 0) AS most, is_current,
    coalesce(commit <= log_end, log_end = last_watermark OR position < last_watermark) AS is_certain
FROM starts JOIN final_ends USING (cluster, topic, partition)
WHERE coalesce(commit, position) IS NOT NULL;

-- Each partition that a coordinator has assigned to a client.
CREATE TABLE assignments AS
SELECT response, client, group_id, cluster, named(topic_of(entry)) AS topic,
    each(entry, '$.partitions[*]')::BIGINT AS partition
FROM (
    SELECT *, unnest(json_extract(answer, '$._assignment.assignedPartitions[*]')
        || json_extract(answer, '$.assignment.topicPartitions[*]')) AS entry
    FROM calls WHERE api IN ('SyncGroup', 'ConsumerGroupHeartbeat')
);

-- The partitions that a client reads: it asks for them, gets them, commits them, looks up their committed offsets, or
-- has them assigned.
CREATE TABLE read_partitions AS
SELECT client, NULL AS group_id, cluster, topic, partition
FROM parts JOIN fetch_connections USING (connection) WHERE api IN ('Fetch', 'ShareFetch') AND NOT is_follower
UNION SELECT client, group_id, cluster, topic, partition FROM commits
UNION SELECT client, group_id, cluster, topic, partition FROM lookups
UNION SELECT * EXCLUDE (response) FROM assignments;

-- The member of a group that has had a partition last.
CREATE TABLE holders AS
SELECT group_id, cluster, topic, partition, arg_max(client, response) AS holder FROM assignments GROUP BY ALL;

-- The partitions that a member has used, but that its last captured assignment lacks.
CREATE TABLE handed_on AS
WITH last_assignments AS (
    SELECT client, group_id, max(response) AS response FROM calls
    WHERE api = 'SyncGroup' AND error IS NULL OR api = 'ConsumerGroupHeartbeat' AND text(answer, 'assignment') IS NOT NULL
    GROUP BY ALL
)
SELECT DISTINCT client, last_assignments.group_id, cluster, topic, partition
FROM read_partitions JOIN last_assignments USING (client)
ANTI JOIN assignments USING (client, response, cluster, topic, partition);

-- Each statement about the leader and the replicas of a partition: by a broker, by a controller with ZooKeeper, or in
-- the metadata log, whose records only have what changes.
CREATE TABLE partition_states AS
WITH topics AS (
    SELECT request, cluster, sent, each(question, '$.topicStates[*]') AS entry FROM calls WHERE api = 'UpdateMetadata'
), updates AS (SELECT *, each(entry, '$.partitionStates[*]') AS part FROM topics), decisions AS (
    SELECT message, "offset", answered, cluster, value_decoded AS part FROM records JOIN calls ON message = response
    WHERE records.topic = '__cluster_metadata' AND number(value_decoded, 'partitionId') IS NOT NULL
    QUALIFY message = min(message) OVER (PARTITION BY "offset")
)
SELECT message, 0 AS "offset", answered AS seen, cluster, topic, partition, number(part, 'leaderId') AS leader,
    json_array_length(part, 'isrNodes') AS in_sync, json_array_length(part, 'replicaNodes') AS replicas
FROM parts WHERE api IN ('Metadata', 'DescribeTopicPartitions')
UNION ALL
SELECT request, 0, sent, cluster, text(entry, 'topicName'), number(part, 'partitionIndex'), number(part, 'leader'),
    json_array_length(part, 'isr'), json_array_length(part, 'replicas')
FROM updates
UNION ALL
SELECT message, "offset", answered, cluster, topic_of(part), number(part, 'partitionId'),
    nullif(number(part, 'leader'), -2),
    nullif(json_array_length(part, 'isr'), 0), nullif(json_array_length(part, 'replicas'), 0)
FROM decisions;

-- The topics that are written, read or committed. A write whose request precedes the capture doesn't count.
CREATE TABLE used_topics AS
SELECT cluster, topic FROM parts WHERE api IN ('Fetch', 'ShareFetch') OR api = 'Produce' AND is_request
UNION SELECT cluster, topic FROM group_offsets;

-- The groups that any request names.
CREATE TABLE named_groups AS
SELECT cluster, group_id FROM calls WHERE group_id IS NOT NULL
UNION SELECT cluster, unnest(text(question, '$.groups[*].groupId')) FROM calls WHERE api = 'OffsetFetch';

-- Each generation that members got; the lab's judge has its duration and cause. A static member that returns or is
-- replaced gets the current generation again, which is no rebalance. A group that was created again has its generations
-- a second time, with another leader. The first generation in the capture may be older than the join that got it.
CREATE TABLE rebalances AS
WITH accepted AS (
    SELECT *, coalesce(number(answer, 'generationId'), number(answer, 'memberEpoch'), number(question, 'generationId'))
            AS generation,
        coalesce(nullif(text(answer, 'memberId'), ''), text(question, 'memberId')) AS member,
        text(answer, 'leader') AS leader
    FROM group_calls WHERE response IS NOT NULL AND error IS NULL
), joins AS (
    FROM accepted WHERE api = 'JoinGroup' OR generation > number(question, 'memberEpoch')
    QUALIFY api <> 'JoinGroup' OR sent <= min(answered) OVER (
        PARTITION BY cluster, group_id, generation, if(text(question, 'groupInstanceId') IS NULL, leader, ''))
)
SELECT cluster, group_id, generation, leader, min(response) AS message,
    message = min(message) OVER (PARTITION BY cluster, group_id)
        AND bool_and(number(question, 'memberEpoch') IS NOT DISTINCT FROM 0 OR text(question, 'groupInstanceId') IS NOT NULL)
        AS may_be_older,
    nullif(max(json_array_length(answer, 'members')), 0) - count(DISTINCT member) AS absent
FROM joins GROUP BY cluster, group_id, generation, leader;

-- The number of groups for which each client reads a topic.
CREATE TABLE group_counts AS SELECT client, topic, count(DISTINCT group_id) AS groups FROM commits GROUP BY ALL;
