/** What a policy says about a request, by Amazon's rules: a Deny that applies wins, and else an Allow that applies. Pure. */
import { type Action, isRead, type UserAction } from "./actions.ts";
import { EXISTING_TAG, namesTag, SEE_EXISTING_TAGS } from "./condition-keys.ts";
import type { Condition } from "./conditions.ts";
import { folded } from "./dn.ts";
import { EVERY_KEY, EVERYBODY, type Statement } from "./parse.ts";
import { matches } from "./pattern.ts";

export interface Caller {
  /** The name of the key's account. In an open cluster, it is the access key. */
  readonly name: string;
  readonly accessKey: string;
  /** For a person of an LDAP directory, the name without its percent-encoding, as a directory compares it. */
  readonly foldedName?: string;
}

export interface Question {
  /** Undefined: the request is not signed. */
  readonly caller: Caller | undefined;
  readonly action: Action | UserAction;
  /** `bucket` or `bucket/key`. */
  readonly resource: string;
  /**
   * The values of a condition key. Undefined: conditions with this key are checked at another time, such as at the beginning of a
   * multipart upload, and let the request through now.
   */
  valuesOf(key: string): readonly string[] | undefined;
  /** Conditions whose values are undefined stop the request instead. */
  readonly isWorstCase?: boolean | undefined;
}

/** Undefined: no statement applies. */
export function decide(statements: readonly Statement[], question: Question): Statement["effect"] | undefined {
  return decidingStatement(statements, question)?.effect;
}

/** The first Deny that applies, or else the first Allow that applies. */
export function decidingStatement(statements: readonly Statement[], question: Question): Statement | undefined {
  let allowing: Statement | undefined;
  for (const statement of statements) {
    if (statement.effect === allowing?.effect || !applies(statement, question)) continue;
    if (statement.effect === "Deny") return statement;
    allowing = statement;
  }
  return allowing;
}

function applies(statement: Statement, question: Question): boolean {
  if (!statement.actions.has(question.action) || !bindsCaller(statement, question.caller)) return false;
  if (!coversResource(statement, question)) return false;
  // Hot path: this runs for every statement of every request, so it avoids closures.
  for (const condition of statement.conditions) if (!isMet(condition, statement.effect, question)) return false;
  return true;
}

export function bindsCaller({ effect, principals, isNotPrincipal }: Statement, caller: Caller | undefined): boolean {
  // The author of a Deny may not know how the directory spells a name.
  if (caller?.foldedName !== undefined && effect === "Deny" && !isNotPrincipal && foldedNames(principals).has(caller.foldedName))
    return true;
  const isNamed =
    caller !== undefined && (principals.has(EVERY_KEY) || principals.has(caller.name) || principals.has(caller.accessKey));
  return (isNamed || principals.has(EVERYBODY)) !== isNotPrincipal;
}

const foldedPrincipals = new WeakMap<Statement["principals"], ReadonlySet<string>>();

function foldedNames(principals: Statement["principals"]): ReadonlySet<string> {
  let names = foldedPrincipals.get(principals);
  if (names === undefined) {
    const decoded = (escapes: string): string => Buffer.from(escapes.replaceAll("%", ""), "hex").toString();
    names = new Set(principals.values().map((name) => folded(name.replace(/(?:%[\dA-F]{2})+/g, decoded))));
    foldedPrincipals.set(principals, names);
  }
  return names;
}

/** Whether the statement applies to signed requests whatever the name of the caller. */
export function bindsAllKeys({ principals, isNotPrincipal }: Statement): boolean {
  return !isNotPrincipal && (principals.has(EVERYBODY) || principals.has(EVERY_KEY));
}

export function coversResource(statement: Statement, { caller, action, resource }: Omit<Question, "valuesOf">): boolean {
  const { effect, resources, isNotResource, dialect } = statement;
  let isInside = false;
  for (const pattern of resources) isInside ||= matches(pattern, resource, caller?.name);
  // MinIO's wider match may take any right away, but the only rights that it adds are those to read.
  const isWide = dialect.isMinio && !isInside && resource !== "" && !resource.includes("/");
  if (isWide && (isRead(action) || (effect === "Deny") !== isNotResource))
    for (const pattern of resources) isInside ||= matches(pattern, `${resource}/`, caller?.name);
  return isInside !== isNotResource;
}

/** Where a key can be read in several ways, an Allow needs all readings to hold, and a Deny needs only one. */
function isMet(condition: Condition, effect: Statement["effect"], question: Question): boolean {
  const values = question.valuesOf(condition.key);
  if (values === undefined) return effect === (question.isWorstCase ? "Deny" : "Allow");
  const holds = (reading: readonly string[]): boolean => condition.holds(reading, question.caller?.name);
  const readings = readingsOf(condition.key, values, question);
  return effect === "Allow" ? readings.every(holds) : readings.some(holds);
}

function readingsOf(key: string, values: readonly string[], { caller, action }: Question): readonly (readonly string[])[] {
  // Policies test for a caller without a key either with Null, or with the id that Amazon gives such a caller.
  if (key === "aws:userid" && caller === undefined) return [[], ["anonymous"]];
  // The first value is known, and the others are the claims of forwarding headers.
  if (values.length > 1 && (key === "aws:sourceip" || key === "aws:securetransport")) return values.map((value) => [value]);
  if (values.length === 0 || !namesTag(key)) return [values];
  // Tags whose names differ only in case match the same key.
  const each = values.map((value) => [value]);
  // Amazon ignores stored tags for puts and deletes. So they grant nothing there, but a Deny can still protect a tagged object.
  return key.startsWith(EXISTING_TAG) && !SEE_EXISTING_TAGS.some((one) => one === action) ? [...each, []] : each;
}

/** A sentence to append to a refusal by this statement. It is empty unless a Deny applies for lack of knowledge. */
export function remarkOnDoubt(statement: Statement | undefined): string {
  return statement?.doubt === undefined ? "" : ` Its Deny applies because ${statement.doubt}.`;
}

/** Whether the statement can allow anonymous requests. */
export function allowsAnonymous({ effect, principals }: Statement): boolean {
  return effect === "Allow" && principals.has(EVERYBODY);
}

/** Whether the statement allows access regardless of name and address. The public access block restricts such statements. */
export function isPublic(statement: Statement): boolean {
  return allowsAnonymous(statement) && !statement.conditions.some(({ isNarrow }) => isNarrow);
}
