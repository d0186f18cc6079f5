/**
 * The policies of users and the prefixes of keys name paths, so they do not follow files that are restored under another name.
 * This finds who may read such a copy, but not its original. Pure.
 */
import type { Path } from "../../../core/base/ids.ts";
import { isAtOrBelow, isMarker } from "../../../core/base/register-name.ts";
import { OBJECT_READS } from "../../../frontends/iam/policy/actions.ts";
import type { Statement } from "../../../frontends/iam/policy/parse.ts";
import { matches, matchesAllBelow, mayMatchBelow, USER_NAME } from "../../../frontends/iam/policy/pattern.ts";
import { providerRoles, separatesPeople } from "../../../frontends/iam/provider-roles.ts";
import { type KnownUser, UserDirectory } from "../../../frontends/iam/user-directory.ts";
import type { ProviderRules, Users } from "../../../frontends/iam/users/model.ts";
import type { Placement } from "./placement.ts";
import type { SavedKey } from "./saved-settings.ts";

/** Returns the names of users, service accounts, S3 keys and providers. */
export function newReaders(
  all: Users,
  allKeys: readonly SavedKey[],
  providers: readonly ProviderRules[],
  placement: Placement,
  nowMs: number,
): readonly string[] {
  const { from, to } = placement;
  if (from === to) return [];
  const directory = new UserDirectory(all);
  const users = [...directory.users.users.keys(), ...directory.users.serviceAccounts.keys()].filter((accessKey) => {
    const user = directory.get(accessKey, nowMs);
    return user !== undefined && gainsReading(user, placement);
  });
  const keys = allKeys.filter(
    ({ prefixes }) =>
      prefixes.some((prefix) => isAtOrBelow(to, prefix) || (isMarker(to) && prefix.startsWith(to))) &&
      !prefixes.some((prefix) => prefix === "/" || isAtOrBelow(from, prefix)),
  );
  const roles = providerRoles(directory.users, providers).filter(({ caller }) => gainsReading(caller, placement));
  return [...users, ...[...keys, ...roles].map(({ name }) => name)];
}

/** A statement that covers both places changes nothing, whatever its conditions are. */
function gainsReading({ name, provider, policies: { granting, limiting } }: KnownUser, { from, to }: Placement): boolean {
  const layers = [granting.flatMap(({ statements }) => statements), ...limiting.map(({ statements }) => statements)];
  const covers = (statement: Statement, path: Path): boolean =>
    reachOf(statement, path, name) === "all" && !(provider !== undefined && separatesPeople(statement, from, to));
  const touches = (statement: Statement, path: Path): boolean => reachOf(statement, path, name) !== "none";
  const alwaysCover = (statements: readonly Statement[], path: Path): boolean =>
    statements.some((one) => one.conditions.length === 0 && covers(one, path));
  return OBJECT_READS.some((action) => {
    const having = (effect: Statement["effect"]) =>
      layers.map((layer) => layer.filter((one) => one.effect === effect && one.actions.has(action)));
    const [allows, denies] = [having("Allow"), having("Deny").flat()];
    if (alwaysCover(denies, to) || !allows.every((layer) => layer.some((one) => touches(one, to)))) return false;
    return (
      denies.some((one) => touches(one, from) && !covers(one, to)) ||
      allows.some((layer) => !alwaysCover(layer, from) && layer.some((one) => touches(one, to) && !covers(one, from)))
    );
  });
}

/** How much of a file, or of all that is in a directory, a statement names. In doubt, the answer is "some". */
function reachOf({ resources, isNotResource }: Statement, path: Path, userName: string): "all" | "some" | "none" {
  const patterns = resources.map((pattern) => pattern.map((part) => (part === USER_NAME ? userName : part)));
  const resource = path.slice(1);
  if (patterns.some((pattern) => (isMarker(path) ? matchesAllBelow : matches)(pattern, resource)))
    return isNotResource ? "none" : "all";
  if (isMarker(path) && patterns.some((pattern) => mayMatchBelow(pattern, resource))) return "some";
  return isNotResource ? "all" : "none";
}
