-- A second computation of the figures that `describe` prints, from their words and from Kafka's semantics.
--
-- The first part derives shared tables from the exported ones. Each query after it returns one row, whose columns are
-- figures. A list [low, high] is a range, as for a percentile, and NULL is a figure that the capture doesn't show.
-- If a column `x_is_exact` is false, `x` must be printed as a lower bound. Times are seconds since the first packet.
--
-- Only names come from `describe` itself: `inferred_names` has the topic ids that it marks as inferred, and
-- `node_addresses` has the addresses of each broker.

CREATE TABLE origin AS SELECT min(epoch_us(time::TIMESTAMPTZ)) AS microseconds FROM packets;
CREATE MACRO seconds(instant) AS (epoch_us(instant::TIMESTAMPTZ) - (SELECT microseconds FROM origin)) / 1e6;
CREATE MACRO each(document, path) AS unnest(json_extract(document, path));
CREATE MACRO number(document, path) AS json_extract(document, path)::BIGINT;
CREATE MACRO text(document, path) AS json_extract_string(document, path);
CREATE MACRO topic_of(document) AS
    coalesce(text(document, 'name'), text(document, 'topic'), text(document, '_topicId'), text(document, 'topicId'));

-- The two values whose ranks are next to a percentile.
CREATE MACRO neighbours(sorted, share) AS
    [sorted[floor((len(sorted) - 1) * share)::INT + 1], sorted[ceil((len(sorted) - 1) * share)::INT + 1]];
CREATE MACRO percentile(value, share) AS neighbours(list_sort(list(value) FILTER (value IS NOT NULL)), share);

-- The cluster of each address, if the capture has several clusters.
CREATE TABLE clusters AS
SELECT broker_ip, broker_port, any_value(text(body, 'clusterId')) AS cluster
FROM messages WHERE api = 'Metadata' AND text(body, 'clusterId') IS NOT NULL
GROUP BY broker_ip, broker_port QUALIFY count(DISTINCT cluster) OVER () > 1;
CREATE MACRO matches(cluster, wanted) AS cluster = '' OR wanted IS NULL OR cluster = wanted;

-- Each request with its response, without the second leg of a proxy. A client is a client id on a host.
CREATE TABLE calls AS
SELECT exchanges.* EXCLUDE (source, client_id, client_ip, request_body, response_body),
    coalesce(client_id, '') AS client_id, client_ip AS host, client_ip || ' ' || coalesce(client_id, '') AS client,
    if(':' IN broker_ip, '[' || broker_ip || ']', broker_ip) || ':' || broker_port AS address,
    coalesce(cluster, '') AS cluster, seconds(time) AS sent, seconds(response_time) AS answered,
    request_body::JSON AS question, response_body::JSON AS answer, text(request_body, 'groupId') AS group_id
FROM exchanges LEFT JOIN clusters USING (broker_ip, broker_port) WHERE NOT forwarded;

CREATE MACRO named(topic_or_id) AS coalesce((SELECT name FROM inferred_names WHERE id = topic_or_id), topic_or_id);

-- What the Fetch requests of a connection say about their sender.
CREATE TABLE fetch_connections AS
SELECT connection,
    coalesce(bool_or(coalesce(number(question, '$.replicaState.replicaId'), number(question, 'replicaId')) >= 0), false)
        AS is_follower,
    coalesce(bool_or(number(question, 'isolationLevel') = 1), false) AS reads_committed,
    coalesce(bool_or(text(question, 'rackId') <> ''), false) AS may_use_followers
FROM calls WHERE api IN ('Fetch', 'ShareFetch') GROUP BY ALL;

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
    topic_or_id, topic_id, named(topic_or_id) AS topic, part, coalesce(number(part, 'errorCode'), 0) AS error_code,
    text(part, '_errorCode') AS error_name,
    coalesce(number(part, 'partitionIndex'), number(part, 'partition'), number(part, 'index')) AS partition
FROM partitions;

-- Each sending of a record. It is a retry if the same content was sent before without an acknowledgment, or with the
-- same timestamp on another connection. The outcome is unknown without a response, after an error that can follow the
-- append, and if the only captured broker has lost the partition, because the client then tries another one.
CREATE TABLE attempts AS
WITH sendings AS (
    SELECT message, calls.connection, client, cluster, named(topic) AS topic, partition, "offset", sent,
        records.rowid AS position, seconds(timestamp) AS created,
        hash(topic, key, value, key_bytes, value_bytes, headers) AS content,
        row_number() OVER (PARTITION BY message, content ORDER BY position) AS twin,
        count(DISTINCT address) OVER () = 1 AND hosts > 1
            AND count("offset") OVER (PARTITION BY topic, partition) > 0 AS was_led_here,
        CASE WHEN number(question, 'acks') = 0 THEN 'unconfirmed'
            WHEN records.error IN ('REQUEST_TIMED_OUT', 'NOT_ENOUGH_REPLICAS_AFTER_APPEND') THEN 'unknown'
            WHEN records.error = 'NOT_LEADER_OR_FOLLOWER' AND was_led_here THEN 'unknown'
            WHEN records.error IS NOT NULL THEN 'refused'
            WHEN "offset" IS NULL THEN 'unknown' ELSE 'acknowledged' END AS fate
    FROM records JOIN calls ON message = request, (SELECT count(DISTINCT host) AS hosts FROM calls)
    WHERE action = 'produced'
), retries AS (
    SELECT *, coalesce(lag(fate) OVER same IN ('unknown', 'refused')
        OR lag(created) OVER same = created AND lag(connection) OVER same <> connection, false) AS is_retry
    FROM sendings WINDOW same AS (PARTITION BY client, content, twin ORDER BY message)
)
SELECT *, NOT coalesce(lead(is_retry) OVER (PARTITION BY client, content, twin ORDER BY message), false) AS is_last
FROM retries;

