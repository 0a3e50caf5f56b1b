-- A second computation of the figures that `stats` prints. The queries follow the rules of describe.sql.

-- name: stats_total
-- "21:25:48 to 21:26:02 UTC (13.1 s)", "166 messages, 86.5 KiB, 15 connections, 366 packets". Two ends can be used
-- again.
WITH openings AS (
    SELECT source || '-' || destination AS connection, second, packet
    FROM segments WHERE flags = ['SYN'] AND NOT is_copy
), connections AS (
    SELECT count(DISTINCT (connection, packet))
    FROM (SELECT connection, seconds(time) AS second FROM messages) ASOF LEFT JOIN openings USING (connection, second)
)
SELECT max(second) - min(second) AS duration, count(*) AS messages, [sum(least_bytes), sum(most_bytes)] AS bytes,
    (FROM connections) AS connections,
    (SELECT count(*) FROM packets) AS packets
FROM traffic;

-- name: stats_most
-- "Most bytes: client order-producer (32 %), API Fetch (42 %)": rounded down
WITH clients AS (SELECT sum(most_bytes) AS bytes FROM traffic WHERE has_client GROUP BY client_id), apis AS (
    SELECT api, sum(most_bytes) AS bytes FROM traffic GROUP BY api QUALIFY bytes = max(bytes) OVER ()
)
SELECT (SELECT max(bytes) FROM clients) * 100 // sum(most_bytes) AS client_percent,
    (SELECT bytes FROM apis WHERE api = $api) * 100 // sum(most_bytes) AS api_percent
FROM traffic;

-- name: stats_rows
-- "API (8 of 16)"
SELECT (SELECT count(*) FROM (SELECT DISTINCT client_id FROM traffic WHERE has_client)) AS clients,
    (SELECT count(DISTINCT api) FROM traffic) AS apis,
    (SELECT count(*) FROM used_topics) AS topics,
    (SELECT count(*) FROM named_groups) AS groups,
    (SELECT count(DISTINCT name) FROM errors) AS errors;

-- name: stats_clients
-- "Requests", "Responses", "Errors", "Bytes" of a client id, with its addresses and its API versions
SELECT count(*) FILTER (is_request) AS requests, count(*) FILTER (NOT is_request) AS responses,
    count(*) FILTER (has_failed) AS errors, [sum(least_bytes), sum(most_bytes)] AS bytes,
    count(DISTINCT client_ip) AS addresses,
    count(DISTINCT (api, api_version)) FILTER (is_request AND api NOT IN ('unknown', 'SaslToken')) AS versions
FROM traffic WHERE has_client AND client_id IS NOT DISTINCT FROM $name;

-- name: stats_apis
-- The same for an API; "Delay p50", "Max latency", "Total waits for data, members or quotas: JoinGroup 6 s"
WITH own AS (
    SELECT *, if(delay_ms >= 0, delay_ms / 1000, NULL) AS delay, if(latency_ms >= 0, latency_ms / 1000, NULL) AS latency
    FROM traffic WHERE api = $name
)
SELECT count(*) FILTER (is_request) AS requests, count(*) FILTER (NOT is_request) AS responses,
    count(*) FILTER (has_failed) AS errors, [sum(least_bytes), sum(most_bytes)] AS bytes,
    percentile(delay, 0.5) AS p50_ms, percentile(delay, 0.95) AS p95_ms, percentile(delay, 0.99) AS p99_ms,
    max(delay) AS max_ms, sum(waited_ms) FILTER (delay IS NOT NULL) / 1000 AS waited,
    percentile(latency, 0.5) AS latency_p50_ms, percentile(latency, 0.95) AS latency_p95_ms,
    percentile(latency, 0.99) AS latency_p99_ms, max(latency) AS latency_max_ms
FROM own;

