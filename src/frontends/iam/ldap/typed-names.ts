/**
 * Finds the person or group that an administrator means. Commands and `qdfs console` often run without the directory's settings,
 * so these functions also work without a directory, as far as the stored users can answer.
 */

import { codeOf, ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { folded, normalDn, ownValues } from "../policy/dn.ts";
import type { Change } from "../users/changes.ts";
import { ldapMappings, mappingOf } from "../users/ldap-mappings.ts";
import {
  editPeople,
  findPerson,
  isEntryOf,
  isPersonName,
  personName,
  tooManyPeople,
  unstoredPerson,
} from "../users/ldap-people.ts";
import { isFromMinio, type LdapHolder, type Person, SUSPENSION_REASONS, type Users } from "../users/model.ts";
import { UsersError } from "../users/users-error.ts";
import { DirectoryFailure } from "./connection.ts";
import type { Directory } from "./directory.ts";

const NO_SETTINGS = "the directory's settings are not known here";
const GIVE_SETTINGS = "Commands take them from --ldap FILE, QDFS_LDAP or MinIO's variables";

/**
 * `typed` is a login name, or `ldap=NAME`. A stored person is what gateways decide by, so that record is the result, unless the
 * directory says that the name has passed to another entry.
 * @throws UsersError NoSuchUser; QdfsError NOT_FOUND, and as `asked`
 */
export async function personCalled(all: Users, directory: Directory | undefined, typed: string): Promise<Person> {
  const stored = findPerson(all, typed);
  const loginName = loginNameIn(typed);
  if (stored !== undefined) {
    const current = directory && (await asked(directory.lookUp(loginName)).catch(ignoreFailure));
    if (current === undefined || current.suspension !== undefined || isEntryOf(stored, current)) return stored;
    return unstoredPerson(current, directory?.config.isFromMinio);
  }
  if (directory === undefined)
    throw new QdfsError("NOT_FOUND", `${JSON.stringify(loginName)} has no key and no recent session, and ${NO_SETTINGS}`, {
      hint: GIVE_SETTINGS,
    });
  const found = await asked(directory.lookUp(await asked(loginNameFor(directory, typed))));
  if (found === undefined) throw directory.noSuch("user", loginName);
  // The directory may know several spellings of a name.
  const known = findPerson(all, personName(found.loginName));
  return known !== undefined && isEntryOf(known, found) ? known : unstoredPerson(found, directory.config.isFromMinio);
}

/** Like `personCalled`, but a record whose name has passed to another entry comes first, because it still has its keys. */
export async function recordCalled(all: Users, directory: Directory | undefined, typed: string): Promise<Person> {
  return findPerson(all, typed) ?? (await personCalled(all, directory, typed));
}

/** Stores a result of `personCalled`, so that the same change can add a key. Somebody who is suspended is refused. */
export function enrolling(person: Person): Change {
  const { name } = person;
  return editPeople((editor) => {
    const stored = editor.ofEntry(person) ?? editor.add(person, isFromMinio(person));
    if (stored === undefined) throw tooManyPeople();
    const suspension = person.suspension ?? stored.suspension;
    if (suspension !== undefined)
      throw new UsersError("NoSuchUser", `${name} cannot get a key, because ${SUSPENSION_REASONS[suspension]}`);
    // The name may now be that of somebody else, who must not get the key.
    if (stored.name !== name) throw new UsersError("NoSuchUser", `${name} is stored as ${stored.name}. Try again in a minute`);
  });
}

/** Commands report only a QdfsError without a stack trace. */
export async function asked<Answer>(question: Promise<Answer>): Promise<Answer> {
  try {
    return await question;
  } catch (error) {
    throw error instanceof DirectoryFailure ? new QdfsError("CLUSTER_UNREACHABLE", error.message) : error;
  }
}

/** Removes `ldap=` and its encoding, if the name has them. */
export function loginNameIn(typed: string): string {
  if (!isPersonName(typed)) return typed;
  const name = typed.slice(typed.indexOf("=") + 1);
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}

/** Like `loginNameIn`, but it also takes a person's DN. @throws DirectoryFailure */
export async function loginNameFor(directory: Directory, typed: string): Promise<string> {
  const name = loginNameIn(typed);
  if (normalDn(name) === undefined) return name;
  return (await directory.searching((searches) => searches.accountAt(name)))?.loginName || name;
}

/** `typed` is a name or a DN. Without a directory, nothing checks that a DN exists. @throws as `personCalled` */
export async function holderCalled(
  all: Users,
  directory: Directory | undefined,
  kind: LdapHolder["kind"],
  typed: string,
): Promise<LdapHolder> {
  const name = kind === "user" ? loginNameIn(typed) : typed;
  if (directory !== undefined) return await asked(directory.resolve(kind, name));
  const dn = normalDn(name) ?? (kind === "user" ? findPerson(all, typed)?.dn : undefined);
  if (dn !== undefined) return { kind, dn };
  throw new QdfsError("NOT_FOUND", `${JSON.stringify(typed)} is not a DN, and ${NO_SETTINGS}`, { hint: GIVE_SETTINGS });
}

/** Handles a name that was not found. If exactly one DN with policies had that name, it is meant. */
export function orFormerHolder(all: Users, kind: LdapHolder["kind"], typed: string): (error: unknown) => LdapHolder {
  return (error) => {
    if (codeOf(error) !== "NOT_FOUND") throw error;
    const name = folded(loginNameIn(typed));
    const person = kind === "user" ? findPerson(all, typed) : undefined;
    const ofPerson = person && mappingOf(all, { kind, dn: person.dn });
    const [mapping, other] = ldapMappings(all).filter(
      (one) => one === ofPerson || (one.kind === kind && ownValues(one.dn).some((value) => folded(value) === name)),
    );
    if (mapping === undefined || other !== undefined) throw error;
    return { kind, dn: mapping.dn };
  };
}

/**
 * Like `holderCalled`, for an entry that has policies. Its DN works even if the directory has lost the entry, or is down.
 * An entry without policies is refused, because a mistyped DN must not look like a withdrawal.
 */
export async function mappedHolderCalled(
  all: Users,
  directory: Directory | undefined,
  kind: LdapHolder["kind"],
  typed: string,
): Promise<LdapHolder> {
  const dn = normalDn(loginNameIn(typed));
  const holder =
    dn === undefined ? await holderCalled(all, directory, kind, typed).catch(orFormerHolder(all, kind, typed)) : { kind, dn };
  const mapping = mappingOf(all, holder);
  if (mapping !== undefined) return { kind, dn: mapping.dn };
  const [refusal, noun] = kind === "user" ? (["NoSuchUser", "person"] as const) : (["NoSuchGroup", "group"] as const);
  throw new UsersError(refusal, `no policy is attached to the ${noun} ${holder.dn}`);
}
