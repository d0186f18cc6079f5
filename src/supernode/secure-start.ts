/** The keys of a starting SuperNode, and who may use its cluster from then on. */

import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import type { DataDir } from "../adapters/storage/data-dir.ts";
import { readFormerKeys, readServerKeys } from "../adapters/storage/files/server-keys.ts";
import { HttpControlDialer } from "../adapters/transport/http/control.ts";
import { askIntroduction } from "../adapters/transport/http/introduction.ts";
import { makeCaCertificate } from "../core/access/certificates.ts";
import { serverCredentials } from "../core/access/credentials.ts";
import {
  certificateFor,
  clusterKeysOf,
  type FoundingSecrets,
  found,
  foundWithSecret,
  issueServerCertificate,
} from "../core/access/founding.ts";
import { newTlsKey, type ServerKeys, signatureOf } from "../core/access/keys.ts";
import { type Sign, signedMap } from "../core/access/map-signature.ts";
import { recoveredKey } from "../core/access/recovery-key.ts";
import { S3Secrets } from "../core/access/s3-keys.ts";
import { SUPERNODES_TLS_NAME } from "../core/access/server-names.ts";
import { NO_BYTES } from "../core/base/bytes.ts";
import { assert, codeOf, isOperatingFailure, messageOf, QdfsError } from "../core/base/errors.ts";
import { isOpen } from "../core/cluster/accounts.ts";
import { FIRST_SUPERNODE, memberWith, superNodeName } from "../core/cluster/map/supernodes.ts";
import type { Random, Runtime } from "../core/ports.ts";
import type { MapStore } from "../core/supernode-ports.ts";
import type { ClusterMap } from "../core/wire/generated/messages.ts";
import { SecurityMode } from "../core/wire/generated/messages.ts";
import type { ClusterKeyHolder } from "./membership/accounts.ts";
import { checkNotHidden, checkReachable, type OwnAddress } from "./own-address.ts";
import type { Access } from "./supernode.ts";
import { askAnyMember, joinMembers } from "./voting/join.ts";

const PEM_END = "-----END CERTIFICATE-----";

export interface KeyOptions {
  /** True if a new cluster is to be secure, with TLS and authenticated callers (docs/operations/security.md). */
  readonly secure?: boolean | undefined;
  /** An open cluster is to become secure. */
  readonly becomeSecure?: boolean | undefined;
  /** Needed to join the SuperNodes of a secure cluster, or to replace a lost one. */
  readonly recoveryKey?: string | undefined;
  /** Becomes the recovery key of the cluster, which must have this SuperNode alone (access/founding.ts). */
  readonly clusterSecret?: string | undefined;
  /** For a join, in place of the recovery key: the cluster key itself, in PEM. */
  readonly clusterKey?: string | undefined;
  /** Replaces the cluster key and all tokens, if `keys.json` was deleted or renamed to `old-keys.json`. */
  readonly replaceKeys?: boolean | undefined;
  /**
   * HOST:PORT of DataNodes from which to recover the lost state. After a backup was restored, they are asked in addition
   * to those in the backup.
   */
  readonly recoverFrom?: readonly string[] | undefined;
  /** HOST:PORT of SuperNodes whose cluster an empty directory joins. */
  readonly join?: readonly string[] | undefined;
}

interface StartOptions extends KeyOptions, OwnAddress {
  readonly runtime: Runtime;
  /** Timeout for a join to reach the leader. */
  readonly timeoutMs: number;
}

/** The keys of a starting SuperNode, and what has become of its previous keys. */
export interface KeysAtStart {
  /** The keys in use from now on. Undefined: the cluster is open. */
  readonly keys: ServerKeys | undefined;
  /** The keys that were stored in the data directory before this start. */
  readonly kept: ServerKeys | undefined;
  /** The previous keys, if they must keep working until everybody has new ones. */
  readonly former: ServerKeys | undefined;
  /** The cluster was open until now. */
  readonly wasOpen: boolean;
  /** This start replaces the keys of a secure cluster (--new-keys). */
  readonly replacesKeys: boolean;
  /** Who may use the cluster until its map is known. Undefined: there is no cluster yet. */
  readonly before: Access | undefined;
  /** The name of this SuperNode, as in "sn-2". A SuperNode that joins an open cluster does not know it yet. */
  readonly name: string;
}

/**
 * Finds or makes the keys. An open cluster stays open, unless it is to become secure.
 * @throws QdfsError BAD_USAGE: the address is wrong for this start; ACCESS_DENIED: it needs the recovery key
 */
