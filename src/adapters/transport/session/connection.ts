/**
 * One connection of a session's client. The first batch in each direction is a hello. Every batch carries the Lamport counter,
 * and between DataNodes the commit count (P34).
 */

import { QdfsError } from "../../../core/base/errors.ts";
import { type NodeNumber, nodeName, parseNodeName } from "../../../core/base/ids.ts";
import { ownLevelOf, requireSameLevel, storeLevelOf } from "../../../core/cluster/levels/store-level.ts";
import { CONNECT_MS } from "../../../core/limits.ts";
import type { Cancel, DiskWitness, LamportCounter, Runtime } from "../../../core/ports.ts";
import { batchCodec } from "../../../core/wire/codec.ts";
import type { Answer, Batch, Hello } from "../../../core/wire/generated/messages.ts";
import type { Wire, WireDialer } from "./wire.ts";

export interface SessionOptions {
  readonly runtime: Runtime;
  readonly counter: LamportCounter;
  readonly hello: () => Hello;
  readonly dial: WireDialer;
  /** Checks the disk identities and commit counts of peers. Only DataNodes have this. */
  readonly disks?: DiskWitness | undefined;
}

/** No event follows `close`. */
interface ConnectionEvents {
  /** The server's hello has arrived, and it is the right server. */
  opened(): void;
  /** Called for every batch, also for one without answers. */
  received(answers: readonly Answer[]): void;
  drained(): void;
  ended(cause: QdfsError): void;
}

export class SessionConnection {
  readonly #address: string;
  readonly #node: NodeNumber | undefined;
  readonly #options: SessionOptions;
  readonly #wire: Wire;
  readonly #cancelTimeout: Cancel;
  /** Undefined after `close`. */
  #events: ConnectionEvents | undefined;
  /** The first batch of the server. */
  #greeting: Pick<Batch, "hello"> | undefined;
  /** The last signed commit count that was sent. */
  #signedCommits: string | undefined;
  #isCongested = false;

  /** Connects. `node` is the node that must answer at this address. Undefined means that any may. */
  constructor(address: string, node: NodeNumber | undefined, options: SessionOptions, events: ConnectionEvents) {
    this.#address = address;
    this.#node = node;
    this.#options = options;
    this.#events = events;
    this.#wire = options.dial(address, {
      received: (bytes) => this.#received(bytes),
      drained: () => {
        this.#isCongested = false;
        this.#events?.drained();
      },
      ended: (cause) => this.#events?.ended(cause),
    });
    this.write({ hello: { ...options.hello(), storeLevel: ownLevelOf(options.runtime) } });
    this.#cancelTimeout = options.runtime.timers.after(CONNECT_MS, () =>
      this.#events?.ended(this.#unreachable(`no connection within ${CONNECT_MS} ms`)),
    );
  }

  /** If true, write nothing more before the event `drained`. */
  get isCongested(): boolean {
    return this.#isCongested;
  }

  /** The node that TLS has verified, or else the expected one. 0 if neither is known. */
  get server(): NodeNumber {
    return parseNodeName(this.#wire.server ?? "") ?? this.#node ?? 0;
  }

  write(content: Omit<Batch, "counter" | "commits">, sizeBytes?: number): void {
    if (this.#events === undefined) return;
    const { counter, disks } = this.#options;
    const signed = disks?.signedCommits();
    const signedCommits = signed === this.#signedCommits ? undefined : signed;
    this.#signedCommits = signed;
    const batch = { ...content, counter: counter.current(), commits: disks?.commits(), signedCommits };
    if (!this.#wire.write(batchCodec.encode(batch, sizeBytes))) this.#isCongested = true;
  }

  close(): void {
    this.#events = undefined;
    this.#cancelTimeout();
    this.#wire.close();
  }

  #received(bytes: Buffer): void {
    if (this.#events === undefined) return;
    try {
      const batch = batchCodec.decode(bytes);
      this.#options.counter.observe(batch.counter);
      if (this.#greeting === undefined) this.#greeted(batch);
      const peer = this.#greeting?.hello;
      if (batch.commits && peer) this.#options.disks?.heard(peer, batch.commits, batch.signedCommits);
      this.#events?.received(batch.answers ?? []);
    } catch (error) {
      // The peer is the wrong server, or does not speak our protocol. Any error other than QdfsError is a bug and stops the
      // process.
      if (!(error instanceof QdfsError)) throw error;
      this.#events?.ended(error);
    }
  }

  /** @throws QdfsError NODE_UNREACHABLE */
  #greeted({ hello }: Batch): void {
    this.#checkNode(hello?.node);
    requireSameLevel("NODE_UNREACHABLE", { server: storeLevelOf(hello ?? {}), caller: ownLevelOf(this.#options.runtime) });
    const refusal = hello ? this.#options.disks?.met(hello) : undefined;
    if (refusal !== undefined) {
      const { code, message, details } = refusal;
      // The peer may not learn otherwise that its disk is refused.
      if (code === "DISK_REFUSED") this.write({ refusal: message, refusalProof: String(details.proof ?? "") });
      throw this.#unreachable(message);
    }
    this.#greeting = { hello };
    this.#cancelTimeout();
    this.#events?.opened();
  }

  /**
   * An answer of one node must never count as that of another. Two such answers would look like a quorum, but come from a single
   * copy. In a secure cluster, the server must also have proved that it is this node.
   */
  #checkNode(found: NodeNumber | undefined): void {
    const verified = this.#wire.server;
    if (verified !== undefined && (found === undefined || verified !== nodeName(found)))
      throw this.#unreachable(`${verified} answers at this address, and claims to be another server`);
    if (this.#node === undefined || found === this.#node) return;
    const who = found === undefined ? "another server" : nodeName(found);
    throw this.#unreachable(`${who} answers at this address, not ${nodeName(this.#node)}`);
  }

  #unreachable(message: string): QdfsError {
    return new QdfsError("NODE_UNREACHABLE", message, { address: this.#address });
  }
}