-- name: stats_topics
-- "Records in", "Records out": each time they are sent. A share consumer only gets those that it has acquired.
-- Partitions that missing bytes have cut short don't count.
-- "Bytes in", "Bytes out", "Replicated"; "Mean batch": of the complete batches in format 2, without markers.
WITH own AS (
    SELECT message, topic_or_id, partition, parts.api, part, is_partial, coalesce(client_id, '') AS client_id,
        has_client, CASE WHEN parts.api = 'Produce' THEN 'in' WHEN is_replication THEN 'replicated' ELSE 'out' END AS way,
        coalesce(number(part, '_recordsSizeInBytes'), 0) AS bytes
    FROM parts JOIN traffic USING (message)
    WHERE topic = $name AND matches(parts.cluster, $cluster)
        AND (parts.api = 'Produce' AND parts.is_request OR parts.api IN ('Fetch', 'ShareFetch'))
), data AS (
    SELECT way, own.api, batches.*
    FROM (SELECT DISTINCT message, topic_or_id AS topic, partition, api, way FROM own WHERE NOT is_partial) AS own
    JOIN batches USING (message, topic, partition) WHERE NOT coalesce(control, false)
), sizes AS (
    SELECT way, [coalesce(sum(bytes) FILTER (NOT is_partial), 0), coalesce(sum(bytes), 0)] AS bytes
    FROM unnest(['in', 'out', 'replicated']) AS ways(way) LEFT JOIN own USING (way) GROUP BY way
), acquired AS (
    SELECT message, partition, each(part, '$.acquiredRecords[*]') AS span FROM own WHERE api = 'ShareFetch'
)
SELECT (SELECT coalesce(sum(records), 0) FROM data WHERE way = 'in') AS records_produced,
    (SELECT coalesce(sum(records), 0) FROM data WHERE way = 'out' AND api = 'Fetch') + (
        SELECT count(*) FROM records JOIN acquired USING (message, partition)
        WHERE named(topic) = $name AND control IS NULL
            AND "offset" BETWEEN number(span, 'firstOffset') AND number(span, 'lastOffset')) AS records_fetched,
    (SELECT bytes FROM sizes WHERE way = 'in') AS bytes_in, (SELECT bytes FROM sizes WHERE way = 'out') AS bytes_out,
    (SELECT bytes FROM sizes WHERE way = 'replicated') AS bytes_replicated,
    (SELECT sum(size) // count(*) FROM data WHERE format = 2) AS batch_bytes,
    count(DISTINCT client_id) FILTER (way = 'in' AND has_client) AS producers,
    count(DISTINCT client_id) FILTER (way = 'out' AND has_client) AS consumers
FROM own;

-- name: stats_groups
-- "Member ids" and "Generations" in the requests of a group, "Rebalances", "Lag": from the last
-- commit to the last known end of the log, which is unknown if it is before the commit. Whether both
-- are too old, the broker judges.
WITH own AS (
    SELECT question, nullif(greatest(coalesce(number(question, 'generationId'), number(question, 'memberEpoch'),
        number(question, 'generationIdOrMemberEpoch')), 0), 0) AS generation
    FROM calls WHERE group_id = $group AND matches(cluster, $cluster)
), ids AS (SELECT unnest([text(question, 'memberId')] || text(question, '$.members[*].memberId')) AS id FROM own),
lags AS (
    SELECT if(log_end >= "offset", log_end - "offset", NULL) AS lag, greatest(available_end - "offset", 0) AS least
    FROM group_offsets LEFT JOIN final_ends USING (cluster, topic, partition)
    WHERE group_id = $group AND matches(cluster, $cluster)
        AND topic NOT IN (SELECT named_at(name, since) FROM recreations)
)
SELECT (SELECT count(DISTINCT id) FROM ids WHERE id <> '') AS members,
    (SELECT max(generation) - min(generation) + 1 FROM own) + count(*) - count(DISTINCT generation) AS generations,
    [count(*) FILTER (NOT may_be_older), count(*)] AS rebalances,
    (SELECT [sum(least), sum(lag)] FROM lags) AS lag,
    (SELECT [count(*) FILTER (lag IS NULL), count(*) FILTER (lag IS DISTINCT FROM 0)] FROM lags) AS partitions_without_lag
FROM rebalances WHERE group_id = $group AND matches(cluster, $cluster);

-- name: stats_errors
-- "Responses" with an error, "Of them routine", and their APIs and clients
SELECT count(*) AS count, count(*) FILTER (is_routine) AS routine, count(DISTINCT api) AS apis,
    count(DISTINCT coalesce(client_id, '')) FILTER (has_client) AS clients
FROM errors JOIN traffic USING (message, api) WHERE name = $name;

-- name: stats_encrypted
-- "Encrypted" connections, bytes "To brokers" and "From brokers", "Turns": data of the broker that follows data of the
-- client. Encrypted data doesn't show which write a reply answers, so "Longest wait" only has bounds.
WITH own AS (
    SELECT *, max(second) OVER (PARTITION BY stream) AS last_packet FROM encrypted_segments
    WHERE $name IN (broker, client_host) QUALIFY length > 0 AND NOT is_copy
), turns AS (
    SELECT *, second - lag(second) OVER flow AS since_last_data, lag(is_from_client) OVER flow AS follows_client
    FROM own WINDOW flow AS (PARTITION BY stream ORDER BY packet) QUALIFY is_from_client IS DISTINCT FROM follows_client
), waits AS (
    SELECT *, coalesce(lead(second) OVER (PARTITION BY stream ORDER BY packet), last_packet) - second AS wait FROM turns
), directions AS (
    SELECT is_from_client, max(sequence + length) - min(sequence) AS bytes FROM own GROUP BY stream, is_from_client
)
SELECT count(DISTINCT stream) AS encrypted_connections,
    (SELECT coalesce(sum(bytes), 0) FROM directions WHERE is_from_client) AS encrypted_client_bytes,
    (SELECT coalesce(sum(bytes), 0) FROM directions WHERE NOT is_from_client) AS encrypted_broker_bytes,
    count(*) FILTER (follows_client) AS encrypted_turns,
    [coalesce(max(since_last_data) FILTER (follows_client), 0), max(wait) FILTER (is_from_client)]
        AS encrypted_longest_wait_ms
FROM waits;
