const ANSWER_BYTES_MAX = 64 * 1024;

/** Reads a short answer to its end, so that its connection can be used again. A long one is cut off. */
export async function skipBody({ body }: Response): Promise<void> {
  let readBytes = 0;
  for await (const piece of body ?? []) {
    readBytes += piece.length;
    if (readBytes > ANSWER_BYTES_MAX) break;
  }
}
