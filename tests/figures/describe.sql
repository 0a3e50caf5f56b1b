-- A second computation of the figures that `describe` prints, from their words and the tables of facts.sql.
--
-- Each query returns one row, whose columns are figures. A list [low, high] is a range, as for a percentile, and NULL
-- is a figure that the capture doesn't show. If a column `x_is_exact` is false, `x` must be printed as a lower bound.

-- name: heading
-- "34.9 s of host 10.86.0.101: 9 clients, at least 3 topics, 2 groups". Clients are counted by their ids. A topic that
-- is only known by id may be one that is only known by name. Stored offsets state the id of a name.
WITH stated_ids AS (
    SELECT DISTINCT text(value_decoded, '_topicId') AS topic FROM records
    WHERE records.topic = '__consumer_offsets' AND text(value_decoded, '_topicId') IS NOT NULL
), known AS (
    SELECT cluster, topic, bool_or(topic = topic_id) AS lacks_name,
        count(topic_id) = 0 AND topic NOT IN (FROM stated_ids) AS lacks_id
    FROM used_topics LEFT JOIN parts USING (cluster, topic) GROUP BY cluster, topic
)
SELECT until_end(0) AS duration,
    (SELECT count(DISTINCT if(client_id = '', host, client_id)) FROM calls
        -- A response on a connection without any request doesn't show its client.
        WHERE api IS NOT NULL AND (request IS NOT NULL OR host NOT IN (SELECT host FROM calls WHERE request IS NOT NULL))
    ) AS clients,
    count(*) AS most_topics, most_topics - least(count(*) FILTER (lacks_name), count(*) FILTER (lacks_id)) AS topics,
    topics = most_topics AS topics_is_exact, (SELECT count(*) FROM named_groups) AS groups
FROM known;

-- name: broker
-- "Responses", "last response at 7.4 s"
SELECT count(*) AS responses, min(answered) AS first_response, max(answered) AS last_response
FROM calls WHERE address IN $addresses AND response IS NOT NULL;

-- name: broker_delay
-- JSON `p99_ms`: the delay of unthrottled requests that a broker answers at once, without transfer and round trip
SELECT percentile(greatest(delay_ms - coalesce(transfer_ms, 0) - coalesce(rtt_ms, 0), 0) / 1000, 0.99) AS p99
FROM calls
WHERE address IN $addresses AND delay_ms IS NOT NULL AND coalesce(number(answer, 'throttleTimeMs'), 0) = 0
    -- A broker delays the refusal of a login on purpose.
    AND NOT (api LIKE 'Sasl%' AND error IS NOT NULL)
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

