/** Apache Kafka as one process, which is both broker and controller. The target signs in with SCRAM. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Admin, Connection } from "@platformatic/kafka";
import { fetchV12 } from "@platformatic/kafka/apis";
import { freePort } from "../free-port.ts";
import { ROOT } from "../repository.ts";
import { run } from "../run-command.ts";
import { BROKER_PASSWORD, type Broker, type BrokerKind, type Certificate, recordInBody } from "./broker.ts";
import { fromDebian, ServerProcess } from "./server-process.ts";

const POM = join(import.meta.dir, "kafka-server.pom.xml");
/** The folder of the server's jars. Another version in the POM gives another folder. */
const JARS = process.env.KAFKA_LIBS ?? join(ROOT, "build", `kafka-${Bun.hash.crc32(readFileSync(POM)).toString(16)}`);
const JAVA = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", `${JARS}/*`];
const TOPIC = "events";
const FETCH_BYTES = 2 ** 24;
export const KAFKA_PARTITIONS = 7;

export interface KafkaRecord {
  readonly partition: number;
  readonly key: string;
  readonly value: string;
}

export interface KafkaBroker extends Broker {
  /** Only with a certificate: a listener without SASL, which requires that certificate from clients. */
  readonly mutualTlsAddress: string;
  createTopic(topic: string, configs?: Readonly<Record<string, string>>): Promise<void>;
  /** Like `take`, for any topic. */
  records(topic: string): Promise<readonly KafkaRecord[]>;
}

function configOf(directory: string, port: number, certificate?: Certificate): string {
  const protocols = {
    CONSUMER: "PLAINTEXT",
    CONTROLLER: "PLAINTEXT",
    TARGET: certificate ? "SASL_SSL" : "SASL_PLAINTEXT",
    ...(certificate && { MUTUAL: "SSL" }),
  };
  const login = (module: string, options = ""): string => `org.apache.kafka.common.security.${module} required ${options};`;
  const config = {
    "process.roles": "broker,controller",
    "node.id": 1,
    "controller.quorum.voters": `1@127.0.0.1:${port + 1}`,
    listeners: Object.keys(protocols).map((name, index) => `${name}://127.0.0.1:${port + index}`),
    "listener.security.protocol.map": Object.entries(protocols).map((pair) => pair.join(":")),
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "CONSUMER",
    "log.dirs": join(directory, "data"),
    "num.partitions": KAFKA_PARTITIONS,
    "log.cleaner.dedupe.buffer.size": 2 ** 21,
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "listener.name.target.plain.sasl.jaas.config": login("plain.PlainLoginModule", `user_store="${BROKER_PASSWORD}"`),
    "listener.name.target.scram-sha-256.sasl.jaas.config": login("scram.ScramLoginModule"),
    "listener.name.target.scram-sha-512.sasl.jaas.config": login("scram.ScramLoginModule"),
    ...(certificate && {
      "ssl.keystore.type": "PEM",
      "ssl.keystore.key": readFileSync(certificate.keyFile, "utf8").replaceAll("\n", " "),
      "ssl.keystore.certificate.chain": readFileSync(certificate.certFile, "utf8").replaceAll("\n", " "),
      "ssl.truststore.type": "PEM",
      "ssl.truststore.location": certificate.certFile,
      "listener.name.mutual.ssl.client.auth": "required",
    }),
  };
  return Object.entries(config)
    .map(([name, value]) => `${name}=${value}\n`)
    .join("");
}

