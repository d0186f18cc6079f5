/** The input and output of the calls that the page makes. */

import type { Buckets } from "../buckets/buckets.ts";
import type { AccessKey } from "../buckets/open-keys.ts";
import type { Client } from "../client/client.ts";
import type { Runtime } from "../ports.ts";

export interface Asked {
  readonly client: Client;
  readonly buckets: Buckets;
  readonly runtime: Runtime;
  readonly gateway: OwnGateway | undefined;
  readonly query: URLSearchParams;
  readonly body: AsyncIterable<Uint8Array>;
  readonly sizeBytes: number;
  /** The author of changes. */
  readonly by: string;
}

/** An object is sent as JSON. */
export type Call = (asked: Asked) => Promise<object>;

/** The gateway that runs beside the page, and the key with which browsers sign in. */
export interface OwnGateway extends AccessKey {
  readonly endpoint: string;
  readonly region: string;
}
