/** Reads files that users supply, allowing for byte order marks, UTF-16 and Windows line endings. */
import { closeSync, createReadStream, openSync, readSync } from "node:fs";

/**
 * All bytes of a small file or a pipe, by path or descriptor.
 * Undefined: there are more than `bytesMax`, as in /dev/zero.
 * @throws the errors of node:fs
 */
export function readUpTo(file: string | number, bytesMax: number): Buffer | undefined {
  const bytes = Buffer.allocUnsafe(bytesMax + 1);
  const descriptor = typeof file === "number" ? file : openSync(file, "r");
  try {
    for (let filled = 0; filled <= bytesMax;) {
      const count = readSync(descriptor, bytes, filled, bytes.length - filled, null);
      if (count === 0) return Buffer.from(bytes.subarray(0, filled));
      filled += count;
    }
    return undefined;
  } finally {
    if (descriptor !== file) closeSync(descriptor);
  }
}

/** As `readUpTo`, but in the thread pool, so that a stalled volume does not block the process. */
export async function readUpToInPool(path: string, bytesMax: number): Promise<Buffer | undefined> {
  const bytes = Buffer.concat(await createReadStream(path, { end: bytesMax }).toArray());
  return bytes.length > bytesMax ? undefined : bytes;
}

/** The text in a file, with `\n` at the ends of lines. A byte order mark selects UTF-16, which PowerShell's `>` writes. */
export function decodeText(bytes: Uint8Array): string {
  // Every command loads this file, but most read no text.
  const { legacyHookDecode }: typeof import("@exodus/bytes/encoding-lite.js") = require("@exodus/bytes/encoding-lite.js");
  return legacyHookDecode(bytes).replace(/\r\n?/g, "\n");
}
