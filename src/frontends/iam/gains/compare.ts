/**
 * Given two states of a store, finds who gains what, and what is still reachable after a withdrawal. It asks the authorizer of
 * the gateways, and knows nothing about why the states differ. Pure.
 */
import { sleep } from "../../../core/base/concurrency/sleep.ts";
import type { Runtime } from "../../../core/ports.ts";
import { NO_REACH, reachesAnything } from "../../../core/views/reach.ts";
import type { Principal } from "../bucket-access.ts";
import { hypotheticalContext } from "../effective-grants.ts";
import { isManager } from "../managing.ts";
import type { Statement } from "../policy/parse.ts";
import { UNKNOWN_REACH } from "../reach/places.ts";
import { statementsOf } from "../user-directory.ts";
import { LDAP } from "../users/ldap-people.ts";
import { isFromMinio } from "../users/model.ts";
import { policyNamed } from "../users/named-policies.ts";
import { Findings } from "./findings.ts";
import { abilitiesNamedBy, type BucketDifference, compareInBucket } from "./in-bucket.ts";
import type { AccessEffect, AccessReport } from "./report.ts";
import { type Holder, Side } from "./side.ts";
import type { AccessState } from "./state.ts";

/** After this many questions, which take several seconds, everything that has changed is reported as a possible gain. */
const QUESTIONS_MAX = 1_000_000;
const SLICE_MS = 10;

const UNKNOWN: BucketDifference = { gained: NO_REACH, doubtful: UNKNOWN_REACH, hasLost: false, questionCount: 0 };

/** Access that a step means to end, whether or not it succeeds. The name of everybody is "*". */
export interface Withdrawal extends Pick<Principal, "kind" | "name"> {
  readonly bucket?: string | undefined;
  readonly prefix?: string | undefined;
}

export interface CompareOptions {
  readonly withdrawn?: readonly Withdrawal[] | undefined;
  /** With a runtime, the work pauses regularly, so that a gateway in the same process keeps answering. */
  readonly runtime?: Pick<Runtime, "clock" | "timers"> | undefined;
  readonly questionsMax?: number;
}

/** Callers that the authorizer cannot tell apart. One of them is examined for all. */
interface Peers {
  readonly who: Principal[];
  readonly old: Holder | undefined;
  readonly now: Holder | undefined;
  readonly isSame: boolean;
  /** Why the credentials count as new. Then `old` is undefined. */
  readonly renewal: Partial<AccessEffect>;
}

/** Only buckets with data count. If a bucket has data only afterwards, all who reach it gain, except for unlimited keys. */
export async function compareAccess(
  before: AccessState,
  after: AccessState,
  options: CompareOptions = {},
): Promise<AccessReport> {
  return await new Comparison(before, after, options).run();
}

class Comparison {
  readonly #before: Side;
  readonly #after: Side;
  readonly #options: CompareOptions;
  readonly #gains = new Findings();
  readonly #remaining = new Findings();
  /** The buckets that count, and how each has changed. */
  readonly #buckets = new Map<string, "same" | "changed" | "filled">();
  readonly #bucketsWithLosses = new Set<string>();
  #questionCount = 0;
  #pausedAtMs = 0;

  constructor(before: AccessState, after: AccessState, options: CompareOptions) {
    this.#before = new Side({ ...before, nowMs: after.nowMs });
    this.#after = new Side(after);
    this.#options = options;
    for (const [name, { hasData, settings }] of after.buckets) {
      const old = before.buckets.get(name);
      const isSame = this.#before.signatureOfBucket(name) === this.#after.signatureOfBucket(name);
      // A bucket is often emptied in order to change this setting, and then filled again.
      const isRespelled = old !== undefined && !old.settings.dropsLeadingSlashes !== !settings.dropsLeadingSlashes;
      if (hasData || isRespelled) this.#buckets.set(name, hasData && !old?.hasData ? "filled" : isSame ? "same" : "changed");
    }
  }

