/** Performs single operations of logical clients. Each one is timed, counted, and passed to the observer if there is one. */
import { codeOf, unreachable } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import type { Runtime } from "../../core/ports.ts";
import { failedChange } from "../check/failure.ts";
import { drawerOf } from "./keys.ts";
import type { Meter } from "./meter.ts";
import { hasAny, hasContent, kindDrawer, type Mix, type OperationKind } from "./mix.ts";
import type { Observer, Operation } from "./observer.ts";
import type { BenchPlan } from "./plan.ts";
import type { Share } from "./share.ts";
import type { BenchTarget, ChangeReceipt } from "./target.ts";
import type { Values } from "./values.ts";

/** The path of a file. Each run has its own directory, so that runs do not interfere. The path is already normalised. */
export function pathOf(directory: Path, index: number, mix: Mix): Path {
  return `${directoryOf(directory, index, mix)}/f${String(index).padStart(7, "0")}`;
}

/** Whether the path is that of one of the plan's files. */
export function isPathOf(directory: Path, { files, mix }: Pick<BenchPlan, "files" | "mix">, path: Path): boolean {
  const index = Number(/\d+$/.exec(path)?.[0]);
  return index < files && path === pathOf(directory, index, mix);
}

function directoryOf(directory: Path, index: number, { filesPerDirectory }: Mix): Path {
  if (filesPerDirectory === null) return directory;
  return `${directory}/d${String(Math.floor(index / filesPerDirectory)).padStart(6, "0")}`;
}

/** A restore selects one of this many versions before the newest known one. */
const RESTORED_VERSIONS = 3;

type ChangeKind = Exclude<OperationKind, "get" | "ls">;
type Change = Pick<Operation, "path" | "valueId" | "precondition" | "of">;

export interface OperationsOptions {
  readonly target: BenchTarget;
  readonly plan: Pick<BenchPlan, "mix" | "files" | "keys">;
  readonly runtime: Runtime;
  readonly directory: string;
  readonly nodes: readonly string[];
  readonly values: Values;
  readonly share: Share;
  /** The start of the observer's times, by this process's clock. */
  readonly originMs: number;
  readonly observer?: Observer;
}

export class Operations {
  readonly #target: BenchTarget;
  readonly #mix: Mix;
  readonly #runtime: Runtime;
  readonly #directory: string;
  readonly #nodes: readonly string[];
  readonly #observer: Observer | undefined;
  readonly #values: Values;
  readonly #originMs: number;
  readonly #drawKind: () => OperationKind;
  readonly #drawKey: () => number;
  /** The newest known version of each file. Undefined if the mix has no operation that needs one. */
  readonly #newest: Map<Path, number> | undefined;
  /** True if the mix removes files, so that a get may find none. */
  readonly #removes: boolean;
  #listings = 0;
  /** The latest number of files by node. "" stands for all nodes. */
  readonly found = new Map<string, number>();

  constructor({ target, plan, runtime, directory, nodes, values, share, originMs, observer }: OperationsOptions) {
    this.#target = target;
    this.#mix = plan.mix;
    this.#runtime = runtime;
    this.#directory = directory;
    this.#nodes = nodes;
    this.#observer = observer;
    this.#values = values;
    this.#originMs = originMs;
    this.#drawKind = kindDrawer(plan.mix, runtime.random);
    this.#drawKey = drawerOf(plan.keys, plan.files, runtime.random, share);
    this.#newest = hasAny(plan.mix, ["replace", "restore"]) ? new Map() : undefined;
    this.#removes = hasAny(plan.mix, ["rm"]);
  }

