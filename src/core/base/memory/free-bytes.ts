/** Views of memory that somebody else owns, each with the call that gives it back. */
const loans = new WeakMap<Uint8Array, () => void>();
const RETURNED = (): void => {};

/** Makes `freeBytes` of this view call `giveBack`, once. If nobody frees it, its memory is left to the garbage collector. */
export function lendBytes(view: Uint8Array, giveBack: () => void): Uint8Array {
  loans.set(view, giveBack);
  return view;
}

/**
 * Frees the memory of bytes that were received and are no longer needed. They must not be read afterwards. The allocator then
 * uses the same pages for the next ones. Left to the garbage collector, they would go back to the system, and faulting them in
 * again costs more than receiving the bytes. Does nothing to a part of a larger buffer.
 */
export function freeBytes(bytes: Uint8Array): void {
  const { buffer, length } = bytes;
  const giveBack = loans.get(bytes);
  if (giveBack !== undefined) {
    loans.set(bytes, RETURNED);
    giveBack();
  } else if (length > 0 && length === buffer.byteLength && buffer instanceof ArrayBuffer) buffer.transfer(0);
}
