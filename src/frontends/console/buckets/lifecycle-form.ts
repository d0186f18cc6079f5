/** A lifecycle rule as the fields of a form. The result must pass the same checks as an S3 request. Pure. */
import { andList } from "../../../core/base/text.ts";
import { DAY_MS, formatMany, formatRoundSize, parseCount, parseSize } from "../../../core/base/units.ts";
import type { LifecycleRule } from "../../../core/cluster/retention/lifecycle.ts";
import { validateLifecycleRules } from "../../s3/gateway/lifecycle.ts";
import { fieldError, isOn, parseField } from "../requests/fields.ts";
import type { RuleForm } from "./rule-form.ts";

/** More days would not survive the conversion to milliseconds and back. */
const DAYS_MAX = 100_000_000;

const BLANK: LifecycleRule = { id: "", prefix: "", tags: {} };

/** For each field, the part of the rule that its text sets. An empty field unsets it. */
const PARSERS: Readonly<Record<string, (text: string) => Partial<LifecycleRule>>> = {
  id: (text) => ({ id: text.trim() }),
  status: (text) => ({ isOff: isOn("status", text) ? undefined : true }),
  prefix: (prefix) => ({ prefix }),
  tags: (text) => ({ tags: tagsIn(text) }),
  above: (text) => ({ aboveBytes: unlessEmpty(text, parseSize) }),
  below: (text) => ({ belowBytes: unlessEmpty(text, parseSize) }),
  expireDays: (text) => ({ expireAfterMs: unlessEmpty(text, daysIn) }),
  expireDate: (text) => ({ expireFromMs: unlessEmpty(text, dateIn) }),
  markers: (text) => ({ expireMarkers: isOn("markers", text) || undefined }),
  oldDays: (text) => ({ discardAfterMs: unlessEmpty(text, daysIn) }),
  keepOld: (text) => ({ keepOld: unlessEmpty(text, (count) => parseCount(count, "This field", 1)) }),
  abortDays: (text) => ({ abortAfterMs: unlessEmpty(text, daysIn) }),
};

export const LIFECYCLE_FORM: RuleForm<LifecycleRule> = {
  names: Object.keys(PARSERS),
  show: (rule) => ({ title: rule.id, summary: summaryOf(rule), fields: fieldsOf(rule) }),
  edit(old, sent, others) {
    let rule = old ?? BLANK;
    for (const [field, parse] of Object.entries(PARSERS)) {
      const text = sent[field];
      if (text === undefined) continue;
      const part = parseField(field, () => parse(text));
      // In a rule that is valid otherwise, the checks can only object to this field.
      parseField(field, () => validateLifecycleRules([{ ...BLANK, ...part, discardAfterMs: DAY_MS }]));
      rule = { ...rule, ...part };
    }
    if (rule.id === "") throw fieldError("id", "A rule needs a name.");
    const { id, keepOld, discardAfterMs, expireAfterMs, expireFromMs } = rule;
    if (others.some((other) => other.id === id)) throw fieldError("id", "Another rule has this name.");
    if (expireAfterMs !== undefined && expireFromMs !== undefined)
      throw fieldError("expireDate", "Objects expire either after some days or on a date, not both.");
    if ((rule.aboveBytes ?? -1) + 1 >= (rule.belowBytes ?? Number.POSITIVE_INFINITY))
      throw fieldError("below", "No object has a size between these two limits.");
    rule = {
      ...rule,
      // 0 means that only the number of old versions counts.
      discardAfterMs: discardAfterMs || (keepOld === undefined ? undefined : 0),
      // The legacy format has no room for other conditions than the prefix.
      isOldForm: conditionsOf(rule).length === 0 ? rule.isOldForm : undefined,
    };
    const edited = rule;
    const field = edited.abortAfterMs !== undefined ? "abortDays" : edited.expireMarkers ? "markers" : "expireDays";
    parseField(field, () => validateLifecycleRules([edited]));
    parseField(undefined, () => validateLifecycleRules([...others, edited]));
    return edited;
  },
};

