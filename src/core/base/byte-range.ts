/** Bytes start … end, inclusive. Both are inside the content. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/**
 * The bytes that a Range header requests, limited to those that exist. Undefined means all: there is no header, or one that a
 * server may ignore (RFC 9110 section 14.2). "unsatisfiable" means that none of the requested bytes exist.
 */
export function parseRange(header: string | null | undefined, sizeBytes: number): ByteRange | "unsatisfiable" | undefined {
  const [, from = "", to = ""] = /^bytes=(\d*)-(\d*)$/.exec(header ?? "") ?? [];
  if (from === "" && to === "") return undefined;
  const last = sizeBytes - 1;
  if (from === "") {
    if (Number(to) === 0) return "unsatisfiable";
    // A suffix of empty content is satisfiable (section 14.1.2), but no Content-Range can describe it.
    return sizeBytes === 0 ? undefined : { start: Math.max(0, sizeBytes - Number(to)), end: last };
  }
  const start = Number(from);
  if (to !== "" && Number(to) < start) return undefined;
  if (start > last) return "unsatisfiable";
  return { start, end: to === "" ? last : Math.min(Number(to), last) };
}
