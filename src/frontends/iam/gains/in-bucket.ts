/** Compares what one caller may do in one bucket in two states, action by action, on keys that stand for all files. Pure. */
import { ABILITIES, type Ability, NO_REACH, type Reach, reachBy } from "../../../core/views/reach.ts";
import { withoutLeadingSlashes } from "../../buckets/leading-slashes.ts";
import type { AuditedBucket } from "../effective-grants.ts";
import { ACTIONS, type Action, isOfObjects, isRead } from "../policy/actions.ts";
import type { Statement } from "../policy/parse.ts";
import { ANY_TEXT, type Pattern } from "../policy/pattern.ts";
import { sampleEndings } from "../policy/sample-keys.ts";
import { directReach } from "../reach/audience.ts";
import { ACTIONS_OF, ALLOWED, type Allowance, includes, Probe, REFUSED } from "../reach/probe.ts";
import type { Holder } from "./side.ts";
import type { TokenState } from "./state.ts";

/** All actions but those that only read a bucket's settings, or that concern no existing bucket. */
const COMPARED: Readonly<Record<Ability, readonly Action[]>> = {
  read: ACTIONS.filter((action) => isRead(action) && isOfObjects(action)),
  list: [...ACTIONS_OF.list, "ListBucketMultipartUploads"],
  write: ACTIONS_OF.write,
  delete: [...ACTIONS_OF.delete, "BypassGovernanceRetention"],
};

export interface Standing {
  /** Undefined if the bucket does not exist. */
  readonly audited: AuditedBucket | undefined;
  /** Undefined if the caller does not exist, or cannot sign in. */
  readonly holder: Holder | undefined;
}

export interface BucketDifference {
  /** For each ability that has grown, how far it reaches afterwards. */
  readonly gained: Reach;
  /** The other abilities that may have grown. */
  readonly doubtful: Reach;
  readonly hasLost: boolean;
  readonly questionCount: number;
}

type Judge = Pick<Probe, "patterns" | "mayAllow" | "allowanceOf" | "statementsOn">;

const NOBODY: Judge = { patterns: [], mayAllow: () => false, allowanceOf: async () => REFUSED, statementsOn: () => [] };

/** A caller with a key neither gains nor loses what is public. `prefix` limits the comparison to the keys that begin with it. */
export async function compareInBucket(bucket: string, before: Standing, after: Standing, prefix = ""): Promise<BucketDifference> {
  const judges = { old: judgeOf(before), now: judgeOf(after), oldPublic: publicJudgeOf(before), nowPublic: publicJudgeOf(after) };
  const patterns = Object.values(judges).flatMap((judge) => judge.patterns);
  const { pairs, isComplete } = samplePairs(bucket, prefix, patterns, before, after);
  // The prefixes of listings keep their slashes.
  const listed = pairs.filter(([oldKey, newKey]) => oldKey === newKey);
  const [gained, doubtful] = [{ ...NO_REACH }, { ...NO_REACH }];
  let [hasLost, questionCount] = [false, 0];
  for (const ability of ABILITIES) {
    const outcomes: Outcome[] = [];
    for (const action of COMPARED[ability].filter((one) => judges.old.mayAllow(one) || judges.now.mayAllow(one)))
      for (const pair of isOfObjects(action) ? pairs : listed) outcomes.push(await compareRequest(judges, action, pair));
    const main = outcomes.filter(({ action }) => action === ACTIONS_OF[ability][0]);
    const hasGain = ({ gain }: Outcome): boolean => gain === "certain";
    // In a public bucket, a new reader gains only what is not public, such as old versions, but can read every file.
    const isNew = outcomes.some(hasGain) && main.some(({ hasGrown }) => hasGrown);
    if (isComplete && isNew && main.every(({ extent }) => extent === "all")) gained[ability] = "all";
    else if (outcomes.some(hasGain)) gained[ability] = "some";
    else if (outcomes.some(({ gain }) => gain === "possible" || !isComplete)) doubtful[ability] = "some";
    hasLost ||= outcomes.some(({ isLoss }) => isLoss);
    questionCount += outcomes.length;
  }
  return { gained, doubtful, hasLost, questionCount };
}

