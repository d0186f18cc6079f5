/**
 * Fields that a release had under another name. Results for programs (--json, the library) have them under both names, and
 * the rest of the code knows only the new ones.
 */
import type { Explanation } from "./admin/explain.ts";

/** The old name of each renamed field. */
const OLD_NAMES = { badCopiesRepaired: "badCopiesMended", repaired: "mended", unrepaired: "unmended", fix: "mend" } as const;
type OldNames = typeof OLD_NAMES;

type Leaf = string | number | boolean | null | undefined | Uint8Array | ReadonlyMap<unknown, unknown>;
type WithOldNames<Value> = Value extends Leaf
  ? Value
  : Value extends readonly (infer Item)[]
    ? readonly WithOldNames<Item>[]
    : { [Name in keyof Value]: WithOldNames<Value[Name]> } & {
        [Name in keyof Value & keyof OldNames as OldNames[Name]]: Value[Name];
      };

/** A copy that also has the old names, at every depth. Not for values whose keys users choose, such as metadata. */
export function withOldNames<Value>(value: Value): WithOldNames<Value>;
export function withOldNames(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withOldNames);
  if (typeof value !== "object" || value === null || value instanceof Map || value instanceof Uint8Array) return value;
  const copy = Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withOldNames(field)]));
  for (const [name, old] of Object.entries(OLD_NAMES)) if (name in copy) copy[old] = copy[name];
  return copy;
}

/** An explanation for programs: `failure` is text, and `read.asked` repeats the answers in `replicas`, in order of arrival. */
export function explanationRow({ read, failure, ...explanation }: Explanation) {
  const asked = explanation.replicas
    .flatMap(({ node, answeredMs, answer = "" }) => (answeredMs === undefined ? [] : [{ node, elapsedMs: answeredMs, answer }]))
    .sort((a, b) => a.elapsedMs - b.elapsedMs);
  return { ...explanation, read: read && { ...read, asked }, failure: failure?.message };
}