  async run(): Promise<AccessReport> {
    const [before, after] = [this.#before.state, this.#after.state];
    const policies = [...before.buckets.values(), ...after.buckets.values()].map(({ policy }) => policy);
    // The sides take turns, so that the second finds an unchanged policy in the cache of parsed ones.
    const loading = [this.#before, this.#after].map((side) => side.loadHolders(policies));
    while (loading.filter((steps) => !steps.next().done).length > 0) await this.#pause();
    for (const peers of await this.#findPeers()) {
      this.#compareManaging(peers);
      await this.#compareBuckets(peers);
      this.#doubtProvider(peers);
      await this.#pause();
    }
    await this.#examineWithdrawals();
    const isKnown = before.unread.every((part) => after.unread.includes(part));
    return {
      gains: this.#gains.list().map((gain) => ({ ...gain, isCertain: gain.isCertain && isKnown })),
      remaining: this.#remaining.list(),
      unchecked: [...new Set([...before.unread, ...after.unread])],
    };
  }

  async #findPeers(): Promise<Iterable<Peers>> {
    const found = new Map<string, Peers>();
    for (const [id, { principal }] of new Map([...this.#before.holders, ...this.#after.holders])) {
      const [earlier, now] = [this.#before.holders.get(id), this.#after.holders.get(id)];
      const renewal = earlier && now && renewalOf(earlier, now);
      const old = renewal ? undefined : earlier;
      const [from, to] = [this.#before.signatureOfHolder(old), this.#after.signatureOfHolder(now)];
      const key = `${JSON.stringify(renewal)} ${from} ${to}`;
      if (!found.has(key)) found.set(key, { who: [], old, now, isSame: from === to, renewal: renewal ?? {} });
      found.get(key)?.who.push(principal);
      await this.#pause();
    }
    return found.values();
  }

  #compareManaging({ who, old, now, isSame, renewal }: Peers): void {
    if (isSame) return;
    const [had, has] = [old, now].map((holder) => managingTerms(holder, this.#after.state.nowMs));
    if (has === undefined || had === "" || had === has) return;
    this.#gains.add(who, undefined, { manages: true, isCertain: has === "", ...renewal });
  }

  async #compareBuckets({ who, old, now, isSame, renewal }: Peers): Promise<void> {
    for (const bucket of new Set([...this.#before.bucketsOf(old), ...this.#after.bucketsOf(now)])) {
      const change = this.#buckets.get(bucket);
      if (change === undefined || (change === "same" && isSame)) continue;
      if (change === "filled" && isSame && isUnlimited(old)) continue;
      const { gained, doubtful, hasLost } = await this.#ask(bucket, change === "filled" ? undefined : old, now);
      this.#gains.add(who, bucket, { reach: gained, ...renewal });
      if (now !== undefined) this.#gains.add(who, bucket, { reach: doubtful, ...renewal, isCertain: false });
      if (hasLost) await this.#noteRemaining(who, now, bucket);
    }
  }

  /**
   * A person's token can select several policies and have any claims, whereas the imagined callers have one policy and match all
   * claims. So they show neither what a Deny took from another policy, nor that a folder was limited to its owner.
   */
  #doubtProvider({ who, old, now }: Peers): void {
    const provider = old?.caller?.kind === "user" ? old.caller.provider : undefined;
    if (provider !== LDAP && !this.#after.state.users.oidc?.providers.some(({ name }) => name === provider)) return;
    const [had, has] = [writtenStatements(this.#before.state, old), writtenStatements(this.#after.state, now)];
    const usedClaims = [...had.keys()].some((text) => /jwt:|ldap:|aws:user/i.test(text));
    const doubts = [
      ...[...had].filter(([text, { effect }]) => effect === "Deny" && !has.has(text)),
      ...[...has].filter(([text, { effect }]) => effect === "Allow" && usedClaims && !had.has(text)),
    ];
    for (const [text, statement] of doubts)
      for (const bucket of /jwt:|ldap:/i.test(text) ? this.#buckets.keys() : this.#after.bucketsNamedBy(statement))
        if (this.#buckets.has(bucket)) this.#gains.add(who, bucket, { reach: abilitiesNamedBy(statement), isCertain: false });
  }

  async #examineWithdrawals(): Promise<void> {
    const holders = Map.groupBy(this.#after.holders.values(), ({ principal }) => `${principal.kind} ${principal.name}`);
    const lists = new Map<Holder, readonly Principal[]>();
    for (const { kind, name, bucket, prefix } of this.#options.withdrawn ?? []) {
      const members = this.#before.state.users.groups.get(name)?.members ?? [];
      const meant = kind === "group" ? members.map((member) => `user ${member}`) : [`${kind} ${name}`];
      for (const holder of meant.flatMap((id) => holders.get(id) ?? [])) {
        const who = lists.get(holder) ?? [holder.principal];
        lists.set(holder, who);
        const buckets = bucket === undefined ? this.#after.bucketsOf(holder).filter((one) => this.#buckets.has(one)) : [bucket];
        for (const one of new Set(buckets)) await this.#noteRemaining(who, holder, one, prefix);
      }
    }
    // Whoever has lost access can still do what is public.
    for (const everybody of holders.get("everybody *") ?? []) {
      const who = [everybody.principal];
      for (const bucket of this.#bucketsWithLosses) await this.#noteRemaining(who, everybody, bucket);
    }
  }

  async #noteRemaining(who: readonly Principal[], now: Holder | undefined, bucket: string, prefix = ""): Promise<void> {
    this.#bucketsWithLosses.add(bucket);
    if (now === undefined || isUnlimited(now) || this.#remaining.has(now.principal, bucket)) return;
    const { gained, doubtful } = await this.#ask(bucket, undefined, now, prefix);
    if (prefix !== "" && reachesAnything(gained)) return await this.#noteRemaining(who, now, bucket);
    this.#remaining.add(who, bucket, { reach: gained });
    this.#remaining.add(who, bucket, { reach: doubtful, isCertain: false });
  }

  async #ask(bucket: string, old: Holder | undefined, now: Holder | undefined, prefix = ""): Promise<BucketDifference> {
    if (this.#questionCount >= (this.#options.questionsMax ?? QUESTIONS_MAX)) return UNKNOWN;
    const before = { audited: this.#before.audit(bucket), holder: old };
    const difference = await compareInBucket(bucket, before, { audited: this.#after.audit(bucket), holder: now }, prefix);
    this.#questionCount += 1 + difference.questionCount;
    await this.#pause();
    return difference;
  }

  async #pause(): Promise<void> {
    const { runtime } = this.#options;
    if (runtime === undefined || runtime.clock.monotonicMs() - this.#pausedAtMs < SLICE_MS) return;
    await sleep(runtime.timers, 0);
    this.#pausedAtMs = runtime.clock.monotonicMs();
  }
}

/** Undefined: the credentials work for nobody, and at no time, for whom they did not work before. */
function renewalOf(old: Holder, now: Holder): Partial<AccessEffect> | undefined {
  const isSealed = now.caller?.kind !== "user" && now.caller?.owner !== undefined;
  if (old.secret !== now.secret) return { hasNewSecret: true, ...(isSealed && { isCertain: false }) };
  return now.untilMs > old.untilMs ? { isValidLonger: true } : undefined;
}

/** Whoever runs the store expects that a key or token for the whole store reaches every bucket. */
function isUnlimited(holder: Holder | undefined): boolean {
  const { caller, token } = holder ?? {};
  if (token !== undefined) return token.paths.includes("/");
  return caller !== undefined && caller.kind !== "user" && (caller.rights?.prefixes.includes("/") ?? true);
}

/** The conditions under which the holder is an administrator, as a text. Undefined: it never is. */
function managingTerms(holder: Holder | undefined, nowMs: number): string | undefined {
  const { caller, token } = holder ?? {};
  if (token?.role !== "admin" && !isManager(hypotheticalContext(caller, nowMs))) return undefined;
  const statements = caller?.kind === "user" ? caller.policies.granting.flatMap((policy) => policy.statements) : [];
  const deciding = statements.filter(({ actions }) => actions.has("Manage"));
  return deciding.some(({ conditions }) => conditions.length > 0) ? JSON.stringify(deciding.map(({ source }) => source)) : "";
}

/** The statements of the holder's own policies before claims are put in, by their texts. */
function writtenStatements({ users }: AccessState, holder: Holder | undefined): ReadonlyMap<string, Statement> {
  if (holder?.caller?.kind !== "user") return new Map();
  const { user } = holder.caller;
  const texts = user.policies.flatMap((name) => policyNamed(users, name)?.text ?? []);
  return new Map(
    texts.flatMap((text) => statementsOf(text, isFromMinio(user)) ?? []).map((one) => [JSON.stringify(one.source), one]),
  );
}