-- Each partition of a Fetch response that has ended. In a fetch session, the fetch offset is the last one that was
-- named.
CREATE TABLE fetches AS
WITH asked AS (
    SELECT connection, topic, partition, request, number(part, 'fetchOffset') AS fetch_offset
    FROM parts WHERE api = 'Fetch' AND is_request
), answers AS (
    SELECT * REPLACE (coalesce(request, 0) AS request), json_extract(part, '$.records[*]') AS batches
    FROM parts WHERE api IN ('Fetch', 'ShareFetch') AND NOT is_request
        AND message NOT IN (SELECT message FROM messages WHERE gap > 0 AND latency_ms IS NULL AND request IS NOT NULL)
)
SELECT answers.* EXCLUDE (part, batches), is_follower, reads_committed, fetch_offset,
    number(part, 'highWatermark') AS high_watermark, number(part, 'lastStableOffset') AS last_stable_offset,
    number(part, 'logStartOffset') AS log_start_offset,
    if(number(batches[1], 'magic') = 2, number(batches[1], 'baseOffset'), number(batches[1], '$.records[0].offset'))
        AS first_offset,
    list_max([number(batch, 'baseOffset') + coalesce(number(batch, 'lastOffsetDelta'), 0) + 1
        FOR batch IN batches IF json_exists(batch, 'records')]) AS next_offset
FROM answers ASOF LEFT JOIN asked USING (connection, topic, partition, request)
JOIN fetch_connections USING (connection);

-- Each record that a consumer got, from the fetch offset on. A consumer with `read_committed` drops aborted records.
CREATE TABLE deliveries AS
SELECT fetches.message, fetches.connection, client, cluster, fetches.topic, fetches.partition, "offset", answered,
    seconds(timestamp) AS created, control IS NOT NULL AS is_marker,
    control IS NULL AND reads_committed AND coalesce(aborted, false) AS is_dropped,
    NOT is_marker AND NOT is_dropped AS is_record
FROM records JOIN fetches
    ON (records.message, records.topic, records.partition) = (fetches.message, topic_or_id, fetches.partition)
WHERE NOT is_follower AND "offset" >= coalesce(fetch_offset, 0);

-- Each offset that a coordinator accepted. Those of a transaction only count if its next EndTxn commits it.
CREATE TABLE commits AS
WITH endings AS (
    SELECT client, request, (question->'committed')::BOOLEAN AS is_committed
    FROM calls WHERE api = 'EndTxn' AND response IS NOT NULL AND error IS NULL
)
SELECT asked.request, asked.sent, asked.client, asked.cluster, asked.group_id, asked.topic, asked.partition,
    number(asked.part, 'committedOffset') AS "offset"
FROM parts AS asked JOIN parts AS answer USING (request, topic, partition)
ASOF LEFT JOIN endings ON asked.client = endings.client AND asked.request < endings.request
WHERE asked.is_request AND NOT answer.is_request AND answer.error_code = 0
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
SELECT response, client, cluster, group_id, named(topic) AS topic, number(part, 'partitionIndex') AS partition,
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

-- If an earlier response of a fetch session omitted a partition, its log ended where its first records begin.
INSERT INTO log_ends
SELECT message, cluster, topic, partition, first_offset
FROM fetches SEMI JOIN (SELECT min(message) AS message, topic, partition FROM log_ends GROUP BY ALL)
    USING (message, topic, partition)
WHERE fetch_offset IS NULL AND first_offset IS NOT NULL AND NOT is_follower
    AND message > (SELECT min(response) FROM calls WHERE calls.connection = fetches.connection);

-- The number of partitions of each topic, as the last Metadata response gave it.
CREATE TABLE topic_sizes AS
SELECT cluster, topic, arg_max(size, message) AS size
FROM (SELECT message, cluster, topic, count(*) AS size FROM parts WHERE api = 'Metadata' GROUP BY ALL) GROUP BY ALL;

-- The last committed offset of each group.
CREATE TABLE group_offsets AS
SELECT cluster, group_id, topic, partition, arg_max("offset", message) AS "offset"
FROM (SELECT request AS message, * EXCLUDE (request, sent) FROM commits UNION ALL FROM lookups)
WHERE "offset" >= 0 GROUP BY ALL;

-- The next offset that each consumer would fetch. It doesn't advance while the consumer asks for the same records
-- again, and it is unknown after a broker has sent the consumer elsewhere.
CREATE TABLE positions AS
SELECT client, cluster, topic, partition, max(message) AS message, arg_max_null("offset", message) AS "offset"
FROM (
    SELECT message, client, cluster, topic, partition, if(next_offset IS NOT NULL AND count(next_offset) OVER (
        PARTITION BY connection, topic, partition, fetch_offset) > 1, fetch_offset, next_offset) AS "offset"
    FROM fetches
    WHERE next_offset IS NOT NULL OR error_name IN ('NOT_LEADER_OR_FOLLOWER', 'FENCED_LEADER_EPOCH')
    UNION ALL
    SELECT message, client, cluster, topic, partition, number(part, 'fetchOffset') FROM parts
    WHERE api = 'Fetch' AND is_request
) GROUP BY ALL;

-- The end of each log at the broker that showed it last, because a new leader may have a shorter log, and whether it
-- was known in the last 2 s. A response in a fetch session omits what hasn't changed.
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
    seen >= (SELECT max(seconds(time)) - 2 FROM packets WHERE tcp IS NOT NULL) AS is_current
FROM (SELECT cluster, topic, partition, arg_max("offset", message) AS log_end FROM by_broker GROUP BY ALL)
JOIN (SELECT cluster, topic, partition, max(seen) AS seen FROM sights GROUP BY ALL) USING (cluster, topic, partition);

