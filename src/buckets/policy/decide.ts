/** What a policy says about a request, by Amazon's rules: a Deny that applies wins, and else an Allow that applies. Pure. */
import type { Action } from "./actions.ts";
import { EVERY_KEY, EVERYBODY, type Statement } from "./parse.ts";
import { matches } from "./pattern.ts";

export interface Caller {
  /** The name of the key's account. In an open cluster, it is the access key. */
  readonly name: string;
  readonly accessKey: string;
}

export interface Question {
  /** Undefined: the request is not signed. */
  readonly caller: Caller | undefined;
  readonly action: Action;
  /** `bucket` or `bucket/key`. */
  readonly resource: string;
  /**
   * The values of a condition key. Undefined: the request continues an upload, and conditions with this key were checked when it
   * began. Then they let it through.
   */
  valuesOf(key: string): readonly string[] | undefined;
}

/** Undefined: no statement applies. */
export function decide(statements: readonly Statement[], question: Question): Statement["effect"] | undefined {
  let effect: Statement["effect"] | undefined;
  for (const statement of statements) {
    if (statement.effect === effect || !applies(statement, question)) continue;
    if (statement.effect === "Deny") return "Deny";
    effect = "Allow";
  }
  return effect;
}

function applies(statement: Statement, { caller, action, resource, valuesOf }: Question): boolean {
  const { effect, actions, principals, isNotPrincipal, resources, isNotResource, conditions } = statement;
  if (!actions.has(action)) return false;
  const isNamed =
    caller !== undefined && (principals.has(EVERY_KEY) || principals.has(caller.name) || principals.has(caller.accessKey));
  if ((isNamed || principals.has(EVERYBODY)) === isNotPrincipal) return false;
  // Every request comes this way, for every statement, so it makes no closures.
  let isInside = false;
  for (const pattern of resources) isInside ||= matches(pattern, resource, caller?.name);
  if (isInside === isNotResource) return false;
  for (const condition of conditions) {
    const values = valuesOf(condition.key);
    if (!(values === undefined ? effect === "Allow" : condition.holds(values, caller?.name))) return false;
  }
  return true;
}

/** Whether it can allow something to a caller without a key. */
export function allowsAnonymous({ effect, principals }: Statement): boolean {
  return effect === "Allow" && principals.has(EVERYBODY);
}

/** Whether it allows something to callers of any name and address. The public access block is about these. */
export function isPublic(statement: Statement): boolean {
  return allowsAnonymous(statement) && !statement.conditions.some(({ isNarrow }) => isNarrow);
}