export async function keysAtStart(
  options: StartOptions,
  dataDir: DataDir,
  maps: MapStore,
  stored: ClusterMap | undefined,
): Promise<KeysAtStart> {
  const { runtime, join, recoverFrom } = options;
  if (stored === undefined && join !== undefined) return await keysToJoin(options, join, dataDir);
  const kept = readServerKeys(dataDir);
  if (options.replaceKeys && kept) runtime.log.warn(`--new-keys changes nothing while ${dataDir.file("keys.json")} exists`);

  const start = classifyStart(options, stored, { isBackup: maps.isBackup, hasKeys: kept !== undefined });
  if (recoverFrom !== undefined || ANNOUNCES_ADDRESS[start.kind]) checkReachable(options);
  checkNotHidden(options, stored, recoverFrom);

  const member = "map" in start ? memberWith(start.map, dataDir.identity.diskId) : undefined;
  const name = superNodeName(member?.number ?? FIRST_SUPERNODE);
  const former = start.kind === "replace-keys" || stored?.security?.former ? readFormerKeys(dataDir) : undefined;
  const defaults = { name, kept, former, before: stored, wasOpen: false, replacesKeys: false };
  const recover = () => recoverKeys(name, options, maps, former);
  // A cluster that is being recovered from its DataNodes must keep the key that they trust.
  const create = () => (recoverFrom === undefined ? newSuperNodeKeys(name, runtime.random, undefined, former) : recover());

  switch (start.kind) {
    case "empty":
    case "from-backup":
    case "restart":
      return { ...defaults, keys: kept ?? (await recover()) };
    case "create-secure":
      return { ...defaults, keys: kept ?? (await create()) };
    case "stay-open":
      return { ...defaults, keys: undefined, wasOpen: true, before: mixed(start.map) };
    case "become-secure":
      return { ...defaults, keys: kept ?? (await create()), wasOpen: true, before: mixed(start.map) };
    case "replace-keys": {
      const keys = await create();
      const before = keys && former && underFormerKey(start.map, former, keys, runtime.random);
      return { ...defaults, keys, replacesKeys: true, before };
    }
  }
}

/** What a start means for the keys. A kind has a `map` if this SuperNode is already a member of that cluster. */
type Start =
  /** The directory has no map. The SuperNode creates an open cluster, or recovers a cluster from its DataNodes. */
  | { readonly kind: "empty" }
  /** The directory has no map, and the new cluster is to be secure. */
  | { readonly kind: "create-secure" }
  /** The directory holds a restored backup. The cluster stays as open or secure as it is. */
  | { readonly kind: "from-backup" }
  | { readonly kind: "stay-open"; readonly map: ClusterMap }
  | { readonly kind: "become-secure"; readonly map: ClusterMap }
  /** A secure cluster keeps its key. If `keys.json` is lost, the recovery key brings the cluster key back. */
  | { readonly kind: "restart"; readonly map: ClusterMap }
  /** A secure cluster gets a new key (--new-keys). */
  | { readonly kind: "replace-keys"; readonly map: ClusterMap };

/** Whether a start writes the SuperNode's address into new tokens, or gives it to DataNodes that knew another one. */
const ANNOUNCES_ADDRESS: Readonly<Record<Start["kind"], boolean>> = {
  empty: false,
  "create-secure": true,
  "from-backup": true,
  "stay-open": false,
  "become-secure": true,
  restart: false,
  "replace-keys": true,
};

function classifyStart(
  { secure, becomeSecure, replaceKeys }: KeyOptions,
  map: ClusterMap | undefined,
  { isBackup, hasKeys }: { readonly isBackup: boolean; readonly hasKeys: boolean },
): Start {
  if (isBackup) return { kind: "from-backup" };
  if (map === undefined) return { kind: secure ? "create-secure" : "empty" };
  if (isOpen(map)) return { kind: becomeSecure ? "become-secure" : "stay-open", map };
  return { kind: replaceKeys && !hasKeys ? "replace-keys" : "restart", map };
}

/**
 * The keys of a SuperNode that joins others. It opens the sealed cluster key as a recovery does, asks the leader which number it
 * will get, and makes its own certificate.
 * @throws QdfsError BAD_USAGE, ACCESS_DENIED, or like joinMembers
 */
