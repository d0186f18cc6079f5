/** The settings of an audit webhook. They are plain data, because further gateways on the port get a copy. */

export interface AuditWebhookOptions {
  /** For logs, metrics and `qdfs doctor`. Letters, digits, "-" and "_". */
  readonly name: string;
  /** It may contain a secret, so it is never shown. */
  readonly url: string;
  /** The whole value of the Authorization header. */
  readonly authorization?: string | undefined;
  /** The most entries in one POST. */
  readonly batchSize: number;
  /** The most entries that wait in the memory of one process, and in `queueDirectory`. */
  readonly queueSize: number;
  /** Where entries wait that cannot be delivered, so that they survive a restart. */
  readonly queueDirectory?: string | undefined;
  /** An entry is dropped when it has failed this often. 0: never. */
  readonly attemptsMax: number;
  readonly retryMs: number;
  readonly timeoutMs: number;
  /** The paths of a client certificate and its key, in PEM. */
  readonly certificate?: Readonly<Record<"cert" | "key", string>> | undefined;
}

/** MinIO has the same defaults. */
export const AUDIT_WEBHOOK_DEFAULTS = { batchSize: 1, queueSize: 100_000, attemptsMax: 0, retryMs: 3_000, timeoutMs: 5_000 };
