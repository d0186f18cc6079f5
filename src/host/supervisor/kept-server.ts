/**
 * The server of one data directory, as a child process that is restarted after increasing pauses. With `keep`, it restarts by
 * itself. With `start`, a restart only becomes due, so that its owner can first look which disk is in the directory.
 */
import { QdfsError } from "../../core/base/errors.ts";
import { asFailure } from "../../core/base/failure.ts";
import { formatDuration } from "../../core/base/units.ts";
import type { ParentKind, ReadyLine } from "./child-protocol.ts";
import { type ChildOptions, ChildServer } from "./child-server.ts";
import { RestartLoop, type RestartPolicy } from "./restart-loop.ts";

/** `name` is the prefix of the server's lines on stderr until it has an id. By default, that is its directory. */
export type Launch = Pick<ChildOptions, "role" | "port" | "args" | "supernode" | "env"> & { readonly name?: string };

/** How the servers of a group are kept. */
export interface Keeping {
  /** Undefined: a server that has ended stays down. */
  readonly policy: RestartPolicy | undefined;
  /** Whether the server stays down after this failure. `hadStarted` is false if it has failed to start. */
  readonly isFinal?: (failure: QdfsError, server: KeptServer, hadStarted: boolean) => boolean;
  readonly parent?: ParentKind;
  /** Each start waits for this. */
  readonly prepare?: () => Promise<void>;
  readonly onReady?: (ready: ReadyLine) => void;
  /** Called when a process has ended unasked, after its restart was scheduled or given up. */
  readonly onEnd?: (server: KeptServer) => void;
  /** Called when `isDue` has become true. */
  readonly onDue?: () => void;
  /** Rewords why a server has ended. */
  readonly explain?: (reason: string) => string;
  /** Shows a text. `server`: the child that wrote this line on stderr. */
  readonly say: (text: string, server?: string) => void;
}

function stopping(): QdfsError {
  return new QdfsError("SHUTTING_DOWN", "the server is stopping");
}

export class KeptServer {
  readonly #path: string;
  readonly #keeping: Keeping;
  readonly #restarts: RestartLoop | undefined;
  #launchAfter: ((last: ReadyLine | undefined) => Launch) | undefined;
  #child: ChildServer | undefined;
  #ending: ChildServer | undefined;
  #name = "";
  #isDue = true;
  #isStopped = false;
  role: Launch["role"] | undefined;
  /** The disk with which the server was started. Undefined if its directory was empty, or if its owner does not watch it. */
  diskId: string | undefined;
  /** The latest ready line, also of a process that has ended. */
  ready: ReadyLine | undefined;
  /** The error with which the last process ended, until another one serves. */
  failure: QdfsError | undefined;
  /** Whether no restart follows the end of the last process. */
  staysDown = false;

  constructor(path: string, keeping: Keeping) {
    this.#path = path;
    this.#keeping = keeping;
    this.#restarts =
      keeping.policy &&
      new RestartLoop({
        policy: keeping.policy,
        start: async () => void this.#restart(),
        onRestart: ({ hadStarted, reason, pauseMs }) =>
          this.#sayEnded(hadStarted, reason, `restarting it in ${formatDuration(pauseMs)}`),
      });
  }

  /** True while the process starts or serves. */
  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  get serving(): ReadyLine | undefined {
    return this.#child?.serving;
  }

  /** Whether the process has been stuck in one system call for many seconds. */
  get isBlocked(): boolean {
    return this.#child?.isBlocked ?? false;
  }

  /** Whether the server should be started now. */
  get isDue(): boolean {
    return !this.#isStopped && !this.isRunning && this.#isDue;
  }

