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
    for (let filled = 0; filled <= bytesMax; ) {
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

/** The decoder for a text that begins with these bytes. It drops a byte order mark. PowerShell's `>` writes UTF-16. */
export function decoderFor([first, second]: Uint8Array): TextDecoder {
  if (first === 0xff && second === 0xfe) return new TextDecoder("utf-16le");
  return new TextDecoder(first === 0xfe && second === 0xff ? "utf-16be" : "utf-8");
}

/** The text in a file, with `\n` at the ends of lines. */
export function decodeText(bytes: Uint8Array): string {
  return decoderFor(bytes).decode(bytes).replace(/\r\n?/g, "\n");
}