export async function startKafka(directory: string, certificate?: Certificate): Promise<KafkaBroker> {
  const port = await freePort([1, 2, 3]);
  writeFileSync(join(directory, "kafka.properties"), configOf(directory, port, certificate));
  const users = [256, 512].flatMap((bits) => ["--add-scram", `SCRAM-SHA-${bits}=[name=store,password=${BROKER_PASSWORD}]`]);
  const format = ["kafka.tools.StorageTool", "format", "--config", "kafka.properties", "--cluster-id", "qdfs-test-cluster-0001"];
  run([...JAVA, ...format, ...users], directory);

  let connection: Connection;
  const offsets = new Map<string, bigint[]>();
  const fetch = async (topic: string, from: readonly bigint[]) => {
    const wanted = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, partitionMaxBytes: FETCH_BYTES };
    const partitions = from.map((fetchOffset, partition) => ({ ...wanted, partition, fetchOffset }));
    const answer = await fetchV12.api.async(connection, 0, 0, FETCH_BYTES, 0, 0, -1, [{ topicId: topic, partitions }], [], "");
    return answer.responses.flatMap((response) => response.partitions);
  };
  const beginning = (): bigint[] => Array(KAFKA_PARTITIONS).fill(0n);
  const records = async (topic: string): Promise<readonly KafkaRecord[]> => {
    const next = offsets.getOrInsertComputed(topic, beginning);
    const taken: KafkaRecord[] = [];
    for (let isBehind = true; isBehind;) {
      const parts = await fetch(topic, next);
      for (const { partitionIndex: partition, records: batches } of parts)
        for (const batch of batches ?? []) {
          for (const { key, value } of batch.records) taken.push({ partition, key: String(key), value: String(value) });
          next[partition] = batch.firstOffset + BigInt(batch.lastOffsetDelta + 1);
        }
      isBehind = parts.some(({ partitionIndex, highWatermark }) => (next[partitionIndex] ?? 0n) < highWatermark);
    }
    return taken;
  };
  const createTopic = async (topic: string, configs: Readonly<Record<string, string>> = {}): Promise<void> => {
    const admin = new Admin({ clientId: "admin", bootstrapBrokers: [`127.0.0.1:${port}`], retries: 0 });
    const listed = Object.entries(configs).map(([name, value]) => ({ name, value }));
    try {
      if ((await admin.listTopics()).includes(topic)) return;
      await admin.createTopics({ topics: [topic], partitions: KAFKA_PARTITIONS, replicas: 1, configs: listed });
    } finally {
      await admin.close();
    }
  };
  const server = new ServerProcess({
    command: [...JAVA, "kafka.Kafka", "kafka.properties"],
    directory,
    async connect() {
      await createTopic(TOPIC);
      await connection?.close();
      connection = new Connection("consumer").on("error", () => {});
      await connection.connect("127.0.0.1", port);
      // This fails until the broker leads every partition.
      await fetch(TOPIC, offsets.get(TOPIC) ?? beginning());
    },
  });
  await server.start();
  const stop = async (): Promise<void> => {
    await connection.close();
    await server.stop();
  };
  const login = { SASL: "on", SASL_MECHANISM: "sha512", SASL_USERNAME: "store", SASL_PASSWORD: BROKER_PASSWORD };
  return {
    settings: { BROKERS: `127.0.0.1:${port + 2}`, TOPIC, ...login, ...(certificate && { TLS: "on" }) },
    mutualTlsAddress: `127.0.0.1:${port + 3}`,
    createTopic,
    records,
    take: async () => (await records(TOPIC)).map(({ value }) => value),
    stop,
    resume: () => server.start(),
    [Symbol.asyncDispose]: stop,
  };
}

/** Debian's package of Maven brings Java with it. */
const MAVEN = fromDebian("maven", () => Bun.which("mvn") !== null);

export const KAFKA: BrokerKind = {
  title: "Kafka",
  arnKind: "kafka",
  variableKind: "KAFKA",
  isInstalled: () => existsSync(JARS) && Bun.which("java") !== null,
  async install() {
    if (KAFKA.isInstalled()) return;
    await MAVEN.install();
    // The folder gets its name only when it is complete.
    const partial = `${JARS}.${process.pid}`;
    mkdirSync(dirname(JARS), { recursive: true });
    run(["mvn", "--batch-mode", "--quiet", "--file", POM, "dependency:copy-dependencies", `-DoutputDirectory=${partial}`]);
    if (!existsSync(JARS)) renameSync(partial, JARS);
  },
  start: startKafka,
  recordOf: recordInBody,
};
