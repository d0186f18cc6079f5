/** What the benchmark needs of a store. `stores` has one file for each. */
import type { BenchTarget } from "../../verify/bench/target.ts";

/** The part of a target of `qdfs bench` that puts and gets need. */
export type Client = Pick<BenchTarget, "put" | "get" | "download" | "releasesContents">;

/** The executable of another store. */
export interface Program {
  readonly name: string;
  readonly condaPackage: string;
  readonly versionArgs: readonly string[];
  /** The first group matches the version in the program's output. */
  readonly versionPattern: RegExp;
}

export interface Store<Through extends Client = Client> {
  readonly name: string;
  /** Describes its processes. */
  readonly servers: string;
  readonly copies: string;
  /** The store's executable. Undefined for qdfs. */
  readonly program?: Program;
  /** Starts the store. Resolves when it accepts puts. */
  start(setup: Setup): Promise<Cluster<Through>>;
}

export interface Setup {
  readonly executable: string;
  /** All that the servers store is below this directory, and nothing else. */
  readonly dataDir: string;
  readonly logDir: string;
  /** Is disposed of when the benchmark ends, however it ends. */
  readonly cleanup: AsyncDisposableStack;
}

export interface ServerOptions {
  readonly variables?: Readonly<Record<string, string>>;
  /** The result of `makeCertificate`, for HTTPS. */
  readonly caBundle?: string;
}

export interface Cluster<Through extends Client = Client> {
  readonly client: Through;
  /** The `HOST:PORT` of further S3 endpoints, besides that of the client. */
  readonly otherAddresses?: readonly string[];
  /** All server processes. */
  pids(): readonly number[];
}

export interface RestartableStore {
  crashAndStart(): Promise<void>;
}

const READY_MS = 60_000;
const POLL_MS = 100;
const WAIT_MS = 10 * 60_000;

/** Waits for a server's background work. `what` names that work in the error. */
export async function waitUntil(what: string, pollMs: number, isDone: () => boolean | Promise<boolean>): Promise<void> {
  for (const endMs = performance.now() + WAIT_MS; !(await isDone()); await Bun.sleep(pollMs))
    if (performance.now() > endMs) throw new Error(`timeout while waiting for ${what}`);
}

/** Repeats an operation until it succeeds, because a server has just been started. */
export async function eventually<Result>(operation: () => Promise<Result>): Promise<Result> {
  for (const endMs = performance.now() + READY_MS; ; await Bun.sleep(POLL_MS)) {
    try {
      return await operation();
    } catch (error) {
      if (performance.now() > endMs) throw error;
    }
  }
}
