/** Turns the kernel's lock requests into lock calls (`struct fuse_lk_in` and `fuse_lk_out` of linux/fuse.h). */
import { LAST_BYTE, type LockCalls, type LockRequest } from "../locks/types.ts";
import { Op, type Request } from "./requests.ts";

const Type = { SHARED: 0, EXCLUSIVE: 1, UNLOCKED: 2 } as const;
const IS_FLOCK = 1;

export class LockOperations {
  readonly #locks: LockCalls;
  readonly #hasMapped: LockRequest["hasMapped"];
  /** The blocked SETLKW calls, keyed by FUSE request ID. */
  readonly #waits = new Map<bigint, AbortController>();

  constructor(locks: LockCalls, hasMapped: LockRequest["hasMapped"]) {
    this.#locks = locks;
    this.#hasMapped = hasMapped;
  }

  /** Serves GETLK, SETLK or SETLKW, and returns the body of the reply. */
  async serve(request: Request): Promise<readonly Uint8Array[]> {
    const { node, unique } = request;
    const type = request.u32(32);
    const lock = {
      handle: request.i64(0),
      owner: request.bigU64(8),
      first: request.bigU64(16),
      last: request.bigU64(24),
      exclusive: type === Type.EXCLUSIVE,
      pid: request.u32(36),
      flock: (request.u32(40) & IS_FLOCK) !== 0,
    };
    const asked = { node, lock, hasMapped: this.#hasMapped };
    if (request.op === Op.GETLK) return [await this.#test(asked)];
    if (type === Type.UNLOCKED) await this.#locks.unlock(node, lock);
    else if (request.op === Op.SETLK) await this.#locks.take(asked);
    else {
      const wait = new AbortController();
      this.#waits.set(unique, wait);
      await this.#locks.take(asked, wait.signal).finally(() => this.#waits.delete(unique));
    }
    return [];
  }

  /** As on a local disk, any signal ends the wait for a lock. The kernel restarts the call for SA_RESTART. */
  interrupt(unique: bigint): void {
    this.#waits.get(unique)?.abort();
  }

  /** A process loses its `fcntl` locks on a file when it closes any descriptor of that file. */
  unlockOnClose(request: Request): Promise<void> {
    return this.#locks.unlock(request.node, { owner: request.bigU64(16), flock: false, first: 0n, last: LAST_BYTE });
  }

  async #test(request: LockRequest): Promise<Buffer> {
    const blocker = await this.#locks.test(request);
    const reply = Buffer.alloc(24);
    reply.writeBigUInt64LE(blocker?.first ?? 0n, 0);
    reply.writeBigUInt64LE(blocker?.last ?? 0n, 8);
    reply.writeUInt32LE(blocker === undefined ? Type.UNLOCKED : blocker.exclusive ? Type.EXCLUSIVE : Type.SHARED, 16);
    reply.writeUInt32LE(blocker?.pid ?? 0, 20);
    return reply;
  }
}
