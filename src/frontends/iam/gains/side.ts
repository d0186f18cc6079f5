/**
 * One of the two states of a comparison, indexed so that the authorizer need not be asked about every caller in every bucket. A
 * signature is a text that is equal only if everything that the authorizer reads is. Pure.
 */
import { isUsersAccount } from "../../../core/cluster/accounts.ts";
import { hasExpired } from "../access-keys.ts";
import { type Principal, type Subject, subjectsUnder, userSubjects } from "../bucket-access.ts";
import { SIGNER_KEYS } from "../condition-values.ts";
import type { AccessFacts } from "../decider.ts";
import type { AnyCaller, AuditedBucket } from "../effective-grants.ts";
import { bindsAllKeys } from "../policy/decide.ts";
import { EVERYBODY, type Statement } from "../policy/parse.ts";
import { fixedBeginning, isFixed } from "../policy/pattern.ts";
import type { EnforcedPolicy } from "../policy/policies.ts";
import { isFromMinio } from "../users/model.ts";
import { type AccessState, factsOf, type TokenState } from "./state.ts";

/** The condition keys and variables whose value is the name of the caller. */
const USES_NAME = /aws:(?:user|principalarn)/i;

/** Somebody who can send requests. */
export interface Holder {
  readonly principal: Principal;
  readonly caller?: AnyCaller;
  readonly token?: TokenState;
  readonly secret: unknown;
  readonly untilMs: number;
}

export class Side {
  readonly state: AccessState;
  /** The same caller has the same key on both sides. `loadHolders` fills it. */
  readonly holders: Map<string, Holder> = new Map();
  readonly #facts: AccessFacts;
  readonly #bucketsByPrincipal: ReadonlyMap<string, readonly { readonly bucket: string }[]>;
  /** The buckets in which any key may have more rights than requests without a key. */
  readonly #openToKeys: readonly string[];
  readonly #usesNames: boolean;

