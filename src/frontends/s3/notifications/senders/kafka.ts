/** Sends events to a Kafka topic, with MinIO's keys and partitions, and waits for all in-sync replicas. */

import { readFile } from "node:fs/promises";
import { unescape as decode } from "node:querystring";
import type { ProduceResult, Producer } from "@platformatic/kafka";
import { messageOf } from "../../../../core/base/errors.ts";
import { batched } from "./batches.ts";
import type { Message, Refusal, SettingReader, TargetKind } from "./sender.ts";

const MECHANISMS = { plain: "PLAIN", sha256: "SCRAM-SHA-256", sha512: "SCRAM-SHA-512" } as const;
const ALL_IN_SYNC_REPLICAS = -1;
/** After this time, the next broker of the list is tried. */
const CONNECT_MS = 10_000;
/** A new topic, or a partition whose leader changes, is unavailable for a moment. That should not be reported as an outage. */
const BRIEF_RETRIES = { retries: 5, retryDelay: 200 } as const;
const TOO_LARGE: readonly unknown[] = ["MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE"];

export interface KafkaSettings {
  readonly brokers: readonly string[];
  readonly topic: string;
  readonly tls?: { readonly skipsVerify: boolean; readonly certFile?: string; readonly keyFile?: string };
  readonly sasl?: { readonly mechanism: keyof typeof MECHANISMS; readonly username: string; readonly password: string };
}

export const KAFKA: TargetKind<KafkaSettings> = {
  name: "kafka",
  minioName: "KAFKA",
  schemes: ["kafka", "kafkas"],
  ignored: [
    ...["VERSION", "TLS_CLIENT_AUTH", "BATCH_SIZE", "BATCH_COMMIT_TIMEOUT"],
    ...["PRODUCER_COMPRESSION_CODEC", "PRODUCER_COMPRESSION_LEVEL"],
  ],
  refused: {},
  secrets: ["SASL_PASSWORD"],
  inFlightMax: 256,

  fromUrl: (url, secret) => ({
    BROKERS: url.host,
    TOPIC: decode(url.pathname.slice(1)),
    TLS: url.protocol === "kafkas:" ? "on" : "off",
    SASL: url.username === "" && secret === "" ? "off" : "on",
    SASL_USERNAME: decode(url.username),
    SASL_PASSWORD: secret,
  }),

  settingsOf(reader) {
    const brokers = reader.required("BROKERS").split(",");
    if (!brokers.every(isAddress)) reader.refuse("BROKERS", "must be a list of HOST:PORT, separated by commas");
    const topic = reader.required("TOPIC");
    if (!/^(?!\.\.?$)[\w.-]{1,249}$/.test(topic)) reader.refuse("TOPIC", "must have 1 to 249 letters, digits, ., - and _");
    return { brokers: brokers.map((broker) => broker.trim()), topic, tls: tlsOf(reader), sasl: saslOf(reader) };
  },

  describe: ({ topic, brokers }) => `the Kafka topic ${topic} at ${brokers.join(", ")}`,

  async open({ brokers, topic, tls, sasl }, { timeoutMs }) {
    const { Producer } = await import("@platformatic/kafka");
    // The producer connects when it sends.
    const producer = new Producer({
      clientId: "qdfs",
      bootstrapBrokers: [...brokers],
      tls: tls && {
        rejectUnauthorized: !tls.skipsVerify,
        cert: tls.certFile && (await readFile(tls.certFile)),
        key: tls.keyFile && (await readFile(tls.keyFile)),
      },
      sasl: sasl && { ...sasl, mechanism: MECHANISMS[sasl.mechanism] },
      autocreateTopics: true,
      connectTimeout: CONNECT_MS,
      requestTimeout: timeoutMs,
      // The broker stops waiting for its replicas early enough to say so.
      timeout: Math.ceil(timeoutMs / 2),
      keepAlive: { initialDelay: 60_000 },
      ...BRIEF_RETRIES,
    });
    return {
      send: batched((messages) =>
        produce(producer, topic, messages).catch((error: unknown) => {
          throw new Error([...new Set(causesOf(error).map(messageOf))].join(" "));
        }),
      ),
      async close() {
        const sockets = [...producer.connections].map(([, { socket }]) => socket);
        // By itself, the library would first flush its sockets.
        const closed = producer.close();
        for (const socket of sockets) socket?.destroy();
        await closed;
      },
    };
  },
};

