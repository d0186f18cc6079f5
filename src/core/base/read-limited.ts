/** All bytes of a short stream. They are copied, because a source may reuse its buffer. @throws what `tooLarge` returns */
export async function readLimited(pieces: AsyncIterable<Uint8Array>, bytesMax: number, tooLarge: () => Error): Promise<Buffer> {
  const copies: Buffer[] = [];
  let sizeBytes = 0;
  for await (const piece of pieces) {
    sizeBytes += piece.length;
    if (sizeBytes > bytesMax) throw tooLarge();
    copies.push(Buffer.from(piece));
  }
  return Buffer.concat(copies);
}
