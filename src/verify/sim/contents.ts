/**
 * Contents that identify their operation. Every byte depends on the operation's number, except for the beginning of large
 * contents. That beginning is always the same, so that a new version shares its first chunk with the one before.
 */

/** The simulator's chunks have this size (plan.ts). */
const SAME_BYTES = 256;

export function contentOf(operation: number, sizeBytes: number): Uint8Array {
  const name = new TextEncoder().encode(`v${operation}|`);
  const content = new Uint8Array(sizeBytes).fill(0x20, 0, beginOf(sizeBytes));
  for (let at = beginOf(sizeBytes); at < sizeBytes; at += name.length) content.set(name.subarray(0, sizeBytes - at), at);
  return content;
}

function beginOf(sizeBytes: number): number {
  return sizeBytes > 2 * SAME_BYTES ? SAME_BYTES : 0;
}

export function valueIdOf(operation: number): string {
  return `v${operation}`;
}

/** The operation that wrote these bytes. Undefined if they are damaged or mixed. */
export function writerOf(content: Uint8Array): number | undefined {
  const named = content.subarray(beginOf(content.length)).subarray(0, 16);
  const number = /^v(\d+)\|/.exec(Buffer.from(named).toString("latin1"))?.[1];
  if (number === undefined) return undefined;
  const writer = Number(number);
  return Buffer.compare(contentOf(writer, content.length), content) === 0 ? writer : undefined;
}