function isAddress(text: string): boolean {
  const match = /^(?:\[[\da-f:.]+\]|[\w.-]+)(?::(\d{1,5}))?$/i.exec(text.trim());
  const port = Number(match?.[1] ?? 9092);
  return match !== null && port >= 1 && port <= 65_535;
}

function tlsOf(reader: SettingReader): KafkaSettings["tls"] {
  const skipsVerify = reader.isOn("TLS_SKIP_VERIFY");
  const [certFile, keyFile] = [reader.path("CLIENT_TLS_CERT"), reader.path("CLIENT_TLS_KEY")];
  if (certFile !== undefined && keyFile === undefined) reader.refuse("CLIENT_TLS_KEY", "must be set for a client certificate");
  if (keyFile !== undefined && certFile === undefined) reader.refuse("CLIENT_TLS_CERT", "must be set for a client's key");
  if (certFile && keyFile && !reader.isOn("TLS")) reader.refuse("TLS", "must be on for a client certificate");
  return reader.isOn("TLS") ? { skipsVerify, certFile, keyFile } : undefined;
}

function saslOf(reader: SettingReader): KafkaSettings["sasl"] {
  const isOn = reader.isOn("SASL");
  const read = (setting: string): string => (isOn ? reader.required(setting) : reader.text(setting));
  const mechanism = reader.oneOf("SASL_MECHANISM", ["plain", "sha256", "sha512"]);
  const sasl = { mechanism, username: read("SASL_USERNAME"), password: read("SASL_PASSWORD") };
  return isOn ? sasl : undefined;
}

/**
 * MinIO's choice: the FNV-1a hash as a signed number, without its sign. Most clients use murmur2 instead, but then a consumer
 * could read an object's events from after a migration before those from MinIO.
 */
export function partitionOf(key: Uint8Array, partitions: number): number {
  let hash = 0x811c9dc5 | 0;
  for (const byte of key) hash = Math.imul(hash ^ byte, 0x01000193);
  return Math.abs(hash) % partitions;
}

async function produce(producer: Producer, topic: string, messages: readonly Message[]): Promise<(Refusal | undefined)[]> {
  const partitions = (await producer.metadata({ topics: [topic] })).topics.get(topic)?.partitionsCount;
  if (!partitions) throw new Error("the topic takes no messages");
  const records = messages.map((message) => {
    const key = Buffer.from(message.key);
    return { topic, key, value: Buffer.from(message.body), partition: partitionOf(key, partitions) };
  });
  const tooLarge = new Set<unknown>();
  const write = async (some: typeof records): Promise<void> => {
    try {
      await producer.send({ messages: some, acks: ALL_IN_SYNC_REPLICAS });
    } catch (error) {
      if (!causesOf(error).some((cause) => TOO_LARGE.includes((cause as { apiId?: string }).apiId))) throw error;
      if (some.length === 1) return void tooLarge.add(some[0]);
      // The limit applies to all messages for one partition together. Other partitions have taken theirs.
      const written = new Set((error as { produced?: ProduceResult }).produced?.offsets?.map(({ partition }) => partition));
      const rest = some.filter(({ partition }) => !written.has(partition));
      const half = Math.ceil(rest.length / 2);
      for (const part of [rest.slice(0, half), rest.slice(half)]) if (part.length > 0) await write(part);
    }
  };
  await write(records);
  return records.map((record) => (tooLarge.has(record) ? { reason: "the message is too large for the topic" } : undefined));
}

/** The library wraps the errors that say what went wrong in lists such as "Producing messages failed". */
function causesOf(error: unknown): readonly unknown[] {
  if (error instanceof AggregateError) return error.errors.flatMap(causesOf);
  return error instanceof Error && error.cause !== undefined ? [error, ...causesOf(error.cause)] : [error];
}
