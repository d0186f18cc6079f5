/**
 * The npm package: what `import … from "qdfs"` gives (docs/guides/library.md). Only this API stays compatible. On Node.js,
 * xxhash.ts and tcp.ts replace the parts of Bun that the client uses.
 */

import { realRuntime } from "./adapters/runtime/runtime.ts";
import { connect as connectClient, DEFAULT_ADDRESS as LOCAL_ADDRESS } from "./client/connect.ts";
import { Client } from "./client/library-client.ts";
import type { ConnectOptions } from "./client/types.ts";
import { warnOfUnknown } from "./client/unknown-options.ts";
import type { AccessQuestion } from "./client/user-types.ts";
import { QdfsError } from "./core/base/errors.ts";
import { loadHashes } from "./core/base/xxhash.ts";
import { withBucketRules } from "./frontends/buckets/rule-guard.ts";
import { refuseWiderMove } from "./frontends/iam/reach/wider-copy.ts";
import { UserAdministration } from "./frontends/iam/users/administration.ts";
import { explainAccess } from "./frontends/s3/gateway/explain.ts";

export type * from "./client/admin-types.ts";
export type * from "./client/types.ts";
export type * from "./client/user-types.ts";
export { type ErrorCode, QdfsError } from "./core/base/errors.ts";
export { Client };

/** Where `connect` looks if neither its options nor QDFS_SUPERNODE name an address. */
export const DEFAULT_ADDRESS: string = LOCAL_ADDRESS;

/**
 * Finds the cluster and fetches its map. The caller closes the client.
 * @throws QdfsError BAD_USAGE; CLUSTER_UNREACHABLE after about 4.5 s
 */
export async function connect(options: ConnectOptions = {}): Promise<Client> {
  refuseMisplacedAddress(options);
  warnOfUnknown("connect", options);
  await loadHashes();
  const runtime = realRuntime("quiet");
  const plain = await connectClient(options, { usesPollSockets: false });
  const client = withBucketRules(plain, runtime, "write", undefined, (from, to) => refuseWiderMove(plain, runtime, from, to));
  const can = (question: AccessQuestion) => explainAccess(client, runtime, question);
  return new Client(client, Object.assign(new UserAdministration(client, runtime), { can }));
}

/** The names under which other libraries take an address. */
const ADDRESS_OPTION = /^(addr|address|(host|hostname|port|url|endpoint|server|supernode|cluster|token)s?)$/i;

/** Plain JavaScript has no type checker, and an address that is overlooked would lead to the default cluster. */
function refuseMisplacedAddress(options: ConnectOptions): void {
  const usage = 'write connect({ addresses: ["HOST:PORT"] }), or put a token in that list';
  if (typeof options !== "object" || options === null || Array.isArray(options) || options instanceof URL)
    throw new QdfsError("BAD_USAGE", `connect takes an object with options: ${usage}`);
  const addresses: unknown = options.addresses ?? [];
  if (!Array.isArray(addresses) || addresses.some((address) => typeof address !== "string"))
    throw new QdfsError("BAD_USAGE", `addresses must be an array of strings: ${usage}`);
  const [misplaced] = Object.entries(options).find(([name, value]) => value && ADDRESS_OPTION.test(name)) ?? [];
  if (misplaced !== undefined && !options.addresses)
    throw new QdfsError("BAD_USAGE", `connect has no option ${misplaced}: ${usage}`);
}
