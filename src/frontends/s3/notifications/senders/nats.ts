/** Publishes each notification on a NATS subject, and with JetStream waits until a stream has stored it. */

import { readFile } from "node:fs/promises";
import { unescape as percentDecoded } from "node:querystring";
import type { NatsConnection, NodeConnectionOptions } from "@nats-io/transport-node";
import { isAddress } from "../../../../core/base/units.ts";
import { batched } from "./batches.ts";
import { type Message, type Sender, type SenderContext, type SettingReader, type TargetKind, TOO_LARGE } from "./sender.ts";

export interface NatsSettings {
  readonly address: string;
  readonly subject: string;
  readonly usesJetStream: boolean;
  readonly login: Pick<NodeConnectionOptions, "user" | "pass" | "token">;
  readonly credentialsFile: string | undefined;
  readonly tls: NodeConnectionOptions["tls"];
}

const PORT = 4222;
/** The library waits this long even if the connection ends before the greeting, as behind a proxy whose server is down. */
const CONNECT_MS = 10_000;
/** Words between dots, none of which is a wildcard. */
const SUBJECT = /^(?![*>](?:\.|$))[^\s.]+(?:\.(?![*>](?:\.|$))[^\s.]+)*$/;
/** JetStream's error code for a message above the stream's `max_msg_size`. */
const EXCEEDS_STREAM_LIMIT = 10_054;
/** The server's `max_payload` includes the headers, which are empty but for their first and last line. */
const HEADER_BYTES = 12;

export const NATS: TargetKind<NatsSettings> = {
  name: "nats",
  minioName: "NATS",
  schemes: ["nats"],
  ignored: ["PING_INTERVAL", "STREAMING_ASYNC", "STREAMING_CLUSTER_ID", "STREAMING_MAX_PUB_ACKS_IN_FLIGHT"],
  refused: {
    STREAMING: "qdfs does not support NATS Streaming, but its successor JetStream",
    NKEY_SEED: "qdfs signs in to NATS with a password, a token, a certificate or a credentials file",
  },
  secrets: ["PASSWORD", "TOKEN"],
  inFlightMax: 256,

  fromUrl: ({ hostname, port, pathname, username }, secret) => ({
    ADDRESS: `${hostname}:${port || PORT}`,
    SUBJECT: percentDecoded(pathname.slice(1)),
    ...(username === "" ? { TOKEN: secret } : { USERNAME: percentDecoded(username), PASSWORD: secret }),
  }),

  settingsOf(reader) {
    const [address, subject] = [reader.required("ADDRESS"), reader.required("SUBJECT")];
    if (!isAddress(address)) reader.refuse("ADDRESS", "must be HOST:PORT");
    if (!SUBJECT.test(subject)) reader.refuse("SUBJECT", "must be words between dots, without spaces and wildcards");
    const [user, pass, token] = [reader.text("USERNAME"), reader.text("PASSWORD"), reader.text("TOKEN")];
    if (user === "" && pass !== "") reader.refuse("USERNAME", "must be set together with a password");
    return {
      address: address.trim(),
      subject,
      usesJetStream: reader.isOn("JETSTREAM"),
      login: { ...(user !== "" && { user, pass }), ...(token !== "" && { token }) },
      credentialsFile: reader.path("USER_CREDENTIALS"),
      tls: tlsOf(reader),
    };
  },

  describe: ({ subject, address }) => `the NATS subject ${subject} at ${address}`,

  async open(settings, context) {
    const { connect, credsAuthenticator } = await import("@nats-io/transport-node");
    const { address, login, credentialsFile, tls } = settings;
    const connection = await connect({
      servers: address,
      name: "qdfs",
      ...login,
      ...(credentialsFile !== undefined && { authenticator: credsAuthenticator(await readFile(credentialsFile)) }),
      tls,
      timeout: Math.min(context.timeoutMs, CONNECT_MS),
      reconnect: false,
      ignoreClusterUpdates: true,
      // The library's own lookup would pass over /etc/hosts and the search domains.
      resolve: false,
      noAsyncTraces: true,
    });
    const failure = new AbortController();
    void watch(connection, (error) => {
      failure.abort(error);
      context.lost(error);
    });
    const send = settings.usesJetStream
      ? await toStream(connection, settings.subject, context)
      : toSubscribers(connection, settings.subject, failure.signal);
    const fits = ({ body }: Message): boolean =>
      Buffer.byteLength(body) + HEADER_BYTES <= (connection.info?.max_payload ?? Number.POSITIVE_INFINITY);
    return {
      send: (message, signal) => (fits(message) ? send(message, signal) : Promise.resolve(TOO_LARGE)),
      // `close` would first write what is pending. A reconnect drops the socket, and ends there because reconnects are off.
      close: () => (connection.isClosed() ? undefined : connection.reconnect().finally(() => connection.close())),
    };
  },
};

/** As in MinIO, a certificate or an authority turns TLS on. The client also uses it whenever the server offers it. */
function tlsOf(reader: SettingReader): NatsSettings["tls"] {
  const [isOn, skipsVerify, handshakeFirst] = ["TLS", "TLS_SKIP_VERIFY", "TLS_HANDSHAKE_FIRST"].map((name) => reader.isOn(name));
  const [caFile, certFile, keyFile] = ["CERT_AUTHORITY", "CLIENT_CERT", "CLIENT_KEY"].map((name) => reader.path(name));
  if ((certFile === undefined) !== (keyFile === undefined))
    reader.refuse(certFile === undefined ? "CLIENT_CERT" : "CLIENT_KEY", "must be set, because a certificate needs its key");
  if (!isOn && !handshakeFirst && caFile === undefined && certFile === undefined) return undefined;
  const tls = { caFile, certFile, keyFile, handshakeFirst, rejectUnauthorized: !skipsVerify };
  return tls;
}

async function watch(connection: NatsConnection, fail: (error: unknown) => void): Promise<void> {
  void connection.closed().then((error) => fail(error ?? new Error("the connection was closed")));
  for await (const status of connection.status()) if (status.type === "error") fail(status.error);
}

async function toStream(connection: NatsConnection, subject: string, { timeoutMs }: SenderContext): Promise<Sender["send"]> {
  const { jetstream, JetStreamApiError } = await import("@nats-io/jetstream");
  const client = jetstream(connection, { timeout: timeoutMs });
  return async ({ body }) => {
    try {
      await client.publish(subject, body);
      return undefined;
    } catch (error) {
      if (error instanceof JetStreamApiError && error.code === EXCEEDS_STREAM_LIMIT) return TOO_LARGE;
      if (error instanceof Error && error.name === "JetStreamNotEnabled") throw new Error("no stream takes this subject");
      throw error;
    }
  };
}

/** Without JetStream there is no acknowledgement, but the server answers a ping only after it has handled all before it. */
function toSubscribers(connection: NatsConnection, subject: string, failure: AbortSignal): Sender["send"] {
  return batched(async (messages) => {
    for (const { body } of messages) connection.publish(subject, body);
    await connection.flush();
    // The server drops a forbidden message with an error, which the library may report just after the first answer.
    await connection.flush();
    failure.throwIfAborted();
    return [];
  });
}