-- The offsets after the last commit of a group or, without commits, after the last fetch of the given clients.
CREATE MACRO lags(wanted_group, readers) AS TABLE
WITH committed AS (FROM group_offsets WHERE group_id = wanted_group), fetched AS (
    SELECT cluster, topic, partition, arg_max("offset", message) AS position
    FROM positions WHERE client IN readers GROUP BY ALL
)
SELECT cluster, topic, partition, greatest(log_end - coalesce("offset", position), 0) AS lag, is_current
FROM committed FULL JOIN fetched USING (cluster, topic, partition) JOIN final_ends USING (cluster, topic, partition)
WHERE coalesce("offset", position) IS NOT NULL;

-- The partitions that a client reads: it asks for them, gets them, commits them, or looks up their committed offsets.
CREATE TABLE read_partitions AS
SELECT client, NULL AS group_id, cluster, topic, partition
FROM parts JOIN fetch_connections USING (connection) WHERE api IN ('Fetch', 'ShareFetch') AND NOT is_follower
UNION SELECT client, group_id, cluster, topic, partition FROM commits
UNION SELECT client, group_id, cluster, topic, partition FROM lookups;

-- Each statement about the leader and the replicas of a partition, by a broker or by a controller with ZooKeeper.
CREATE TABLE partition_states AS
WITH topics AS (
    SELECT request, cluster, sent, each(question, '$.topicStates[*]') AS entry FROM calls WHERE api = 'UpdateMetadata'
), updates AS (SELECT *, each(entry, '$.partitionStates[*]') AS part FROM topics)
SELECT message, answered AS seen, cluster, topic, partition, number(part, 'leaderId') AS leader,
    json_array_length(part, 'isrNodes') < json_array_length(part, 'replicaNodes') AS is_under_replicated
FROM parts WHERE api IN ('Metadata', 'DescribeTopicPartitions')
UNION ALL
SELECT request, sent, cluster, text(entry, 'topicName'), number(part, 'partitionIndex'), number(part, 'leader'),
    json_array_length(part, 'isr') < json_array_length(part, 'replicas')
FROM updates;

-- The requests that only a member of a group sends, or a client that wants to become one.
CREATE TABLE group_calls AS
FROM calls WHERE group_id IS NOT NULL AND api IN ('JoinGroup', 'SyncGroup', 'Heartbeat', 'LeaveGroup', 'OffsetCommit',
    'TxnOffsetCommit', 'ConsumerGroupHeartbeat', 'ShareGroupHeartbeat', 'StreamsGroupHeartbeat', 'ShareFetch');

-- The TCP packets.
CREATE TABLE segments AS
SELECT packet, seconds(time) AS second, source, destination, protocol, tcp.stream AS stream,
    tcp.flags AS flags, tcp.sequence AS sequence, tcp.length AS length, len(messages) > 0 AS has_message
FROM packets WHERE tcp IS NOT NULL;

-- The first FIN or RST of each connection.
CREATE TABLE closings AS
SELECT connection, client, min(second) AS second, arg_min(source, packet) = any_value(address) AS is_by_broker
FROM (SELECT DISTINCT connection, client, address FROM calls) JOIN (
    SELECT *, unnest([source || '-' || destination, destination || '-' || source]) AS connection
    FROM segments WHERE list_has_any(flags, ['FIN', 'RST'])
) USING (connection) GROUP BY ALL;

-- The number of groups for which each client reads a topic.
CREATE TABLE group_counts AS SELECT client, topic, count(DISTINCT group_id) AS groups FROM commits GROUP BY ALL;

-- name: heading
-- "34.9 s of host 10.86.0.101: 9 clients, at least 3 topics, 2 groups". Clients are counted by their ids. A topic that
-- is only known by id may be one that is only known by name. Stored offsets state the id of a name.
WITH used AS (
    SELECT cluster, topic FROM parts WHERE api IN ('Produce', 'Fetch', 'ShareFetch', 'OffsetCommit', 'TxnOffsetCommit')
    UNION SELECT cluster, topic FROM group_offsets
), stated_ids AS (
    SELECT DISTINCT text(value_decoded, '_topicId') AS topic FROM records
    WHERE records.topic = '__consumer_offsets' AND text(value_decoded, '_topicId') IS NOT NULL
), known AS (
    SELECT cluster, topic, bool_or(topic = topic_id) AS lacks_name,
        count(topic_id) = 0 AND topic NOT IN (FROM stated_ids) AS lacks_id
    FROM used LEFT JOIN parts USING (cluster, topic) GROUP BY cluster, topic
), groups AS (
    SELECT cluster, group_id FROM calls WHERE group_id IS NOT NULL 
    UNION SELECT cluster, unnest(text(question, '$.groups[*].groupId')) FROM calls WHERE api = 'OffsetFetch'
)
SELECT (SELECT max(second) FROM segments) AS duration,
    (SELECT count(DISTINCT if(client_id = '', host, client_id)) FROM calls WHERE api IS NOT NULL) AS clients,
    count(*) AS most_topics, most_topics - least(count(*) FILTER (lacks_name), count(*) FILTER (lacks_id)) AS topics,
    topics = most_topics AS topics_is_exact, (SELECT count(*) FROM groups) AS groups
FROM known;

-- name: broker
-- "Requests": answered ones, even if they were sent before the capture, and writes with acks=0; "last response at 7.4
-- s"
SELECT count(*) AS requests, min(answered) AS first_response, max(answered) AS last_response
FROM calls WHERE address IN $addresses AND (response IS NOT NULL OR outcome = 'no response requested');

