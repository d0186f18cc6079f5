/** What a mount asks the SuperNodes: the names in a directory. */

import { backoffMs } from "../base/backoff.ts";
import { codeOf, messageOf } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { markerOf } from "../base/register-name.ts";
import { sleep } from "../base/sleep.ts";
import type { Client } from "../client/client.ts";
import type { NamesOptions } from "../client/objects.ts";
import { RETRY_BASE_MS, RETRY_MAX_MS } from "../limits.ts";
import type { Runtime } from "../ports.ts";
import type { NamePage } from "../wire/messages.ts";
import { MountError } from "./errors.ts";
import type { ListedName, NamesPage } from "./view.ts";

/** How long a look-up waits for a SuperNode. A take-over is not needed for an answer. */
const LOOK_UP_REACH_MS = 3_000;
/** After a look-up has found no SuperNode, look-ups do without one for this long, or until one is back. */
const ABSENT_MS = 30_000;

export class Catalogue {
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  #absentUntilMs = Number.NEGATIVE_INFINITY;
  #probe: Promise<void> | undefined;

  constructor(client: Client, runtime: Runtime, timeoutMs: number) {
    this.#client = client;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
  }

  /** A page of a directory. `deleted`: also with the names in the trash. @throws MountError EIO, QdfsError */
  async list(directory: Path, after: string, limit: number, deleted = false): Promise<NamesPage> {
    const prefix = markerOf(directory);
    const { entries, more } = await this.#complete(prefix, { delimiter: "/", after: after && prefix + after, limit, deleted });
    const names = entries.flatMap(({ name: path, group }): ListedName[] => {
      if (path === prefix) return [];
      const name = path.slice(prefix.length, group ? -1 : undefined);
      if (name !== "" && name !== "." && name !== "..") return [{ name, listedAs: group ? "directory" : "file" }];
      this.#runtime.log.warn("a name that no directory can have is left out", { path });
      return [];
    });
    return { names, next: more ? entries.at(-1)?.name.slice(prefix.length) : undefined };
  }

  /** False also if it has only names that `list` leaves out. @throws as `list` */
  async isEmpty(directory: Path): Promise<boolean> {
    const marker = markerOf(directory);
    const { entries } = await this.#complete(marker, { limit: 2 });
    return entries.every(({ name }) => name === marker);
  }

  /** A page with every change that has returned. `rsync --delete` must never see a short one. */
  async #complete(prefix: Path, options: NamesOptions): Promise<NamePage> {
    const { clock, random, timers } = this.#runtime;
    const untilMs = clock.monotonicMs() + this.#timeoutMs;
    for (let tries = 0; ; tries += 1) {
      const page = await this.#client.names(prefix, options);
      this.#absentUntilMs = Number.NEGATIVE_INFINITY;
      if (page.incomplete === "") return page;
      if (clock.monotonicMs() >= untilMs)
        throw new MountError("EIO", `the listing of ${prefix} is incomplete: ${page.incomplete}`);
      await sleep(timers, backoffMs(random, RETRY_BASE_MS, tries, RETRY_MAX_MS));
    }
  }

  /** The number of names directly in the directory, its marker included, up to `limit`. Undefined: no SuperNode can tell. */
  async count(directory: Path, limit: number): Promise<number | undefined> {
    if (this.#runtime.clock.monotonicMs() >= this.#absentUntilMs) return await this.#count(directory, limit);
    // Nobody waits for this. It finds out whether a SuperNode is back.
    const ended = (): void => {
      this.#probe = undefined;
    };
    this.#probe ??= this.#count(directory, limit).then(ended, ended);
    return undefined;
  }

  async #count(directory: Path, limit: number): Promise<number | undefined> {
    const { clock, log } = this.#runtime;
    try {
      const options = { delimiter: "/", limit, reachMs: LOOK_UP_REACH_MS };
      const { entries, incomplete } = await this.#client.names(markerOf(directory), options);
      this.#absentUntilMs = Number.NEGATIVE_INFINITY;
      return incomplete === "" || entries.length === limit ? entries.length : undefined;
    } catch (error) {
      if (codeOf(error) !== "CLUSTER_UNREACHABLE") throw error;
      if (clock.monotonicMs() >= this.#absentUntilMs)
        log.warn("no SuperNode answers, so directories without a marker cannot be found", { why: messageOf(error) });
      this.#absentUntilMs = clock.monotonicMs() + ABSENT_MS;
      return undefined;
    }
  }
}