  /**
   * Performs an operation drawn from the mix. `sinceMs` is when it should have started; its latency counts from then. Without a
   * meter, the operation is observed but not counted. Resolves with false if it failed. A refusal is not a failure.
   * @throws bugs, and QdfsError LOCAL_FILE if the observer cannot write
   */
  draw(client: number, sinceMs: number, meter: Meter | undefined): Promise<boolean> {
    const kind = this.#drawKind();
    if (kind === "ls") return this.#list(client, sinceMs, meter);
    const path = pathOf(this.#directory, this.#drawKey(), this.#mix);
    return kind === "get" ? this.#get(client, path, sinceMs, meter) : this.#change(client, kind, path, sinceMs, meter);
  }

  /**
   * Writes a file before the run. This is observed but not counted.
   * @throws what the target threw
   */
  async preload(client: number, path: Path): Promise<void> {
    const bytes = this.#values.next();
    const callMs = this.#runtime.clock.monotonicMs();
    const { version, node } = await this.#target.put(path, bytes);
    const valueId = this.#idOf(bytes);
    this.#heard(path, version);
    this.#observe(client, "put", callMs, this.#runtime.clock.monotonicMs(), { path, node, version, valueId });
  }

  async #change(client: number, kind: ChangeKind, path: Path, sinceMs: number, meter: Meter | undefined): Promise<boolean> {
    const bytes = hasContent(kind) ? this.#values.next() : undefined;
    const change = this.#planned(kind, path, bytes);
    const callMs = this.#runtime.clock.monotonicMs();
    this.#observer?.calling?.(this.#operation(client, kind, callMs, callMs, { ...change, outcome: "unknown" }));
    try {
      const { version, node } = await this.#send(path, change, bytes);
      const returnMs = this.#runtime.clock.monotonicMs();
      meter?.at(returnMs).put(returnMs - sinceMs, node, bytes?.byteLength ?? 0, kind);
      this.#heard(path, version);
      this.#observe(client, kind, callMs, returnMs, { ...change, node, version });
      if (bytes !== undefined && this.#target.releasesContents) this.#values.reuse(bytes);
      return true;
    } catch (error) {
      const failure = failedChange(error);
      this.#heard(path, failure.version);
      return this.#failed(client, kind, callMs, meter, error, { ...change, ...failure });
    }
  }

  #planned(kind: ChangeKind, path: Path, bytes: Uint8Array | undefined): Change {
    const valueId = bytes === undefined ? null : this.#idOf(bytes);
    // Another process may have written the files. Then this one knows no version yet, but version 1 exists.
    const newest = this.#newest?.get(path) ?? 1;
    switch (kind) {
      case "put":
      case "rm":
        return { path, valueId };
      case "create":
        return { path, valueId, precondition: { absent: true } };
      case "replace":
        return { path, valueId, precondition: { version: newest } };
      case "restore":
        return { path, valueId, of: Math.max(1, newest - 1 - Math.floor(this.#runtime.random.unit() * RESTORED_VERSIONS)) };
      default:
        return unreachable(kind);
    }
  }

  #send(path: Path, { precondition, of }: Change, bytes: Uint8Array | undefined): Promise<ChangeReceipt> {
    if (bytes !== undefined) return this.#target.put(path, bytes, precondition);
    return of === undefined ? this.#target.remove(path) : this.#target.restore(path, of);
  }

  #heard(path: Path, version: number | null): void {
    if (this.#newest !== undefined && (version ?? 0) > (this.#newest.get(path) ?? 0)) this.#newest.set(path, version ?? 0);
  }

  async #get(client: number, path: Path, sinceMs: number, meter: Meter | undefined): Promise<boolean> {
    const callMs = this.#runtime.clock.monotonicMs();
    try {
      if (this.#observer === undefined && this.#target.download !== undefined) {
        const { node, sizeBytes } = await this.#target.download(path);
        const returnMs = this.#runtime.clock.monotonicMs();
        meter?.at(returnMs).get(returnMs - sinceMs, node, sizeBytes);
        return true;
      }
      const { version, node, bytes } = await this.#target.get(path);
      const returnMs = this.#runtime.clock.monotonicMs();
      meter?.at(returnMs).get(returnMs - sinceMs, node, bytes.byteLength);
      const valueId = this.#idOf(bytes);
      this.#heard(path, version);
      this.#observe(client, "get", callMs, returnMs, { path, node, version, valueId });
      return true;
    } catch (error) {
      return this.#failed(client, "get", callMs, meter, error, { path, outcome: codeOf(error) === "NOT_FOUND" ? "ok" : "fail" });
    }
  }

  /** Lists one directory. Without directories, lists all files and the files of each node in turn. */
  async #list(client: number, sinceMs: number, meter: Meter | undefined): Promise<boolean> {
    const ofRun = this.#mix.filesPerDirectory !== null;
    const turn = ofRun ? 0 : this.#listings++ % (this.#nodes.length + 1);
    const node = turn === 0 ? null : (this.#nodes[turn - 1] ?? null);
    const directory = ofRun ? directoryOf(this.#directory, this.#drawKey(), this.#mix) : this.#directory;
    const callMs = this.#runtime.clock.monotonicMs();
    try {
      let files = 0;
      const entries: { path: Path; version: number }[] = [];
      const wanted = node === null && this.#observer?.listing !== undefined;
      const complete = await this.#target.list(ofRun ? directory : ROOT, node, (path, version) => {
        files++;
        if (wanted && path.startsWith(directory)) entries.push({ path, version });
      });
      const returnMs = this.#runtime.clock.monotonicMs();
      meter?.at(returnMs).ls(returnMs - sinceMs);
      const [callNs, returnNs] = [this.#sinceOriginNs(callMs), this.#sinceOriginNs(returnMs)];
      if (wanted) this.#observer?.listing?.({ client, kind: "ls", path: directory, callNs, returnNs, entries, complete });
      if (!ofRun) this.found.set(node ?? "", files);
      this.#observe(client, "ls", callMs, returnMs, { path: ofRun ? directory : null, node, files });
      return true;
    } catch (error) {
      return this.#failed(client, "ls", callMs, meter, error, { path: ofRun ? directory : null, node, outcome: "fail" });
    }
  }

  /** Returns true for a refusal, when the file's state did not allow the operation. */
  #failed(
    client: number,
    kind: OperationKind,
    callMs: number,
    meter: Meter | undefined,
    error: unknown,
    what: Partial<Operation>,
  ): boolean {
    const code = codeOf(error);
    // The observer throws LOCAL_FILE if it cannot write its record. The cluster never does.
    if (code === undefined || code === "LOCAL_FILE") throw error;
    const returnMs = this.#runtime.clock.monotonicMs();
    const refused = what.refusal !== undefined || (this.#removes && kind === "get" && code === "NOT_FOUND");
    if (refused) meter?.at(returnMs).refused(kind);
    else meter?.at(returnMs).error(kind, code);
    this.#observe(client, kind, callMs, returnMs, { ...what, code });
    return refused;
  }

  #observe(client: number, kind: OperationKind, callMs: number, returnMs: number, what: Partial<Operation>): void {
    this.#observer?.operation(this.#operation(client, kind, callMs, returnMs, what));
  }

  #operation(client: number, kind: OperationKind, callMs: number, returnMs: number, what: Partial<Operation>): Operation {
    return {
      client,
      kind,
      path: null,
      node: null,
      version: null,
      valueId: null,
      callNs: this.#sinceOriginNs(callMs),
      returnNs: this.#sinceOriginNs(returnMs),
      outcome: "ok",
      code: null,
      files: null,
      ...what,
    };
  }

  /** Reads every byte, so it is only computed if there is an observer. */
  #idOf(bytes: Uint8Array): string | null {
    return this.#observer === undefined ? null : this.#values.idOf(bytes);
  }

  #sinceOriginNs(ms: number): number {
    return Math.round((ms - this.#originMs) * 1e6);
  }
}
