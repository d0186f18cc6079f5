/**
 * The server of one data directory, as a child process. Its owner inspects the directory before each start, because the disk may
 * have been mounted or replaced meanwhile. So the restart loop does not start the server, but only makes its start due.
 */
import type { QdfsError } from "../../../core/base/errors.ts";
import { asFailure } from "../../../core/base/failure.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { lineageErrorIn } from "../../../core/cluster/map/lineage.ts";
import type { ReadyLine } from "../child-protocol.ts";
import { type ChildOptions, ChildServer } from "../child-server.ts";
import { isFinalFailure, RestartLoop, type RestartPolicy } from "../restart-loop.ts";
import { withoutTokenAdvice } from "./directory-advice.ts";

const RESTARTS: RestartPolicy = { pauseMs: 500, pauseMsMax: 30_000, steadyMs: 60_000 };

export type Launch = Pick<ChildOptions, "role" | "port" | "args" | "supernode" | "env">;

export class KeptServer {
  readonly #path: string;
  readonly #say: (text: string, server?: string) => void;
  readonly #prepare: () => Promise<void>;
  readonly #onChange: () => void;
  readonly #restarts: RestartLoop;
  #child: ChildServer | undefined;
  #diskId: string | undefined;
  #name = "";
  #isDue = true;
  #failure: QdfsError | undefined;
  #isStopped = false;

  /** Each start waits for `prepare`. `onChange` is called when the process has ended, and when its next start is due. */
  constructor(
    path: string,
    say: (text: string, server?: string) => void,
    prepare: () => Promise<void>,
    onChange: () => void = () => {},
  ) {
    this.#onChange = onChange;
    this.#prepare = prepare;
    this.#path = path;
    this.#say = say;
    // The machine gets new keys for an empty directory, and for a DataNode whose keys were revoked.
    const getsNewKeys = ({ code }: QdfsError): boolean => this.#diskId === undefined || code === "ACCESS_DENIED";
    // Each start of an older copy adds an incarnation to its bounded list, and so displaces the evidence against it.
    const isFinal = (failure: QdfsError): boolean => isFinalFailure(failure) || lineageErrorIn(failure.message) !== undefined;
    this.#restarts = new RestartLoop({
      policy: { ...RESTARTS, isFinal: (failure) => isFinal(failure) && !getsNewKeys(failure) },
      start: async () => {
        this.#isDue = true;
        onChange();
      },
      onRestart: ({ hadStarted, reason, pauseMs }) =>
        say(
          `${this.#name} in ${path} ${hadStarted ? "ended" : "did not start"} (${withoutTokenAdvice(reason)}); the next attempt is in ${formatDuration(pauseMs)}`,
        ),
      onGiveUp: ({ message }) => say(`${this.#name} in ${path} ended (${message}); it stays down`),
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

  /** The error with which the last process ended. */
  get failure(): QdfsError | undefined {
    return this.#failure;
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
    if (this.serving !== undefined) this.#diskId ??= diskId;
    if (this.#diskId === undefined || diskId === this.#diskId) return;
    if (this.#child !== undefined) this.#say(`${this.#name} is stopped, because ${this.#path} no longer holds its data`);
    void this.#child?.kill();
    this.#child = undefined;
    this.#diskId = undefined;
    this.#failure = undefined;
    this.#restarts.reset();
    this.#isDue = true;
  }

  /** Resolves with the ready line, or with undefined after a failure, which has been reported. */
  async start(diskId: string | undefined, launch: Launch): Promise<ReadyLine | undefined> {
    if (this.#isStopped) return undefined;
    const ended = (failure: QdfsError | undefined, how?: string): void => {
      if (this.#child !== child) return;
      this.#child = undefined;
      this.#failure = failure;
      this.#isDue = false;
      this.#onChange();
      if (how === undefined) this.#restarts.failed(failure);
      else this.#restarts.exited(how, failure);
    };
    const child: ChildServer = new ChildServer({
      ...launch,
      name: this.#path,
      samePorts: false,
      parent: "kept",
      say: this.#say,
      onDeath: (_, how, failure) => ended(failure, how),
    });
    this.#child = child;
    this.#diskId = diskId;
    this.#name = `the ${launch.role}`;
    try {
      await this.#prepare();
      if (this.#child !== child || this.#isStopped) return undefined;
      const ready = await child.start();
      this.#name = ready.id;
      this.#failure = undefined;
      return ready;
    } catch (error) {
      ended(asFailure(error));
      return undefined;
    }
  }

  /** Ends the process. It can be started again at once. */
  async end(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    this.#child = undefined;
    this.#restarts.reset();
    this.#isDue = false;
    await child.stop();
    this.#isDue = true;
    this.#onChange();
  }

  /** Ends the process permanently. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#restarts.stop();
    await this.end();
  }

  kill(): void {
    this.#isStopped = true;
    this.#restarts.stop();
    void this.#child?.kill();
  }
}
