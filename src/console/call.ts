/** The input and output types of the web console's API calls. */

import type { Buckets } from "../buckets/buckets.ts";
import type { AccessKey } from "../buckets/open-keys.ts";
import type { Client } from "../client/client.ts";
import type { Runtime } from "../ports.ts";

export interface ConsoleRequest {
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

/** The handler of one API call. A result that is not a Response is sent as JSON. */
export type Call = (asked: ConsoleRequest) => Promise<object>;

/** The S3 gateway that runs beside the web console, and the key with which browsers sign in. */
export interface OwnGateway extends AccessKey {
  readonly endpoint: string;
  readonly region: string;
}