  /**
   * Notes which disk is in the directory. If the server's disk has gone, the backoff ends, and the process is killed. It would
   * acknowledge changes that no restart finds, and even a clean stop would write into the mount point, or onto another disk.
   */
  seeDisk(diskId: string | undefined): void {
    if (this.serving !== undefined) this.diskId ??= diskId;
    if (this.diskId === undefined || diskId === this.diskId) return;
    if (this.#child !== undefined) this.#keeping.say(`${this.#name} is stopped, because ${this.#path} no longer holds its data`);
    void this.#child?.kill();
    this.#child = undefined;
    this.diskId = undefined;
    this.failure = undefined;
    this.#restarts?.reset();
    this.#isDue = true;
  }

  /** Resolves with the ready line, or with undefined after a failure, which has been reported and is retried. */
  start(diskId: string | undefined, launch: Launch): Promise<ReadyLine | undefined> {
    this.diskId = diskId;
    return this.#attempt(launch, () => this.retry()).catch(() => undefined);
  }

  /**
   * Starts the server, and restarts it whenever it ends. The first start is repeated only if the caller asks for a `retry`.
   * @throws QdfsError why the server did not start
   */
  keep(launchAfter: (last: ReadyLine | undefined) => Launch): Promise<ReadyLine> {
    this.#launchAfter = launchAfter;
    return this.#attempt(launchAfter(undefined));
  }

  /** Schedules another start after a failed one, unless its error is final. */
  retry(): void {
    this.#ended(false, this.failure?.message ?? "");
  }

  /** Writes a line to the standard input of the process. */
  tell(line: string): void {
    this.#child?.tell(line);
  }

  /** Ends the process. It can be started again at once. */
  async end(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    this.#child = undefined;
    this.#ending = child;
    this.#restarts?.reset();
    this.#isDue = false;
    await child.stop();
    if (this.#ending === child) this.#ending = undefined;
    this.#isDue = true;
    this.#keeping.onDue?.();
  }

  /** Lets the process run on, but starts no other. */
  stopRestarts(): void {
    this.#isStopped = true;
    this.#restarts?.stop();
  }

  /** Ends the process permanently. */
  async stop(): Promise<void> {
    this.stopRestarts();
    await Promise.all([this.#ending?.stop(), this.end()]);
  }

  kill(): void {
    this.stopRestarts();
    for (const child of [this.#child, this.#ending]) void child?.kill();
  }

  async #restart(): Promise<void> {
    this.#isDue = true;
    this.#keeping.onDue?.();
    const ready = this.#launchAfter && (await this.start(this.diskId, this.#launchAfter(this.ready)));
    if (ready !== undefined) this.#keeping.say(`${ready.id} is running again (pid ${ready.pid})`);
  }

  async #attempt({ name = this.#path, ...launch }: Launch, onFailure?: () => void): Promise<ReadyLine> {
    const { parent = "kept", prepare, onReady, say } = this.#keeping;
    if (this.#isStopped) throw stopping();
    const ended = (failure: QdfsError | undefined, then?: () => void): void => {
      if (this.#child !== child) return;
      this.#child = undefined;
      this.failure = failure;
      this.#isDue = false;
      then?.();
    };
    const onDeath: ChildOptions["onDeath"] = (_, how, failure) => ended(failure, () => this.#ended(true, how));
    const child = new ChildServer({ ...launch, name, parent, say, onDeath });
    this.#child = child;
    this.role = launch.role;
    this.staysDown = false;
    // A directory that is watched may hold another disk by now.
    this.#name = (this.#launchAfter && this.ready?.id) ?? `the ${launch.role}`;
    try {
      await prepare?.();
      if (this.#child !== child || this.#isStopped) throw stopping();
      this.ready = await child.start();
    } catch (error) {
      ended(asFailure(error), onFailure);
      throw error;
    }
    this.#name = this.ready.id;
    this.failure = undefined;
    onReady?.(this.ready);
    return this.ready;
  }

  #ended(hadStarted: boolean, reason: string): void {
    if (this.#isStopped) return;
    const isFinal = this.failure !== undefined && this.#keeping.isFinal?.(this.failure, this, hadStarted) === true;
    this.staysDown = isFinal || this.#restarts === undefined;
    if (this.staysDown) this.#sayEnded(hadStarted, reason, "it stays down");
    else if (hadStarted) this.#restarts?.exited(reason);
    else this.#restarts?.failed(this.failure);
    this.#keeping.onEnd?.(this);
  }

  #sayEnded(hadStarted: boolean, reason: string, next: string): void {
    const { say, explain } = this.#keeping;
    say(`${this.#name} in ${this.#path} ${hadStarted ? "ended" : "did not start"} (${explain?.(reason) ?? reason}); ${next}`);
  }
}