  constructor(state: AccessState) {
    this.state = state;
    this.#facts = factsOf(state);
    const buckets = [...state.buckets];
    const all = buckets.flatMap(([bucket, { policy }]) => policy?.statements.map((one) => ({ ...one, bucket })) ?? []);
    const named = all.flatMap(({ principals, bucket }) => [...principals].map((name) => ({ name, bucket })));
    this.#bucketsByPrincipal = Map.groupBy(named, ({ name }) => name);
    this.#usesNames = all.some(usesName);
    this.#openToKeys = buckets.flatMap(([name, { settings, policy }]) => {
      const isPublic = settings.publicRead || settings.publicGrants !== undefined;
      if (isPublic && settings.publicAccessBlock?.restrictPublicBuckets) return name;
      return policy?.statements.some((one) => (isPublic || one.effect === "Allow") && mayFavorKeys(one)) ? name : [];
    });
  }

  /** Parses the policies of one caller at each step. `policies` are those of both sides, which can name people of providers. */
  *loadHolders(policies: readonly (EnforcedPolicy | undefined)[]): Generator<undefined, undefined> {
    const subjects: Subject[] = [];
    for (const subject of subjectsIn(this.state)) {
      subjects.push(subject);
      yield;
    }
    for (const holder of holdersIn(this.state, subjectsUnder({ subjects }, policies))) {
      const { kind, name, selection } = holder.principal;
      this.holders.set(JSON.stringify([kind, name, selection]), holder);
    }
  }

  audit(bucket: string): AuditedBucket | undefined {
    const found = this.state.buckets.get(bucket);
    return found && { ...found, bucket, owners: this.#facts, nowMs: this.state.nowMs };
  }

  signatureOfBucket(bucket: string): string {
    const { settings, policy } = this.state.buckets.get(bucket) ?? {};
    const author = policy && this.#facts.authorOf(policy);
    return JSON.stringify([settings, policy?.text, policy?.newestUserMs, policy?.grantsId, author && [author.rights]]);
  }

  signatureOfHolder(holder: Holder | undefined): string {
    const { caller, token, principal } = holder ?? {};
    if (caller?.kind !== "user") return JSON.stringify([principal, { ...caller, secret: 0 }, token?.role, token?.paths]);
    const { granting, limiting } = caller.policies;
    const written = ({ source, dialect }: Statement): unknown => [source, dialect.hasVariables];
    const rights = JSON.stringify([granting, limiting].map((some) => some.map(({ statements }) => statements.map(written))));
    const isNamed = this.#bucketsByPrincipal.has(caller.name);
    const isPersonal = isNamed || this.#usesNames || caller.provider !== undefined || USES_NAME.test(rights);
    const person = [isPersonal && caller.name, isNamed && caller.user.createdAtMs];
    return JSON.stringify([principal?.kind, principal?.selection, isFromMinio(caller.user), person]) + rights;
  }

  /** Outside these buckets, the holder has no more rights than everybody has. */
  bucketsOf(holder: Holder | undefined): readonly string[] {
    if (holder === undefined) return [];
    const { caller, token } = holder;
    const paths = token?.paths ?? (caller?.kind === "user" ? [] : (caller?.rights?.prefixes ?? ["/"]));
    if (paths.includes("/")) return [...this.state.buckets.keys()];
    const byRole = paths.map((path) => path.split("/")[1] ?? "");
    if (caller === undefined) return byRole;
    const own = caller.kind === "user" ? caller.policies.granting.flatMap(({ statements }) => statements) : [];
    return [
      ...byRole,
      ...own.flatMap((one) => (one.effect === "Allow" ? this.bucketsNamedBy(one, caller.name) : [])),
      ...[caller.name, caller.accessKey].flatMap((name) => this.#bucketsByPrincipal.get(name) ?? []).map(({ bucket }) => bucket),
      ...this.#openToKeys,
    ];
  }

  /** The statement applies to no other bucket. */
  bucketsNamedBy({ resources, isNotResource }: Statement, userName?: string): readonly string[] {
    if (isNotResource) return [...this.state.buckets.keys()];
    return resources.flatMap((pattern) => {
      const [bucket = "", key] = fixedBeginning(pattern, userName).split("/", 2);
      return key !== undefined || isFixed(pattern)
        ? bucket
        : [...this.state.buckets.keys()].filter((one) => one.startsWith(bucket));
    });
  }
}

/** Whether the statement can treat a key that it does not name better than a request without a key. */
function mayFavorKeys(statement: Statement): boolean {
  const { effect, principals, isNotPrincipal, conditions } = statement;
  if (isNotPrincipal) return true;
  if (!principals.has(EVERYBODY)) return effect === "Allow" && bindsAllKeys(statement);
  return usesName(statement) || conditions.some(({ key }) => SIGNER_KEYS.includes(key));
}

function usesName({ source }: Statement): boolean {
  return USES_NAME.test(JSON.stringify(source));
}

function* subjectsIn({ users, keys, nowMs }: AccessState): Generator<Subject> {
  const byAccessKey = new Map(keys.map((key) => [key.accessKey, key]));
  const names = new Set(keys.flatMap(({ name, accessKey }) => [name, accessKey]));
  yield [{ kind: "everybody", name: "*" }, undefined];
  yield* userSubjects(users, { get: (key) => byAccessKey.get(key), hasKeyNamed: (name) => names.has(name) }, nowMs);
  for (const key of keys)
    if (!hasExpired(key, nowMs) && !isUsersAccount(key.name, key.accessKey))
      yield [{ kind: "key", name: key.name, accessKey: key.accessKey }, key];
}

/** Groups send no requests, so their members stand for them. Nobody can use a secret that has never been shown. */
function holdersIn({ direct, nowMs }: AccessState, subjects: readonly Subject[]): Holder[] {
  const signers = subjects.flatMap(([principal, caller]) => {
    if (principal.kind === "group" || (caller?.kind === "user" && (caller.serviceAccount ?? caller.user).needsSecret)) return [];
    const untilMs = caller?.kind === "user" ? caller.serviceAccount?.expiresAtMs : caller?.rights?.untilMs;
    return { principal, caller, secret: caller?.secret, untilMs: untilMs || Infinity };
  });
  const tokens = direct.map((token) => {
    const { kind, name, publicKey, untilMs } = token;
    return { principal: { kind, name }, token, secret: publicKey, untilMs: untilMs || Infinity };
  });
  return [...signers, ...tokens.filter(({ untilMs }) => nowMs <= untilMs)];
}