-- name: broker_delay
-- JSON `p99_ms`: the delay of unthrottled requests that a broker answers at once, without transfer and round trip
SELECT percentile(greatest(delay_ms - coalesce(transfer_ms, 0) - coalesce(rtt_ms, 0), 0) / 1000, 0.99) AS p99
FROM calls
WHERE address IN $addresses AND delay_ms IS NOT NULL AND coalesce(number(answer, 'throttleTimeMs'), 0) = 0
    AND api IN ('Produce', 'Fetch', 'ListOffsets', 'Metadata', 'ApiVersions', 'OffsetCommit', 'OffsetFetch',
        'Heartbeat', 'ConsumerGroupHeartbeat', 'FindCoordinator', 'SaslHandshake', 'SaslAuthenticate', 'InitProducerId',
        'AddPartitionsToTxn', 'AddOffsetsToTxn', 'TxnOffsetCommit', 'EndTxn', 'ShareAcknowledge',
        'ShareGroupHeartbeat', 'StreamsGroupHeartbeat');

-- name: silent_broker
-- "no response captured". An address of an unknown broker may be this one, unless their ports or IP addresses differ.
SELECT count(*) AS responses
FROM calls WHERE response IS NOT NULL AND (
    address = $address OR address NOT IN (SELECT address FROM node_addresses WHERE id IS NOT NULL)
    AND NOT regexp_matches($address, '^([\d.]+|\[.*\])(:\d+)?$') AND $address LIKE '%:' || broker_port);

-- name: unreachable_broker
-- "unreachable since 0.1 s": the first attempt to connect after the last one that succeeded
SELECT min(second) AS since
FROM segments WHERE destination IN $addresses AND flags = ['SYN'] AND packet > (
    SELECT coalesce(max(packet), 0) FROM segments WHERE source IN $addresses AND flags = ['SYN', 'ACK']);

-- name: leader
-- JSON `leads`: the partitions whose last known leader is this broker. Only a leader accepts records, or serves a
-- consumer without a rack. A deleted topic has no partitions.
WITH leaders AS (
    SELECT message, cluster, topic, partition, leader FROM partition_states
    UNION ALL
    SELECT message, cluster, topic, partition, id
    FROM parts JOIN node_addresses USING (address) LEFT JOIN fetch_connections USING (connection)
    WHERE NOT is_request AND error_code = 0
        AND (api = 'Produce' OR api = 'Fetch' AND (is_follower OR NOT may_use_followers))
), deletions AS (
    SELECT response, each(answer, '$.responses[*]') AS entry FROM calls WHERE api = 'DeleteTopics'
), latest AS (
    SELECT cluster, topic, partition, arg_max_null(leader, message) AS leader FROM leaders
    ANTI JOIN deletions ON topic = topic_of(entry) AND message < response AND number(entry, 'errorCode') = 0
    GROUP BY ALL
)
SELECT count(*) AS leads FROM latest
WHERE leader = $id AND matches(cluster, $cluster) AND topic <> '__cluster_metadata';

-- name: restart
-- "began a controlled shutdown at 22.2 s, and was back at 43.5 s", "closed its connections at 8.1 s", "was out of the
-- cluster at 4.4 s", "became unreachable at 10.0 s, and was reached again at 36.1 s". A broker can restart several
-- times, so each column is the sign of its kind that is nearest to the printed time.
WITH addresses AS (SELECT $address UNION SELECT address FROM node_addresses WHERE id = $id), changes AS (
    SELECT seconds(time) AS second, value_decoded AS change FROM records
    WHERE topic = '__cluster_metadata' AND number(value_decoded, 'brokerId') = $id
), own AS (FROM calls WHERE number(question, 'brokerId') = $id), signs AS (
    SELECT 'shutdown' AS kind, second FROM changes WHERE number(change, 'inControlledShutdown') = 1
    UNION ALL SELECT 'shutdown', sent FROM own
        WHERE api = 'ControlledShutdown' OR text(question, 'wantShutDown') = 'true'
    UNION ALL SELECT if(number(change, 'fenced') = 1, 'out', 'back'), second FROM changes
        WHERE number(change, 'fenced') <> 0
    UNION ALL SELECT if($id IN json_extract(answer, '$.brokers[*].nodeId')::BIGINT[], 'back', 'out'), answered
        FROM calls WHERE api = 'Metadata' AND response IS NOT NULL
    UNION ALL SELECT unnest(['closed', 'unreachable']), second FROM segments WHERE list_has_any(flags, ['FIN', 'RST'])
        AND source IN (FROM addresses)
    UNION ALL SELECT 'unreachable', second FROM segments WHERE flags = ['SYN'] AND destination IN (FROM addresses)
        AND stream NOT IN (SELECT stream FROM segments WHERE flags = ['SYN', 'ACK'])
    UNION ALL SELECT 'reached', second FROM segments WHERE flags = ['SYN', 'ACK'] AND source IN (FROM addresses)
)
PIVOT signs ON kind IN ('shutdown', 'back', 'out', 'closed', 'unreachable', 'reached')
 USING arg_min(second, abs(second - $printed));

-- name: requests
-- "Failed requests", "sent 3 Metadata (1 failed)": the response has an error that isn't a routine step of the protocol,
-- or the connection was closed before the response. A client may abandon any request but Produce.
SELECT count(request) AS count, count(*) FILTER (
    error NOT IN ('MEMBER_ID_REQUIRED', 'CONCURRENT_TRANSACTIONS', 'ELECTION_NOT_NEEDED',
        'OFFSET_MOVED_TO_TIERED_STORAGE')
        AND (api, error) NOT IN (('ApiVersions', 'UNSUPPORTED_VERSION'), ('Heartbeat', 'REBALANCE_IN_PROGRESS'))
    OR outcome = 'connection closed' AND (api = 'Produce' OR is_by_broker)
) AS failed
FROM calls LEFT JOIN closings USING (connection, client) WHERE client = $client AND api = coalesce($api, api);

