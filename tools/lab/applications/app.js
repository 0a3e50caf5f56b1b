// app.js PLAN: like app.py, with KafkaJS.
const fs = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka, CompressionTypes, Partitioners, logLevel } = require("kafkajs");

/**
 * @typedef {{client: string, topics: string[], rate: number, codec: string, acks: number, size: number,
 *   spread: number}} Producer
 * @typedef {{client: string, group: string, topics: string[], wait: number, max_bytes: number, pause: number}} Consumer
 */

const BROKERS = String(process.env.LAB_SERVERS).split(",");
const CA = process.env.LAB_CA;
const METADATA_AGE_MS = 600_000;
const PARTITIONS = 10;
const MAX_VALUE = 200_000;

/** @type {{producers: Producer[], consumers: Consumer[]}} */
const application = JSON.parse(process.argv[2]);
const words = fs.readFileSync("words.txt", "latin1");

application.consumers.forEach(consume);
process.stdin.once("data", () => application.producers.forEach(produce)).on("end", () => process.exit());

/** @param {Producer} role */
async function produce(role) {
  const client = kafka(role.client).producer({
    metadataMaxAge: METADATA_AGE_MS,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  const compression = role.codec === "gzip" ? CompressionTypes.GZIP : CompressionTypes.None;
  const options = { acks: role.acks, compression };
  await client.connect();
  for (const topic of role.topics) {
    const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, value: "{}" }));
    await client.send({ topic, messages, ...options });
  }
  console.log("ready");
  for (;;) {
    const topic = role.topics[below(role.topics.length)];
    const key = `${role.client}-${below(500)}`;
    const sent = Date.now();
    const value = () => JSON.stringify({ at: sent, note: note(role) });
    const messages = Array.from({ length: 1 + below(10) }, () => ({ key, value: value() }));
    try {
      const [{ partition }] = await client.send({ topic, messages, ...options });
      process.stdout.write(`acked ${sent} ${Date.now()} ${topic} ${partition}\n`.repeat(messages.length));
    } catch (error) {
      // The application outlives a broker that is killed.
      console.error(error);
    }
    await sleep((Math.random() * 2000) / role.rate);
  }
}

/** @param {Consumer} role */
async function consume(role) {
  const client = kafka(role.client).consumer({
    groupId: role.group,
    metadataMaxAge: METADATA_AGE_MS,
    sessionTimeout: 45_000,
    maxWaitTimeInMs: role.wait,
    maxBytesPerPartition: role.max_bytes,
  });
  await client.connect();
  await client.subscribe({ topics: role.topics, fromBeginning: true });
  await client.run({
    eachMessage: async () => {
      if (role.pause) await sleep(role.pause * 1000);
    },
  });
}

/** @param {string} clientId */
function kafka(clientId) {
  return new Kafka({
    clientId,
    brokers: BROKERS,
    ssl: CA ? { ca: fs.readFileSync(CA) } : false,
    connectionTimeout: 10_000,
    retry: { retries: 20 },
    logLevel: logLevel.WARN,
    logCreator: () => (entry) => console.error(JSON.stringify(entry.log)),
  });
}

/**
 * Returns a piece of the text, with a log-normal length.
 * @param {Producer} role
 */
function note(role) {
  const gauss = Math.sqrt(-2 * Math.log(1 - Math.random())) * Math.cos(2 * Math.PI * Math.random());
  const at = below(words.length - MAX_VALUE);
  return words.slice(at, at + Math.min(MAX_VALUE, role.size * Math.exp(gauss * role.spread)));
}

/** @param {number} limit */
function below(limit) {
  return Math.floor(Math.random() * limit);
}