-- name: restart
-- "began a controlled shutdown at 22.2 s, and was back at 43.5 s", "closed its connections at 8.1 s", "was out of the
-- cluster at 4.4 s", "became unreachable at 10.0 s, and was reached again at 36.1 s". A broker can restart several
-- times, so each column is the first sign of its kind that can be rounded to the printed time, or else the nearest.
WITH addresses AS (SELECT $address UNION SELECT address FROM node_addresses WHERE id = $id), changes AS (
    SELECT seconds(time) AS second, value_decoded AS change FROM records
    WHERE topic = '__cluster_metadata' AND number(value_decoded, 'brokerId') = $id
), own AS (FROM calls WHERE number(question, 'brokerId') = $id), signs AS (
    SELECT 'shutdown' AS kind, second FROM changes WHERE number(change, 'inControlledShutdown') = 1
    UNION ALL SELECT 'shutdown', sent FROM own
        WHERE api = 'ControlledShutdown' OR text(question, 'wantShutDown') = 'true'
    -- A broker is fenced from its registration until it has caught up.
    UNION ALL SELECT 'out', unnest([sent, answered]) FROM own WHERE api = 'BrokerRegistration'
    UNION ALL SELECT if(text(answer, 'isFenced') = 'true', 'out', 'back'), answered
    FROM own WHERE api = 'BrokerHeartbeat'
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
USING arg_min(second, (second < $printed, abs(second - $printed)));

-- name: requests
-- "Failed requests", "sent 3 Metadata (1 failed)", "3 commits refused", "51 Produce, 12 without a response". A request
-- has failed if the response has an error that isn't a routine step of the protocol,
-- or the connection was closed before the response. A client may abandon any request but Produce.
SELECT count(request) AS count, count(*) FILTER (
    response IN (SELECT message FROM errors WHERE NOT is_routine)
    OR outcome = 'connection closed' AND (api = 'Produce' OR is_by_broker)
) AS failed, count(*) FILTER (response IN (SELECT message FROM errors WHERE NOT is_routine)) AS refused,
    count(*) FILTER (response IS NULL) AS unanswered
FROM calls LEFT JOIN closings USING (connection, client) WHERE client = $client AND api = coalesce($api, api);

-- name: client_end
-- "disconnected 4.6 s before the end", "sent no Produce in the last 13 s", "last Fetch 19.8 s before the end"
SELECT until_end((SELECT max(second) FROM closings WHERE client = $client)) AS disconnected,
    until_end((SELECT max(sent) FROM calls WHERE client = $client AND api = $api)) AS silence;

-- name: stall
-- "keeps fetching from offset 28 of orders[1]", "hasn't committed past offset 216 of orders[0] for at least 27.7 s",
-- "nothing committed for at least 11.4 s": since its group's offset last moved or, without a commit, since the first record
WITH repeats AS (
    SELECT fetch_offset FROM fetches
    WHERE client IN $clients AND topic = $topic AND partition = coalesce($partition, partition)
        AND next_offset IS NOT NULL
    GROUP BY partition, fetch_offset HAVING count(*) > 1
    ORDER BY count(*) >= 4 AND fetch_offset = $printed DESC, max(message) DESC
), standing AS (
    FROM commits
    WHERE group_id IN (SELECT group_id FROM group_calls WHERE client IN $clients) AND topic = $topic
        AND partition = coalesce($partition, partition)
    QUALIFY "offset" = arg_max("offset", request) OVER (PARTITION BY partition)
)
SELECT (FROM repeats LIMIT 1) AS fetch_offset,
    max("offset") AS committed,
    (SELECT max(second) FROM segments) - coalesce(
        min(sent), (SELECT min(answered) FROM deliveries WHERE client IN $clients AND topic = $topic)) AS period
FROM standing;

-- name: fetch_stall
-- "partition 0 not fetched for at least 21.7 s": since the log first had more than the consumer has got
SELECT (SELECT max(second) FROM segments) - min(seconds(time)) AS period
FROM positions JOIN log_ends USING (cluster, topic, partition) JOIN messages ON messages.message = log_ends.message
WHERE client IN $clients AND topic = $topic AND partition = coalesce($partition, partition)
    AND log_ends."offset" > positions."offset";

-- name: lower_commits
-- "6 commits, ..., 1 to a lower offset"
SELECT count(DISTINCT request) AS commits FROM (
    SELECT request, client FROM commits
    QUALIFY "offset" < lag("offset") OVER (PARTITION BY cluster, group_id, topic, partition ORDER BY request)
) WHERE client = $client;

-- name: writes
-- "writes orders: 44 records from 0.5 s to 34.3 s, all acknowledged", "Records acked", "sent 82 records by ...",
-- "0 acknowledged, 1 refused, 2 with an unknown outcome, 3 unconfirmed (acks=0), 4 record retries, 5 written
-- twice". A copy that the log has without an acknowledgment leaves a hole between the acknowledged offsets.
-- A record that was sent to another leader is refused, or has an unknown outcome if the capture may lack that leader.
WITH own AS (
    FROM attempts WHERE client = coalesce($client, client) AND topic = coalesce($topic, topic)
        AND partition = coalesce($partition, partition) AND matches(cluster, $cluster)
), holes AS (
    SELECT coalesce(sum(missing), 0) FROM (
        SELECT max("offset") - min("offset") + 1 - count(DISTINCT "offset") AS missing
        FROM own GROUP BY topic, partition)
)
SELECT count(*) FILTER (is_last) AS records, min(sent) AS first, max(sent) AS last,
    count(*) FILTER (is_last AND fate = 'acknowledged') AS acknowledged,
    count(*) FILTER (is_last AND fate = 'redirected') AS redirected,
    count(*) FILTER (is_last AND fate = 'refused') AS errors, [errors, errors + redirected] AS refused,
    count(*) FILTER (is_last AND fate = 'unknown') AS open, [open, open + redirected] AS unknown,
    count(*) FILTER (is_last AND fate = 'unconfirmed') AS unconfirmed,
    [unknown[1] + unconfirmed, unknown[2] + unconfirmed] AS unknown_or_unconfirmed,
    count(*) FILTER (position IN (SELECT position FROM dropped)) AS dropped,
    records - acknowledged + (SELECT count(*) FROM calls WHERE client = $client AND api = 'Produce' AND response IS NULL)
        AS unacknowledged,
    count(*) FILTER (is_retry) AS resent,
    count(DISTINCT (topic, partition, "offset")) FILTER (fate = 'acknowledged') - acknowledged AS acknowledged_twice,
    [acknowledged_twice, acknowledged_twice + least(resent - acknowledged_twice, (FROM holes))] AS duplicates
FROM own;

-- name: written_bytes
-- JSON `producer.bytes`: the size of the batches, without retries. A batch with retries and new records counts in part.
WITH retries AS (
    SELECT message, topic AS name, partition, bool_or(is_retry) AS has_some, bool_and(is_retry) AS has_only
    FROM attempts GROUP BY ALL
)
SELECT [coalesce(sum(size) FILTER (has_some IS NOT true), 0), coalesce(sum(size) FILTER (has_only IS NOT true), 0)]
    AS bytes
FROM (SELECT *, named_at(topic, message) AS name FROM batches) JOIN calls ON message = request
LEFT JOIN retries USING (message, name, partition)
WHERE client = $client AND (message, partition) IN (SELECT message, partition FROM parts);

-- name: client_partitions
-- "writes uploads (1 of at least 6 partitions)", "reads orders (3 partitions seen)", "reads txn (1 partition)".
-- If some topics are only known by id, the partitions that are only committed may be left out. A write whose request
-- precedes the capture doesn't count.
WITH transfers AS (
    SELECT partition FROM parts
    WHERE client = $client AND topic = $topic AND if($verb = 'writes', api = 'Produce' AND is_request, api = 'Fetch')
), own AS (
    SELECT partition FROM transfers WHERE $verb = 'writes'
    UNION SELECT partition FROM read_partitions WHERE client = $client AND topic = $topic AND $verb = 'reads'
), metadata AS (SELECT max(size) AS size FROM topic_sizes WHERE topic = $topic)
SELECT [(SELECT coalesce(nullif(count(DISTINCT partition), 0), (SELECT count(*) FROM own)) FROM transfers),
    (SELECT count(*) FROM own)] AS partitions, metadata.size IS NOT NULL AS size_is_exact,
    coalesce(metadata.size, (SELECT max(partition) + 1 FROM (
        SELECT topic, partition FROM parts UNION ALL SELECT topic, partition FROM read_partitions) WHERE topic = $topic)) AS size
FROM metadata;

-- name: produce_latency
-- "Produce responses: median 13 ms, at most 52 ms"
SELECT percentile(latency_ms / 1000, 0.5) AS median, max(latency_ms) / 1000 AS most
FROM calls WHERE client = $client AND api = 'Produce';

-- name: age_when_sent
-- "age of a batch's first record when first sent: median 21 ms, at most 22 ms".
-- Implausible timestamps have their own line.
WITH ages AS (
    SELECT arg_min(sent - created, position) AS age
    FROM attempts WHERE client = $client GROUP BY message, topic, partition HAVING NOT bool_or(is_retry)
)
SELECT percentile(age, 0.5) AS median, max(age) AS most FROM ages WHERE age < 7 * 86400;

-- name: age_when_fetched
-- "age of records when first fetched: median 15 ms, at most 58 ms", "median between 10 ms and 20 ms". Records that come again
-- don't count. If a fetch begins inside of a batch, "at most" may be the age of that batch.
WITH ages AS (
    SELECT min(answered - created) AS age, min(answered - earliest_created) AS age_of_batch
    FROM deliveries WHERE client = $client AND is_record GROUP BY cluster, topic, partition, "offset"
)
SELECT percentile(age, 0.5) AS median, [max(age), max(age_of_batch)] AS most FROM ages;

-- name: timestamps
-- "4 batches begin with an implausible one, such as the year 58979, which ...": it is older than 7 days, or ahead
-- of the capture's clock. The exported tables have no timestamp for such a year, so it comes from the batch's header.
WITH firsts AS (
    SELECT 'sent' AS way, message, topic, partition, sent AS seen, arg_min_null(created, position) AS created
    FROM attempts WHERE client = $client AND NOT is_retry GROUP BY ALL
    UNION ALL
    SELECT 'fetched', message, topic, partition, answered, arg_min_null(created, "offset")
    FROM deliveries WHERE client = $client AND is_record GROUP BY ALL
), ages AS (
    SELECT way, message, base_time,
        seen - coalesce(created, if(base_time >= 0, base_time - getvariable('origin') / 1e6, NULL)) AS age
    FROM firsts LEFT JOIN batch_headers USING (message, topic, partition)
)
SELECT 7 AS days, count(*) AS batches,
    floor(1970 + arg_min(base_time, message) / 86400 / 365.2425)::BIGINT AS year
FROM ages WHERE age NOT BETWEEN 0 AND 7 * 86400
-- A client that writes and reads has a line for each.
GROUP BY way ORDER BY $printed IN (batches, year) DESC;

-- name: reads
-- "reads page-views: ... from 0.4 s to 34.1 s", "28 records fetched, none twice, 12 more in aborted
-- transactions", "only 207 fetched offsets have records", "60 records fetched from 1 of its 6 partitions"
SELECT count(DISTINCT (cluster, topic, partition, "offset")) FILTER (is_record) AS records,
    min(answered) FILTER (is_record) AS first, max(answered) FILTER (is_record) AS last,
    count(DISTINCT (cluster, topic, partition, "offset")) FILTER (is_dropped) AS aborted,
    (SELECT count(DISTINCT (topic, partition)) FROM parts
        WHERE api = 'Fetch' AND client IN $clients AND topic = coalesce($topic, topic)) AS partitions,
    (SELECT count(DISTINCT (topic, partition)) FROM read_partitions
        WHERE (client IN $clients OR group_id = $group AND $topic IS NOT NULL) AND topic = coalesce($topic, topic))
            AS size
FROM deliveries
WHERE client IN $clients AND topic = coalesce($topic, topic) AND partition = coalesce($partition, partition)
    AND matches(cluster, $cluster);

-- name: refetches
-- "68 fetched again", "none twice": records that the client, or another member of its group, has got before. A client
-- with several groups gets each record once for each of them. In the paragraph of a client, "fetched again" are its
-- `own`, and `shared` were "also fetched by another client of its group". With those "also on another connection", all
-- `copies` count. Of two members that have taken turns, either may be said to have repeated the other.
WITH readers AS (SELECT client, min(group_id) AS group_id FROM group_calls GROUP BY ALL), copies AS (
    SELECT client, cluster, topic, partition, "offset",
        coalesce(groups, 1) < row_number() OVER (
            PARTITION BY client, cluster, topic, partition, "offset" ORDER BY message) AS is_own,
        coalesce(groups, 1) < row_number() OVER (same ORDER BY message) AS is_repeat,
        bool_or(client NOT IN $clients) OVER same AS is_shared
    FROM deliveries LEFT JOIN readers USING (client) LEFT JOIN group_counts USING (client, topic)
    WHERE is_record AND topic = coalesce($topic, topic) AND partition = coalesce($partition, partition)
        AND matches(cluster, $cluster)
    WINDOW same AS (PARTITION BY coalesce(group_id, client), cluster, topic, partition, "offset")
)
SELECT count(*) FILTER (is_own) AS own,
    [count(*) FILTER (is_own OR is_repeat AND NOT is_shared), count(*) FILTER (is_repeat OR is_shared)] AS records,
    count(DISTINCT (cluster, topic, partition, "offset")) FILTER (is_shared) AS shared,
    count(*) - count(DISTINCT (cluster, topic, partition, "offset")) AS copies
FROM copies WHERE client IN $clients;

-- name: client_records
-- "reads page-views: 36 records", "Records fetched": each record once for each group that the client reads it for.
-- From the middle, nothing shows which of its groups a fetch is for, so each record may count only once.
-- A share consumer reads a record each time that it acquires it.
WITH copies AS (
    SELECT client, topic, count(DISTINCT connection) AS copies, count(*) FILTER (is_acquired) AS acquisitions
    FROM deliveries WHERE client = $client AND is_record GROUP BY client, cluster, topic, partition, "offset"
)
SELECT [coalesce(sum(greatest(1, acquisitions)), 0),
    coalesce(sum(greatest(least(copies, coalesce(groups, 1)), acquisitions)), 0)] AS records
FROM copies LEFT JOIN group_counts USING (client, topic);

-- name: skipped
-- "none skipped": offsets that a group committed past, after its first fetch, without fetching them
WITH members AS (
    SELECT client FROM group_calls WHERE group_id IN (SELECT group_id FROM group_calls WHERE client IN $clients)
    UNION SELECT unnest($clients::TEXT[])
), spans AS (
    SELECT topic, partition, coalesce(fetch_offset, first_offset) AS start, next_offset AS stop
    FROM fetches WHERE client IN (FROM members) AND topic = coalesce($topic, topic) AND next_offset IS NOT NULL
        AND (topic, partition) IN (SELECT topic, partition FROM read_partitions WHERE client IN $clients)
), gaps AS (
    SELECT topic, partition, start AS resumed, max(stop) OVER (
        PARTITION BY topic, partition ORDER BY start ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS paused
    FROM spans
    UNION ALL SELECT topic, partition, NULL, max(stop) FROM spans GROUP BY ALL
), committed AS (
    SELECT topic, partition, max("offset") AS "offset" FROM commits WHERE client IN (FROM members) GROUP BY ALL
)
SELECT coalesce(sum(greatest(least(resumed, "offset") - paused, 0)), 0) AS offsets
FROM gaps JOIN committed USING (topic, partition);

-- name: client_lag
-- "lag 67", "fetch lag 0 in 3 partitions and unknown in 3", "lag 26 for group ...": in the partitions that the client had
-- last. A lag of at least 0 may be called unknown. A topic that is only committed by name may be one that is fetched by
-- id. If two members fetch a partition at the same time, and no assignment is captured, it may count for either. A
-- partition that its last assignment lacks may be left out.
WITH fetched AS (
    SELECT topic, topic = topic_id AS is_id FROM parts WHERE api = 'Fetch' AND client IN $clients
), periods AS (
    SELECT client, cluster, topic, partition, min(message) AS first, max(message) AS last FROM fetches
    WHERE client IN (SELECT client FROM group_calls WHERE group_id = $group) GROUP BY ALL
), contested AS (
    SELECT cluster, topic, partition FROM periods AS mine JOIN periods AS theirs USING (cluster, topic, partition)
    ANTI JOIN (FROM holders WHERE group_id = $group) USING (cluster, topic, partition)
    WHERE mine.client IN $clients AND theirs.client NOT IN $clients AND mine.first < theirs.last AND theirs.first < mine.last
), own AS (
    SELECT DISTINCT cluster, topic, partition,
        (cluster, topic, partition) IN (FROM contested UNION SELECT cluster, topic, partition FROM handed_on
            WHERE client IN $clients AND group_id = $group) AS is_contested,
        topic NOT IN (SELECT topic FROM fetched) AND EXISTS (FROM fetched WHERE is_id) AS may_be_twice
    FROM read_partitions ANTI JOIN (FROM holders WHERE group_id = $group AND holder NOT IN $clients)
        USING (cluster, topic, partition)
    WHERE client IN $clients AND (group_id IS NULL OR group_id = $group) AND topic = coalesce($topic, topic)
), own_lags AS (
    -- Once a member has left, one outside the capture may commit its partitions.
    SELECT *, is_certain AND (is_current OR lag > 0)
        AND NOT EXISTS (FROM group_calls WHERE api = 'LeaveGroup' AND client IN $clients) AS must_be_known
    FROM own LEFT JOIN lags($figure, $group, $clients) USING (cluster, topic, partition)
)
SELECT [coalesce(sum(lag) FILTER (is_certain AND NOT is_contested), 0), sum(most)] AS lag,
    [count(*) FILTER (must_be_known AND NOT is_contested), count(lag)] AS known,
    [count(*) FILTER (NOT is_contested AND NOT may_be_twice) - count(lag) FILTER (NOT is_contested),
        count(*) - count(*) FILTER (must_be_known)] AS unknown
FROM own_lags;

-- name: commits
-- "6 commits, every 6 s, answered in a median of 8.8 ms": those that the coordinator accepted. "Every" is the usual
-- pause, and must be near the mean one.
WITH own AS (
    SELECT latency_ms, sent - lag(sent) OVER (PARTITION BY group_id ORDER BY request) AS pause
    FROM calls WHERE client = $client AND api = 'OffsetCommit' AND response IS NOT NULL AND error IS NULL
)
SELECT count(*) AS count, if(abs(avg(pause) / median(pause) - 1) < 0.3, percentile(pause, 0.5), NULL) AS every,
    percentile(latency_ms / 1000, 0.5) AS median FROM own;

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
        AND (is_request OR api <> 'Produce')
    UNION SELECT partition FROM read_partitions WHERE topic = $topic AND matches(cluster, $cluster)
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
    SELECT partition, count("offset") - count(DISTINCT "offset")
            - count(*) FILTER (position IN (SELECT position FROM dropped)) AS reused,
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
    (SELECT count(*) FROM attempts ANTI JOIN dropped USING (position)
        WHERE topic = $topic AND matches(cluster, $cluster) AND is_last)) AS records
FROM spans;

-- name: row_fetched
-- "Fetched", in offsets: the distinct offsets from each fetch offset to the end of its response. If responses
-- are missing, the consumer has also got the offsets in between.
WITH spans AS (
    SELECT coalesce(fetch_offset, first_offset) AS start, next_offset AS stop, max(stop) OVER (
        PARTITION BY partition ORDER BY start, stop ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS covered
    FROM fetches
    WHERE client IN $clients AND topic = $topic AND partition IN $partitions AND matches(cluster, $cluster)
        AND next_offset IS NOT NULL
)
SELECT coalesce(sum(greatest(stop - greatest(start, covered), 0)), 0) AS captured,
    [captured, captured + if((FROM has_gaps), coalesce(sum(greatest(start - covered, 0)), 0), 0)] AS offsets
FROM spans;

-- name: row_committed
-- "Committed", in offsets: how far the commits moved, from the offset that was looked up or first fetched. If the
-- request is missing, a consumer may have asked for a later offset than that at which its first batch begins.
-- After a reset, the commits have passed at most all offsets between the lowest and the highest.
WITH moves AS (
    SELECT partition, min(request) AS first_request, arg_min("offset", request) AS first,
        arg_max("offset", request) AS last, min("offset") AS lowest, max("offset") AS highest
    FROM commits WHERE group_id = $group AND topic = $topic AND partition IN $partitions AND matches(cluster, $cluster)
    GROUP BY ALL
), starts AS (
    SELECT partition, arg_min_null(fetch_offset, message) AS asked,
        arg_min(coalesce(fetch_offset, first_offset), message) AS got
    FROM fetches WHERE client IN $clients AND topic = $topic AND coalesce(fetch_offset, first_offset) IS NOT NULL
    GROUP BY ALL
), steps AS (
    SELECT *, (SELECT arg_min("offset", response) FROM lookups
        WHERE (group_id, topic, partition) = ($group, $topic, moves.partition) AND response < first_request
            AND "offset" >= 0) AS looked_up
    FROM moves LEFT JOIN starts USING (partition)
)
SELECT [coalesce(sum(last - coalesce(looked_up, least(first, asked))), 0),
    coalesce(sum(highest - least(lowest, coalesce(looked_up, got))), 0)] AS offsets
FROM steps;

-- name: row_lag
-- "Lag" and "Fetch lag", in offsets, from the last captured commit or position. Whether that is exact, the broker judges.
SELECT [sum(lag), sum(most)] AS offsets
FROM lags($figure, $group, $clients) WHERE topic = $topic AND partition IN $partitions AND matches(cluster, $cluster);

-- name: group_offset
-- JSON `readers[].committed`: the last committed offset
SELECT max("offset") AS committed FROM group_offsets
WHERE (group_id, topic, partition) = ($group, $topic, $partition) AND matches(cluster, $cluster);

-- name: group
-- "generation 5, 2 rebalances captured"
WITH accepted AS (
    SELECT coalesce(number(answer, 'generationId'), number(answer, 'memberEpoch'), number(question, 'generationId'),
        number(question, 'generationIdOrMemberEpoch')) AS generation
    FROM group_calls WHERE group_id = $group AND response IS NOT NULL AND error IS NULL
)
SELECT (SELECT max(generation) FROM accepted) AS generation, [count(*) FILTER (NOT may_be_older), count(*)] AS rebalances
FROM rebalances WHERE group_id = $group;

-- name: member
-- "members notifier-a at 10.86.0.102", "member of group ...", "refused notifier-b at 10.86.0.104": whether the
-- coordinator has accepted a request of the client, or has given it a generation before
SELECT least(count(*), 1) AS is_member
FROM group_calls WHERE client = $client AND group_id = $group
    AND (response IS NOT NULL AND error IS NULL OR number(question, 'generationId') > 0);

-- name: encrypted
-- "127.0.0.1:9392: 5 connections, sent 20.1 KiB, received 10.3 KiB", "5 TLS connections not decrypted"
WITH directions AS (
    SELECT stream, is_from_client <> $is_broker AS is_own, max(sequence + length) - min(sequence) AS bytes
    FROM encrypted_segments WHERE length > 0 AND coalesce($address IN (broker, client_host), true) GROUP BY ALL
)
SELECT count(DISTINCT stream) AS connections, coalesce(sum(bytes) FILTER (is_own), 0) AS sent,
    coalesce(sum(bytes) FILTER (NOT is_own), 0) AS received,
    (SELECT count(*) FROM (
        SELECT stream FROM segments GROUP BY ALL HAVING bool_or(protocol = 'TLS') AND NOT bool_or(has_message)
    )) AS with_handshakes
FROM directions;

-- name: other_ports
-- "whether 3 TLS connections to other ports are Kafka": those to ports without any message, except that of HTTPS. They
-- count even if they end in the handshake.
SELECT count(DISTINCT stream) AS connections
FROM (SELECT stream, broker FROM encrypted_segments UNION SELECT stream, destination FROM segments WHERE is_hello)
WHERE split_part(broker, ':', -1)::INT NOT IN (SELECT broker_port FROM calls UNION SELECT 443);

-- name: absent_members
-- "Not in this capture: 6 other members of groups": the leader of the last rebalance got more members than were seen
-- joining
SELECT sum(absent) AS members
FROM (SELECT arg_max(absent, message) AS absent FROM rebalances GROUP BY cluster, group_id);

-- name: failed_lookups
-- "got NXDOMAIN for kafka 8 times in 16 s (packet 36)". The questions for an IPv4 and an IPv6 address are one lookup.
SELECT greatest(count(*) FILTER (' AAAA ' IN contents), count(*) FILTER (' AAAA ' NOT IN contents)) AS times,
    max(seconds(time)) - min(seconds(time)) AS period
FROM packets
WHERE protocol = 'DNS' AND packet >= $packet AND contains(contents, $code) AND contains(contents, '"' || $name || '"')
    AND host_of(destination) = $host;

-- name: recreation
-- "orders exists again, 1.5 s after it was deleted (#52)": until the cited message
SELECT seconds(time) - (SELECT max(answered) FROM calls WHERE api = 'DeleteTopics' AND response < $message) AS period
FROM messages WHERE message = $message;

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
-- "(#7), got COORDINATOR_NOT_AVAILABLE for group "a" 3 times in 2 s": responses to the client of the cited message
-- "in 2 separate episodes of up to 1.5 s, …, last at #9": only bounds, since the words don't say which partitions failed.
SELECT count(*) AS times, max(answered) - min(answered) AS period, [2, count(*)] AS episodes,
    [success - max(answered), success - min(answered)] AS longest
FROM calls, (SELECT max(answered) AS success FROM calls WHERE response = $success)
WHERE client = (SELECT client FROM calls WHERE response = $message) AND response >= $message
    AND contains(answer::VARCHAR, '"' || $error || '"') 
    AND contains(concat(question, answer), coalesce('"' || $name || '"', ''))
GROUP BY success;

-- name: rewinds
-- "(#222), refetched records of reservations[0] 4 times in 32.9 s", "got the same records of ... as another
-- client": responses that begin below what had been delivered, unless they go on from the previous one. A consumer
-- that only asks again for a marker repeats nothing.
WITH steps AS (
    SELECT *, coalesce(fetch_offset, first_offset) AS start,
        lag(next_offset) OVER (PARTITION BY connection ORDER BY message) AS reached,
        max(next_offset) OVER (ORDER BY message ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS delivered
    FROM fetches WHERE (topic, partition) = ($topic, $partition) AND next_offset IS NOT NULL AND NOT is_follower
), markers AS (SELECT "offset" FROM deliveries WHERE (topic, partition) = ($topic, $partition) AND NOT is_record)
SELECT count(*) AS times, max(answered) - min(answered) AS period FROM steps
WHERE client = (SELECT client FROM calls WHERE $message IN (request, response)) AND message >= $message
    AND start < coalesce(reached, delivered)
    AND coalesce(reached, delivered) - start
        > (SELECT count(DISTINCT "offset") FROM markers WHERE "offset" >= start
            AND "offset" < coalesce(reached, delivered));

-- name: idle
-- "was disconnected by 127.0.0.1:9092 after 4.2 s idle (packet 30)"
SELECT any_value(cited.second) - max(segments.second) AS period
FROM segments JOIN segments AS cited USING (stream) WHERE cited.packet = $packet AND segments.length > 0
    AND segments.packet < cited.packet;

-- name: copied
-- "sent AlterClientQuotas: client-id slow: producer_byte_rate 3000 (#9)": a value that the cited exchange has
SELECT $printed AS value FROM calls WHERE $message IN (request, response)
    AND $printed IN regexp_extract_all(concat(question, answer), '-?\d+(\.\d+)?')::DOUBLE[];

-- name: created_topic
-- "sent CreateTopics: orders (3 partitions, 1 replica) (#19)"
SELECT number(entry, 'numPartitions') AS partitions, number(entry, 'replicationFactor') AS replicas
FROM (SELECT each(question, '$.topics[*]') AS entry FROM calls WHERE $message IN (request, response))
WHERE text(entry, 'name') = $topic;

-- name: unhealthy_partitions
-- "6 under-replicated when last seen at 8.1 s": fewer replicas in sync than assigned; "1 offline": without a leader.
-- While the capture follows the metadata log, it would see any change.
WITH latest AS (
    SELECT coalesce(arg_max(leader, (message, "offset")) = -1, false) AS is_offline, max(seen) AS seen,
        arg_max(in_sync, (message, "offset")) < arg_max(replicas, (message, "offset")) AS lacks_replicas,
        if($state = 'offline', is_offline, lacks_replicas AND NOT is_offline) AS has_state
    FROM partition_states GROUP BY cluster, topic, partition
)
SELECT count(*) AS partitions,
    [max(seen), greatest(max(seen), (SELECT max(answered) FROM parts WHERE topic = '__cluster_metadata'))] AS seen
FROM latest WHERE has_state;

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

-- name: truncations
-- "replica 1 was told to truncate its log 2 times in 27.4 s, once from offset 487 to 485": the largest range
WITH steps AS (
    SELECT answer.answered, number(asked.part, 'fetchOffset') AS before,
        number(answer.part, '$.divergingEpoch.endOffset') AS after
    FROM parts AS asked JOIN parts AS answer USING (request, client, topic, partition)
    WHERE asked.is_request AND NOT answer.is_request AND (topic, partition) = ($topic, $partition) AND after >= 0
        AND client = (SELECT client FROM calls WHERE response = $message)
)
SELECT count(*) AS times, max(answered) - min(answered) AS period,
    first(before ORDER BY after - before, answered) AS before, first(after ORDER BY after - before, answered) AS after
FROM steps;

-- name: truncation
-- "(#4186), otel-in[5]: replica 1 was told to truncate its log from offset 83 to 81"
SELECT max(number(part, 'fetchOffset')) AS before, max(number(part, '$.divergingEpoch.endOffset')) AS after
FROM parts WHERE $message IN (request, response) AND (topic, partition) = ($topic, $partition);
