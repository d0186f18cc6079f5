/**
 * Publishes each notification on an MQTT topic, with a QoS of at least 1. It prefers MQTT 5, because with 3.1.1 a broker also
 * acknowledges a message that it forbids and drops.
 */

import { connect as connectTcp, isIP } from "node:net";
import { unescape as percentDecoded } from "node:querystring";
import { connect as connectTls } from "node:tls";
import type { IClientOptions, IConnackPacket, MqttClient } from "mqtt";
import { forEachConcurrently } from "../../../../core/base/concurrency/parallel.ts";
import { batched } from "./batches.ts";
import { type Refusal, type SenderContext, type TargetKind, TOO_LARGE } from "./sender.ts";

export interface MqttSettings {
  /** It has no user and no password. */
  readonly url: string;
  readonly topic: string;
  readonly qos: 1 | 2;
  readonly username: string;
  readonly password: string;
}

interface Session {
  readonly client: MqttClient;
  readonly limits: NonNullable<IConnackPacket["properties"]>;
}

const PLAIN: readonly string[] = ["tcp:", "mqtt:"];
const SECURE: readonly string[] = ["ssl:", "tls:", "tcps:", "mqtts:"];
const WEB_SOCKET: readonly string[] = ["ws:", "wss:"];
const [PORT, TLS_PORT] = [1883, 8883];
const IN_FLIGHT_MAX = 256;
/** The reason codes for an unsupported version of the protocol, in MQTT 3.1.1 and in MQTT 5. */
const OTHER_VERSION: readonly unknown[] = [1, 132];
const PACKET_TOO_LARGE = 149;
/** What a packet needs at most besides its topic and its payload. */
const PACKET_OVERHEAD_BYTES = 10;

class ClosedByBroker extends Error {}

export const MQTT: TargetKind<MqttSettings> = {
  name: "mqtt",
  minioName: "MQTT",
  schemes: ["mqtt", "mqtts"],
  ignored: ["KEEP_ALIVE_INTERVAL", "RECONNECT_INTERVAL"],
  refused: {},
  secrets: ["PASSWORD"],
  inFlightMax: IN_FLIGHT_MAX,

  fromUrl: ({ protocol, host, pathname, username }, secret) => ({
    BROKER: `${protocol}//${host}`,
    TOPIC: percentDecoded(pathname.slice(1)),
    USERNAME: percentDecoded(username),
    PASSWORD: secret,
  }),

  settingsOf(reader) {
    const url = URL.parse(reader.required("BROKER"));
    if (!url?.hostname || ![...PLAIN, ...SECURE, ...WEB_SOCKET].includes(url.protocol))
      reader.refuse("BROKER", "must be a URL with the scheme tcp, ssl, tls, tcps, ws or wss");
    const topic = reader.required("TOPIC");
    if (/[#+\p{Cc}]/u.test(topic)) reader.refuse("TOPIC", "must have no wildcards and no control characters");
    const qos = reader.oneOf("QOS", ["1", "0", "2"]) === "2" ? 2 : 1;
    const [givenUser, givenPassword] = [reader.text("USERNAME"), reader.text("PASSWORD")];
    const username = percentDecoded(url?.username ?? "") || givenUser;
    const password = percentDecoded(url?.password ?? "") || givenPassword;
    if (username === "" && password !== "") reader.refuse("USERNAME", "must be set together with a password");
    return { url: `${url?.protocol}//${url?.host}${url?.pathname}${url?.search}`, topic, qos, username, password };
  },

  describe: ({ topic, url }) => `the MQTT topic ${topic} at ${new URL(url).host}`,

  async open(settings, context) {
    const { client, limits } = await signIn(settings, 5, context).catch((error: unknown) => {
      // Some brokers close the connection instead of saying that they lack MQTT 5.
      if (error instanceof ClosedByBroker || OTHER_VERSION.includes(codeOf(error))) return signIn(settings, 4, context);
      throw error;
    });
    client.on("error", context.lost).on("close", () => context.lost(new Error("the connection was closed")));
    const { topic, qos } = settings;
    const { maximumPacketSize = Number.POSITIVE_INFINITY, receiveMaximum = IN_FLIGHT_MAX, maximumQoS = qos } = limits;
    const publish = async (body: string): Promise<Refusal | undefined> => {
      if (maximumQoS < qos) throw new Error(`the broker does not support QoS ${qos}`);
      if (Buffer.byteLength(topic + body) + PACKET_OVERHEAD_BYTES > maximumPacketSize) return TOO_LARGE;
      try {
        await client.publishAsync(topic, body, { qos });
        return undefined;
      } catch (error) {
        if (codeOf(error) === PACKET_TOO_LARGE) return TOO_LARGE;
        throw error;
      }
    };
    const send = batched(async (messages) => {
      const outcomes: (Refusal | undefined)[] = [];
      // A broker may disconnect a client that exceeds its Receive Maximum, and the library does not obey that limit.
      await forEachConcurrently(messages.entries(), receiveMaximum, async ([index, { body }]) => {
        outcomes[index] = await publish(body);
      });
      return outcomes;
    });
    return { send, close: () => void client.end(true) };
  },
};

async function signIn(settings: MqttSettings, protocolVersion: 4 | 5, { signal, timeoutMs }: SenderContext): Promise<Session> {
  const mqtt = await import("mqtt");
  // Mosquitto refuses a message above its `message_size_limit` with a code that the standard does not allow in that packet.
  // The parser would end the connection, and that message would block the target for ever.
  (await import("mqtt-packet/constants.js")).default.MQTT5_PUBACK_PUBREC_CODES[PACKET_TOO_LARGE] = "Packet too large";
  signal.throwIfAborted();
  const { url, username, password } = settings;
  const options: IClientOptions = {
    protocolVersion,
    ...(username !== "" && { username }),
    // The variable DEBUG makes the library log the strings that it sends, but not the buffers.
    ...(password !== "" && { password: Buffer.from(password) }),
    log: () => {},
    // Every broker must accept 23 letters and digits.
    clientId: `qdfs${Bun.randomUUIDv7("hex").replaceAll("-", "").slice(-19)}`,
    reconnectPeriod: 0,
    connectTimeout: timeoutMs,
  };
  const client = WEB_SOCKET.includes(new URL(url).protocol)
    ? mqtt.connect(url, { ...options, forceNativeWebSocket: true })
    : new mqtt.MqttClient(() => socketTo(new URL(url)), options);
  const { promise, resolve, reject } = Promise.withResolvers<IConnackPacket>();
  const abort = (): void => reject(signal.reason);
  signal.addEventListener("abort", abort);
  client.once("connect", resolve).on("error", reject);
  client.once("close", () => reject(new ClosedByBroker("the connection was closed before the broker answered")));
  try {
    return { client, limits: (await promise).properties ?? {} };
  } catch (error) {
    client.end(true);
    throw error;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

/** The library's own sockets would delay small packets, and would take a proxy from the environment. */
function socketTo({ protocol, hostname, port }: URL): MqttClient["stream"] {
  const host = hostname.replace(/^\[|\]$/g, "");
  const socket = PLAIN.includes(protocol)
    ? connectTcp({ host, port: Number(port || PORT) })
    : connectTls({
        host,
        port: Number(port || TLS_PORT),
        rejectUnauthorized: true,
        ...(isIP(host) === 0 && { servername: host }),
      });
  return socket.setNoDelay(true);
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}
