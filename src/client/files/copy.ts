import { codeOf, QdfsError } from "../../base/errors.ts";
import { nodeName, type Path } from "../../base/ids.ts";
import { OBJECTS_LEVEL, SHARING_LEVEL } from "../../cluster/format-level.ts";
import { OPERATION_BUDGET_MS, OVERTAKEN_TRIES_MAX } from "../../limits.ts";
import type { Version } from "../../wire/messages.ts";
import { checkedHeaders, checkedOptions } from "../check-options.ts";
import type { ObjectCopyOptions } from "../objects.ts";
import type { ChangeOptions, ChangeResult, PutResult } from "../types.ts";
import { change } from "./change.ts";
import { levelOfName, requireLevel } from "./format.ts";
import { type MutatePorts, type Mutation, mutate } from "./mutate.ts";
import { newVersion } from "./new-version.ts";
import { preconditionOf } from "./preconditions.ts";
import { type ReadPorts, readStrong, versionIn } from "./read.ts";
import { whereKept } from "./versions.ts";

type CopyPorts = MutatePorts & ReadPorts;

/** The coordinator copies the version: no bytes pass through this client, and chunks stay where they are (P21). */
export async function copy(ports: CopyPorts, from: Path, to: Path, options: ObjectCopyOptions): Promise<PutResult> {
  return (await copied(ports, from, to, options)).put;
}

/**
 * Copies, then removes the source if it has not changed since. A crash in between leaves both files, never none.
 * @throws QdfsError VERSION_DIFFERS if the source changed meanwhile. The target then has the earlier content.
 */
export async function move(ports: CopyPorts, from: Path, to: Path, options: ChangeOptions): Promise<ChangeResult> {
  const { put: made, source } = await copied(ports, from, to, options);
  const ifVersion = { version: source.version, random: source.operation.random };
  try {
    await change(ports, from, "remove", { ...options, ifVersion });
  } catch (error) {
    if (codeOf(error) !== "VERSION_DIFFERS") throw error;
    throw new QdfsError(
      "VERSION_DIFFERS",
      `${from} was changed or removed while it was being moved; ${to} has its earlier content`,
      {
        from,
        to,
      },
    );
  }
  return { path: to, version: made.version, random: made.random, elapsedMs: made.elapsedMs, node: made.node };
}

interface Copied {
  readonly put: PutResult;
  readonly source: Version;
}

function copied(ports: CopyPorts, from: Path, to: Path, options: ObjectCopyOptions): Promise<Copied> {
  return whereKept(from, options.version ?? 0, (register, version) => copiedFrom(ports, register, to, { ...options, version }));
}

async function copiedFrom(ports: CopyPorts, from: Path, to: Path, options: ObjectCopyOptions): Promise<Copied> {
  const { version: number = 0, timeoutMs: budgetMs = OPERATION_BUDGET_MS, by = "", attributes } = options;
  if (from === to && attributes === undefined) throw new QdfsError("BAD_USAGE", `${from}: source and target are the same file`);
  if (attributes !== undefined) {
    checkedHeaders(attributes.headers);
    checkedOptions(attributes);
  }
  const precondition = preconditionOf(options);
  const level = attributes === undefined ? Math.max(levelOfName(to), SHARING_LEVEL) : OBJECTS_LEVEL;
  await requireLevel(ports, level, "files can be copied and moved like this");
  const { clock } = ports.runtime;
  const startedMs = clock.monotonicMs();
  for (let tries = 1; ; tries += 1) {
    const source = versionIn(
      await readStrong(ports, { path: from, version: number, want: "head", budgetMs }),
      from,
      number,
    ).version;
    const { version, operation, sizeBytes, checksum } = source;
    const writtenAtMs = clock.wallMs();
    const replaced = attributes && newVersion(source, attributes, writtenAtMs);
    const change: Mutation["change"] = { copy: { from, version, random: operation.random, writtenAtMs, by, facts: replaced } };
    const leftMs = Math.max(1, budgetMs - (clock.monotonicMs() - startedMs));
    try {
      const done = await mutate(ports, { path: to, change, precondition, ack: 0, budgetMs: leftMs });
      const elapsedMs = clock.monotonicMs() - startedMs;
      const { acks, coordinator, version: made, operationId } = done;
      const node = nodeName(coordinator);
      const put = { path: to, version: made, random: operationId, sizeBytes, checksum, acks, elapsedMs, node };
      return { put: { ...put, guarantee: "linearizable" }, source };
    } catch (error) {
      // The source was overwritten meanwhile, and the version that we read is in the archive, or not kept any more.
      if (codeOf(error) !== "NOT_FOUND" || tries === OVERTAKEN_TRIES_MAX) throw error;
    }
  }
}
