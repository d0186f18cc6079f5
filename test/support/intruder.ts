/** Somebody with a client of their own, who sends whatever the protocol has, whether it is allowed or not. */

import { createPrivateKey } from "node:crypto";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { readServerKeys } from "../../src/adapters/storage/files/server-keys.ts";
import { HttpBulkClient } from "../../src/adapters/transport/http/bulk-client.ts";
import { HttpControlDialer } from "../../src/adapters/transport/http/control.ts";
import { askCertificate } from "../../src/adapters/transport/http/introduction.ts";
import { WebSocketSessionDialer } from "../../src/adapters/transport/http/web-socket-session.ts";
import { credentialsOf } from "../../src/core/access/credentials.ts";
import { keyFromSeed, newMemberKey } from "../../src/core/access/keys.ts";
import { type Token, tokenIn } from "../../src/core/access/token.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { messageOf, QdfsError } from "../../src/core/base/errors.ts";
import type { Path } from "../../src/core/base/ids.ts";
import type { ControlConnection, Credentials, DiskWitness, LamportCounter } from "../../src/core/ports.ts";
import { HeardCounter } from "../../src/core/register/heard-counter.ts";
import { mapCodec } from "../../src/core/wire/codec.ts";
import type { Ballot, ClusterMap, Held, RequestBody } from "../../src/core/wire/generated/messages.ts";
import { LeaveStep, SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { heartbeat, joinRequest } from "../supernode/scripted-cluster.ts";
import { codeFrom } from "./refusal.ts";

const runtime = realRuntime("quiet");
const CALL_MS = 60_000;
const BYTES = Buffer.from("not yours");

export class Intruder implements Disposable {
  readonly #sessions: WebSocketSessionDialer;
  readonly #control: HttpControlDialer;
  readonly #connections: ControlConnection[] = [];
  readonly bulk: HttpBulkClient;

  /** `node`: the number of the DataNode that it claims to be; 0: none. */
  constructor(credentials: Credentials, node = 0, counter: LamportCounter = new HeardCounter()) {
    const hello = () => ({ clusterId: "", node, version: "" });
    this.#sessions = new WebSocketSessionDialer(runtime, counter, hello, undefined, credentials);
    this.#control = new HttpControlDialer(runtime, credentials);
    this.bulk = new HttpBulkClient(runtime, credentials);
  }

  async ask(address: string, body: RequestBody, configuration = 1) {
    return await this.#sessions.session(address).call(configuration, body, CALL_MS);
  }

  askAll(address: string, bodies: Readonly<Record<string, RequestBody>>): Readonly<Record<string, Promise<unknown>>> {
    return Object.fromEntries(Object.entries(bodies).map(([name, body]) => [name, this.ask(address, body)]));
  }

  server(address: string): ControlConnection {
    const connection = this.#control.connect(address);
    this.#connections.push(connection);
    return connection;
  }

  async putChunk(http: string, owner: Path): Promise<void> {
    await this.bulk.putChunk(http, "0123456789abcdef-0", owner, BYTES, checksumOf(BYTES));
  }

  [Symbol.dispose](): void {
    this.#sessions.close();
    this.bulk.close();
    for (const connection of this.#connections) connection.close();
  }
}

/** What the holder of a token can prove. */
export async function credentialsIn(text: string): Promise<Credentials> {
  const token = parsed(text);
  return credentialsOf(await askCertificate(runtime, token), keyFromSeed(token.seed));
}

/** Connects as this DataNode, and refuses the disk of the one at `address`. Resolves with what our side then says. */
export async function refuseDisk(address: string, node: number, credentials: Credentials): Promise<string> {
  const hello = () => ({ clusterId: "", node, version: "" });
  const disks: DiskWitness = {
    commits: () => 1,
    signedCommits: () => undefined,
    met: () => new QdfsError("DISK_REFUSED", "it is a copy"),
    heard: () => {},
    refused: () => {},
  };
  const sessions = new WebSocketSessionDialer(runtime, new HeardCounter(), hello, disks, credentials);
  try {
    return await sessions
      .session(address)
      .call(1, { sequence: {} }, CALL_MS)
      .then(() => "", messageOf);
  } finally {
    sessions.close();
  }
}

/** Anybody can read the certificate of a cluster. These know nothing else, and prove nothing, or have a key of their own. */
export async function strangers(text: string): Promise<readonly Credentials[]> {
  const own = credentialsOf(await askCertificate(runtime, parsed(text)), newMemberKey());
  return [{ ...own, proofFor: () => "" }, own];
}

/** What somebody can prove who has read the data directory of a server. */
export function stolenFrom(directory: string): Credentials {
  const keys = readServerKeys({ path: directory });
  if (keys === undefined) throw new Error(`there are no keys in ${directory}`);
  return credentialsOf(keys.ca, createPrivateKey(keys.key));
}

function parsed(text: string): Token {
  const token = tokenIn([text]);
  if (token === undefined) throw new Error("this is no token");
  return token;
}

/** What the replica of a file has answered to a read. */
export interface KnownReplicaState {
  readonly path: Path;
  readonly held: Held;
  readonly map: ClusterMap;
}

/** What DataNodes send each other, with evil intent. `node` signs the ballots. */
export function forgeries({ path, held }: KnownReplicaState, node: number): Readonly<Record<string, RequestBody>> {
  const ballot: Ballot = { ...held.ballot, counter: held.ballot.counter + 1_000, node };
  const of = { partition: 0, number: 1 };
  return {
    prepare: { prepare: { path, ballot } },
    forge: { accept: { path, ballot, head: held.head, content: BYTES, random: "0123456789abcdef", inline: true } },
    erase: { erase: { path, ballot: held.ballot, forgotten: 0, remove: true } },
    remember: { remember: { of, forgotten: 2 ** 40 } },
    complete: { complete: { path, ballot } },
    take: { take: { of, chunks: [] } },
    scan: { scan: { of: [of], chunks: false, after: "", limit: 10 } },
    compare: { compare: { node, generation: 1, version: 1, chunks: false, after: "", through: "", size: 10 } },
    changes: { changes: { after: 0, limit: 10, waitMs: 0, heads: true } },
    share: { confirm: { path: "/photos/stolen", upload: "0123456789abcdef", indexes: [0], configurations: [1], from: path } },
  };
}

/** What only a SuperNode sends to DataNodes. */
export function commands({ map }: KnownReplicaState): Readonly<Record<string, RequestBody>> {
  const nodes = map.nodes.map((node) => ({ ...node, grpc: "127.0.0.1:9", http: "127.0.0.1:9" }));
  const forged = mapCodec.encode({ ...map, version: map.version + 1_000, nodes });
  return {
    map: { map: { generation: map.generation, version: map.version + 1_000, map: forged } },
    rescan: { rescan: { of: [{ partition: 0, number: 1 }] } },
  };
}

/** Calls that only administrators or other servers may make. */
export function calls(who: Intruder, supernode: string, dataNode: string, { path, map }: KnownReplicaState) {
  const { clusterId, generation } = map;
  const [control, member] = [who.server(supernode), who.server(dataNode)];
  const key = new Uint8Array(44);
  const leave = (step: LeaveStep) => control.leave({ node: 2, step, dryRun: false, acceptLoss: true });
  return {
    follow: member.follow({ clusterId, generation: generation + 1, life: "evil", supernode: "127.0.0.1:9" }),
    scrub: member.scrub({ start: true }),
    repair: member.repair({ paths: [path], since: 0 }),
    purge: member.purge({
      ...{ id: "0".repeat(16), step: 1, prefix: "/", beforeMs: Date.now(), absent: [] },
      ...{ trash: true, versions: true, uploads: true, versioned: [], dryRun: false },
    }),
    quorum: control.setQuorum({ n: 3, w: 3, r: 1, name: "", dryRun: false }),
    drain: leave(LeaveStep.DRAIN),
    remove: leave(LeaveStep.REMOVE_DEAD),
    backup: control.backup(),
    enroll: control.enroll({ key, tlsKey: key, diskId: "", clusterId: "", proof: key }),
    promote: control.addAccount({ account: { name: "me", key, role: "admin", prefixes: ["/"], untilMs: 0, madeAtMs: 0 } }),
    revoke: control.removeAccount({ name: "admin" }),
    open: control.setSecurity({ mode: SecurityMode.MIXED }),
  };
}

/** Calls of a DataNode that is not the caller. */
export function impostures(who: Intruder, supernode: string, { map }: KnownReplicaState) {
  const { clusterId } = map;
  const control = who.server(supernode);
  const join = { ...joinRequest({ number: 2, diskId: "invented", grpc: "127.0.0.1:9" }), clusterId };
  return { heartbeat: control.heartbeat({ ...heartbeat(2), clusterId }), join: control.join(join) };
}

/** With which code each of these was refused. */
export async function refusals(
  attacks: Readonly<Record<string, Promise<unknown>>>,
): Promise<Readonly<Record<string, string | undefined>>> {
  const codes = Object.entries(attacks).map(async ([name, attack]) => [name, await codeFrom(attack)] as const);
  return Object.fromEntries(await Promise.all(codes));
}
