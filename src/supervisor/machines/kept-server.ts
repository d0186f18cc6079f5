/**
 * The server of one data directory, as a child process. Its owner inspects the directory before each start, because the disk may
 * have been mounted or replaced meanwhile. This class says when the next start is due.
 */
import type { ErrorCode, QdfsError } from "../../base/errors.ts";
import { asFailure } from "../../base/failure.ts";
import { formatDuration } from "../../base/units.ts";
import { DRAIN_MS } from "../../limits.ts";
import type { Ready } from "../child-protocol.ts";
import { type ChildOptions, ChildServer } from "../child-server.ts";

const PAUSE_MS = 500;
const PAUSE_MS_MAX = 30_000;
/** After a server has served for this long, the backoff is reset. */
const STEADY_MS = 60_000;
/** A server that takes longer than this to stop is killed, since it may hang on a dead disk. */
const STOP_MS = DRAIN_MS + 2_000;
/** After these errors, a server is started again only with another disk. */
const FINAL: ReadonlySet<ErrorCode> = new Set(["NOT_ALLOWED", "DISK_REFUSED", "WRONG_CLUSTER", "WRONG_KEY", "SUPERSEDED"]);

export type Launch = Pick<ChildOptions, "role" | "port" | "args" | "supernode" | "env">;

export class KeptServer {
  readonly #path: string;
  readonly #say: (text: string, server?: string) => void;
  #child: ChildServer | undefined;
  #diskId: string | undefined;
  #pauseMs = PAUSE_MS;
  #dueMs = 0;
  #failure: QdfsError | undefined;
  #isStopped = false;

  constructor(path: string, say: (text: string, server?: string) => void) {
    this.#path = path;
    this.#say = say;
  }

  /** True while the process starts or serves. */
  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  get serving(): Ready | undefined {
    return this.#child?.serving;
  }

  /** The error with which the last process ended. */
  get failure(): QdfsError | undefined {
    return this.#failure;
  }

  /** Whether the server should be started now. `diskId` is that of its directory; another disk ends the backoff. */
  isDue(diskId: string | undefined): boolean {
    const isOtherDisk = diskId !== this.#diskId && this.#diskId !== undefined;
    return !this.#isStopped && !this.isRunning && (isOtherDisk || performance.now() >= this.#dueMs);
  }

  /** Resolves with the ready line, or with undefined after a failure, which has been reported. */
  async start(diskId: string | undefined, launch: Launch): Promise<Ready | undefined> {
    if (this.#isStopped) return undefined;
    const startedMs = performance.now();
    const ended = (what: string, failure: QdfsError | undefined): void => {
      if (this.#child !== child) return;
      this.#child = undefined;
      if (performance.now() - startedMs >= STEADY_MS) this.#pauseMs = PAUSE_MS;
      this.#postpone(`${child.ready ? `${child.name} in` : `the ${launch.role} in`} ${this.#path} ${what}`, failure);
    };
    const child: ChildServer = new ChildServer({
      ...launch,
      name: this.#path,
      samePorts: false,
      parent: "kept",
      say: this.#say,
      onDeath: (_, how, failure) => ended(`ended (${how})`, failure),
    });
    this.#child = child;
    this.#diskId = diskId;
    try {
      const ready = await child.start();
      this.#failure = undefined;
      return ready;
    } catch (error) {
      const failure = asFailure(error);
      ended(`did not start (${failure.message})`, failure);
      return undefined;
    }
  }

  /** Ends the process. It can be started again at once. */
  async end(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const late = setTimeout(() => void child.kill(), STOP_MS);
    this.#child = undefined;
    this.#dueMs = Number.POSITIVE_INFINITY;
    await Promise.race([child.stop(), Bun.sleep(STOP_MS + PAUSE_MS)]);
    clearTimeout(late);
    this.#dueMs = 0;
  }

  /** Ends the process for good. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.end();
  }

  kill(): void {
    this.#isStopped = true;
    void this.#child?.kill();
  }

  #postpone(what: string, failure: QdfsError | undefined): void {
    if (this.#isStopped) return;
    this.#failure = failure;
    const isFinal = failure !== undefined && FINAL.has(failure.code) && this.#diskId !== undefined;
    this.#dueMs = isFinal ? Number.POSITIVE_INFINITY : performance.now() + this.#pauseMs;
    this.#say(`${what}; ${isFinal ? "it stays down" : `the next attempt is in ${formatDuration(this.#pauseMs)}`}`);
    this.#pauseMs = Math.min(PAUSE_MS_MAX, 2 * this.#pauseMs);
  }
}
