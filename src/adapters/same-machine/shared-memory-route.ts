/**
 * Passes the body of a PUT to a DataNode of the same machine through shared memory, which saves its encryption and the socket.
 * The request names a memory file (shared-memory-files.ts) instead of carrying a body. The DataNode maps it
 * (shared-memory-body.ts), and stores and verifies it like any other body. The client never touches a disk. A body that is not in
 * such a file already is first copied into one.
 *
 * A request must state the secret name of its file. So a caller cannot make the DataNode read another file, or the body of
 * another client. This works only on Linux, between processes of one user.
 */

import { writeSync } from "node:fs";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { limitToBudget } from "../../core/base/memory/memory-budget.ts";
import { KIB, MIB } from "../../core/limits.ts";
import type { Cancel, Timers } from "../../core/ports.ts";
import { SHARED_BODY_BYTES_MAX, SHARED_HEADER } from "../transport/http/bulk-wire.ts";
import type { HttpReply, HttpRequest } from "../transport/http/connections.ts";
import type { ChunkRoute, IsLocal, Send } from "./route.ts";
import { closeMemoryFile, createMemoryFile, type MemoryFile, mappedBuffers } from "./shared-memory-files.ts";

/** The shared memory into which a process copies chunks for the DataNodes of its machine. Further chunks use the socket. */
const SHARED_BYTES_MAX = 48 * MIB;
/** A smaller chunk goes through the socket, because opening the shared memory would cost more than the copy. */
const SHARED_BODY_BYTES_MIN = 64 * KIB;
/** The shared memory is released when no chunk has used it for this long. */
const IDLE_MS = 1_000;
/** After a DataNode has refused a shared body, it gets this many through the socket. */
export const PAUSED_BODIES = 100;

export function sharedMemoryRoute(isLocal: IsLocal, bodies: SharedBodies): ChunkRoute {
  return {
    carry: ({ http, request, send }) =>
      request.body !== undefined && isLocal(http, request.target) ? bodies.put(http, request, send) : undefined,
  };
}

/** The client's side. It reuses the files of its copies, because new pages would cost more than the copy. */
export class SharedBodies {
  readonly #timers: Timers;
  readonly #idle: MemoryFile[] = [];
  /** The rest of the pause of each DataNode, in bodies. */
  readonly #paused = new Map<string, number>();
  /** The copies that are being sent. All DataNodes that get a body at the same time read the same file. */
  readonly #copies = new Map<Uint8Array, MemoryFile>();
  #freeBytes: number;
  #cancelRelease: Cancel | undefined;

  constructor(timers: Timers, bytesMax: number = limitToBudget("sharedBodies", SHARED_BYTES_MAX)) {
    this.#timers = timers;
    this.#freeBytes = bytesMax;
  }

  /** Sends a PUT to the DataNode at `http`. If its body cannot be shared, or is refused, it is sent in the usual way. */
  async put(http: string, request: HttpRequest, send: Send): Promise<HttpReply> {
    const pausedBodies = this.#paused.get(http) ?? 0;
    if (pausedBodies > 0) this.#paused.set(http, pausedBodies - 1);
    const reply = pausedBodies > 0 ? undefined : await this.#putShared(request, send);
    if (reply?.status === 200) return reply;
    if (reply !== undefined) this.#paused.set(http, PAUSED_BODIES);
    return await send(request);
  }

  /** Undefined if the body cannot be shared. */
  async #putShared({ target, headers, body = NO_BYTES }: HttpRequest, send: Send): Promise<HttpReply | undefined> {
    const mapped = mappedBuffers.fileOf(body);
    const file = mapped ?? this.#copies.get(body) ?? this.#fileWith(body);
    if (file === undefined) return undefined;
    if (mapped === undefined) this.#copies.set(body, file);
    const start = mapped === undefined || body.byteOffset === 0 ? "" : ` ${body.byteOffset}`;
    const shared = `${SHARED_HEADER}: ${process.pid} ${file.descriptor} ${file.secret} ${body.length}${start}\r\n`;
    file.readers += 1;
    try {
      return await send({ target, headers: headers + shared, body: NO_BYTES });
    } catch (error) {
      file.isSpoiled = true;
      throw error;
    } finally {
      file.readers -= 1;
      if (mapped === undefined && file.readers === 0) {
        this.#copies.delete(body);
        if (file.isSpoiled) this.#close(file);
        else this.#keep(file);
      }
    }
  }

  #fileWith(body: Uint8Array): MemoryFile | undefined {
    if (body.length < SHARED_BODY_BYTES_MIN || body.length > SHARED_BODY_BYTES_MAX) return undefined;
    const file = this.#take(Math.ceil(body.length / MIB) * MIB);
    if (file === undefined) return undefined;
    try {
      if (writeSync(file.descriptor, body, 0, body.length, 0) === body.length) return file;
    } catch {
      // The system has no memory for it, or limits the size of files.
    }
    this.#close(file);
    return undefined;
  }

  #take(capacityBytes: number): MemoryFile | undefined {
    const at = this.#idle.findLastIndex((file) => file.capacityBytes >= capacityBytes);
    if (at !== -1) return this.#idle.splice(at, 1)[0];
    if (this.#freeBytes < capacityBytes) this.#closeIdle();
    if (this.#freeBytes < capacityBytes) return undefined;
    const file = createMemoryFile(capacityBytes);
    if (file !== undefined) this.#freeBytes -= capacityBytes;
    return file;
  }

  #keep(file: MemoryFile): void {
    this.#idle.push(file);
    this.#cancelRelease?.();
    this.#cancelRelease = this.#timers.after(IDLE_MS, () => this.#closeIdle());
  }

  #closeIdle(): void {
    for (const file of this.#idle.splice(0)) this.#close(file);
  }

  #close(file: MemoryFile): void {
    closeMemoryFile(file, !file.isSpoiled);
    this.#freeBytes += file.capacityBytes;
  }
}
