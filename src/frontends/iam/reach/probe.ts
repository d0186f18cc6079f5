/**
 * Asks the authorizer what one caller may do with files that need not exist. Each question is asked for the request that meets
 * the conditions of policies best, and for the one that meets them worst. If the answers differ, the extent is "some".
 */
import type { Ability, Extent, Reach } from "../../../core/views/reach.ts";
import { PUBLIC_ACL } from "../../s3-protocol/attributes.ts";
import { Authorizer } from "../authorize.ts";
import { contextFor } from "../condition-values.ts";
import { type AnyCaller, type AuditedBucket, hypotheticalContext } from "../effective-grants.ts";
import { ACTIONS, type Action, isOfObjects, isRead } from "../policy/actions.ts";
import type { Condition } from "../policy/conditions.ts";
import { bindsCaller, coversResource } from "../policy/decide.ts";
import type { Statement } from "../policy/parse.ts";
import { ANY_TEXT, type Pattern } from "../policy/pattern.ts";
import { statementsInForce } from "../policy/policies.ts";

const DELETIONS = ["DeleteObject", "DeleteObjectVersion", "PutLifecycleConfiguration"] as const;
const NOT_OTHER_WRITES: readonly Action[] = [...DELETIONS, "PutObject", "CreateBucket", "BypassGovernanceRetention"];

/** The first action is the ability itself. Each of the others gives a part of it. */
const ACTIONS_OF: Readonly<Record<Ability, readonly [Action, ...Action[]]>> = {
  read: ["GetObject", "GetObjectVersion"],
  list: ["ListBucket", "ListBucketVersions", "ListenBucketNotification"],
  write: ["PutObject", ...ACTIONS.filter((action) => !isRead(action) && !NOT_OTHER_WRITES.includes(action))],
  delete: DELETIONS,
};

interface Listing {
  readonly prefix: string;
  readonly delimiter?: string;
}

export class Probe {
  /** All statements that can apply to the caller. */
  readonly statements: readonly Statement[];
  readonly #audited: AuditedBucket;
  readonly #caller: AnyCaller;
  readonly #aclId: string | undefined;
  readonly #onPrefix: readonly Condition[];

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
    this.#onPrefix = this.statements.flatMap(({ conditions }) => conditions.filter(({ key }) => key === "s3:prefix"));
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

  /** The statements that name this ability for this key, whatever their conditions on the rest of the request are. */
  statementsAbout(ability: Ability, key: string): readonly Statement[] {
    const [{ bucket }, caller] = [this.#audited, this.#caller];
    const listings = ability === "list" ? this.#listingsOf(key) : undefined;
    const fits = ({ conditions }: Statement, { prefix }: Listing): boolean =>
      conditions.every((one) => one.key !== "s3:prefix" || one.holds([prefix], caller?.name));
    const covers = (one: Statement, action: Action): boolean =>
      one.actions.has(action) &&
      coversResource(one, { caller, action, resource: isOfObjects(action) ? `${bucket}/${key}` : bucket });
    return this.statements.filter(
      (one) =>
        ACTIONS_OF[ability].some((action) => covers(one, action)) && (listings?.some((listing) => fits(one, listing)) ?? true),
    );
  }

  async #extentOf(ability: Ability, key: string, listings: readonly Listing[] = [{ prefix: "" }]): Promise<Extent> {
    const { publicRead, publicGrants } = this.#audited.settings;
    const [main] = ACTIONS_OF[ability];
    const hasRole = this.#caller !== undefined && this.#caller.kind !== "user";
    const mayBeOpen = isRead(main) && (publicRead || publicGrants?.byObjects || publicGrants?.isListed);
    // Most users have nothing to do with most folders, so this saves most of the questions.
    if (!hasRole && !mayBeOpen && this.statementsAbout(ability, key).length === 0) return "none";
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
      if (!key.includes("/", length)) distinct.set(`${outcomes}/`, { prefix, delimiter: "/" });
    }
    return [...distinct.values()];
  }

  async #allows(action: Action, key: string, { prefix, delimiter }: Listing, isWorstCase: boolean): Promise<boolean> {
    const { bucket, owners, nowMs } = this.#audited;
    const need = { action, bucket, key: isOfObjects(action) ? key : "" };
    const context = { ...hypotheticalContext(this.#caller, nowMs), isWorstCase, knownKeys: ["s3:prefix", "s3:delimiter"] };
    const aclId = isWorstCase ? undefined : this.#aclId;
    const version = { headers: { ...(aclId !== undefined && { [PUBLIC_ACL]: aclId }) } };
    return await new Authorizer(owners, contextFor(context, need, prefix, delimiter)).allowsFor(version, need);
  }
}