async function keysToJoin(options: StartOptions, addresses: readonly string[], dataDir: DataDir): Promise<KeysAtStart> {
  const { runtime, recoveryKey, timeoutMs } = options;
  checkReachable(options);
  checkNotHidden(options, undefined, addresses);
  const asking = { runtime, addresses, timeoutMs };
  const recovery = await askAnyMember(asking, async (address) => {
    try {
      const sealed = (await askIntroduction(runtime, address)).more.recovery;
      if (typeof sealed === "string" && sealed !== "") return sealed;
    } catch (error) {
      if (codeOf(error) === "ACCESS_DENIED") return undefined; // the cluster is open
      throw error;
    }
    throw new QdfsError("CLUSTER_WAITING", `the server at ${address} is still starting`);
  });
  const start = { kept: undefined, former: undefined, wasOpen: false, replacesKeys: false };
  if (recovery === undefined) {
    if ((recoveryKey ?? options.clusterKey) === undefined && !options.becomeSecure)
      return { ...start, keys: undefined, before: undefined, name: "" };
    throw new QdfsError("BAD_USAGE", "this cluster is open. Join it without --secure and --recovery-key");
  }
  const lost = { sealed: [Buffer.from(recovery, "base64")], recoveryKey, clusterKey: options.clusterKey };
  const control = new HttpControlDialer(
    runtime,
    serverCredentials(await clusterKeysOf(keyOfLost(lost)), () => false),
  );
  const member = { number: 0, address: "", diskId: dataDir.identity.diskId, encrypted: dataDir.key !== undefined };
  const { number, map } = await joinMembers({ ...asking, control, member, dryRun: true });
  const name = superNodeName(number);
  return { ...start, keys: await newSuperNodeKeys(name, runtime.random, lost), before: map, name };
}

/** The first accounts under new keys. Undefined: the cluster is open, or keeps its accounts. */
export function foundedBy(
  start: KeysAtStart,
  map: ClusterMap,
  address: string,
  { runtime, clusterSecret }: Pick<StartOptions, "runtime" | "clusterSecret">,
): FoundingSecrets | undefined {
  const { keys, kept, wasOpen, replacesKeys, before } = start;
  const needsAccounts = replacesKeys || !map.security || (wasOpen && kept === undefined); // lost keys make accounts useless
  const mode = wasOpen ? SecurityMode.MIXED : SecurityMode.SECURE;
  if (keys !== undefined && clusterSecret !== undefined) {
    const staying = needsAccounts ? {} : accessOf(map, start);
    return foundWithSecret(keys, clusterSecret, { mode: staying.security?.mode ?? mode, address, before: staying }, runtime);
  }
  if (keys === undefined || !needsAccounts) return undefined;
  return found(keys, mode, address, runtime, replacesKeys ? before : undefined);
}

/**
 * Makes keys from the sealed cluster key, for a SuperNode that has none. Returns undefined if there is no sealed key, because the
 * cluster is open or new. `former`: the previous keys, if they must keep working until everybody has new ones.
 */
async function recoverKeys(
  name: string,
  { runtime, recoverFrom, recoveryKey }: StartOptions,
  maps: MapStore,
  former: ServerKeys | undefined,
): Promise<ServerKeys | undefined> {
  const sealed = await sealedKeysOf(runtime, maps.load(), recoverFrom);
  if (sealed.length === 0) return undefined;
  return await newSuperNodeKeys(name, runtime.random, { sealed, recoveryKey }, former);
}

/**
 * The sealed cluster key (access/recovery-key.ts) as the backup or each DataNode has it. The DataNodes' copies may differ,
 * because a node may be compromised. The cluster may have become secure after the backup. Empty if the cluster is open.
 */
async function sealedKeysOf(
  runtime: Runtime,
  backup: ClusterMap | undefined,
  dataNodes: readonly string[] = [],
): Promise<readonly Uint8Array[]> {
  if (backup?.security && !isOpen(backup)) return [backup.security.recovery];
  const asked = dataNodes.map(async (address) => {
    try {
      const { recovery } = (await askIntroduction(runtime, address)).more;
      return typeof recovery === "string" ? [Buffer.from(recovery, "base64")] : [];
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return []; // the recovery that follows reports what is wrong with this server
    }
  });
  return (await Promise.all(asked)).flat();
}

/** The map of an open cluster that is becoming secure (docs/operations/security.md). */
function mixed({ security, accounts }: ClusterMap): Access {
  return { security: { recovery: security?.recovery ?? NO_BYTES, mode: SecurityMode.MIXED }, accounts };
}

/** Who may use an existing cluster from this start on. */
export function accessOf(map: ClusterMap, { keys, kept, wasOpen }: KeysAtStart): Access {
  const { security, accounts } = map;
  if (!security || (keys && !wasOpen)) return { security, accounts };
  if (keys) return mixed(map);
  // The cluster is open, or its SuperNode was lost before any DataNode had keys. Without keys, the accounts are of no use.
  return kept ? { security: { ...security, mode: SecurityMode.OPEN }, accounts } : { security: null, accounts: [] };
}

