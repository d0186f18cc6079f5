/** Publishes events to an exchange of an AMQP 0-9-1 broker, such as RabbitMQ, and waits for its publisher confirms. */

import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { unescape as decode } from "node:querystring";
import type { ConfirmChannel } from "amqplib";
import type { Sender, SenderContext, SettingReader, TargetKind } from "./sender.ts";

/** The protocol's limit for the name of an exchange, and for a routing key. */
const NAME_BYTES_MAX = 255;

interface AmqpServer {
  readonly protocol: string;
  readonly hostname: string;
  readonly port: number;
  readonly username: string;
  readonly password: string;
  /** Still percent-encoded, as the library wants it. */
  readonly vhost: string;
  readonly heartbeat?: number;
}

export interface AmqpSettings {
  readonly server: AmqpServer;
  readonly mechanism: "plain" | "amqplain" | "external";
  readonly tls: { readonly caFile?: string; readonly certFile?: string; readonly keyFile?: string; readonly servername?: string };
  /** Without a type, the exchange is not declared. */
  readonly exchange: { readonly name: string; readonly type: string; readonly durable: boolean; readonly autoDelete: boolean };
  readonly routingKey: string;
  readonly mandatory: boolean;
  readonly persistent: boolean;
}

export const AMQP: TargetKind<AmqpSettings> = {
  name: "amqp",
  minioName: "AMQP",
  schemes: ["amqp", "amqps"],
  ignored: ["PUBLISHING_CONFIRMS", "NO_WAIT", "ARGUMENTS"],
  refused: {
    IMMEDIATE: "RabbitMQ closes the connection of a client that asks for it",
    INTERNAL: "no client may publish to an internal exchange",
  },
  secrets: ["URL"],
  inFlightMax: 256,

  fromUrl(url, secret) {
    const login = url.username === "" && secret === "" ? "" : `${url.username}:${encodeURIComponent(secret)}@`;
    return { URL: `${url.protocol}//${login}${url.host}${url.pathname}`, DURABLE: "on", MANDATORY: "on" };
  },

  settingsOf(reader) {
    const nameIn = (setting: string): string => {
      if (Buffer.byteLength(reader.text(setting)) > NAME_BYTES_MAX) reader.refuse(setting, "must have at most 255 bytes");
      return reader.text(setting);
    };
    const [name, routingKey, type] = [nameIn("EXCHANGE"), nameIn("ROUTING_KEY"), nameIn("EXCHANGE_TYPE")];
    if (name === "" && routingKey === "") reader.refuse("EXCHANGE", "must be set, unless the routing key names a queue");
    return {
      ...connectionOf(reader),
      exchange: { name, type, durable: reader.isOn("DURABLE"), autoDelete: reader.isOn("AUTO_DELETED") },
      routingKey,
      mandatory: reader.isOn("MANDATORY"),
      // With MinIO's default, 0, a restart of the broker would empty even a durable queue.
      persistent: reader.oneOf("DELIVERY_MODE", ["0", "1", "2"]) !== "1",
    };
  },

  describe({ server: { hostname, port }, exchange, routingKey }) {
    const place = exchange.name === "" ? `queue ${routingKey}` : `exchange ${exchange.name}`;
    return `the AMQP ${place} at ${hostname.includes(":") ? `[${hostname}]` : hostname}:${port}`;
  },

  async open(settings, context) {
    const closing = new AbortController();
    try {
      const channel = await openChannel(settings, { ...context, signal: AbortSignal.any([closing.signal, context.signal]) });
      return { send: publisherFor(channel, settings), close: () => closing.abort() };
    } catch (error) {
      closing.abort();
      throw error;
    }
  },
};

