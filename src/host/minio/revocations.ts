/**
 * Silo, a fork of MinIO, keeps a record of each deleted user and group. Their old grants may stay on disk, but are void, even
 * after the name has been used again. This module removes such grants. Pure.
 */
import * as v from "valibot";
import type { MinioRecords } from "../../frontends/iam/users/minio-records.ts";

const RFC_3339 = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;
/** Go writes this for a time that is not set. */
const UNSET = "0001-01-01T00:00:00Z";

/** A time in nanoseconds, because Silo may advance a time by only one. Undefined: it is not set. */
export const TimeNs = v.pipe(
  v.nullish(v.string(), UNSET),
  v.check((text) => RFC_3339.test(text) && !Number.isNaN(Date.parse(text))),
  v.transform((text): bigint | undefined => {
    if (text.startsWith("0001-")) return undefined;
    const [, seconds, fraction = "", zone] = RFC_3339.exec(text) ?? [];
    return BigInt(Date.parse(`${seconds}${zone}`)) * 1_000_000n + BigInt(fraction.padEnd(9, "0"));
  }),
);

/** What Silo has stored about the history of one record. All times are in nanoseconds. */
export interface Revision {
  readonly deleted?: boolean | undefined;
  readonly updatedAt?: bigint | undefined;
  /** When a user or a group of this name was last deleted. */
  readonly revokedBefore?: bigint | undefined;
  /** When each member joined a group. */
  readonly memberGrants?: ReadonlyMap<string, bigint | undefined>;
  /** The `revokedBefore` that the owner of a service account had when the account was created. */
  readonly siloParentRevocation?: bigint | undefined;
}

/** Returns an empty revision for a record that does not exist. */
export type RevisionOf = (kind: keyof MinioRecords, name: string) => Revision;

/** `records` holds no deleted records, but `revisionOf` knows them. */
export function withoutRevoked(records: MinioRecords, revisionOf: RevisionOf, rootUser: string | undefined): MinioRecords {
  const groups = [...records.groups].map(([name, group]) => {
    const revision = revisionOf("groups", name);
    const members = group.members.filter((member) => {
      const joinedNs = revision.memberGrants?.get(member);
      return isInForce(joinedNs, revision) && isInForce(joinedNs, revisionOf("users", member));
    });
    return [name, { ...group, members }] as const;
  });
  const mappings = (kind: "userPolicies" | "groupPolicies", owners: "users" | "groups"): MinioRecords["userPolicies"] =>
    new Map([...records[kind]].filter(([name]) => isInForce(revisionOf(kind, name).updatedAt, revisionOf(owners, name))));
  const serviceAccounts = [...records.serviceAccounts].filter(([accessKey, { parent }]) => {
    // The deletion of a user does not affect a later root user with the same name.
    if (parent === rootUser && !records.users.has(parent)) return true;
    const knownNs = revisionOf("serviceAccounts", accessKey).siloParentRevocation;
    // An account that knows of a revocation was created after it.
    return isInForce(knownNs === undefined ? undefined : knownNs + 1n, revisionOf("users", parent));
  });
  return {
    ...records,
    groups: new Map(groups),
    userPolicies: mappings("userPolicies", "users"),
    groupPolicies: mappings("groupPolicies", "groups"),
    serviceAccounts: new Map(serviceAccounts),
  };
}

function isInForce(grantedNs: bigint | undefined, owner: Revision): boolean {
  if (owner.deleted) return false;
  return owner.revokedBefore === undefined || (grantedNs !== undefined && grantedNs > owner.revokedBefore);
}
