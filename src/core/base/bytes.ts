/** For fields of bytes that have no value. */
export const NO_BYTES = new Uint8Array(0);

/** Size of all keys and values in UTF-8. */
export function textBytes(texts: Readonly<Record<string, string>>): number {
  return Object.entries(texts).reduce((sum, [key, value]) => sum + Buffer.byteLength(key) + Buffer.byteLength(value), 0);
}

/** Wraps bytes as a stream with a single piece. */
export async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}
