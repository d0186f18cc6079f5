/** RabbitMQ, with a durable queue that is bound to the target's exchange. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ChannelModel, connect } from "amqplib";
import { endWithThisProcess } from "../children.ts";
import { freePort } from "../free-port.ts";
import { BROKER_PASSWORD, type Broker, type BrokerKind, type Certificate, recordInBody } from "./broker.ts";
import { fromDebian, ServerProcess } from "./server-process.ts";

/** The script in /usr/sbin would switch to the user and the directories of the system's own server. */
const PROGRAM = "/usr/lib/rabbitmq/bin/rabbitmq-server";
const EXCHANGE = "store";
const QUEUE = "events";
const ROUTING_KEY = "store.events";

export interface AmqpBroker extends Broker {
  /** The consumer's connection. Each start of the server replaces it. */
  connection(): ChannelModel;
  /** The port in `settings`. */
  readonly port: number;
}

/** A client may also sign in by the mechanism EXTERNAL, with a certificate for `store` that `certificate` has signed. */
export async function startRabbit(directory: string, certificate?: Certificate): Promise<AmqpBroker> {
  const port = await freePort([1, 2, 3]);
  const lines = [`listeners.tcp.1 = 127.0.0.1:${port}`, "default_user = store", `default_pass = ${BROKER_PASSWORD}`];
  const tls = certificate && [
    `listeners.ssl.1 = 127.0.0.1:${port + 1}\nssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = false`,
    `ssl_options.certfile = ${certificate.certFile}\nssl_options.keyfile = ${certificate.keyFile}`,
    `ssl_options.cacertfile = ${certificate.certFile}\nssl_cert_login_from = common_name`,
    "auth_mechanisms.1 = PLAIN\nauth_mechanisms.2 = AMQPLAIN\nauth_mechanisms.3 = EXTERNAL",
  ];
  writeFileSync(join(directory, "rabbitmq.conf"), `${[...lines, ...(tls ?? [])].join("\n")}\n`);
  writeFileSync(join(directory, "plugins"), "[rabbitmq_auth_mechanism_ssl].\n");
  // Erlang needs this name server. If it found none, it would start a daemon that nobody ends.
  const names = Bun.spawn(["epmd", "-address", "127.0.0.1", "-port", String(port + 2)], { stdout: "ignore", stderr: "ignore" });
  endWithThisProcess(names);
  const login = `store:${encodeURIComponent(BROKER_PASSWORD)}@127.0.0.1`;
  const messages: string[] = [];
  let connection: ChannelModel | undefined;
  let closeConsumer = (): Promise<void> => Promise.resolve();
  const server = new ServerProcess({
    command: [PROGRAM],
    directory,
    variables: {
      ERL_EPMD_PORT: String(port + 2),
      RABBITMQ_DIST_PORT: String(port + 3),
      RABBITMQ_NODENAME: "rabbit@localhost",
      RABBITMQ_CONF_ENV_FILE: join(directory, "none"),
      RABBITMQ_CONFIG_FILE: join(directory, "rabbitmq.conf"),
      RABBITMQ_ENABLED_PLUGINS_FILE: join(directory, "plugins"),
      RABBITMQ_MNESIA_BASE: join(directory, "data"),
      RABBITMQ_LOG_BASE: directory,
      // This makes the script replace itself with the server, so that signals reach it.
      RABBITMQ_ALLOW_INPUT: "true",
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS:
        "-noinput +sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}",
    },
    async connect() {
      connection = (await connect(`amqp://${login}:${port}`, { noDelay: true })).on("error", () => {});
      const channel = await connection.createChannel();
      await channel.assertExchange(EXCHANGE, "topic", { durable: true });
      await channel.assertQueue(QUEUE, { durable: true });
      await channel.bindQueue(QUEUE, EXCHANGE, ROUTING_KEY);
      const { consumerTag } = await channel.consume(QUEUE, (message) => messages.push(String(message?.content)), { noAck: true });
      // Messages that are on their way to the consumer arrive before the answer to its cancellation.
      closeConsumer = () => channel.cancel(consumerTag).then(() => connection?.close());
    },
  });
  await server.start().catch((error: unknown) => {
    names.kill();
    throw error;
  });
  const stop = async (): Promise<void> => {
    await closeConsumer();
    closeConsumer = () => Promise.resolve();
    await server.stop();
  };
  const url = tls ? `amqps://${login}:${port + 1}` : `amqp://${login}:${port}`;
  const strongest = { DURABLE: "on", MANDATORY: "on", DELIVERY_MODE: "2", PUBLISHING_CONFIRMS: "on" };
  return {
    settings: { URL: url, EXCHANGE, EXCHANGE_TYPE: "topic", ROUTING_KEY, ...strongest },
    port: tls ? port + 1 : port,
    connection: () => connection as ChannelModel,
    take: () => Promise.resolve(messages.splice(0)),
    stop,
    resume: () => server.start(),
    async [Symbol.asyncDispose]() {
      await stop();
      names.kill();
    },
  };
}

export const AMQP: BrokerKind = {
  title: "RabbitMQ",
  arnKind: "amqp",
  variableKind: "AMQP",
  ...fromDebian("rabbitmq-server", () => existsSync(PROGRAM)),
  start: startRabbit,
  recordOf: recordInBody,
};
