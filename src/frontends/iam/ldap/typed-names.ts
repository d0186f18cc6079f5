/**
 * Finds the person or group that an administrator means. Commands and `qdfs console` often run without the directory's settings,
 * so these functions also work without a directory, as far as the stored users can answer.
 */

import { QdfsError } from "../../../core/base/errors.ts";
import { normalDn } from "../policy/dn.ts";
import type { Change } from "../users/changes.ts";
import { mappingOf } from "../users/ldap-mappings.ts";
import { editPeople, findPerson, isPersonName, personName, tooManyPeople, unstoredPerson } from "../users/ldap-people.ts";
import { isFromMinio, type LdapHolder, type Person, SUSPENSION_REASONS, type Users } from "../users/model.ts";
import { UsersError } from "../users/users-error.ts";
import { DirectoryFailure } from "./connection.ts";
import type { Directory } from "./directory.ts";

const NO_SETTINGS = "the directory's settings are not known here";
const GIVE_SETTINGS = "Commands take them from --ldap FILE, QDFS_LDAP or MinIO's variables";

/**
 * `typed` is a login name, or `ldap=NAME`. A stored person is what gateways decide by, so the directory is asked only about
 * others.
 * @throws UsersError NoSuchUser; QdfsError NOT_FOUND, and as `asked`
 */
export async function personCalled(all: Users, directory: Directory | undefined, typed: string): Promise<Person> {
  const stored = findPerson(all, typed);
  if (stored !== undefined) return stored;
  const loginName = loginNameIn(typed);
  if (directory === undefined)
    throw new QdfsError("NOT_FOUND", `${JSON.stringify(loginName)} has no key and no recent session, and ${NO_SETTINGS}`, {
      hint: GIVE_SETTINGS,
    });
  const found = await asked(directory.lookUp(loginName));
  if (found === undefined) throw directory.noSuch("user", loginName);
  // The directory may know several spellings of a name.
  return findPerson(all, personName(found.loginName)) ?? unstoredPerson(found, directory.config.isFromMinio);
}

/** Stores a result of `personCalled`, so that the same change can add a key. Somebody who is suspended is refused. */
export function enrolling(person: Person): Change {
  const { name, suspension } = person;
  return editPeople((editor) => {
    if (suspension !== undefined)
      throw new UsersError("NoSuchUser", `${name} cannot get a key, because ${SUSPENSION_REASONS[suspension]}`);
    const stored = editor.ofEntry(person) ?? editor.add(person, isFromMinio(person));
    if (stored === undefined) throw tooManyPeople();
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
  const holder = dn === undefined ? await holderCalled(all, directory, kind, typed) : { kind, dn };
  const mapping = mappingOf(all, holder);
  if (mapping !== undefined) return { kind, dn: mapping.dn };
  const [refusal, noun] = kind === "user" ? (["NoSuchUser", "person"] as const) : (["NoSuchGroup", "group"] as const);
  throw new UsersError(refusal, `no policy is attached to the ${noun} ${holder.dn}`);
}