-- name: client_end
-- "disconnected 4.6 s before the end", "sent no Produce in the last 13 s", "last Fetch 19.8 s before the end"
WITH own AS (FROM calls WHERE client = $client)
SELECT max(second) - (SELECT max(second) FROM closings WHERE client = $client) AS disconnected,
    max(second) - (SELECT max(sent) FROM own WHERE api = $api) AS silence
FROM segments;

-- name: stall
-- "keeps fetching from offset 28 of orders[1]", "hasn't committed past offset 216 of orders[0] for 27.7 s",
-- "nothing committed for 11.4 s": since the last commit or, without one, since the first record
WITH repeats AS (
    SELECT fetch_offset FROM fetches
    WHERE client IN $clients AND topic = $topic AND partition = coalesce($partition, partition)
        AND next_offset IS NOT NULL
    GROUP BY partition, fetch_offset HAVING count(*) > 1 ORDER BY max(message) DESC
)
SELECT (FROM repeats LIMIT 1) AS fetch_offset,
    max("offset") AS committed,
    (SELECT max(second) FROM segments) - coalesce(
        max(sent), (SELECT min(answered) FROM deliveries WHERE client IN $clients AND topic = $topic)) AS period
FROM commits WHERE client IN $clients AND topic = $topic AND partition = coalesce($partition, partition);

-- name: lower_commits
-- "6 commits, ..., 1 to a lower offset"
SELECT count(DISTINCT request) AS commits FROM (
    SELECT request, client FROM commits
    QUALIFY "offset" < lag("offset") OVER (PARTITION BY cluster, group_id, topic, partition ORDER BY request)
) WHERE client = $client;

-- name: writes
-- "writes orders: 44 records from 0.5 s to 34.3 s, all acknowledged", "Records acked", "written 82 records by ...",
-- "0 acknowledged, 1 refused, 2 with an unknown outcome, 3 unconfirmed (acks=0), 4 sent again in retries, 5 written
-- twice"
SELECT count(*) FILTER (is_last) AS records, min(sent) AS first, max(sent) AS last,
    count(*) FILTER (is_last AND fate = 'acknowledged') AS acknowledged,
    count(*) FILTER (is_last AND fate = 'refused') AS refused,
    count(*) FILTER (is_last AND fate = 'unknown') AS unknown,
    count(*) FILTER (is_last AND fate = 'unconfirmed') AS unconfirmed,
    unknown + unconfirmed AS unknown_or_unconfirmed, records - acknowledged AS unacknowledged,
    count(*) FILTER (is_retry) AS resent,
    count(DISTINCT (topic, partition, "offset")) FILTER (fate = 'acknowledged') - acknowledged AS duplicates
FROM attempts
WHERE client = coalesce($client, client) AND topic = coalesce($topic, topic)
    AND partition = coalesce($partition, partition) AND matches(cluster, $cluster);

-- name: written_bytes
-- JSON `producer.bytes`: the size of the batches, without retries. A batch with retries and new records counts in part.
WITH retries AS (
    SELECT message, topic AS name, partition, bool_or(is_retry) AS has_some, bool_and(is_retry) AS has_only
    FROM attempts GROUP BY ALL
)
SELECT [coalesce(sum(size) FILTER (has_some IS NOT true), 0), coalesce(sum(size) FILTER (has_only IS NOT true), 0)]
    AS bytes
FROM (SELECT *, named(topic) AS name FROM batches) JOIN calls ON message = request
LEFT JOIN retries USING (message, name, partition) WHERE client = $client;

-- name: client_partitions
-- "writes uploads (1 of at least 6 partitions)", "reads orders (3 partitions seen)", "reads txn (1 partition)"
WITH own AS (
    SELECT partition FROM parts WHERE client = $client AND topic = $topic AND $verb = 'writes' AND api = 'Produce'
    UNION SELECT partition FROM read_partitions WHERE client = $client AND topic = $topic AND $verb = 'reads'
), metadata AS (SELECT max(size) AS size FROM topic_sizes WHERE topic = $topic)
SELECT (SELECT count(*) FROM own) AS partitions, metadata.size IS NOT NULL AS size_is_exact,
    coalesce(metadata.size, (SELECT max(partition) + 1 FROM parts WHERE topic = $topic)) AS size
FROM metadata;

-- name: produce_latency
-- "Produce responses: median 13 ms, at most 52 ms"
SELECT percentile(latency_ms / 1000, 0.5) AS median, max(latency_ms) / 1000 AS most
FROM calls WHERE client = $client AND api = 'Produce';

-- name: age_when_sent
-- "age of a batch's first record when sent: median 21 ms, at most 22 ms". Implausible timestamps have their own line.
WITH ages AS (
    SELECT arg_min(sent - created, position) AS age
    FROM attempts WHERE client = $client GROUP BY message, topic, partition HAVING NOT bool_or(is_retry)
)
SELECT percentile(age, 0.5) AS median, max(age) AS most FROM ages WHERE age < 7 * 86400;

-- name: age_when_fetched
-- "age of records when fetched: median 15 ms, at most 58 ms", "median between 10 ms and 20 ms". Records that come again
-- on the same connection don't count.
WITH ages AS (
    SELECT min(answered - created) AS age
    FROM deliveries WHERE client = $client AND is_record GROUP BY connection, topic, partition, "offset"
)
SELECT percentile(age, 0.5) AS median, max(age) AS most FROM ages;

-- name: timestamps
-- "in 4 of its batches, the first one is implausible; ... is older than 7 days", or it is ahead of the capture's clock
WITH ages AS (
    SELECT arg_min(sent - created, position) AS age
    FROM attempts WHERE client = $client AND NOT is_retry GROUP BY message, topic, partition
    UNION ALL
    SELECT arg_min(answered - created, "offset")
    FROM deliveries WHERE client = $client AND is_record GROUP BY message, topic, partition
)
SELECT 7 AS days, count(*) AS batches FROM ages WHERE age NOT BETWEEN 0 AND 7 * 86400;

