/** Finds the values of a claim in a token. Policies, grants and `policy-claim` all read claims in this way. Pure. */

/** Lists are flattened to this depth. */
const LIST_DEPTH_MAX = 4;

/**
 * Follows a path such as `realm_access.roles`. Names may contain dots themselves, as in `kubernetes.io.namespace`, so a path can
 * lead to several claims. A claim that has the whole path as its name hides the nested ones. `spell` normalizes each name.
 * A path through a list leads to one list, with what it finds in each element.
 */
export function claimsAt(holder: unknown, path: string, spell: (name: string) => string = String): readonly unknown[] {
  if (!isObject(holder)) return [];
  if (Array.isArray(holder)) {
    const elements = holder.flat(LIST_DEPTH_MAX).filter((one) => !Array.isArray(one));
    // A step may also be the index of an element.
    const found = [{ ...holder }, ...elements].flatMap((one) => claimsAt(one, path, spell));
    return found.length <= 1 ? found : [found.flat()];
  }
  const entries = Object.entries(holder).map(([name, value]): [string, unknown] => [spell(name), value]);
  const named = entries.filter(([name]) => name === path);
  if (named.length > 0) return named.map(([, value]) => value);
  return entries.flatMap(([name, inner]) => (isBelow(path, name) ? claimsAt(inner, path.slice(name.length + 1), spell) : []));
}

/** Whether the path names this claim, or something that is nested in it. */
export function isBelow(path: string, claim: string): boolean {
  return path === claim || path.startsWith(`${claim}.`);
}

/**
 * The values of a claim, as texts. An object that maps names to objects, as Zitadel's roles do, stands for these names. Any other
 * object has no value that could be compared, and yields undefined.
 */
export function valuesIn(claim: unknown): readonly (string | undefined)[] {
  return [claim].flat(LIST_DEPTH_MAX).flatMap((value) => {
    if (value === null || value === undefined) return [];
    if (!isObject(value)) return String(value);
    const isSetOfNames = [value, ...Object.values(value)].every((one) => isObject(one) && !Array.isArray(one));
    return isSetOfNames ? Object.keys(value) : [undefined];
  });
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
