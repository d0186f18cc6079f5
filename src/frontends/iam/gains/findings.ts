/** Collects effects for callers and buckets, and merges them into few findings. Pure. */
import { NO_REACH, reachesAnything } from "../../../core/views/reach.ts";
import type { Principal } from "../bucket-access.ts";
import type { AccessEffect, AccessFinding } from "./report.ts";

const USUAL: AccessEffect = { reach: NO_REACH, manages: false, isCertain: true, hasNewSecret: false, isValidLonger: false };

interface Row {
  readonly who: readonly Principal[];
  readonly effect: AccessEffect;
  readonly buckets: Set<string>;
}

export class Findings {
  /** The rows of each list of callers, by effect. Thousands of callers can share one list. */
  readonly #rows = new Map<readonly Principal[], Map<string, Row>>();
  readonly #rowsOfCaller = new Map<Principal, readonly ReadonlyMap<string, Row>[]>();

  /** An effect that allows nothing is ignored. */
  add(who: readonly Principal[], bucket: string | undefined, given: Partial<AccessEffect>): void {
    const effect = { ...USUAL, ...given };
    if (!effect.manages && !reachesAnything(effect.reach)) return;
    const [rows = new Map<string, Row>(), key] = [this.#rows.get(who), JSON.stringify(effect)];
    if (rows.size === 0) for (const one of who) this.#rowsOfCaller.set(one, [...(this.#rowsOfCaller.get(one) ?? []), rows]);
    const row = rows.get(key) ?? { who, effect, buckets: new Set() };
    if (bucket !== undefined) row.buckets.add(bucket);
    this.#rows.set(who, rows.set(key, row));
  }

  has(caller: Principal, bucket: string): boolean {
    return this.#rowsOfCaller.get(caller)?.some((rows) => [...rows.values()].some(({ buckets }) => buckets.has(bucket))) ?? false;
  }

  /** Public access and administrative rights come first, and doubts last, because a summary shows only the first findings. */
  list(): readonly AccessFinding[] {
    const rankOf = ({ who, manages, isCertain }: AccessFinding): number =>
      who[0]?.kind === "everybody" ? 0 : manages ? 1 : isCertain ? 2 : 3;
    const findings = [...this.#rows.values()]
      .flatMap((rows) => [...rows.values()])
      .map(({ who, effect, buckets }) => ({ who, buckets: [...buckets].sort(), ...effect }));
    return [...Map.groupBy(findings, (one) => JSON.stringify({ ...one, who: rankOf(one) })).values()]
      .flatMap((same) => (same[0] ? { ...same[0], who: same.flatMap(({ who }) => who) } : []))
      .sort((a, b) => rankOf(a) - rankOf(b));
  }
}