-- name: reads
-- "reads page-views: ... from 0.4 s to 34.1 s", "28 fetched, none twice, 12 more in aborted
-- transactions", "only 207 fetched offsets have records", "60 fetched from 1 of its 6 partitions"
SELECT count(DISTINCT (cluster, topic, partition, "offset")) FILTER (is_record) AS records,
    min(answered) FILTER (is_record) AS first, max(answered) FILTER (is_record) AS last,
    count(DISTINCT (cluster, topic, partition, "offset")) FILTER (is_dropped) AS aborted,
    count(DISTINCT (topic, partition)) FILTER (is_record) AS partitions,
    (SELECT max(partition) + 1 FROM parts WHERE topic = $topic) AS size
FROM deliveries
WHERE client IN $clients AND topic = coalesce($topic, topic) AND partition = coalesce($partition, partition)
    AND matches(cluster, $cluster);

-- name: refetches
-- "68 fetched again", "none twice": records that the client, or another member of its group, has got before. A client
-- with several groups gets each record once for each of them.
WITH readers AS (SELECT client, min(group_id) AS group_id FROM group_calls GROUP BY ALL), repeats AS (
    SELECT client, cluster, topic, partition
    FROM deliveries LEFT JOIN readers USING (client) LEFT JOIN group_counts USING (client, topic) WHERE is_record
    QUALIFY coalesce(groups, 1) < row_number() OVER (
        PARTITION BY coalesce(group_id, client), cluster, topic, partition, "offset" ORDER BY message)
)
SELECT count(*) AS records FROM repeats
WHERE client IN $clients AND topic = coalesce($topic, topic) AND partition = coalesce($partition, partition)
    AND matches(cluster, $cluster);

-- name: client_records
-- "reads page-views: 36 records", "Records fetched": each record once for each group that the client reads it for
WITH copies AS (
    SELECT client, topic, count(DISTINCT connection) AS copies
    FROM deliveries WHERE client = $client AND is_record GROUP BY client, cluster, topic, partition, "offset"
)
SELECT coalesce(sum(least(copies, coalesce(groups, 1))), 0) AS records
FROM copies LEFT JOIN group_counts USING (client, topic);

