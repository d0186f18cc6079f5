/** The shares of the kinds of operations. The named mixes are mostly reads, mostly writes, half of each, and listings. */
import { QdfsError } from "../../core/base/errors.ts";
import { parseCount } from "../../core/base/units.ts";
import type { Random } from "../../core/ports.ts";

/** `create` is a put that requires the file to be absent, `replace` one that requires the newest version known to the bench. */
export const KINDS = ["put", "get", "ls", "rm", "create", "replace", "restore"] as const;
export type OperationKind = (typeof KINDS)[number];

export interface Mix {
  readonly name: string;
  /** Kinds with their weights. Each kind appears once. */
  readonly parts: readonly (readonly [OperationKind, number])[];
  /** Files per directory, if a listing shows one directory. Null if it shows everything, or the files of one node. */
  readonly filesPerDirectory: number | null;
}

/** Small, because the history records every entry of a listing. */
const LISTED_FILES = 50;
const PARTS_MAX = 1_000_000;

const mix = (name: string, ...parts: Mix["parts"]): Mix => ({ name, parts, filesPerDirectory: null });

export const MIXES = {
  "read-heavy": mix("read-heavy", ["get", 90], ["put", 10]),
  "write-heavy": mix("write-heavy", ["get", 10], ["put", 90]),
  balanced: mix("balanced", ["get", 50], ["put", 50]),
  "state-query": mix("state-query", ["ls", 100]),
} as const satisfies Record<string, Mix>;

export const SINGLES = {
  put: mix("put-only", ["put", 100]),
  get: mix("get-only", ["get", 100]),
} as const satisfies Record<string, Mix>;

export function isMixName(text: string): text is keyof typeof MIXES {
  return Object.hasOwn(MIXES, text);
}

export function isSingle(text: string): text is keyof typeof SINGLES {
  return Object.hasOwn(SINGLES, text);
}

/** Parses `get=6,put=3,rm`: kinds with their weights (default 1). @throws QdfsError BAD_USAGE */
export function parseOperations(text: string): Mix {
  const parts = new Map<OperationKind, number>();
  for (const part of text.split(",")) {
    const [name, count = "1", ...more] = part.split("=");
    const kind = KINDS.find((candidate) => candidate === name);
    if (kind === undefined || more.length > 0) {
      throw new QdfsError(
        "BAD_USAGE",
        `--operations takes ${KINDS.join(", ")}, as in get=6,put=3,rm, not ${JSON.stringify(part)}`,
      );
    }
    if (parts.has(kind)) throw new QdfsError("BAD_USAGE", `--operations names ${kind} twice`);
    parts.set(kind, parseCount(count, `--operations ${kind}=`, 1, PARTS_MAX));
  }
  return { name: text, parts: [...parts], filesPerDirectory: LISTED_FILES };
}

/** Draws kinds of operations in proportion to their weights. */
export function kindDrawer({ parts }: Mix, random: Random): () => OperationKind {
  const sum = parts.reduce((total, [, count]) => total + count, 0);
  const last = parts.at(-1)?.[0] ?? "get";
  return () => {
    let left = parts.length === 1 ? 0 : random.unit() * sum;
    for (const [kind, count] of parts) {
      left -= count;
      if (left < 0) return kind;
    }
    return last;
  };
}

export function hasAny({ parts }: Mix, kinds: readonly OperationKind[]): boolean {
  return parts.some(([kind]) => kinds.includes(kind));
}

/** True if the operation transfers the content of a file. */
export function hasContent(kind: OperationKind): boolean {
  return kind !== "ls" && kind !== "rm" && kind !== "restore";
}

/** True if the files must exist before measuring starts. */
export function needsFiles({ parts }: Mix): boolean {
  return parts.some(([kind]) => kind !== "put" && kind !== "create");
}
