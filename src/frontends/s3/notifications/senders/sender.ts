/**
 * The contract for a kind of notification target, such as a webhook or Kafka. Each kind is one file in this folder, and one line
 * in kinds.ts. A kind only reads its settings, connects, and sends a message. Positions, order, retries, timeouts, reconnects and
 * metrics are the same for all kinds, and are in the folder above.
 *
 * Every start loads the file of each kind. So it imports only the types of its library, and loads the library in `open`.
 */

import type { Runtime } from "../../../../core/ports.ts";

/** `Settings` must survive JSON, because they are passed to other processes. */
export interface TargetKind<Settings = unknown> {
  /** The last part of the ARN, as in `arn:minio:sqs::NAME:postgresql`. */
  readonly name: string;
  /** MinIO's variables are MINIO_NOTIFY_KIND_SETTING[_NAME]. This is KIND, as in `POSTGRES`. */
  readonly minioName: string;
  /** The schemes of our own URLs, without the colon. */
  readonly schemes: readonly string[];
  /** Settings that are accepted without effect, besides QUEUE_DIR, QUEUE_LIMIT and COMMENT. */
  readonly ignored: readonly string[];
  /** Settings that are refused unless they are empty or off, each with the reason, which follows "cannot be honoured: ". */
  readonly refused: Readonly<Record<string, string>>;
  /** Settings that are secret, or that contain a secret. Our own URLs may not have them, and they are removed from errors. */
  readonly secrets: readonly string[];
  /** How many calls of `send` may be pending on one sender, at most 256. */
  readonly inFlightMax: number;
  /** Each message is a `fetch` of its own. A failure then ends only that message, and the sender must obey its signal. */
  readonly isConnectionless?: boolean;

  /**
   * Translates our own URL into settings with MinIO's names, as in `{ BROKERS: url.host, TOPIC: "events" }`, which `settingsOf`
   * then reads. The URL has no password and no query: the caller adds each query parameter as a setting, so `?qos=2` sets QOS and
   * overrides what this returns. It refuses a parameter that `settingsOf` does not read. `secret` is the password or token from
   * the operator's file or variable, or empty.
   */
  fromUrl(url: URL, secret: string): Readonly<Record<string, string>>;

  /**
   * Reads and checks the settings, without any network access. It reads each setting that the kind knows, even one that has no
   * effect beside the others, because the caller reports the rest as unknown. It reports every problem to `reader.refuse`, and
   * does not throw. After a problem, the result is not used.
   */
  settingsOf(reader: SettingReader): Settings;

  /** For logs, as in `the Kafka topic events at 10.0.0.8:9092`. It has no user, password or token. */
  describe(settings: Settings): string;

  /**
   * Connects, signs in, and declares what MinIO declares, such as an exchange or a table. It is called for the first message, and
   * again after a failure, but never twice at a time for one connection. If it rejects, it must leave nothing open.
   *
   * The library must neither reconnect nor buffer, and each of its error events needs a listener. TLS verifies the server with
   * the default authorities of `node:tls`, which include those of `certs/CAs`. A client that does not use those by itself gets
   * them from `getCACertificates("default")`.
   */
  open(settings: Settings, context: SenderContext): Promise<Sender>;
}

/** The settings of one target, by MinIO's names, such as `SASL_USERNAME`. Problems never show a value. */
export interface SettingReader {
  /** Empty if it is not set. */
  text(setting: string): string;
  /** Reports a problem if it is not set. */
  required(setting: string): string;
  /** False if it is not set. Reports a problem if it is neither on nor off. */
  isOn(setting: string): boolean;
  /** Ignores case. Returns the first choice if it is not set, and reports a problem if it is none of them. */
  oneOf<const Choice extends string>(setting: string, choices: readonly [Choice, ...Choice[]]): Choice;
  /**
   * The absolute path of a file, or undefined if it is not set. Reports a problem if the file cannot be read. `open` reads the
   * file, so that a renewed certificate is used from the next connection on.
   */
  path(setting: string): string | undefined;
  /** `why` follows the name of the variable or parameter, as in "must be HOST:PORT". */
  refuse(setting: string, why: string): void;
}

export interface SenderContext {
  readonly runtime: Pick<Runtime, "clock" | "timers">;
  /** Aborted when `open` takes too long, and just before `close`. A sender that `open` returns after that is closed at once. */
  readonly signal: AbortSignal;
  /** The limit for `open`, and for each `send`. The caller enforces it. Use it for a library's own timeouts. */
  readonly timeoutMs: number;
  /** Call this when the connection breaks. The sender is then closed, and the next message opens a new one. */
  lost(error: unknown): void;
}

/** One connection to a target. */
export interface Sender {
  /**
   * Resolves with undefined only when the target has given its strongest acknowledgement.
   *
   * It rejects, with any error, if the failure may concern every message: an outage, a wrong password, a missing topic, a full
   * disk. The caller then closes this sender, and retries with a new one for ever. It resolves with a refusal only if the target
   * does not take this very message, for example because of its size. That object is then set aside and retried, while others
   * are still sent. In doubt, reject.
   *
   * High rates come from concurrent calls, which a sender may pipeline, or combine with `batched` (batches.ts). The caller never
   * has two changes of one object pending, so pending calls may finish in any order. Only events of reads may share an object.
   *
   * `signal` is aborted at the timeout, and when the caller gives up. A sender may ignore it, because the caller stops waiting,
   * and closes the sender.
   */
  send(message: Message, signal: AbortSignal): Promise<Refusal | undefined>;

  /** Drops the connection at once, without flushing or waiting for the peer, so that no old message arrives after a newer one. */
  close(): void | Promise<void>;
}

export interface Message {
  readonly bucket: string;
  /** `bucket/key`, not encoded. Users choose it, so it must stay text in SQL, subjects and topics. */
  readonly key: string;
  /** As in `s3:ObjectCreated:Put`. */
  readonly eventName: string;
  /** The one element of `Records`. */
  readonly record: EventRecord;
  /** The JSON of `{ EventName, Key, Records }`. */
  readonly body: string;
}

export interface EventRecord {
  /** As in `2027-01-09T14:00:00.000Z`. */
  readonly eventTime: string;
  readonly [field: string]: unknown;
}

export interface Refusal {
  /** A few words for the log and for `qdfs doctor`, as in "the message is too large". */
  readonly reason: string;
  /** Only for a webhook: the HTTP status. */
  readonly status?: number | undefined;
}

export const TOO_LARGE: Refusal = { reason: "the message is too large" };