/** The parameters of RabbitMQ's URLs are settings, too, because that is how they arrive from our own URLs. */
function connectionOf(reader: SettingReader): Pick<AmqpSettings, "server" | "mechanism" | "tls"> {
  const parsed = URL.parse(reader.required("URL"));
  const isValid = parsed !== null && /^amqps?:$/.test(parsed.protocol) && parsed.hostname !== "" && !parsed.hash;
  if (!isValid) reader.refuse("URL", "must look like amqp://USER:PASSWORD@HOST:PORT/VHOST, with special characters encoded");
  const url = isValid ? parsed : new URL("amqp://invalid");
  const parameter = (setting: string): string => reader.text(setting) || (url.searchParams.get(setting.toLowerCase()) ?? "");
  const refuse = (setting: string, why: string): void =>
    reader.text(setting) ? reader.refuse(setting, why) : reader.refuse("URL", `has a ${setting.toLowerCase()} that ${why}`);
  const [caFile, certFile, keyFile] = ["CACERTFILE", "CERTFILE", "KEYFILE"].map((setting) => {
    if (parameter(setting) === "") return undefined;
    if (!existsSync(parameter(setting))) refuse(setting, "names no file");
    if (isValid && url.protocol !== "amqps:") refuse(setting, "needs the scheme amqps, because amqp is not encrypted");
    return resolve(parameter(setting));
  });
  if ((certFile === undefined) !== (keyFile === undefined))
    refuse(certFile ? "CERTFILE" : "KEYFILE", `needs a ${certFile ? "keyfile" : "certfile"}, too`);
  const wanted = parameter("AUTH_MECHANISM").toLowerCase() || "plain";
  const mechanism = (["plain", "amqplain", "external"] as const).find((known) => known === wanted);
  if (mechanism === undefined) refuse("AUTH_MECHANISM", "must be one of plain, amqplain, external");
  const heartbeat = parameter("HEARTBEAT");
  if (!/^\d{0,4}$/.test(heartbeat)) refuse("HEARTBEAT", "must be a number of seconds below 10,000");
  return {
    server: {
      protocol: url.protocol.slice(0, -1),
      hostname: url.hostname.replace(/^\[|\]$/g, ""),
      port: Number(url.port) || (url.protocol === "amqps:" ? 5671 : 5672),
      username: decode(url.username) || "guest",
      password: decode(url.password) || "guest",
      vhost: url.pathname.slice(1),
      heartbeat: heartbeat === "" ? undefined : Number(heartbeat),
    },
    mechanism: mechanism ?? "plain",
    tls: { caFile, certFile, keyFile, servername: parameter("SERVER_NAME_INDICATION") || undefined },
  };
}

/** Aborting `signal` destroys the socket. */
async function openChannel(settings: AmqpSettings, { signal, lost }: SenderContext): Promise<ConfirmChannel> {
  const { server, mechanism, tls, exchange } = settings;
  const { connect, credentials } = await import("amqplib");
  const [ca, cert, key] = await Promise.all([tls.caFile, tls.certFile, tls.keyFile].map(async (file) => file && readFile(file)));
  const login = mechanism === "external" ? credentials.external() : credentials[mechanism](server.username, server.password);
  const options = { signal, noDelay: true, credentials: login, clientProperties: { connection_name: "qdfs" } };
  const connection = await connect(server, { ...options, ca, cert, key, servername: tls.servername });
  connection.on("error", lost).on("close", (error) => lost(error ?? new Error("the connection was closed")));
  const channel = await connection.createConfirmChannel();
  channel.on("error", lost);
  // Clients may neither declare nor check the default exchange, which has no name.
  if (exchange.name === "") return channel;
  await (exchange.type ? channel.assertExchange(exchange.name, exchange.type, exchange) : channel.checkExchange(exchange.name));
  return channel;
}

function publisherFor(channel: ConfirmChannel, { exchange, routingKey, mandatory, persistent }: AmqpSettings): Sender["send"] {
  // The broker also confirms a mandatory message that no queue takes, but it returns that message first.
  const returned = new Set<string>();
  channel.on("return", ({ content }) => returned.add(content.toString()));
  let closedBecause: Error | undefined;
  channel.on("error", (error) => {
    closedBecause = error;
  });
  return ({ bucket, eventName, body }) =>
    new Promise((accept, reject) => {
      const headers = { "minio-bucket": bucket, "minio-event": eventName };
      const options = { contentType: "application/json", headers, mandatory, persistent };
      channel.publish(exchange.name, routingKey, Buffer.from(body), options, (error) => {
        const isReturned = returned.size > 0 && returned.delete(body);
        if (error) reject(closedBecause ?? new Error(`the broker has not confirmed a message (${error.message})`));
        else if (!isReturned) accept(undefined);
        // All messages have the same routing key, so only an exchange that routes by headers can tell them apart.
        else if (exchange.type === "headers") accept({ reason: "no queue is bound for the message's headers" });
        else reject(new Error("the broker has returned a message, because no queue is bound for it"));
      });
    });
}
