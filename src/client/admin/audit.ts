/** Reads the audit logs of all servers (access/audit-log.ts), checks them, and adds the requests of gateways. */

import { type Anchors, ChainCheck, type ChainReport, isSeal } from "../../core/access/audit-chain.ts";
import { type AuditEntry, entriesIn } from "../../core/access/audit-entry.ts";
import { isSuperNode } from "../../core/access/server-names.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { isOpen } from "../../core/cluster/accounts.ts";
import { hasSeveral, superNodeName, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import type { ControlConnection } from "../../core/ports.ts";
import type { AuditedRequests, Seal } from "../../core/wire/generated/messages.ts";
import type { MapHolder } from "../cluster/map-holder.ts";

/** Called for each server whose log, or the rest of it, cannot be read. */
export type OnMissing = (server: string, error: QdfsError) => void;

export interface CheckedLog extends ChainReport {
  readonly server: string;
}

interface Server {
  readonly name: string;
  readonly connection: ControlConnection;
}

/** The SuperNodes come first. @throws QdfsError WRONG_STATE: the cluster is open */
function serversOf(holder: MapHolder): readonly Server[] {
  const { nodes } = holder.map;
  if (isOpen(holder.map))
    throw new QdfsError("WRONG_STATE", "this store has no audit log, because only a secure store keeps one", {
      hint: "to start one, restart the store with --secure (docs/operations/security.md). Without that, --access-log records S3 requests",
    });
  return [
    ...superNodesOf(holder.map).map(({ number, address }) => ({
      name: superNodeName(number),
      connection: holder.server(address),
    })),
    ...nodes.map(({ number, grpc }) => ({ name: nodeName(number), connection: holder.server(grpc) })),
  ];
}

interface Page {
  /** Complete lines only. */
  readonly lines: readonly string[];
  readonly written: Seal | null;
}

/** @throws QdfsError ACCESS_DENIED */
async function* pagesOf({ name, connection }: Server, sinceMs: number, onMissing: OnMissing): AsyncGenerator<Page> {
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for (let from: string | undefined = ""; from !== undefined;) {
      const page = await connection.audit({ from, sinceMs });
      const lines = (rest + decoder.decode(page.lines, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      yield { lines, written: page.written };
      from = page.next || undefined;
    }
  } catch (error) {
    if (!(error instanceof QdfsError) || error.code === "ACCESS_DENIED") throw error;
    onMissing(name, error);
  }
}

/** The entries of a log, the oldest first. */
async function* entriesOf(server: Server, sinceMs: number, onMissing: OnMissing): AsyncGenerator<AuditEntry, undefined> {
  const since = new Date(sinceMs).toISOString();
  let batch: AuditEntry[] = [];
  for await (const { lines } of pagesOf(server, sinceMs, onMissing)) {
    for (const line of lines) {
      for (const entry of entriesIn(line, server.name)) if (entry.time >= since) batch.push(entry);
      if (!isSeal(line)) continue;
      yield* sorted(batch); // the server holds some entries back until the end of the batch
      batch = [];
    }
  }
  yield* sorted(batch);
  return undefined;
}

function sorted(entries: readonly AuditEntry[]): readonly AuditEntry[] {
  return entries.toSorted((a, b) => (a.time < b.time ? -1 : Number(a.time > b.time)));
}

/**
 * The entries that all servers have logged since `sinceMs` (Unix epoch), the oldest first.
 * @throws QdfsError WRONG_STATE: the cluster is open; ACCESS_DENIED
 */
export async function* auditEntries(holder: MapHolder, sinceMs: number, onMissing: OnMissing): AsyncGenerator<AuditEntry> {
  // After a refusal, the caller closes the client. The requests that this aborts say nothing about their servers.
  let isRefused = false;
  const logs = serversOf(holder).map((server) => entriesOf(server, sinceMs, (...why) => isRefused || onMissing(...why)));
  const heads = await Promise.all(logs.map(async (log) => ({ log, entry: (await log.next()).value }))).catch((error: unknown) => {
    isRefused = true;
    throw error;
  });
  for (;;) {
    let first: (typeof heads)[number] | undefined;
    for (const head of heads) if (head.entry && (!first?.entry || head.entry.time < first.entry.time)) first = head;
    if (!first?.entry) return;
    yield first.entry;
    first.entry = (await first.log.next()).value;
  }
}

/**
 * Checks the logs of all servers. `anchors`: hashes that are known from elsewhere.
 * @throws QdfsError WRONG_STATE: the cluster is open; ACCESS_DENIED
 */
export async function* checkedLogs(holder: MapHolder, anchors: Anchors, onMissing: OnMissing): AsyncGenerator<CheckedLog> {
  // Each SuperNode logged the other servers' hashes (anchors) while it was leader. Collect them all before checking any log.
  for (const server of hasSeveral(holder.map) ? serversOf(holder).filter(({ name }) => isSuperNode(name)) : [])
    for await (const { lines } of pagesOf(server, 0, () => undefined)) for (const line of lines) anchors.take(line);
  for (const server of serversOf(holder)) {
    const { name } = server;
    const check = new ChainCheck(anchors.of(name));
    let isRead = true;
    const missing: OnMissing = (...why) => {
      isRead = false;
      onMissing(...why);
    };
    for await (const { lines, written } of pagesOf(server, 0, missing)) {
      if (written) anchors.add(name, written);
      for (const line of lines) {
        check.take(line);
        if (isSuperNode(name)) anchors.take(line);
      }
    }
    if (isRead) yield { server: name, ...check.report() };
  }
}

/**
 * Returns a function that has one DataNode add a gateway's requests to its audit log. It stays with a DataNode until that fails.
 * If no DataNode keeps a log, the requests are discarded. The function throws a QdfsError if it should be called again.
 */
export function auditSender(holder: MapHolder, firstIndex: number): (batch: AuditedRequests) => Promise<void> {
  let index = firstIndex;
  return async (batch) => {
    const { nodes } = holder.map;
    let failure: unknown;
    for (let tried = 0; tried < nodes.length; tried++, index++) {
      const node = nodes[index % nodes.length];
      try {
        if (node !== undefined && (await holder.server(node.grpc).auditRequests(batch)).recorded) return;
      } catch (error) {
        failure = error;
      }
    }
    if (failure !== undefined) throw failure;
  };
}
