/**
 * Asks the authorizer what one caller may do with files that need not exist. Each question is asked for the request that meets
 * the conditions of policies best, and for the one that meets them worst. If the answers differ, the extent is "some".
 */

import { aclsInForce } from "../../../core/bucket-settings/settings.ts";
import type { Ability, Extent, Reach } from "../../../core/views/reach.ts";
import { PUBLIC_ACL } from "../../s3-protocol/attributes.ts";
import { contextFor } from "../condition-values.ts";
import { Decider, hasRight } from "../decider.ts";
import { type AnyCaller, type AuditedBucket, hypotheticalContext } from "../effective-grants.ts";
import { ACTIONS, type Action, isOfObjects, isRead, LISTINGS, OBJECT_READS } from "../policy/actions.ts";
import type { Condition } from "../policy/conditions.ts";
import { bindsAllKeys, bindsCaller, coversResource } from "../policy/decide.ts";
import type { Statement } from "../policy/parse.ts";
import { ANY_TEXT, fixedBeginning, type Pattern } from "../policy/pattern.ts";
import { statementsInForce } from "../policy/policies.ts";
import { ALSO_NEEDED_ON_MINIO } from "../policy/user-rights.ts";
import { isFromMinio } from "../users/model.ts";

const DELETIONS = ["DeleteObject", "DeleteObjectVersion", "PutLifecycleConfiguration"] as const;
const NOT_OTHER_WRITES: readonly Action[] = [...DELETIONS, "PutObject", "CreateBucket", "BypassGovernanceRetention"];

/** The first action is the ability itself. Each of the others gives a part of it. */
export const ACTIONS_OF: Readonly<Record<Ability, readonly [Action, ...Action[]]>> = {
  read: ["GetObject", "GetObjectVersion"],
  list: ["ListBucket", "ListBucketVersions", "ListenBucketNotification"],
  write: ["PutObject", ...ACTIONS.filter((action) => !isRead(action) && !NOT_OTHER_WRITES.includes(action))],
  delete: DELETIONS,
};

interface Listing {
  readonly prefix: string;
  readonly delimiter?: string;
}

/** Whether requests for one action on one file succeed. If only some do, the lists have the conditions that decide, as texts. */
export interface Allowance {
  readonly extent: Extent;
  /** A request needs one of these. */
  readonly granting: readonly string[];
  /** It also needs one of these, which are from the policy of a service account. */
  readonly limiting: readonly string[];
  readonly denying: readonly string[];
}

const UNCONDITIONAL = "";
export const REFUSED: Allowance = { extent: "none", granting: [], limiting: [], denying: [] };
export const ALLOWED: Allowance = { ...REFUSED, extent: "all" };

/** True only if `wider` allows every request that `narrower` allows. */
export function includes(wider: Allowance, narrower: Allowance): boolean {
  if (wider.extent === "all" || narrower.extent === "none") return true;
  if (wider.extent !== narrower.extent) return false;
  const hasAll = (list: "granting" | "limiting"): boolean =>
    wider[list].includes(UNCONDITIONAL) || narrower[list].every((one) => wider[list].includes(one));
  return hasAll("granting") && hasAll("limiting") && wider.denying.every((one) => narrower.denying.includes(one));
}

export class Probe {
  /** All statements that can apply to the caller. */
  readonly statements: readonly Statement[];
  readonly #audited: AuditedBucket;
  readonly #caller: AnyCaller;
  readonly #aclId: string | undefined;
  readonly #onPrefix: readonly Condition[];
  /** The usual delimiter, and those that conditions name. */
  readonly #delimiters: ReadonlySet<string>;

