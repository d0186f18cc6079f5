/**
 * Gives the versions that a mount makes the default retention of their bucket. The retention begins at the last close of the
 * file, because only then is a save complete.
 */

import type { Client } from "../../client/client.ts";
import type { VersionId } from "../../client/objects.ts";
import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { codeOf, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import { defaultRetention } from "../buckets/object-writes.ts";
import type { BucketRules } from "./bucket-rules.ts";
import type { Node } from "./node.ts";
import { isTemporary, TEMPORARY_MS } from "./temporary-names.ts";

/** If a file makes this many versions while it stays open, their retention begins without a close. */
const WAITING_MAX = 100;
/** The pause before the first retry. Each further one is twice as long. */
const RETRY_MS = 1_000;
const TRIES_MAX = 10;

interface Made extends VersionId {
  readonly path: Path;
}

/** The versions of one file that have no retention yet. */
interface Waiting {
  readonly versions: Made[];
  tries: number;
  cancel?: Cancel;
}

export class Retention {
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #rules: BucketRules;
  readonly #waiting = new Map<Node, Waiting>();
  readonly #running = new Set<Promise<boolean>>();

  constructor(client: Client, runtime: Runtime, rules: BucketRules) {
    this.#client = client;
    this.#runtime = runtime;
    this.#rules = rules;
  }

  /** Notes a version that this mount has stored under the node's present name. */
  made(node: Node, { version, operation }: Version): void {
    const waiting = this.#waiting.get(node) ?? { versions: [], tries: 0 };
    waiting.versions.push({ path: node.path, version, random: operation.random });
    this.#waiting.set(node, waiting);
    if (waiting.versions.length >= WAITING_MAX) void this.#begin(node);
  }

  /** Drops the node's pending versions and cancels their timer. */
  forget(node: Node): void {
    this.#waiting.get(node)?.cancel?.();
    this.#waiting.delete(node);
  }

  /** Begins the retention, unless the file is open for writing. A failure is logged and retried. */
  async lockAfterClose(node: Node): Promise<void> {
    const waiting = this.#waiting.get(node);
    if (waiting === undefined || node.file?.handles.values().some(({ writes }) => writes)) return;
    const hasDefault = (await this.#rules.lastKnown(node.path))?.objectLock?.mode !== undefined;
    // Retention would pin the content under a temporary name, so first wait to see whether the file is renamed.
    if (hasDefault && isTemporary(node, this.#runtime.clock)) this.#later(node, waiting, TEMPORARY_MS);
    else await this.#begin(node);
  }

  /** Begins every retention that is still due. Resolves with the number of files for which that has failed. */
  async stop(): Promise<number> {
    await Promise.all(this.#running);
    let failed = 0;
    await forEachConcurrently([...this.#waiting], FILES_IN_FLIGHT, async ([node, waiting]) => {
      waiting.tries = TRIES_MAX;
      if (!(await this.#begin(node))) failed += 1;
    });
    return failed;
  }

  #later(node: Node, waiting: Waiting, delayMs: number): void {
    waiting.cancel?.();
    waiting.cancel = this.#runtime.timers.after(delayMs, () => void this.#begin(node));
  }

  /** Applies the default retention to the node's pending versions. Resolves with false on failure. */
  #begin(node: Node): Promise<boolean> {
    const running = this.#tryToLock(node).finally(() => this.#running.delete(running));
    this.#running.add(running);
    return running;
  }

  async #tryToLock(node: Node): Promise<boolean> {
    const waiting = this.#waiting.get(node);
    if (waiting === undefined) return true;
    this.forget(node);
    try {
      await forEachConcurrently(waiting.versions, FILES_IN_FLIGHT, (made) => this.#lock(made));
      return true;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      const isRetried = waiting.tries < TRIES_MAX;
      const what = `the default retention of the bucket, if any, could not be applied${isRetried ? " yet" : ""}`;
      this.#runtime.log.warn(what, { path: node.path, why: messageOf(error) });
      if (!isRetried) return false;
      const again = { versions: [...waiting.versions, ...(this.#waiting.get(node)?.versions ?? [])], tries: waiting.tries + 1 };
      this.forget(node);
      this.#waiting.set(node, again);
      this.#later(node, again, exponentialMs(RETRY_MS, waiting.tries));
      return false;
    }
  }

  async #lock({ path, ...version }: Made): Promise<void> {
    const { objectLock = {} } = (await this.#rules.of(path)) ?? {};
    if (objectLock.mode === undefined) return;
    try {
      await this.#client.amend(path, version, defaultRetention(objectLock, await this.#client.freshTimeMs()));
    } catch (error) {
      // Somebody has deleted the version meanwhile, or has given it another lock.
      if (codeOf(error) !== "VERSION_DIFFERS" && codeOf(error) !== "NOT_ALLOWED") throw error;
    }
  }
}
