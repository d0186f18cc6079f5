/** Turns the users, groups, policies and service accounts of a provisioning file into one change. Pure. */

import { attachGrant } from "../../frontends/console/access/grant-changes.ts";
import { grantNamed, removeIfUnused } from "../../frontends/iam/grants/stored.ts";
import { normalDn } from "../../frontends/iam/policy/dn.ts";
import * as changes from "../../frontends/iam/users/changes.ts";
import { isAttached } from "../../frontends/iam/users/draft.ts";
import { type AnyHolder, detachFrom, policiesOf, setPoliciesOf } from "../../frontends/iam/users/holders.ts";
import { isPersonName } from "../../frontends/iam/users/ldap-people.ts";
import { isFromMinio, MINIO_ID_PREFIX } from "../../frontends/iam/users/model.ts";
import { type Entry, type HolderValues, ofKind, pathOfGrant } from "./entries.ts";
import type { Place } from "./parsed-file.ts";

const NEEDS_SECRET = "it does not exist yet, so it needs secret-key-env or secret-key-file";
const NO_RIGHTS = { read: [], write: [], policies: [] };

/** Whether a new grant may name this bucket. */
type IsBucket = (name: string) => boolean;

/** Fields that are not stated stay as they are. Each refusal names its line. */
export function changeOfUsers(entries: readonly Entry[], root: Place, isBucket: IsBucket): changes.Change {
  const absent = entries.filter(({ values }) => values.absent);
  const present = entries.filter(({ values }) => !values.absent);
  const each = <One extends Entry>(
    some: readonly One[],
    change: (entry: One, place: Place) => changes.Change,
  ): changes.Change[] =>
    some.map((entry) => {
      const place = root.at(entry.kind, entry.name);
      return at(place, change(entry, place));
    });
  const removal = <One extends Entry>(
    kind: "users" | "groups" | "policies" | "serviceAccounts",
    some: readonly One[],
    remove: (name: string, place: Place) => changes.Change,
  ) =>
    each(
      some,
      ({ name }, place) =>
        (all, context) =>
          all[kind].has(name) ? remove(name, place)(all, context) : all,
    );
  const leaving = ofKind(absent, "users");
  const revocations = changes.inBatch([
    ...removal("serviceAccounts", ofKind(absent, "service-accounts"), changes.removeServiceAccount),
    ...removal("users", leaving, (user, place) => setRights({ user }, NO_RIGHTS, place, isBucket)),
  ]);
  const rest = changes.inBatch([
    ...removal("groups", ofKind(absent, "groups"), (group, place) =>
      changes.inOrder(setRights({ group }, NO_RIGHTS, place, isBucket), setMembers(group, []), changes.removeGroup(group)),
    ),
    ...each(ofKind(present, "policies"), requireNoGrant),
    ...each(ofKind(present, "policies"), putPolicy),
    ...each(ofKind(present, "users"), (entry, place) =>
      changes.inOrder(putUser(entry, place), setRights({ user: entry.name }, entry.values, place, isBucket)),
    ),
    ...each(ofKind(present, "groups"), ({ name, values }, place) =>
      changes.inOrder(
        changes.addToGroup(name, []),
        ...(values.members === undefined ? [] : [at(place.at("members"), setMembers(name, values.members))]),
        ...(values.enabled === undefined ? [] : [changes.setGroupEnabled(name, values.enabled)]),
        setRights({ group: name }, values, place, isBucket),
      ),
    ),
    ...(["user", "group"] as const).flatMap((kind) =>
      each(ofKind(present, `ldap-${kind}s`), ({ name, values }, place) =>
        setRights({ kind, dn: normalDn(place.written.at(-1) ?? name) ?? name }, values, place, isBucket),
      ),
    ),
    ...each(ofKind(present, "service-accounts"), putServiceAccount),
    ...each(ofKind(present, "policies"), requireNoGrant),
    ...removal("policies", ofKind(absent, "policies"), changes.removePolicy),
  ]);
  return changes.inOrder(revocations, changes.removeUsers(leaving.map(({ name }) => name)), rest);
}

function at(place: Place, change: changes.Change): changes.Change {
  return (all, context) => place.check(() => change(all, context));
}

/** Whoever has the grant would get the rights of the declared policy. */
function requireNoGrant({ name }: Entry<"policies">, place: Place): changes.Change {
  return (all) => {
    if (grantNamed(all, name) === undefined || !isAttached(all, name)) return all;
    throw place.mistake("a policy of this name stands for a grant of read or write. Choose another name");
  };
}