-- name: skipped
-- "none skipped": offsets that a group committed past, after its first fetch, without fetching them
WITH spans AS (
    SELECT topic, partition, coalesce(fetch_offset, first_offset) AS start, next_offset AS stop
    FROM fetches WHERE client IN $clients AND topic = coalesce($topic, topic) AND next_offset IS NOT NULL
), gaps AS (
    SELECT topic, partition, start AS resumed, max(stop) OVER (
        PARTITION BY topic, partition ORDER BY start ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS paused
    FROM spans
    UNION ALL SELECT topic, partition, NULL, max(stop) FROM spans GROUP BY ALL
), committed AS (
    SELECT topic, partition, max("offset") AS "offset" FROM commits WHERE client IN $clients GROUP BY ALL
)
SELECT coalesce(sum(greatest(least(resumed, "offset") - paused, 0)), 0) AS offsets
FROM gaps JOIN committed USING (topic, partition);

-- name: client_lag
-- "lag 67", "lag 0 in 3 partitions and unknown in 3", "lag 26 for group ...": in the partitions that the client reads.
-- A lag of at least 0 may be called unknown.
WITH own AS (
    SELECT DISTINCT cluster, topic, partition FROM read_partitions
    WHERE client IN $clients AND (group_id IS NULL OR group_id = $group) AND topic = coalesce($topic, topic)
)
SELECT sum(lag) AS lag, bool_and(is_current) AS lag_is_exact,
    [count(*) FILTER (is_current OR lag > 0), count(lag)] AS known,
    [count(*) - known[2], count(*) - known[1]] AS unknown
FROM own LEFT JOIN lags($group, $clients) USING (cluster, topic, partition);

-- name: commits
-- "6 commits, every 6 s, answered in a median of 8.8 ms": those that the coordinator accepted
WITH own AS (
    SELECT latency_ms, sent - lag(sent) OVER (PARTITION BY group_id ORDER BY request) AS pause
    FROM calls WHERE client = $client AND api = 'OffsetCommit' AND response IS NOT NULL AND error IS NULL
)
SELECT count(*) AS count, percentile(pause, 0.5) AS every, percentile(latency_ms / 1000, 0.5) AS median FROM own;

-- name: transactions
-- "5 transactions committed and 2 aborted, answered in a median of 2.0 ms", "7 transactions"
SELECT count(*) FILTER (error IS NULL AND (question->'committed')::BOOLEAN) AS committed,
    count(*) FILTER (error IS NULL AND NOT (question->'committed')::BOOLEAN) AS aborted,
    committed + aborted AS count, percentile(latency_ms / 1000, 0.5) AS median
FROM calls WHERE client = $client AND api = 'EndTxn' AND response IS NOT NULL;

-- name: row_partitions
-- "Partitions": "all 6", "2 of 6", "3 seen" or "1 of 6 seen". The row's consumer must read those that the row covers.
WITH seen AS (
    SELECT DISTINCT partition FROM parts WHERE topic = $topic AND matches(cluster, $cluster) AND api <> 'Metadata'
    UNION SELECT partition FROM lookups WHERE topic = $topic AND matches(cluster, $cluster)
), own AS (
    SELECT partition FROM read_partitions
    WHERE (client IN $clients OR group_id = $group) AND topic = $topic AND matches(cluster, $cluster)
    UNION FROM seen WHERE len($clients) = 0 AND $group IS NULL
)
SELECT (SELECT count(*) FROM own WHERE partition IN $partitions) AS partitions, (SELECT count(*) FROM seen) AS seen,
    max(size) AS size
FROM topic_sizes WHERE topic = $topic AND matches(cluster, $cluster);

-- name: row_written
-- "Written", in offsets: the growth of the logs, and offsets that were written again after a truncation. With acks=0
-- and without a sight of the log, only the records that were sent remain.
WITH growths AS (
    SELECT partition, max("offset") - min("offset") AS growth FROM log_ends
    WHERE topic = $topic AND matches(cluster, $cluster) GROUP BY ALL
), writes AS (
    SELECT partition, count("offset") - count(DISTINCT "offset") AS reused,
        count(*) FILTER (fate = 'unconfirmed') AS sent
    FROM attempts WHERE topic = $topic AND matches(cluster, $cluster) AND is_last GROUP BY ALL
)
SELECT sum(greatest(growth + coalesce(reused, 0), sent)) AS offsets
FROM growths FULL JOIN writes USING (partition) WHERE partition IN $partitions;

-- name: written_records
-- JSON `written_per_second`, times the duration: at most the growth of the logs without the markers that were fetched
WITH spans AS (
    SELECT partition, min("offset") AS start, max("offset") AS stop FROM log_ends
    WHERE topic = $topic AND matches(cluster, $cluster) GROUP BY ALL
), markers AS (
    SELECT DISTINCT partition, "offset" FROM deliveries JOIN spans USING (partition)
    WHERE topic = $topic AND matches(cluster, $cluster) AND is_marker AND "offset" >= start AND "offset" < stop
)
SELECT greatest(
    sum(stop - start) - (SELECT count(*) FROM markers),
    (SELECT count(*) FROM attempts WHERE topic = $topic AND matches(cluster, $cluster) AND is_last)) AS records
FROM spans;

-- name: row_fetched
-- "Fetched", in offsets: the distinct offsets from each fetch offset to the end of its response
WITH spans AS (
    SELECT coalesce(fetch_offset, first_offset) AS start, next_offset AS stop, max(stop) OVER (
        PARTITION BY partition ORDER BY start, stop ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS covered
    FROM fetches
    WHERE client IN $clients AND topic = $topic AND partition IN $partitions AND matches(cluster, $cluster)
        AND next_offset IS NOT NULL
)
SELECT coalesce(sum(greatest(stop - greatest(start, covered), 0)), 0) AS offsets FROM spans;

-- name: row_committed
-- "Committed", in offsets: how far the commits moved, from the offset that was looked up or first fetched
WITH moves AS (
    SELECT partition, min(request) AS first_request, arg_min("offset", request) AS first,
        arg_max("offset", request) AS last
    FROM commits WHERE group_id = $group AND topic = $topic AND partition IN $partitions AND matches(cluster, $cluster)
    GROUP BY ALL
)
SELECT coalesce(sum(last - coalesce(
    (SELECT arg_min("offset", response) FROM lookups
        WHERE (group_id, topic, partition) = ($group, $topic, moves.partition) AND response < first_request
            AND "offset" >= 0),
    least(first, (SELECT arg_min(coalesce(fetch_offset, first_offset), message) FROM fetches
        WHERE client IN $clients AND (topic, partition) = ($topic, moves.partition)))
)), 0) AS offsets
FROM moves;

-- name: row_lag
-- "Lag", in offsets, at the end of the capture. It is exact if the ends of the logs were known in the last 2 s.
SELECT sum(lag) AS offsets, bool_and(is_current) AS offsets_is_exact, offsets AS known_offsets
FROM lags($group, $clients) WHERE topic = $topic AND partition IN $partitions AND matches(cluster, $cluster);

-- name: group_offset
-- JSON `readers[].committed`: the last committed offset
SELECT max("offset") AS committed FROM group_offsets
WHERE (group_id, topic, partition) = ($group, $topic, $partition) AND matches(cluster, $cluster);

-- name: group
-- "generation 5, 0 rebalances": a rebalance ends when a JoinGroup response names a leader, or a heartbeat a new epoch
WITH accepted AS (
    SELECT api, text(answer, 'leader') = text(answer, 'memberId')
            AND text(answer, 'skipAssignment') IS DISTINCT FROM 'true' AS is_leader,
        number(answer, 'memberEpoch') > number(question, 'memberEpoch') AS is_new_epoch,
        coalesce(number(answer, 'generationId'), number(answer, 'memberEpoch'), number(question, 'generationId'),
            number(question, 'generationIdOrMemberEpoch')) AS generation
    FROM group_calls WHERE group_id = $group AND response IS NOT NULL AND error IS NULL
)
SELECT max(generation) AS generation,
    greatest(count(*) FILTER (is_leader), count(DISTINCT generation) FILTER (api = 'JoinGroup' OR is_new_epoch))
        AS rebalances
FROM accepted;

-- name: member
-- "members notifier-a at 10.86.0.102", "member of group ...", "refused notifier-b at 10.86.0.104": whether the
-- coordinator has accepted a request of the client
SELECT least(count(*), 1) AS is_member
FROM group_calls WHERE client = $client AND group_id = $group AND response IS NOT NULL AND error IS NULL;

-- name: encrypted
-- "127.0.0.1:9392: 5 connections, sent 20.1 KiB, received 10.3 KiB", "5 TLS connections not decrypted"
WITH streams AS (
    SELECT stream FROM segments GROUP BY ALL HAVING bool_or(protocol = 'TLS') AND NOT bool_or(has_message)
), directions AS (
    SELECT stream, source, max(sequence + length) - min(sequence) AS bytes,
        $address IN (source, regexp_replace(source, ':\d+$', '')) AND (split_part(source, ':', -1)::INT
            < split_part(any_value(destination), ':', -1)::INT) = $is_broker AS is_own
    FROM segments SEMI JOIN streams USING (stream) WHERE length > 0 GROUP BY stream, source
)
SELECT count(DISTINCT stream) AS connections, sum(bytes) FILTER (is_own) AS sent,
    sum(bytes) FILTER (NOT is_own) AS received
FROM directions WHERE $address IS NULL OR stream IN (SELECT stream FROM directions WHERE is_own);

-- name: citation
-- "at 0.2 s, ... (#7)", "at 3.1 s, ... (packet 113)", "joined g in generation 3 (#250)"
SELECT coalesce((SELECT seconds(time) FROM messages WHERE message = $message),
        (SELECT seconds(time) FROM packets WHERE packet = $packet)) AS time,
    (SELECT coalesce(number(answer, 'generationId'), number(answer, 'memberEpoch'), number(question, 'generationId'))
        FROM calls WHERE $message IN (request, response)) AS generation,
    (SELECT count(*) FROM calls JOIN segments
        ON connection IN (source || '-' || destination, destination || '-' || source)
        WHERE packet = $packet AND response IS NULL AND outcome <> 'no response requested') AS unanswered;

-- name: repeated_error
-- "got COORDINATOR_NOT_AVAILABLE for "tx-p" 3 times in 2 s (#7)": responses to the client of the cited message
SELECT count(*) AS times, max(answered) - min(answered) AS period
FROM calls
WHERE client = (SELECT client FROM calls WHERE response = $message) AND response >= $message
    AND contains(answer::VARCHAR, '"' || $error || '"') 
    AND contains(concat(question, answer), coalesce('"' || $name || '"', ''));

-- name: rewinds
-- "fetched from an earlier offset in reservations[0] 4 times in 32.9 s (#222)": below the end of the previous response
WITH steps AS (
    SELECT sent, fetch_offset < lag(next_offset) OVER (ORDER BY message) AS is_back FROM fetches
    WHERE client = (SELECT client FROM calls WHERE $message IN (request, response))
        AND (topic, partition) = ($topic, $partition) AND next_offset IS NOT NULL
)
SELECT count(*) AS times, max(sent) - min(sent) AS period FROM steps WHERE is_back;

-- name: idle
-- "was disconnected by 127.0.0.1:9092 after 4.2 s idle (packet 30)"
SELECT any_value(cited.second) - max(segments.second) AS period
FROM segments JOIN segments AS cited USING (stream) WHERE cited.packet = $packet AND segments.length > 0
    AND segments.packet < cited.packet;

-- name: created_topic
-- "sent CreateTopics: orders (3 partitions, 1 replica) (#19)"
SELECT number(entry, 'numPartitions') AS partitions, number(entry, 'replicationFactor') AS replicas
FROM (SELECT each(question, '$.topics[*]') AS entry FROM calls WHERE $message IN (request, response))
WHERE text(entry, 'name') = $topic;

-- name: unhealthy_partitions
-- "6 under-replicated when last seen at 8.1 s": fewer replicas in sync than assigned; "1 offline": without a leader
WITH latest AS (
    SELECT arg_max(if($state = 'offline', leader = -1, is_under_replicated), message) AS has_state, max(seen) AS seen
    FROM partition_states GROUP BY cluster, topic, partition
)
SELECT count(*) AS partitions, max(seen) AS seen FROM latest WHERE has_state;

-- name: lost
-- "5 truncated after their acknowledgment": a later record was acknowledged with the same offset or a lower one;
-- "the new leader reused offset 485: 2 records acknowledged from there on are gone (#4619)"
WITH written AS (
    SELECT message, partition, "offset", min("offset") OVER (
        PARTITION BY cluster, partition ORDER BY message RANGE BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING) AS reused
    FROM attempts WHERE topic = $topic AND fate = 'acknowledged' AND is_last
)
SELECT count(*) AS records, min(reused) AS "offset"
FROM written WHERE reused <= "offset" AND partition = coalesce($partition, partition)
    AND message < coalesce($message, 1e18);

-- name: rebalance
-- "generation 1, member joined, took 220 ms (#250)": from the first JoinGroup of the generation to the next SyncGroup
-- response. Without these requests, a heartbeat does it all.
WITH cited AS (FROM calls WHERE $message IN (request, response)), own AS (
    FROM group_calls WHERE group_id = (SELECT group_id FROM cited) AND error IS NULL
), synced AS (SELECT min(answered) AS ended FROM own WHERE api = 'SyncGroup' AND response >= $message)
SELECT coalesce(
    ended - (SELECT min(sent) FROM own WHERE number(answer, 'generationId') = $generation AND answered <= ended),
    (SELECT latency_ms / 1000 FROM cited)) AS took
FROM synced;

-- name: deleted
-- "the log is empty: its 30 offsets are deleted", "deleted 30 without a fetch in this capture"
WITH starts AS (
    SELECT partition, max(number(part, 'logStartOffset')) AS start FROM parts WHERE topic = $topic GROUP BY ALL
)
SELECT (SELECT sum(start) FROM starts) AS offsets, count(*) AS unread
FROM attempts JOIN starts USING (partition) ANTI JOIN deliveries USING (topic, partition, "offset")
WHERE topic = $topic AND is_last AND "offset" < start;

-- name: hosts
-- "warehouse at 127.0.1.12, one of 5 hosts with this id"
SELECT count(DISTINCT host) AS hosts FROM calls WHERE client_id = $client_id;

-- name: truncation
-- "otel-in[5], replica 1 truncates its log from offset 83 to 81 (#4186)"
SELECT max(number(part, 'fetchOffset')) AS before, max(number(part, '$.divergingEpoch.endOffset')) AS after
FROM parts WHERE $message IN (request, response) AND (topic, partition) = ($topic, $partition);
