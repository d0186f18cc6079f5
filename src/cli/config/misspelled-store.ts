/** Finds a misspelled variable that was meant to select a store. Without it, a command would work on the default store. */
import { QdfsError } from "../../core/base/errors.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { editDistance } from "../parsing/nearest.ts";

const SELECTING: readonly string[] = ["QDFS_SUPERNODE", "QDFS_SUPERNODE_FILE", "QDFS_SERVER_DIR"];

/** Scripts have variables of their own, so only one wrong letter, or letters in the wrong order, count as a slip. */
function isSlipFor(typed: string, meant: string): boolean {
  const letters = (name: string): string => name.toUpperCase().replaceAll("_", "");
  const [one, other] = [letters(typed), letters(meant)];
  const sorted = (name: string): string => [...name].sort().join("");
  return !/\d/.test(typed) && (editDistance(one, other) <= 1 || sorted(one) === sorted(other));
}

/** Call this if nothing names a store. @throws QdfsError BAD_USAGE */
export function refuseMisspelledStore(env: Environment): void {
  for (const [typed, value = ""] of Object.entries(env)) {
    // A plain number is the setting of a server, and selects no store.
    if (!/^QDFS/i.test(typed) || SELECTING.includes(typed) || /^\d*$/.test(value)) continue;
    const meant = SELECTING.find((name) => isSlipFor(typed, name));
    if (meant === undefined) continue;
    throw new QdfsError("BAD_USAGE", `there is no setting ${typed}, so nothing selects a store. Did you mean ${meant}?`, {
      hint: "if the variable is meant for another program, unset it for this command, or name the store",
    });
  }
}
