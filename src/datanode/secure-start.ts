/** What a DataNode of a secure cluster needs before it listens: its keys, and a stored map that nobody has forged. */

import type { DataDir } from "../adapters/storage/data-dir.ts";
import { readServerKeys, writeServerKeys } from "../adapters/storage/files/server-keys.ts";
import { HttpControlDialer } from "../adapters/transport/http/control.ts";
import { askCertificate } from "../adapters/transport/http/introduction.ts";
import type { AuditLog } from "../core/access/audit-log.ts";
import { credentialsOf, serverCredentials } from "../core/access/credentials.ts";
import { Gatekeeper } from "../core/access/gatekeeper.ts";
import { keyFromSeed, keyIdOf, publicPartOf, type ServerKeys } from "../core/access/keys.ts";
import type { Token } from "../core/access/token.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../core/base/errors.ts";
import { isOpen } from "../core/cluster/accounts.ts";
import { validateLineage } from "../core/cluster/map/lineage.ts";
import { isNewerMap } from "../core/cluster/map/map.ts";
import { START_AS_NEW } from "../core/cluster/new-directory.ts";
import type { Runtime } from "../core/ports.ts";
import type { ClusterMap } from "../core/wire/generated/messages.ts";
import { followedIncarnation } from "./membership/adopted-map.ts";
import { enroll } from "./membership/enrollment.ts";
import { retryUntilAnswered, SuperNodes } from "./membership/supernodes.ts";

/**
 * Returns this DataNode's keys, or undefined in a cluster without authentication. If the node has an unused join token, it
 * requests new keys. It gets them if it has none, if its old keys were revoked, or if the whole cluster has new keys.
 */
export async function obtainServerKeys(
  runtime: Runtime,
  token: Token | undefined,
  dataDir: DataDir,
  stored: ClusterMap | undefined,
): Promise<ServerKeys | undefined> {
  // When a secure cluster is made open, its DataNodes keep their keys until they get a token again.
  if (token === undefined && stored !== undefined && isOpen(stored)) return undefined;
  const known = readServerKeys(dataDir);
  if (token === undefined || known?.tokens?.includes(idOf(token))) return known;
  try {
    return await newKeys(runtime, token, dataDir, known);
  } catch (error) {
    if (codeOf(error) === "WRONG_CLUSTER")
      throw new QdfsError("ACCESS_DENIED", `the token is not for the cluster of the data in ${dataDir.path}`);
    if (known === undefined || !isOperatingFailure(error)) throw error;
    runtime.log.info("this DataNode keeps its keys", { why: messageOf(error) });
    return known;
  }
}

/** Enrolls a DataNode of a secure cluster, and stores its keys. A node that has keys does not wait for a SuperNode. */
async function newKeys(runtime: Runtime, token: Token, dataDir: DataDir, known: ServerKeys | undefined): Promise<ServerKeys> {
  const askCa = (): Promise<string> => askCertificate(runtime, token);
  const ca = await (known === undefined ? retryUntilAnswered(runtime, askCa) : askCa());
  const control = new HttpControlDialer(runtime, credentialsOf(ca, keyFromSeed(token.seed)));
  const supernodes = new SuperNodes(runtime, control, token.addresses, []);
  try {
    const enrolled = await enroll(runtime, supernodes, dataDir.identity, known === undefined);
    const keys = { ...enrolled, ca, tokens: [...(known?.tokens ?? []), idOf(token)] };
    writeServerKeys(dataDir, keys);
    return keys;
  } finally {
    supernodes.close();
  }
}

/** Updates a DataNode's authentication of callers, and its own credentials, from the cluster map. An open cluster has neither. */
export class Trust {
  readonly gate: Gatekeeper | undefined;
  readonly credentials: ReturnType<typeof serverCredentials> | undefined;

  constructor(runtime: Runtime, keys: ServerKeys | undefined, audit: AuditLog | undefined) {
    this.gate = keys && new Gatekeeper(keys, runtime.clock, audit);
    this.credentials = keys && serverCredentials(keys, () => this.gate?.isMixed ?? false);
  }

  know(map: ClusterMap): void {
    this.gate?.know(map);
    this.credentials?.know(map);
  }

  /** False if the cluster is secure and its SuperNode has not signed this map. */
  knowIfSigned(map: ClusterMap): boolean {
    try {
      this.credentials?.checkMap(map);
    } catch (error) {
      if (codeOf(error) !== "BAD_REQUEST") throw error;
      return false;
    }
    this.know(map);
    return true;
  }
}

/**
 * Checks the stored map against the SuperNode's. Somebody with the cluster's old keys may have forged a map with a high version
 * before this DataNode got new keys, and the node would then ignore all genuine maps.
 * @throws QdfsError DISK_REFUSED
 */
export async function requireUnforgedMap(
  stored: ClusterMap,
  runtime: Runtime,
  supernodes: SuperNodes,
  path: string,
): Promise<void> {
  const { map } = await retryUntilAnswered(runtime, () => supernodes.call((supernode) => supernode.getMap()));
  const end = { run: followedIncarnation(stored, undefined), commits: stored.version };
  const isOlder =
    isNewerMap(map, stored) && (map.generation > stored.generation || validateLineage(end, map.lives ?? []) === undefined);
  if (isOlder) return;
  throw new QdfsError(
    "DISK_REFUSED",
    `somebody who had old keys of this cluster has forged the cluster map in ${path}. This DataNode cannot continue. ${START_AS_NEW}`,
  );
}

function idOf({ seed }: Token): string {
  return keyIdOf(publicPartOf(keyFromSeed(seed)));
}
