/** How the first start, `qdfs storage`, the doctor and the web console suggest an erasure code: always with direct shards. */
import { shellCommand } from "../../base/shell.ts";
import { type Code, formatCode } from "./storage.ts";

export const SNAPSHOT_CAVEAT = "with direct shards, a disk snapshot can lose the files that are written while it is taken";

/** Why a store that has a code already is offered direct shards. */
export const DIRECT_SHARDS_GAIN = "direct shards would make large writes cheaper, because no copies are written first";

export function codeCommand(code: Code, ...flags: readonly string[]): string {
  return shellCommand`qdfs storage set ${formatCode(code)} --direct-shards ${flags}`;
}
