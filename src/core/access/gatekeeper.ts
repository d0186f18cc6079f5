/**
 * Authenticates the callers of a server in a secure cluster. The accounts are in the cluster map, so a server keeps using those
 * that it knows while no SuperNode answers. Whoever has the cluster key counts as the SuperNode.
 *
 * While the cluster is only becoming secure, callers without a proof are let in, too. A wrong proof is refused even then.
 */

import { NO_BYTES } from "../base/bytes.ts";
import { codeOf, QdfsError } from "../base/errors.ts";
import { type NodeNumber, parseNodeName } from "../base/ids.ts";
import { BoundedCache } from "../base/memory/bounded-cache.ts";
import { validUntilMs } from "../cluster/time/expired-accounts.ts";
import type { Caller, Clock, Gate, Grant, ProvedKey } from "../ports.ts";
import type { ClusterMap } from "../wire/generated/messages.ts";
import { type Account, type Security, SecurityMode } from "../wire/generated/messages.ts";
import { AnonymousCallers } from "./anonymous-callers.ts";
import type { AuditLog } from "./audit-log.ts";
import {
  ANY_SUPERNODE,
  accountOfServer,
  bearerIn,
  boundDelegationIn,
  credentialRefusal,
  delegationOf,
  fileRoleOf,
  tokenKeyIdIn,
  verifiedExpiryOf,
} from "./file-credential.ts";
import { certifiedNameOf, keyIdOf, publicPartOf, type ServerKeys } from "./keys.ts";
import { RecentCallers } from "./last-seen.ts";
import { keyIdNamedIn, keyRefusalOf, ProofChecker, proofAndOwner } from "./proof.ts";
import { identityOf, validateExpiry } from "./table.ts";

/** For how many file credentials the check of the signature is remembered. */
const VERIFIED_MAX = 1_000;

interface Known {
  readonly key: Uint8Array;
  readonly keyId: string;
  /** 0: not a DataNode. */
  readonly node: NodeNumber;
  readonly grant: Grant;
}

export class Gatekeeper implements Gate {
  readonly server: string;
  readonly tls: Gate["tls"];
  readonly callers: RecentCallers;
  readonly #clock: Clock;
  readonly #audit: AuditLog | undefined;
  readonly #proofs: ProofChecker;
  readonly #supernode: Known;
  /** The accounts that may call, keyed by key ID. */
  #known: ReadonlyMap<string, Known>;
  /** The owners of S3 keys, by name. They cannot call a server directly, only through a gateway. */
  #owners: ReadonlyMap<string, Known> = new Map();
  /** The delegations to this server, by credential. */
  readonly #delegations = new BoundedCache<string, ProvedKey>(VERIFIED_MAX);
  /** When the verified delegations expire, by server and delegation. */
  readonly #expiries = new BoundedCache<string, number>(VERIFIED_MAX);
  readonly #anonymous = new AnonymousCallers();
  /** How many DataNodes have an account. */
  #enrolled = 0;
  /** Undefined until there is a map with accounts. */
  #security: Security | undefined;
  #catchUp: (() => Promise<void>) | undefined;

  /** `audit`: where to note what callers do, and who was refused. */
  constructor(keys: ServerKeys, clock: Clock, audit?: AuditLog) {
    const { ca, certificate, tlsKey } = keys;
    this.server = certifiedNameOf(keys);
    this.tls = { ca, cert: certificate, key: tlsKey };
    this.callers = new RecentCallers(clock);
    this.#clock = clock;
    this.#audit = audit;
    this.#proofs = new ProofChecker(this.server);
    const key = publicPartOf(ca);
    this.#supernode = { key, keyId: keyIdOf(key), node: 0, grant: { name: "the SuperNode", role: "supernode", prefixes: ["/"] } };
    this.#known = new Map([[this.#supernode.keyId, this.#supernode]]);
  }

