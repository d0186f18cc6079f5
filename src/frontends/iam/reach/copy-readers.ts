/** Asks the authorizer whether the policies of a user let it read more of a copy than of the original file or folder. */
import { isMarker } from "../../../core/base/register-name.ts";
import { defaultSettings } from "../../../core/bucket-settings/settings.ts";
import type { AuditedBucket } from "../effective-grants.ts";
import { OBJECT_READS } from "../policy/actions.ts";
import type { Statement } from "../policy/parse.ts";
import { sampleEndings } from "../policy/sample-keys.ts";
import { separatesPeople } from "../provider-roles.ts";
import type { KnownUser } from "../user-directory.ts";
import { includes, Probe } from "./probe.ts";

/** In doubt, the answer is yes. Unlike a move, a copy can have the files of many buckets, and their old versions count, too. */
export async function gainsReading(
  user: KnownUser,
  from: string,
  to: string,
  facts: Pick<AuditedBucket, "owners" | "nowMs">,
): Promise<boolean> {
  const unguarded = { ...facts, settings: defaultSettings(facts.nowMs), policy: undefined };
  const placeOf = (path: string): { probe: Probe; key: string } => {
    const [, bucket = "", ...names] = path.split("/");
    return { probe: new Probe({ ...unguarded, bucket }, user), key: names.join("/") };
  };
  const reading = placeOf(to).probe.statements.filter(({ actions }) => OBJECT_READS.some((action) => actions.has(action)));
  const patterns = reading.flatMap(({ resources }) => resources);
  const scopes = [from, to].map((path) => ({ beginning: path.slice(1), patterns }));
  const { keys, isComplete } = isMarker(from) ? sampleEndings(scopes, user.name) : { keys: [""], isComplete: true };
  const isShared = (one: Statement, others: readonly Statement[]) => others.includes(one) && !separatesPeople(one, from, to);
  for (const ending of keys) {
    const [old, copy] = [placeOf(from + ending), placeOf(to + ending)];
    for (const action of OBJECT_READS) {
      const [had, has] = [await old.probe.allowanceOf(action, old.key), await copy.probe.allowanceOf(action, copy.key)];
      if (!includes(had, has)) return true;
      if (user.provider === undefined || had.extent === "all" || has.extent === "none") continue;
      // An allowance does not show which claims a request needs, so the same statements must decide in both places.
      const at = ({ probe, key }: typeof old, effect: Statement["effect"]) => probe.statementsOn(effect, action, key);
      if (!at(copy, "Allow").every((one) => isShared(one, at(old, "Allow")))) return true;
      if (!at(old, "Deny").every((one) => isShared(one, at(copy, "Deny")))) return true;
    }
  }
  return !isComplete;
}
