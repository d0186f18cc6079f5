/**
 * Stands in for the node until it exists. The servers must listen first, because their addresses are part of the request to join.
 * Until then, calls are refused.
 */

import { endProcess } from "../adapters/runtime/runtime.ts";
import type { HttpServerOptions } from "../adapters/transport/http/server.ts";
import { SessionBudget } from "../adapters/transport/session/budget.ts";
import { withAuditEvent } from "../core/access/audit-events.ts";
import { type AuditLog, pageOf } from "../core/access/audit-log.ts";
import { runAudited } from "../core/access/control-calls.ts";
import { validatePathAccess } from "../core/access/table.ts";
import { QdfsError } from "../core/base/errors.ts";
import { HeapCollector } from "../core/base/memory/heap-collector.ts";
import type { BulkHandler, Caller, DiskWitness, Handlers, LamportCounter, Runtime, SessionHandler } from "../core/ports.ts";
import { type AnswerOf, DATANODE_CALLS, forEachCall, type RequestOf } from "../core/wire/calls.ts";
import { type PurgeReply, type PurgeRequest, PurgeStep } from "../core/wire/generated/messages.ts";
import type { DataNode } from "./datanode.ts";

/** The calls that are passed to the DataNode. Audit calls are answered here, because the log exists before the node does. */
const SERVED_CALLS = DATANODE_CALLS.filter((name) => name !== "audit" && name !== "auditRequests");
type ServedCall = (typeof SERVED_CALLS)[number];

export class StartupGate implements SessionHandler, LamportCounter, DiskWitness {
  #node: DataNode | undefined;
  readonly #collector: HeapCollector;

  constructor({ clock }: Runtime) {
    this.#collector = new HeapCollector(clock, () => Bun.gc(true));
  }

  /** The handlers that the DataNode's gRPC and HTTP servers share. */
  services(audit: AuditLog | undefined): Required<Pick<HttpServerOptions, "sessions" | "control">> {
    return {
      sessions: {
        handler: this,
        hello: () => this.served().greeting(),
        counter: this,
        disks: this,
        budget: new SessionBudget((sizeBytes) => this.#collector.moved(sizeBytes)),
      },
      control: {
        ...forEachCall(
          SERVED_CALLS,
          <Name extends ServedCall>(name: Name) =>
            (request: RequestOf<Name>, caller: Caller) =>
              this.#handle(name, request, caller),
        ),
        purge: (request, caller) => this.#purge(request, caller),
        audit: (request, caller) => pageOf(audit, request, caller),
        auditRequests: async (batch, caller) => {
          audit?.noteRequests(caller, batch);
          return { recorded: audit !== undefined };
        },
      },
    };
  }

  #handle<Name extends ServedCall>(name: Name, request: RequestOf<Name>, caller: Caller): Promise<AnswerOf<Name>> {
    return runAudited(name, request, caller, () => {
      const node: Handlers<ServedCall> = this.served();
      return node[name](request, caller);
    });
  }

  /**
   * Authorizes a purge, because an admin may be limited to some directories. The audit log records each purge once, and every
   * refusal.
   */
  #purge(request: PurgeRequest, caller: Caller): Promise<PurgeReply> {
    const { prefix: path, step, dryRun } = request;
    const denied = caller.grant && validatePathAccess(caller.grant, step === PurgeStep.OLD_NAMES ? "/" : path);
    const isAudited = denied !== undefined || (!dryRun && step !== PurgeStep.BEGIN && !this.served().isPurging(request));
    return withAuditEvent(caller, isAudited ? { what: "purge", path } : undefined, async () => {
      if (denied !== undefined) throw new QdfsError("ACCESS_DENIED", denied);
      return await this.served().purge(request);
    });
  }

  serve(node: DataNode): void {
    this.#node = node;
  }

  get isServing(): boolean {
    return this.#node !== undefined;
  }

  served(): DataNode {
    if (this.#node === undefined)
      throw new QdfsError("CLUSTER_WAITING", "this DataNode is waiting to be admitted to its cluster");
    return this.#node;
  }

  current(): number {
    return this.#node?.counter.current() ?? 0;
  }

  observe(counter: number): void {
    this.#node?.counter.observe(counter);
  }

  hello(...[hello]: Parameters<SessionHandler["hello"]>): void {
    this.served().hello(hello);
  }

  end(error: unknown): void {
    if (this.#node === undefined) endProcess(error);
    else this.#node.end(error);
  }

  commits(): number {
    return this.#node?.disks.commits() ?? 0;
  }

  signedCommits(): string | undefined {
    return this.#node?.disks.signedCommits();
  }

  met(...[hello]: Parameters<DiskWitness["met"]>): QdfsError | undefined {
    return this.served().disks.met(hello);
  }

  heard(...heard: Parameters<DiskWitness["heard"]>): void {
    this.served().disks.heard(...heard);
  }

  refused(...refused: Parameters<DiskWitness["refused"]>): void {
    this.served().disks.refused(...refused);
  }

  request(...asked: Parameters<SessionHandler["request"]>): void {
    this.served().request(...asked);
  }

  chosen(...[hint]: Parameters<SessionHandler["chosen"]>): void {
    this.served().chosen(hint);
  }

  readonly bulk: BulkHandler = {
    putChunk: async (...put) => await this.served().bulk.putChunk(...put),
    openChunk: async (chunk) => {
      const opened = await this.served().stripes.bulk.openChunk(chunk);
      if (opened === undefined || opened.blob instanceof Blob) return opened;
      const { blob } = opened;
      const open: typeof blob.open = (range) => {
        this.#collector.moved(range === undefined ? blob.size : range.end + 1 - range.start); // it will be in memory
        return blob.open(range);
      };
      return { ...opened, blob: { size: blob.size, open } };
    },
    reportChunk: async (chunk) => await this.served().stripes.bulk.reportChunk(chunk),
    noteClientBytes: (sizeBytes) => this.served().stripes.bulk.noteClientBytes?.(sizeBytes),
  };
}
