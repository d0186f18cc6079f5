/**
 * Frees the memory of bytes that were received and are no longer needed. They are empty afterwards. The allocator then uses the
 * same pages for the next ones. Left to the garbage collector, they would go back to the system, and faulting them in again costs
 * more than receiving the bytes. Does nothing to a part of a larger buffer. Only for Bun: Node.js 20 cannot do this.
 */
export function freeBytes({ buffer, length }: Uint8Array): void {
  if (length > 0 && length === buffer.byteLength && buffer instanceof ArrayBuffer) buffer.transfer(0);
}
