/** How the first start, `qdfs storage`, the doctor and the web console suggest an erasure code. */
import { shellCommand } from "../../base/shell.ts";
import { type Code, formatCode } from "./storage.ts";

/** Why a store that has a code already is offered direct shards. */
export const DIRECT_SHARDS_GAIN = "direct shards would make large writes cheaper, because no copies are written first";

export function codeCommand(code: Code, ...flags: readonly string[]): string {
  return shellCommand`qdfs storage set ${[formatCode(code), ...flags]}`;
}