function putPolicy({ name, values: { policy } }: Entry<"policies">, place: Place): changes.Change {
  return (all, context) => {
    if (policy) return changes.putPolicy(name, JSON.stringify(policy))(all, context);
    if (!all.policies.has(name)) throw place.mistake("it does not exist yet, so it needs the field policy");
    return all;
  };
}

function putUser({ name, values }: Entry<"users">, place: Place): changes.Change {
  const { "secret-key": secretKey, "from-minio": fromMinio, enabled } = values;
  const add: changes.Change = (all, context) => {
    const user = all.users.get(name);
    if (user === undefined && secretKey === undefined && name !== changes.ROOT_USER) throw place.mistake(NEEDS_SECRET);
    if (user === undefined) return changes.addUser(name, secretKey, fromMinio ? MINIO_ID_PREFIX : "")(all, context);
    if (fromMinio !== undefined && fromMinio !== isFromMinio(user))
      throw place.at("from-minio").mistake("this cannot be changed for a user that exists");
    return secretKey === undefined ? all : changes.setUserSecret(name, secretKey)(all, context);
  };
  return enabled === undefined ? add : changes.inOrder(add, changes.setUserEnabled(name, enabled));
}

function setMembers(group: string, members: readonly string[]): changes.Change {
  return (all, context) => {
    const others = [...new Set(changes.requireGroup(all, group).members).difference(new Set(members))];
    return changes.inOrder(changes.addToGroup(group, members), changes.removeFromGroup(group, others))(all, context);
  };
}

/** Each of the three lists replaces only its own part of the attached policies. */
function setRights(holder: AnyHolder, values: Partial<HolderValues>, place: Place, isBucket: IsBucket): changes.Change {
  const setList = (field: "policies" | "read" | "write"): changes.Change => {
    return (all, context) => {
      const wanted = values[field];
      if (wanted === undefined) return all;
      const policies = policiesOf(all, holder);
      const old = policies.filter((name) => (grantNamed(all, name)?.level ?? "policies") === field);
      if (field === "policies") {
        const grant = wanted.find((name) => grantNamed(all, name));
        if (grant !== undefined)
          throw place.at(field).mistake(`the policy ${grant} stands for a grant. Use read or write instead`);
        return setPoliciesOf(holder, [...policies.filter((name) => !old.includes(name)), ...wanted])(all, context);
      }
      // The bucket of a grant that stays may have been deleted.
      const held = new Set(old.map((name) => grantNamed(all, name)?.path));
      const unknown = wanted
        .filter((grant) => !held.has(pathOfGrant(grant)))
        .map((grant) => grant.replace(/\/.*/s, ""))
        .find((bucket) => !isBucket(bucket) || /[*?$]/.test(bucket));
      if (unknown !== undefined) throw place.at(field).mistake(`there is no bucket called ${JSON.stringify(unknown)}`);
      const added = wanted.map((grant) => attachGrant(holder, { path: pathOfGrant(grant), level: field }));
      return changes.inOrder(detachFrom(holder, old), ...added, ...old.map(removeIfUnused))(all, context);
    };
  };
  return changes.inOrder(...(["policies", "read", "write"] as const).map((field) => at(place.at(field), setList(field))));
}

function putServiceAccount({ name: accessKey, values }: Entry<"service-accounts">, place: Place): changes.Change {
  const { user, "secret-key": secretKey, enabled: isEnabled, name, description, expires: expiresAtMs, policy } = values;
  const settings = { secretKey, isEnabled, name, description, expiresAtMs, policy: policy && JSON.stringify(policy) };
  return (all, context) => {
    const old = all.serviceAccounts.get(accessKey);
    if (old !== undefined && (user ?? old.user) !== old.user)
      throw place.at("user").mistake(`this key belongs to ${old.user}, and cannot move to another user`);
    if (old !== undefined) return changes.updateServiceAccount(accessKey, settings)(all, context);
    if (user === undefined) throw place.mistake("it does not exist yet, so it needs the field user");
    if (secretKey === undefined) throw place.mistake(NEEDS_SECRET);
    if (!all.users.has(user) && isPersonName(user))
      throw place.at("user").mistake("a file cannot create a key for a person of the directory. Use `qdfs user key`");
    if (!all.users.has(user) && context.isS3Key(user))
      throw place
        .at("user")
        .mistake(`${user} is a key. The service accounts of the root key belong to [users.${changes.ROOT_USER}]`);
    place.at("user").check(() => changes.requireUser(all, user));
    return changes.addServiceAccount(user, accessKey, { ...settings, secretKey })(all, context);
  };
}
