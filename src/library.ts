/**
 * The npm package: what `import … from "qdfs"` gives (docs/guides/library.md). Only this API stays compatible. On Node.js,
 * xxhash.ts and tcp.ts replace the parts of Bun that the client uses.
 */

import { realRuntime } from "./adapters/runtime/runtime.ts";
import { connect as connectClient, DEFAULT_ADDRESS as LOCAL_ADDRESS } from "./client/connect.ts";
import { Client } from "./client/library-client.ts";
import { throwForLibrary } from "./client/library-errors.ts";
import { optionsFor } from "./client/library-input.ts";
import type { ConnectOptions, Lenient } from "./client/types.ts";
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
 * Finds the cluster and fetches its map. Takes options, or only what `addresses` takes. The caller closes the client.
 * @throws QdfsError BAD_USAGE; CLUSTER_UNREACHABLE after about 4.5 s
 */
export async function connect(given: Lenient<ConnectOptions> | string | readonly string[] = {}): Promise<Client> {
  const options = optionsFor<ConnectOptions>("connect", withAddresses(given));
  await loadHashes();
  const runtime = realRuntime("quiet");
  const plain = await connectClient(options, { usesPollSockets: false }).catch(throwForLibrary);
  const client = withBucketRules(plain, runtime, "write", undefined, (from, to) => refuseWiderMove(plain, runtime, from, to));
  const can = (question: AccessQuestion) => explainAccess(client, runtime, question);
  return new Client(client, Object.assign(new UserAdministration(client, runtime), { can }));
}

/** The names under which other libraries take an address. */
const ADDRESS_OPTION = /^(addr|address|(host|hostname|port|url|endpoint|server|supernode|cluster|token)s?)$/i;

/** Plain JavaScript has no type checker, and an address that is overlooked would lead to the default cluster. */
function withAddresses(given: unknown): ConnectOptions {
  const usage = 'write connect({ addresses: ["HOST:PORT"] }), or put a token in that list';
  if (typeof given === "string" || Array.isArray(given)) return withAddresses({ addresses: given });
  if (typeof given !== "object" || given === null || given instanceof URL)
    throw new QdfsError("BAD_USAGE", `connect takes an object with options: ${usage}`);
  if ("addresses" in given && (given.addresses ?? undefined) !== undefined) {
    const addresses = [given.addresses].flat();
    if (addresses.every((address) => typeof address === "string")) return { ...given, addresses };
    throw new QdfsError("BAD_USAGE", `addresses must be strings: ${usage}`);
  }
  const [misplaced] = Object.entries(given).find(([name, value]) => value && ADDRESS_OPTION.test(name)) ?? [];
  if (misplaced !== undefined) throw new QdfsError("BAD_USAGE", `connect has no option ${misplaced}: ${usage}`);
  return given;
}
