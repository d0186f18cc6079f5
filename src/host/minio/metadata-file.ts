/** Finds the file that describes an object. MinIO wrote `xl.json` until June 2020, and serves those objects as they are. */
import { closeSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { systemCode } from "../../core/base/errors.ts";
import { isAbsent } from "./unreadable.ts";

export const XL_META = "xl.meta";
export const XL_JSON = "xl.json";
/** The format is the second field of `xl.json`. */
const START_BYTES = 256;

/** The path of the file that MinIO would read in this directory. The file may be missing. */
export function metadataFileIn(directory: string): string {
  const file = `${directory}/${XL_META}`;
  return isAbsent(file) && hasXlJson(directory) ? `${directory}/${XL_JSON}` : file;
}

/** A damaged or unreadable `xl.json` counts. A key or a plain file that merely has this name does not. */
export function hasXlJson(directory: string): boolean {
  const file = `${directory}/${XL_JSON}`;
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (!found?.isFile()) return false;
    if (readdirSync(directory).some((name) => /^part\.\d+$/.test(name))) return true;
    return /"format":\s*"xl"/.test(readStart(file));
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return true;
  }
}

function readStart(file: string): string {
  const descriptor = openSync(file, "r");
  try {
    const bytes = Buffer.alloc(START_BYTES);
    return bytes.toString("latin1", 0, readSync(descriptor, bytes));
  } finally {
    closeSync(descriptor);
  }
}
