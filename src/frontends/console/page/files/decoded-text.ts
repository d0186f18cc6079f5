/** Guesses the encoding of a file for its preview. */

export interface DecodedText {
  readonly text: string;
  readonly encoding: "utf-8" | "utf-16le" | "utf-16be" | "latin1";
}

const BYTE_ORDER_MARKS: Readonly<Record<string, DecodedText["encoding"]>> = { "255,254": "utf-16le", "254,255": "utf-16be" };

/** Returns null for binary content. `isCut`: the file goes on, so the last character may be incomplete. */
export function decodedText(bytes: Uint8Array, isCut: boolean): DecodedText | null {
  const marked = BYTE_ORDER_MARKS[bytes.subarray(0, 2).join()];
  for (const encoding of [marked ?? "utf-8", "latin1"] as const) {
    try {
      const text = new TextDecoder(encoding, { fatal: true }).decode(bytes, { stream: isCut });
      // Any bytes are valid Latin-1, so there only control characters tell binary content from text.
      const isBinary = encoding === "latin1" ? /[^\P{Cc}\s]/u.test(text) : text.includes("\0");
      return isBinary ? null : { text, encoding };
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
    }
  }
  return null;
}