interface Outcome {
  readonly action: Action;
  /** The extent afterwards. */
  readonly extent: Allowance["extent"];
  readonly gain: "none" | "possible" | "certain";
  /** The caller can certainly do more than before, though that may be public. */
  readonly hasGrown: boolean;
  readonly isLoss: boolean;
}

async function compareRequest(
  { old, now, oldPublic, nowPublic }: Readonly<Record<"old" | "now" | "oldPublic" | "nowPublic", Judge>>,
  action: Action,
  [oldKey, newKey]: readonly [string, string],
): Promise<Outcome> {
  const [had, has] = [await old.allowanceOf(action, oldKey), await now.allowanceOf(action, newKey)];
  const isLoss = oldKey === newKey && !includes(has, had) && !includes(await oldPublic.allowanceOf(action, oldKey), had);
  const isGain = !includes(had, has) && !includes(await nowPublic.allowanceOf(action, newKey), has);
  // Whether another spelling of a key matters depends on the clients, unless a Deny was written for it.
  const isCertain = had.extent !== has.extent && (oldKey === newKey || old.statementsOn("Deny", action, oldKey).length > 0);
  const hasGrown = isCertain && !includes(had, has);
  return { action, extent: has.extent, hasGrown, isLoss, gain: isGain ? (isCertain ? "certain" : "possible") : "none" };
}

/** The abilities that a statement can give or take. */
export function abilitiesNamedBy({ actions }: Statement): Reach {
  return reachBy((ability) => (COMPARED[ability].some((action) => actions.has(action)) ? "some" : "none"));
}

/** For each sample request, the key that the authorizer sees before and after. They differ if one side drops leading slashes. */
function samplePairs(
  bucket: string,
  prefix: string,
  patterns: readonly Pattern[],
  before: Standing,
  after: Standing,
): { readonly pairs: readonly (readonly [string, string])[]; readonly isComplete: boolean } {
  const caller = (after.holder ?? before.holder)?.caller;
  const [dropped, drops] = [before, after].map(({ audited }) => audited?.settings.dropsLeadingSlashes === true);
  const isRespelled = before.audited && before.holder && !before.holder.token && dropped !== drops;
  const scopes = (isRespelled ? ["", "/"] : [prefix]).map((start) => ({ beginning: `${bucket}/${start}`, patterns }));
  const { keys, isComplete } = sampleEndings(scopes, caller?.name);
  const pairs = keys.map((key): [string, string] => [prefix + key, prefix + key]);
  for (const key of isRespelled ? keys : []) {
    const [sent, shorter] = [`/${key}`, withoutLeadingSlashes(`/${key}`)];
    pairs.push(drops ? [sent, shorter] : [shorter, sent]);
  }
  return { pairs, isComplete };
}

function judgeOf({ audited, holder }: Standing): Judge {
  if (audited === undefined || holder === undefined) return NOBODY;
  return holder.token ? tokenJudge(audited.bucket, holder.token) : new Probe(audited, holder.caller);
}

function publicJudgeOf({ audited, holder }: Standing): Judge {
  return audited && holder?.caller ? new Probe(audited, undefined) : NOBODY;
}

/** Tokens pass no gateway, so only their roles and paths count. */
function tokenJudge(bucket: string, token: TokenState): Judge {
  return {
    ...NOBODY,
    patterns: token.paths.map((path): Pattern => [`${path.slice(1)}/`, ANY_TEXT]),
    mayAllow: () => true,
    allowanceOf: async (action, key) => {
      const isOfSettings = !isRead(action) && !isOfObjects(action);
      if (isOfSettings && token.role === "editor") return REFUSED;
      const reach = directReach(token, `/${bucket}/${isOfSettings ? "" : key}`);
      return reach[isRead(action) ? "read" : "write"] === "all" ? ALLOWED : REFUSED;
    },
  };
}
