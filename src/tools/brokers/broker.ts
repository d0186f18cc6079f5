/** A real message broker or database on loopback, with a consumer. The long tests and the benchmark send events to it. */

/** The paths of a self-signed certificate for 127.0.0.1 and of its key. */
export interface Certificate {
  readonly certFile: string;
  readonly keyFile: string;
}

/** The password of every broker. URLs and connection strings must escape some of its characters. */
export const BROKER_PASSWORD = "broker-secret@:/%41 +";

export interface BrokerKind {
  /** As in tables and in the names of tests. */
  readonly title: string;
  /** The last part of a target's ARN. */
  readonly arnKind: string;
  /** The word after `MINIO_NOTIFY_`. */
  readonly variableKind: string;
  isInstalled(): boolean;
  /** Installs what is missing, which may need root. */
  install(): Promise<void> | void;
  /** `directory` must be empty. With a certificate, the port in `settings` requires TLS. */
  start(directory: string, certificate?: Certificate): Promise<Broker>;
  /** The event's record in a message that `take` has returned. It throws if the message does not have MinIO's format. */
  recordOf(message: string): EventRecord;
}

export interface Broker extends AsyncDisposable {
  /** The settings of a target, such as ADDRESS, with which MinIO waits for the strongest acknowledgement. */
  readonly settings: Readonly<Record<string, string>>;
  /** Returns the messages that have arrived since the last call, in the broker's order. The broker must be running. */
  take(): Promise<readonly string[]>;
  /** Ends the server. It keeps the messages that have not been taken. */
  stop(): Promise<void>;
  /** Starts the server again, with its port and its data. */
  resume(): Promise<void>;
}

export interface EventRecord {
  readonly eventSource: string;
  readonly eventName: string;
  readonly s3: {
    readonly bucket: { readonly name: string };
    readonly object: { readonly key: string; readonly size?: number; readonly sequencer: string };
  };
}

/** The object's key, which a record has encoded like a query parameter. */
export function keyOf(record: EventRecord): string {
  return decodeURIComponent(record.s3.object.key.replaceAll("+", " "));
}

/** The `recordOf` of all kinds whose message is the body that a webhook gets. */
export function recordInBody(message: string): EventRecord {
  const { EventName, Key, Records } = JSON.parse(message);
  const [record]: [EventRecord] = Records;
  if (Records.length !== 1 || EventName !== record.eventName || Key !== `${record.s3.bucket.name}/${keyOf(record)}`)
    throw new Error(`not MinIO's format: ${message}`);
  return record;
}

/** MinIO's variables for a target with this name. */
export function targetVariables(kind: BrokerKind, name: string, settings: Broker["settings"]): Record<string, string> {
  const entries = Object.entries({ ENABLE: "on", ...settings });
  return Object.fromEntries(entries.map(([setting, value]) => [`MINIO_NOTIFY_${kind.variableKind}_${setting}_${name}`, value]));
}

/** A bucket's notification configuration, which sends its writes and deletions to these targets. */
export function rulesFor(kind: BrokerKind, ...names: readonly string[]): string {
  const events = "<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event>";
  const rule = (name: string): string =>
    `<QueueConfiguration><Queue>arn:minio:sqs::${name}:${kind.arnKind}</Queue>${events}</QueueConfiguration>`;
  return `<NotificationConfiguration>${names.map(rule).join("")}</NotificationConfiguration>`;
}
