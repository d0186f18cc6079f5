/** NATS with JetStream, and a stream on disk that keeps the target's subject. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { freePort } from "../free-port.ts";
import { BROKER_PASSWORD, type Broker, type BrokerKind, type Certificate, recordInBody } from "./broker.ts";
import { fromDebian, ServerProcess } from "./server-process.ts";

export const NATS_PROGRAM = "/usr/sbin/nats-server";
const STREAM = "EVENTS";
const SUBJECT = "store.events";

export interface NatsBroker extends Broker {
  /** The consumer's connection. Each start of the server replaces it. */
  connection(): NatsConnection;
}

export async function startNats(directory: string, certificate?: Certificate): Promise<NatsBroker> {
  const address = `127.0.0.1:${await freePort()}`;
  const config = {
    listen: address,
    jetstream: { store_dir: directory },
    authorization: { user: "store", password: BROKER_PASSWORD },
    ...(certificate && { tls: { cert_file: certificate.certFile, key_file: certificate.keyFile } }),
  };
  writeFileSync(join(directory, "nats.conf"), JSON.stringify(config, undefined, 2));
  const tls = certificate && { caFile: certificate.certFile };
  const messages: string[] = [];
  let [lastSequence, connection]: [number, NatsConnection?] = [0];
  let stopConsuming = (): void => {};
  const server = new ServerProcess({
    command: [NATS_PROGRAM, "-c", "nats.conf"],
    directory,
    async connect() {
      connection = await connect({ servers: address, user: "store", pass: BROKER_PASSWORD, reconnect: false, tls });
      await (await jetstreamManager(connection)).streams.add({ name: STREAM, subjects: [SUBJECT] });
      const consumer = await jetstream(connection).consumers.get(STREAM, { opt_start_seq: lastSequence + 1 });
      const consuming = await consumer.consume({
        callback(message) {
          lastSequence = message.seq;
          messages.push(message.string());
        },
      });
      stopConsuming = () => consuming.stop();
    },
  });
  await server.start();
  const stop = async (): Promise<void> => {
    stopConsuming();
    await connection?.close();
    await server.stop();
  };
  const login = { USERNAME: "store", PASSWORD: BROKER_PASSWORD };
  return {
    settings: { ADDRESS: address, SUBJECT, JETSTREAM: "on", ...login, ...(tls && { TLS: "on" }) },
    connection: () => connection as NatsConnection,
    take: () => Promise.resolve(messages.splice(0)),
    stop,
    resume: () => server.start(),
    [Symbol.asyncDispose]: stop,
  };
}

export const NATS: BrokerKind = {
  title: "NATS JetStream",
  arnKind: "nats",
  variableKind: "NATS",
  ...fromDebian("nats-server", () => existsSync(NATS_PROGRAM)),
  start: startNats,
  recordOf: recordInBody,
};