/** `sealed`: the cluster key, sealed (access/recovery-key.ts). Only one of these needs to be genuine. */
interface LostKey {
  readonly sealed: readonly Uint8Array[];
  readonly recoveryKey: string | undefined;
  readonly clusterKey?: string | undefined;
}

/**
 * The keys of the SuperNode of a new cluster, or of one that was lost. `former`: its previous keys. Whoever trusts them will also
 * trust the new certificates.
 */
export async function newSuperNodeKeys(server: string, random: Random, lost?: LostKey, former?: ServerKeys): Promise<ServerKeys> {
  const clusterKey = lost === undefined ? newTlsKey() : keyOfLost(lost);
  const cluster = await clusterKeysOf(clusterKey);
  const { certificate, tlsKey } = await issueServerCertificate(server, cluster, random);
  const chain = former ? `\n${await makeCaCertificate(clusterKey, createPrivateKey(former.key))}` : "";
  return { server, ...cluster, certificate: certificate + chain, tlsKey };
}

/**
 * Who may use a cluster that gets a new key, until an administrator ends the transition: everybody who could use it before.
 * `former`: the SuperNode's previous keys.
 */
function underFormerKey(map: ClusterMap, former: ServerKeys, keys: ServerKeys, random: Random): Access {
  const { security, accounts = [] } = map;
  const secretsOf = ({ key }: ServerKeys) => new S3Secrets(createPrivateKey(key), random);
  const [old, secrets] = [secretsOf(former), secretsOf(keys)];
  return {
    security: security && { ...security, former: former.ca },
    accounts: accounts.map((account) => {
      const { s3 } = account;
      const secretKey = s3 ? old.open(s3) : undefined;
      if (!s3 || secretKey === undefined) return { ...account, former: true };
      return { ...account, former: true, s3: { ...s3, secret: secrets.seal(s3.accessKey, secretKey) } };
    }),
  };
}

/** @throws QdfsError ACCESS_DENIED, BAD_USAGE */
function keyOfLost({ sealed, recoveryKey, clusterKey }: LostKey): KeyObject {
  if (clusterKey !== undefined) return createPrivateKey(clusterKey);
  if (recoveryKey === undefined)
    throw new QdfsError(
      "ACCESS_DENIED",
      "this cluster is secure, and its key is not in this directory. Give the recovery key, which the first SuperNode printed: --recovery-key-file KEY_FILE",
    );
  return createPrivateKey(recoveredKey(sealed, recoveryKey));
}

/** Signs maps, also with the previous key while that is still in use. */
export function signerOf(keys: ServerKeys, former?: ServerKeys): (map: ClusterMap) => ClusterMap {
  const [sign, signAsFormer] = [keys, former].map((signer): Sign | undefined => {
    const clusterKey = signer && createPrivateKey(signer.key);
    return clusterKey && ((text) => signatureOf(text, clusterKey));
  });
  assert(sign !== undefined, "the SuperNode has a cluster key");
  return (map) => signedMap(map, sign, map.security?.former ? signAsFormer : undefined);
}

/** Makes the certificate of the gRPC port, which also has the name that all SuperNodes share. It is never stored. */
export async function grpcCertificateOf(keys: ServerKeys, random: Random): Promise<string> {
  return (await certificateFor(keys.server, createPublicKey(keys.tlsKey), keys, random, [SUPERNODES_TLS_NAME])) + chainOf(keys);
}

/** What follows the SuperNode's own certificate; see newSuperNodeKeys. */
function chainOf({ certificate }: ServerKeys): string {
  return certificate.slice(certificate.indexOf(PEM_END) + PEM_END.length);
}

/** Builds the operations that need the cluster key, from the SuperNode's `keys`. */
export function clusterKeyHolder(keys: ServerKeys, random: Random): ClusterKeyHolder {
  const certify = async (server: string, tlsKey: Uint8Array): Promise<string> => {
    try {
      const publicKey = createPublicKey({ key: Buffer.from(tlsKey), format: "der", type: "spki" });
      return (await certificateFor(server, publicKey, keys, random)) + chainOf(keys);
    } catch (error) {
      throw new QdfsError("BAD_REQUEST", `no certificate can be made for this key: ${messageOf(error)}`);
    }
  };
  return { certify, s3: new S3Secrets(createPrivateKey(keys.key), random) };
}