  /** Replaces the known accounts with those in this map. A map without accounts is older than the keys of this server. */
  know({ security, accounts = [] }: Pick<ClusterMap, "security" | "accounts">): void {
    if (!security) return;
    const owners = accounts.filter(({ s3 }) => s3);
    // A gateway also reads in its own name, for example bucket settings. It could read all that on behalf of the owners anyway.
    const prefixes = [...new Set(owners.flatMap((owner) => owner.prefixes))].sort();
    const callers = accounts.filter(({ s3 }) => !s3);
    const known = callers.map((account) => knownAs(account.role === "gateway" ? { ...account, prefixes } : account));
    this.#known = new Map([...known, this.#supernode].map((one) => [one.keyId, one]));
    this.#owners = new Map(owners.map((owner) => [owner.name, knownAs(owner)]));
    const enrolled = accounts.filter(({ role }) => role === "datanode").length;
    if (enrolled !== this.#enrolled) this.#anonymous.forget(); // an anonymous caller was a DataNode that has keys now
    this.#enrolled = enrolled;
    this.#security = security;
  }

  get isMixed(): boolean {
    const { mode } = this.#security ?? {};
    return mode === SecurityMode.MIXED || mode === SecurityMode.OPEN;
  }

  /** The addresses from which requests without a proof came in the last few minutes. */
  get anonymousCallers(): readonly string[] {
    return this.isMixed ? this.#anonymous.list(this.#clock.monotonicMs()) : [];
  }

  /** Whether this is the key of an account. */
  knows(keyId: string): boolean {
    return this.#known.has(keyId) || [...this.#owners.values()].some((owner) => owner.keyId === keyId);
  }

  /**
   * The cluster key, encrypted with the recovery key: what a new SuperNode needs. And the former certificate of the cluster, for
   * those who have an old token.
   */
  introduction(): Readonly<Record<string, unknown>> {
    const { recovery = NO_BYTES, former } = this.#security ?? {};
    return { recovery: Buffer.from(recovery).toString("base64"), former };
  }

  /** Registers a callback for unknown keys, as this server may lack new accounts. It must fetch them and call `know`. */
  onUnknown(catchUp: () => Promise<void>): void {
    this.#catchUp = catchUp;
  }

  catchUpFor(authorization: string | null): Promise<void> | undefined {
    if (this.#catchUp === undefined) return undefined;
    const { proof, owner = "" } = proofAndOwner(authorization);
    const keyId = tokenKeyIdIn(bearerIn(proof) ?? "") ?? keyIdNamedIn(proof);
    return this.#catchUpFor({ keyId, owner });
  }

  #catchUpFor({ keyId, owner }: ProvedKey): Promise<void> | undefined {
    const isOwnerKnown = owner === "" || this.#owners.has(owner) || this.#known.has(tokenKeyIdIn(owner) ?? "");
    const isKnown = this.#known.has(keyId) && isOwnerKnown;
    return isKnown || keyId === "" ? undefined : this.#catchUp?.();
  }

  /**
   * Identifies the caller of a forwarded call. The forwarding SuperNode verified the proof, but its accounts may be outdated.
   * @throws QdfsError ACCESS_DENIED, SUPERSEDED
   */
  async authenticateCaller(proved: ProvedKey, address: string): Promise<Caller> {
    // A cluster in transition has one SuperNode and admits unauthenticated callers, who must not be able to pose as a key holder.
    if (this.isMixed) throw new QdfsError("ACCESS_DENIED", "no calls are passed on while a cluster becomes secure or open");
    await this.#catchUpFor(proved);
    return this.#noting(address, () => this.#callerWith(proved, address));
  }

  callerOf(authorization: string | null, address: string): Caller {
    return this.#noting(address, () => this.#callerOf(authorization, address));
  }

  /** The caller's `proved.owner` is the delegation with which this server acts for it. */
  bearerOf(credential: string, address: string): Caller {
    return this.#noting(address, () => {
      const self = accountOfServer(this.server);
      const owner =
        this.#delegations.get(credential)?.owner ?? delegationOf(credential, self) ?? boundDelegationIn(credential, this.server);
      if (owner === undefined)
        throw credentialRefusal("this cluster is secure, so Files needs `authorization: Bearer CREDENTIAL`");
      const { keyId, grant } = this.#signerOf(owner, self);
      const proved = { keyId, owner };
      this.#delegations.set(credential, proved);
      return { address, node: 0, grant, proved };
    });
  }

  #noting(address: string, identify: () => Caller): Caller {
    const audit = this.#audit;
    if (audit === undefined) return identify();
    try {
      const caller = identify();
      return { ...caller, note: (event) => audit.note(caller, event) };
    } catch (error) {
      if (codeOf(error) === "ACCESS_DENIED") audit.note({ address, node: 0 }, { what: "enter", outcome: "ACCESS_DENIED" });
      throw error;
    }
  }

  /** @throws QdfsError ACCESS_DENIED */
  #callerOf(authorization: string | null, address: string): Caller {
    if (authorization === null && this.isMixed) {
      this.#anonymous.saw(address, this.#clock.monotonicMs());
      return { address, node: 0 };
    }
    const { proof, owner } = proofAndOwner(authorization);
    if (owner === "") throw new QdfsError("ACCESS_DENIED", "the request speaks for an S3 key without a name");
    return this.#callerWith({ keyId: this.#proofs.keyIdIn(proof, (wanted) => this.#keyOf(wanted)), owner: owner ?? "" }, address);
  }

  /** @throws QdfsError ACCESS_DENIED */
  #callerWith(proved: ProvedKey, address: string): Caller {
    const { keyId, owner } = proved;
    const known = this.#known.get(keyId);
    if (known === undefined) throw keyRefusalOf(keyId);
    this.#checkEnd(known);
    this.callers.saw(keyId);
    const { node, grant } = owner === "" ? known : this.#spokenFor(owner, known.grant);
    return { address, node, grant, proved };
  }

  /** @throws QdfsError ACCESS_DENIED */
  #spokenFor(owner: string, speaker: Grant): Known {
    const isServer = speaker.role === "datanode" || speaker.role === "supernode";
    if (!isServer || tokenKeyIdIn(owner) === undefined) return this.#ownerNamed(owner, speaker);
    return this.#signerOf(owner, speaker.role === "supernode" ? ANY_SUPERNODE : speaker.name);
  }

  /** The account behind a delegation to `server`, with only its rights to files. @throws QdfsError ACCESS_DENIED */
  #signerOf(delegation: string, server: string): Known {
    const keyId = tokenKeyIdIn(delegation) ?? "";
    const known = this.#keyOf(keyId) && this.#known.get(keyId);
    const cacheKey = `${server} ${delegation}`;
    const expiryMs = known && (this.#expiries.get(cacheKey) ?? verifiedExpiryOf(delegation, known.key, server));
    if (known === undefined || expiryMs === undefined)
      throw credentialRefusal("the credential is damaged, or its token is revoked or belongs to another cluster");
    this.#expiries.set(cacheKey, expiryMs);
    this.#checkEnd(known);
    if (this.#clock.wallMs() > expiryMs) throw credentialRefusal("the credential has expired");
    const { grant } = known;
    const role = fileRoleOf(grant);
    this.callers.saw(known.keyId);
    const untilMs = Math.min(expiryMs, grant.untilMs || Number.POSITIVE_INFINITY);
    return { ...known, grant: { ...grant, role, untilMs, policies: false } };
  }

  /** The owner of an S3 key, for whom a gateway speaks. @throws QdfsError ACCESS_DENIED */
  #ownerNamed(name: string, gateway: Grant): Known {
    const owner = this.#owners.get(name);
    if (gateway.role !== "gateway") throw new QdfsError("ACCESS_DENIED", `${identityOf(gateway)}, and cannot speak for others`);
    if (owner === undefined) throw new QdfsError("ACCESS_DENIED", `the S3 key ${name} does not exist, or was removed`);
    this.#checkEnd(owner);
    this.callers.saw(owner.keyId);
    // A session can last longer than the token of the gateway. The owner's rights then end when that token expires.
    const { untilMs = 0 } = gateway;
    const isShorter = untilMs !== 0 && untilMs < (owner.grant.untilMs || Number.POSITIVE_INFINITY);
    return isShorter ? { ...owner, grant: { ...owner.grant, untilMs } } : owner;
  }

  /** @throws QdfsError ACCESS_DENIED */
  #checkEnd({ grant }: Known): void {
    const problem = validateExpiry(grant, this.#clock);
    if (problem !== undefined) throw new QdfsError("ACCESS_DENIED", problem);
  }

  /** @throws QdfsError CLUSTER_WAITING: a permanent refusal would make a DataNode exit */
  #keyOf(id: string): Uint8Array | undefined {
    const known = this.#known.get(id);
    if (known === undefined && this.#security === undefined)
      throw new QdfsError("CLUSTER_WAITING", "this server has just started, and does not know yet who may use the cluster");
    return known?.key;
  }
}

function knownAs({ name, key, role, prefixes, untilMs, expired, former: isFormer, policies }: Account): Known {
  return {
    key,
    keyId: keyIdOf(key),
    node: role === "datanode" ? (parseNodeName(name) ?? 0) : 0,
    grant: { name, role, prefixes, untilMs: validUntilMs({ untilMs, expired }), isFormer, policies },
  };
}