function fieldsOf(rule: LifecycleRule): Readonly<Record<string, string>> {
  const days = (ms: number | undefined): string => (ms ? String(ms / DAY_MS) : "");
  // A rounded size would show another limit than the one in force.
  const size = (bytes: number | undefined): string => (bytes === undefined ? "" : exactSize(bytes));
  return {
    id: rule.id,
    status: rule.isOff ? "off" : "on",
    prefix: rule.prefix,
    tags: Object.entries(rule.tags)
      .map((tag) => tag.map((text) => text.replace(/[%&=\p{Cc}]|^\s|\s$/gu, encodeURIComponent)).join("="))
      .join("&"),
    above: size(rule.aboveBytes),
    below: size(rule.belowBytes),
    expireDays: days(rule.expireAfterMs),
    expireDate: rule.expireFromMs === undefined ? "" : dateOf(rule.expireFromMs),
    markers: rule.expireMarkers ? "on" : "off",
    oldDays: days(rule.discardAfterMs),
    keepOld: String(rule.keepOld ?? ""),
    abortDays: days(rule.abortAfterMs),
  };
}

function summaryOf(rule: LifecycleRule): string {
  const { prefix, isOff, expireAfterMs, expireFromMs, expireMarkers, discardAfterMs, keepOld, abortAfterMs } = rule;
  const after = (ms: number): string => `after ${formatMany(ms / DAY_MS, "day")}`;
  const conditions = [...(prefix === "" ? [] : [`the prefix ${JSON.stringify(prefix)}`]), ...conditionsOf(rule)];
  const except = keepOld === undefined ? "" : `, except for the newest ${keepOld}`;
  return [
    isOff && "Disabled",
    conditions.length === 0 ? "Applies to all objects" : `Applies to objects with ${andList(conditions)}`,
    expireAfterMs !== undefined && `Deletes objects ${after(expireAfterMs)}`,
    expireFromMs !== undefined && `Deletes objects from ${dateOf(expireFromMs)} on`,
    discardAfterMs !== undefined && `Deletes old versions${discardAfterMs === 0 ? "" : ` ${after(discardAfterMs)}`}${except}`,
    expireMarkers && "Removes delete markers that hide no version",
    abortAfterMs !== undefined && `Aborts incomplete uploads ${after(abortAfterMs)}`,
  ]
    .flatMap((sentence) => (sentence ? `${sentence}.` : []))
    .join(" ");
}

/** The conditions besides the prefix. */
function conditionsOf({ tags, aboveBytes, belowBytes }: LifecycleRule): readonly string[] {
  return [
    ...Object.entries(tags).map(([name, value]) => `the tag ${name}=${value}`),
    ...(aboveBytes === undefined ? [] : [`more than ${exactSize(aboveBytes)}`]),
    ...(belowBytes === undefined ? [] : [`less than ${exactSize(belowBytes)}`]),
  ];
}

function exactSize(bytes: number): string {
  const rounded = formatRoundSize(bytes);
  return parseSize(rounded) === bytes ? rounded : `${bytes} B`;
}

function unlessEmpty<Value>(text: string, parse: (text: string) => Value): Value | undefined {
  return text.trim() === "" ? undefined : parse(text.trim());
}

function daysIn(text: string): number {
  return parseCount(text, "This field", 1, DAYS_MAX) * DAY_MS;
}

function dateOf(ms: number): string {
  return new Date(ms).toISOString().replace("T00:00:00.000Z", "");
}

function dateIn(text: string): number {
  const ms = Date.parse(text);
  if (!Number.isNaN(ms) && dateOf(ms) === text) return ms;
  throw fieldError("expireDate", "Write the date as year-month-day, such as 2031-12-31.");
}

/** As in `kind=log&team=web`. Unlike in a URL, "+" stands for itself. */
function tagsIn(text: string): Readonly<Record<string, string>> {
  const pairs = text.trim() === "" ? [] : text.split("&").map((pair) => pair.trim());
  if (pairs.some((pair) => !pair.includes("="))) throw fieldError("tags", "Write tags as name=value, and join them with &.");
  const tags = Object.fromEntries(new URLSearchParams(pairs.join("&").replaceAll("+", "%2B")));
  if (Object.keys(tags).length < pairs.length) throw fieldError("tags", "Each tag needs a different name.");
  return tags;
}
