/**
 * Several gateway processes can share one port (`--gateways`). A client must not notice which of them has accepted its
 * connection, so they tell each other what a single gateway would know. src/cli/serve/gateway-group.ts carries the messages.
 */

import type { Traffic } from "../bucket-traffic.ts";
import type { AuditWebhookNews } from "../log/audit-webhook/audit-webhooks.ts";
import type { EventSource } from "../notifications/event-sources.ts";
import type { TraceTarget } from "../trace/feed.ts";
import type { ListenerNews } from "./listeners.ts";

/** A TLS certificate and its private key, in PEM. */
type Certificate = Readonly<Record<"cert" | "key", string>>;

export type News =
  /** A client has changed settings, so cached ones are out of date. */
  | { readonly kind: "settings" }
  /** The certificate for new connections. Only the first gateway reads the files. */
  | { readonly kind: "certificate"; readonly certificate: Certificate }
  /** Lines for the access log. Only the first gateway hears them, because it writes the log. */
  | { readonly kind: "accessLog"; readonly lines: string }
  /** The client that has made a change. This is also only for the first gateway. */
  | { readonly kind: "source"; readonly operation: string; readonly source: EventSource }
  /** A bucket has new notification rules. This is for the first gateway, which has the notifiers. */
  | { readonly kind: "notificationRules"; readonly bucket: string }
  /** The traffic of the buckets since the last such news, for the first gateway. */
  | { readonly kind: "traffic"; readonly buckets: ReadonlyMap<string, Traffic> }
  /** Where to send requests while there are traces. Only the first gateway hears of them from a SuperNode. */
  | { readonly kind: "traces"; readonly target: TraceTarget | undefined }
  /** What the audit webhooks of a gateway have dropped, and why they fail, for the first gateway. */
  | AuditWebhookNews
  | ListenerNews;

/** A gateway, as the others on its port see it. */
export interface Sibling {
  hear(news: News): void;
  /** See CacheGroup.drop. */
  dropCaches(): Promise<boolean>;
  /** The metrics of this process alone. */
  metrics(): string;
}

/** The other gateways on the same port, as one gateway sees them. */
export interface Siblings {
  /** How many gateways share the port. */
  readonly count: number;
  /** This gateway's number. Gateway 1 claims the port, watches the certificate files and notifies the webhooks. */
  readonly number: number;
  /** The certificate with which a further gateway starts. */
  readonly certificate?: Certificate | undefined;
  /** The ID of their cache group (P64). It is undefined if this gateway could not join that, and so forms a group of its own. */
  readonly cacheGroupId: string | undefined;
  /** Resolves to true if all others in the cache group have confirmed `dropCaches`. Never rejects. */
  dropCaches(): Promise<boolean>;
  /** From now on, `own` hears the news. It first hears the earlier news that still apply. */
  join(own: Sibling): void;
  /** Resolves when the others have heard the news, or after cached settings have expired anyway. Never rejects. */
  tell(news: News): Promise<void>;
  /** The metrics of all gateways together. Undefined: the first gateway does not answer. */
  metrics(): Promise<string | undefined>;
}
