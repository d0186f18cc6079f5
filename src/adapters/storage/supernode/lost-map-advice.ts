/** What to do when map.db is damaged or missing, and has no usable copy. The step depends on how the store is run. */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { shellCommand } from "../../../core/base/shell.ts";

/** The name under which the owner sets map.db aside, so that `qdfs up` or `qdfs server DIR` takes the map from the DataNodes. */
export const GIVEN_UP_MAP = "map.db-lost";

const SUPERVISED = /^super[.\d]*$/;
const WHAT_IS_LOST = "Only changes of users, keys and cluster settings that had reached no other server are lost";

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return []; // a server that runs on its own need not be able to read its parent directory
  }
}

export function adviseOnLostMap(directory: string): string {
  const path = resolve(directory);
  const beside = SUPERVISED.test(basename(path)) ? namesIn(dirname(path)) : [];
  // A machine takes the cluster key from a directory with such a name (supernode-directory.ts).
  const moveAside = `stop the server, run \`${shellCommand`mv ${path} ${`${path}.removed-damaged`}`}\``;
  if (beside.includes("machine.json"))
    return `To recover the map from the other servers, ${moveAside}, start it again, and run \`qdfs recover --only-supernodes\`. ${WHAT_IS_LOST}`;
  if (!beside.includes("dn1"))
    return `Start a SuperNode with an empty directory instead: with --join HOST:PORT if other SuperNodes run, and otherwise with --recover-from HOST:PORT and the address of a DataNode. A secure cluster also needs --recovery-key. See \`qdfs help recovery\``;
  if (beside.filter((name) => SUPERVISED.test(name)).length > 1)
    return `To continue with the other SuperNodes, ${moveAside}, and start it again`;
  const [map, aside] = [join(path, "map.db"), join(path, GIVEN_UP_MAP)];
  const giveUp = existsSync(map) ? shellCommand`mv ${map} ${aside}` : shellCommand`touch ${aside}`;
  return `To recover the map from the DataNodes, run \`${giveUp}\`, and start the server again. ${WHAT_IS_LOST}`;
}