  /** `origin` is the bucket in which the files may have got a public ACL. */
  constructor(audited: AuditedBucket, caller: AnyCaller, origin: Partial<AuditedBucket> = audited) {
    const { policy, settings, owners } = audited;
    const { granting = [], limiting = [] } = caller?.kind === "user" ? caller.policies : {};
    const ofBucket = policy ? statementsInForce(policy, settings, owners.authorOf(policy) !== undefined) : [];
    this.statements = [
      ...[...granting, ...limiting].flatMap(({ statements }) => statements),
      ...ofBucket.filter((one) => bindsCaller(one, caller)),
    ];
    this.#audited = audited;
    this.#caller = caller;
    this.#aclId = origin.settings?.publicGrants?.id;
    const conditions = this.statements.flatMap((one) => one.conditions);
    this.#onPrefix = conditions.filter(({ key }) => key === "s3:prefix");
    const named = conditions.flatMap(({ key, patterns = [] }) => (key === "s3:delimiter" ? patterns : []));
    this.#delimiters = new Set(["/", ...named.map((one) => fixedBeginning(one, caller?.name))]);
  }

  /** The patterns by which the caller's policies can tell files apart. They match `bucket/key`. */
  get patterns(): readonly Pattern[] {
    const listed = this.#onPrefix
      .flatMap(({ patterns = [] }) => patterns)
      .map((one): Pattern => [`${this.#audited.bucket}/`, ...one]);
    // A listing also shows the keys that continue its prefix, but with a delimiter only up to the next slash.
    const continued = listed
      .filter((one) => one.at(-1) !== ANY_TEXT)
      .flatMap((one): Pattern[] => [
        [...one, ANY_TEXT],
        [...one, ANY_TEXT, "/", ANY_TEXT],
      ]);
    return [...this.statements.flatMap(({ resources }) => resources), ...listed, ...continued];
  }

  async reachOf(key: string): Promise<Reach> {
    const isReadOnly = this.#audited.settings.copyOf !== undefined;
    return {
      read: await this.#extentOf("read", key),
      list: await this.#extentOf("list", key, this.#listingsOf(key)),
      write: isReadOnly ? "none" : await this.#extentOf("write", key),
      delete: isReadOnly ? "none" : await this.#extentOf("delete", key),
    };
  }

  /** False only if nothing allows the action for any file. Most users have few rights, so this saves most questions. */
  mayAllow(action: Action): boolean {
    return this.#needsNoStatement(action) || this.statements.some((one) => one.effect === "Allow" && one.actions.has(action));
  }

