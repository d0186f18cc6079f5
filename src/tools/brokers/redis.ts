/** Redis, which flushes each change to disk before it replies. The target appends to a list. */
import { existsSync } from "node:fs";
import { RedisClient } from "bun";
import { freePort } from "../free-port.ts";
import { BROKER_PASSWORD, type Broker, type BrokerKind, type Certificate, type EventRecord } from "./broker.ts";
import { fromDebian, ServerProcess } from "./server-process.ts";

const PROGRAM = "/usr/bin/redis-server";
const LIST = "events";

export interface RedisBroker extends Broker {
  ask(command: string, ...args: string[]): Promise<unknown>;
}

export async function startRedis(directory: string, certificate?: Certificate): Promise<RedisBroker> {
  const port = await freePort([1]);
  const tls = certificate && { port: port + 1, "cert-file": certificate.certFile, "key-file": certificate.keyFile };
  const flags = {
    ...{ bind: "127.0.0.1", port, requirepass: BROKER_PASSWORD, appendonly: "yes", appendfsync: "always" },
    ...Object.fromEntries(Object.entries(tls ?? {}).map(([name, value]) => [`tls-${name}`, value])),
    "tls-auth-clients": "no",
  };
  const client = new RedisClient(`redis://:${encodeURIComponent(BROKER_PASSWORD)}@127.0.0.1:${port}`, { autoReconnect: false });
  const server = new ServerProcess({
    command: [PROGRAM, ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)])],
    directory,
    connect: () => client.connect().then(() => client.send("DBSIZE", [])),
  });
  await server.start();
  let taken = 0;
  const address = `127.0.0.1:${tls?.port ?? port}`;
  return {
    settings: { ADDRESS: address, PASSWORD: BROKER_PASSWORD, KEY: LIST, FORMAT: "access", ...(tls && { TLS: "on" }) },
    ask: (command, ...args) => client.send(command, args),
    async take() {
      const messages = await client.lrange(LIST, taken, -1);
      taken += messages.length;
      return messages;
    },
    stop: () => server.stop(),
    resume: () => server.start(),
    [Symbol.asyncDispose]: () => server.stop(),
  };
}

export const REDIS: BrokerKind = {
  title: "Redis",
  arnKind: "redis",
  variableKind: "REDIS",
  ...fromDebian("redis-server", () => existsSync(PROGRAM)),
  start: startRedis,
  recordOf(message): EventRecord {
    const [{ Event, EventTime }] = JSON.parse(message);
    if (Event.length !== 1 || EventTime !== Event[0].eventTime) throw new Error(`not MinIO's format: ${message}`);
    return Event[0];
  },
};
