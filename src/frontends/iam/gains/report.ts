/** The result of compare.ts, which is also its JSON form, and the words for it. Pure. */
import { andList, oneLine } from "../../../core/base/text.ts";
import { formatCount, formatMany } from "../../../core/base/units.ts";
import { formatReach, type Reach } from "../../../core/views/reach.ts";
import type { Principal } from "../bucket-access.ts";

/** A sentence names at most this many buckets, and this many callers of each kind. */
const NAMES_MAX = 12;
/** Further findings are merged into one sentence. */
const SENTENCES_MAX = 20;

export interface AccessEffect {
  readonly reach: Reach;
  /** The finding is about administrative rights, and has no buckets. */
  readonly manages: boolean;
  /** False: the comparison could not rule it out. */
  readonly isCertain: boolean;
  readonly hasNewSecret: boolean;
  readonly isValidLonger: boolean;
}

/** The effect applies to each of the callers in each of the buckets. */
export interface AccessFinding extends AccessEffect {
  readonly who: readonly Principal[];
  readonly buckets: readonly string[];
}

/** What is public is reported only for everybody, and not again for each key. */
export interface AccessReport {
  readonly gains: readonly AccessFinding[];
  /** What is still reachable where access has been withdrawn. */
  readonly remaining: readonly AccessFinding[];
  /** The parts of the store that could not be read. */
  readonly unchecked: readonly string[];
}

export const NO_ACCESS_CHANGE: AccessReport = { gains: [], remaining: [], unchecked: [] };

/** The singular, the plural, and the form for a doubt. */
type Verb = readonly [string, string, string];

/** One line for each finding. Long reports are summarized. */
export function describeAccess({ gains, remaining, unchecked }: AccessReport): readonly string[] {
  return [
    ...describeFindings(gains, ["gains", "gain", "may gain"]),
    ...describeFindings(remaining, ["still has", "still have", "may still have"]),
    ...(unchecked.length === 0 ? [] : [`others may gain access, because ${shorten(unchecked)} could not be read`]),
  ].map(oneLine);
}

function describeFindings(findings: readonly AccessFinding[], verb: Verb): readonly string[] {
  const sentences = findings.slice(0, SENTENCES_MAX).map((finding) => describeFinding(finding, verb));
  const rest = findings.slice(SENTENCES_MAX);
  if (rest.length === 0) return sentences;
  const [who, buckets] = [[...new Set(rest.flatMap((one) => one.who))], [...new Set(rest.flatMap((one) => one.buckets))]];
  const summary = `in ${formatMany(rest.length, "more case")}, ${nameCallers(who)} ${verb[2]} access to ${nameAll("bucket", buckets)}`;
  return [...sentences, `${summary}. \`qdfs bucket access NAME\` shows the details`];
}

function describeFinding(finding: AccessFinding, [singular, plural, doubtful]: Verb): string {
  const { who, buckets, reach, manages, isCertain, hasNewSecret, isValidLonger } = finding;
  const subject = `${nameCallers(who)} ${isCertain ? (who.length === 1 ? singular : plural) : doubtful}`;
  const cause = hasNewSecret ? ", with another secret" : isValidLonger ? ", for a longer time" : "";
  if (manages) return `${subject} administrative rights${cause}`;
  const access = `access to ${nameAll("bucket", buckets)}`;
  return `${subject} ${who[0]?.kind === "everybody" ? `public ${access}, without a key` : access}${cause}: ${formatReach(reach)}`;
}

function nameCallers(who: readonly Principal[]): string {
  const nameOf = ({ name, selection }: Principal): string => (selection ? `${name} (${selection})` : name);
  const kinds = [...Map.groupBy(who, ({ kind }) => kind)];
  return andList(kinds.map(([kind, all]) => (kind === "everybody" ? kind : nameAll(kind.replace("-", " "), all.map(nameOf)))));
}

function nameAll(noun: string, names: readonly string[]): string {
  return `the ${noun}${names.length === 1 ? "" : "s"} ${shorten(names)}`;
}

function shorten(names: readonly string[]): string {
  return andList(
    names.length <= NAMES_MAX ? names : [...names.slice(0, NAMES_MAX), `${formatCount(names.length - NAMES_MAX)} more`],
  );
}