  async allowanceOf(action: Action, key: string): Promise<Allowance> {
    if (!isRead(action) && this.#audited.settings.copyOf !== undefined) return REFUSED;
    if (!this.#needsNoStatement(action) && this.statementsOn("Allow", action, key).length === 0) return REFUSED;
    const listings = ACTIONS_OF.list.includes(action) ? this.#listingsOf(key) : [{ prefix: "" }];
    for (const listing of listings) if (await this.#allows(action, key, listing, true)) return ALLOWED;
    for (const listing of listings) if (await this.#allows(action, key, listing, false)) return this.#conditionsOf(action, key);
    return REFUSED;
  }

  /** The statements with this effect that name the action and the key, whatever their conditions are. */
  statementsOn(effect: Statement["effect"], action: Action, key: string): readonly Statement[] {
    return this.statements.filter((one) => one.effect === effect && this.#covers(one, action, key));
  }

  #conditionsOf(action: Action, key: string): Allowance {
    const { settings, policy } = this.#audited;
    const user = this.#caller?.kind === "user" ? this.#caller : undefined;
    const limits = user?.policies.limiting[0]?.statements;
    const isNamesake = user !== undefined && user.user.createdAtMs > (policy?.newestUserMs ?? 0);
    const allows = this.statementsOn("Allow", action, key).filter((one) => !isNamesake || bindsAllKeys(one));
    const texts = (statements: readonly Statement[]): string[] =>
      statements.map(({ source }) => JSON.stringify(source.Condition) ?? UNCONDITIONAL);
    const acls = aclsInForce(settings);
    const others = [
      this.#caller !== undefined &&
        this.#caller.kind !== "user" &&
        hasRight(this.#caller, { ...this.#audited, action }) &&
        "role",
      action === "GetObject" && settings.publicRead && `public ${settings.publicAccessBlock?.restrictPublicBuckets === true}`,
      LISTINGS.includes(action) && acls?.isListed && "listed",
      OBJECT_READS.includes(action) && acls?.byObjects && `ACL ${acls.id}`,
    ].filter((text) => typeof text === "string");
    const needed = [action, (user && isFromMinio(user.user) && ALSO_NEEDED_ON_MINIO[action]) || action];
    return {
      extent: "some",
      granting: [...texts(allows.filter((one) => !limits?.includes(one))), ...others],
      limiting: limits ? texts(allows.filter((one) => limits.includes(one))) : [UNCONDITIONAL],
      denying: texts(needed.flatMap((one) => this.statementsOn("Deny", one, key))),
    };
  }

  #covers(statement: Statement, action: Action, key: string): boolean {
    if (!statement.actions.has(action)) return false;
    const { bucket } = this.#audited;
    return coversResource(statement, {
      caller: this.#caller,
      action,
      resource: isOfObjects(action) ? `${bucket}/${key}` : bucket,
    });
  }

  /** Whether the role of a key or the bucket's settings may allow the action. */
  #needsNoStatement(action: Action): boolean {
    const { publicRead, publicGrants } = this.#audited.settings;
    if (this.#caller !== undefined && this.#caller.kind !== "user") return true;
    return isRead(action) && Boolean(publicRead || publicGrants?.byObjects || publicGrants?.isListed);
  }

  /** The statements that name this ability for this key, whatever their conditions on the rest of the request are. */
  statementsAbout(ability: Ability, key: string): readonly Statement[] {
    const caller = this.#caller;
    const listings = ability === "list" ? this.#listingsOf(key) : undefined;
    const fits = ({ conditions }: Statement, { prefix }: Listing): boolean =>
      conditions.every((one) => one.key !== "s3:prefix" || one.holds([prefix], caller?.name));
    return this.statements.filter(
      (one) =>
        ACTIONS_OF[ability].some((action) => this.#covers(one, action, key)) &&
        (listings?.some((listing) => fits(one, listing)) ?? true),
    );
  }

  async #extentOf(ability: Ability, key: string, listings: readonly Listing[] = [{ prefix: "" }]): Promise<Extent> {
    const [main] = ACTIONS_OF[ability];
    // Most users have nothing to do with most folders, so this saves most of the questions.
    if (!this.#needsNoStatement(main) && this.statementsAbout(ability, key).length === 0) return "none";
    for (const listing of listings) if (await this.#allows(main, key, listing, true)) return "all";
    for (const action of ACTIONS_OF[ability])
      for (const listing of listings) if (await this.#allows(action, key, listing, false)) return "some";
    return "none";
  }

  /** The listings that show this key. Of those that no condition can tell apart, only one is returned. */
  #listingsOf(key: string): readonly Listing[] {
    const distinct = new Map<string, Listing>();
    for (let length = this.#onPrefix.length === 0 ? key.length : 0; length <= key.length; length++) {
      const prefix = key.slice(0, length);
      const outcomes = this.#onPrefix.map((one) => one.holds([prefix], this.#caller?.name)).join();
      distinct.set(outcomes, { prefix });
      for (const delimiter of this.#delimiters)
        if (!key.includes(delimiter, length)) distinct.set(`${outcomes} ${delimiter}`, { prefix, delimiter });
    }
    return [...distinct.values()];
  }

  async #allows(action: Action, key: string, { prefix, delimiter }: Listing, isWorstCase: boolean): Promise<boolean> {
    const { bucket, owners, nowMs } = this.#audited;
    const need = { action, bucket, key: isOfObjects(action) ? key : "" };
    const context = { ...hypotheticalContext(this.#caller, nowMs), isWorstCase, knownKeys: ["s3:prefix", "s3:delimiter"] };
    const aclId = isWorstCase ? undefined : this.#aclId;
    const version = { headers: { ...(aclId !== undefined && { [PUBLIC_ACL]: aclId }) } };
    return await new Decider(owners, contextFor(context, need, prefix, delimiter)).allowsFor(version, need);
  }
}
