/**
 * `--quorum SPEC`: replicas N, write quorum W, read quorum R. Every valid specification has R + W > N. So every
 * read meets the last write, and every prepare the last accept (the two quorums of flexible Paxos).
 */

import { majorityOf } from "../../base/arithmetic.ts";
import { QdfsError } from "../../base/errors.ts";
import { stripQuotes } from "../../base/text.ts";
import { REPLICAS_MAX } from "../../limits.ts";

export interface QuorumSpec {
  readonly n: number;
  readonly w: number;
  readonly r: number;
  /** The name that was given, or "custom". */
  readonly name: string;
}

export const QUORUM_DEFAULT = "majority";
export const REPLICAS_DEFAULT = 3;
const SPEC_CHARS_MAX = 100;

export const majority = (n: number): { w: number; r: number } => ({ w: majorityOf(n), r: majorityOf(n) });

/** The name of the quorum that adapts to the load (adaptive-quorum.ts). */
export const ADAPTIVE = "adaptive";

/** The quorum that a name stands for with n replicas. An adaptive quorum starts with these values. */
const NAMED: ReadonlyMap<string, (n: number) => { w: number; r: number }> = new Map([
  [ADAPTIVE, majority],
  ["majority", majority],
  ["read-optimized", (n: number) => ({ w: n, r: 1 })],
  ["write-optimized", (n: number) => ({ w: 1, r: n })],
]);

const FORMS = `n=3,w=2,r=2, or ${[...NAMED.keys()].join(", ")}, each also as NAME,n=5`;

function bad(spec: string, why: string): QdfsError {
  return new QdfsError("BAD_QUORUM", `bad quorum ${JSON.stringify(spec)}: ${why}`, { spec });
}

/**
 * Parses a specification. In the `n=…` form, a missing w or r is the majority of n. A single number is both w and r.
 * @param replicas the n of a specification that has neither n nor a name
 * @throws QdfsError BAD_QUORUM, with the arithmetic and a valid choice
 */
export function parseQuorumSpec(spec: string, replicas?: number): QuorumSpec {
  const fields = spec.length > SPEC_CHARS_MAX ? [] : fieldsOf(spec);
  if (fields.length === 0) throw bad(spec.slice(0, SPEC_CHARS_MAX), `use ${FORMS}`);
  const first = fields[0] ?? "";
  const named = NAMED.get(first);
  const values = readValues(spec, named === undefined ? fields : fields.slice(1), named === undefined ? ["n", "w", "r"] : ["n"]);
  const n = values.get("n") ?? (named === undefined ? replicas : REPLICAS_DEFAULT);
  if (n === undefined) throw bad(spec, `n, the number of replicas, is missing; use ${FORMS}`);
  if (n < 1 || n > REPLICAS_MAX) throw bad(spec, `n = ${n} must be from 1 to ${REPLICAS_MAX}`);
  if (named !== undefined) return { n, ...named(n), name: first };
  const w = values.get("w") ?? majorityOf(n);
  const r = values.get("r") ?? majorityOf(n);
  checkQuorum(spec, n, w, r);
  return { n, w, r, name: "custom" };
}

/** Whether a specification gives only w or r, so that its n depends on the cluster. */
export function omitsReplicas(spec: string): boolean {
  const fields = fieldsOf(spec);
  return fields.length > 0 && fields.every((field) => /^[wr]=\d+$/.test(field));
}

/** Splits a quorum specification into normalized fields. Also accepts spellings such as `N = 3; W = 2` and `Read_Optimised`. */
function fieldsOf(spec: string): readonly string[] {
  const plain = stripQuotes(spec)
    .toLowerCase()
    .replace(/\s*=\s*/g, "=")
    .replace(/[ _-]optimi[sz]ed/, "-optimized");
  if (/^\d{1,4}$/.test(plain)) return [`w=${plain}`, `r=${plain}`];
  return plain.split(/[\s,;]+/).filter((field) => field !== "");
}

function readValues(spec: string, fields: readonly string[], known: readonly string[]): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  for (const field of fields) {
    const match = /^([a-z]+)=(\d{1,4})$/.exec(field);
    const [, key, digits] = match ?? [];
    if (key === undefined || digits === undefined || !known.includes(key)) {
      throw bad(spec, `${JSON.stringify(field)} is not understood; use ${FORMS}`);
    }
    if (values.has(key)) throw bad(spec, `${key} is given twice`);
    values.set(key, Number(digits));
  }
  return values;
}

function checkQuorum(spec: string, n: number, w: number, r: number): void {
  for (const [key, value] of [["w", w] as const, ["r", r] as const]) {
    if (value < 1 || value > n) throw bad(spec, `${key} = ${value} must be from 1 to n = ${n}`);
  }
  if (r + w > n) return;
  const wider = n + 1 - w;
  throw bad(
    spec,
    `r + w = ${r} + ${w} = ${r + w} must be greater than n = ${n}, or a read can miss the last write; n=${n},w=${w},r=${wider} would do`,
  );
}

/**
 * Checks a quorum from outside. A name that does not match the numbers becomes "custom". An adaptive quorum may have any numbers.
 * @throws QdfsError BAD_QUORUM, with the arithmetic
 */
export function checkedQuorum({ n, w, r, name }: QuorumSpec): QuorumSpec {
  const spec = `n=${n},w=${w},r=${r}`;
  if (n < 1 || n > REPLICAS_MAX) throw bad(spec, `n = ${n} must be from 1 to ${REPLICAS_MAX}`);
  checkQuorum(spec, n, w, r);
  const named = NAMED.get(name)?.(n);
  const isItsName = name === ADAPTIVE || (named?.w === w && named.r === r);
  return { n, w, r, name: isItsName ? name : "custom" };
}

/** `n=3,w=2,r=2`, after the name if it has one. */
export function formatQuorum(quorum: QuorumSpec): string {
  const numbers = `n=${quorum.n},w=${quorum.w},r=${quorum.r}`;
  return quorum.name === "custom" ? numbers : `${quorum.name} (${numbers})`;
}

/** The shortest text that `parseQuorumSpec` reads as this quorum. */
export function formatQuorumSpec({ n, w, r, name }: QuorumSpec): string {
  return name === "custom" ? `n=${n},w=${w},r=${r}` : `${name},n=${n}`;
}

/** The name to show for a quorum. One that was given as numbers gets the name that stands for those numbers, if there is one. */
export function quorumName({ n, w, r, name }: QuorumSpec): string {
  if (name !== "custom") return name;
  const [found = name] = [...NAMED].find(([known, sizes]) => known !== ADAPTIVE && sizes(n).w === w && sizes(n).r === r) ?? [];
  return found;
}

/** The quorum alone, without the other fields of a policy. */
export function numbersOf({ n, w, r, name }: QuorumSpec): QuorumSpec {
  return { n, w, r, name };
}
