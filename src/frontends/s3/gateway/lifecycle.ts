/** Lifecycle rules in the XML of S3. cluster/retention/lifecycle.ts explains the rules, which the DataNodes apply. */

import { DAY_MS } from "../../../core/base/units.ts";
import type { LifecycleRule } from "../../../core/cluster/retention/lifecycle.ts";
import { tagsIn, validateTags } from "../../s3-protocol/attributes.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { invalidValue, S3Error } from "../../s3-protocol/s3-error.ts";
import { isTrue, parseTime } from "../../s3-protocol/values.ts";
import { type XmlElements, xml } from "../../s3-protocol/xml.ts";
import { requireXmlText, validateXml, type XmlShape, xmlShape } from "../../s3-protocol/xml-shape.ts";
import type { Call, S3Response } from "./call.ts";

const RULES_MAX = 1_000;
const ID_MAX = 255;
const TAGS_MAX = 10;
const CONDITIONS = "Prefix Tag*(Key Value) ObjectSizeGreaterThan ObjectSizeLessThan";
export const LIFECYCLE: XmlShape =
  xmlShape(`LifecycleConfiguration(Rule*(ID Status Prefix Filter(${CONDITIONS} And(${CONDITIONS}))
  Expiration(Days Date ExpiredObjectDeleteMarker) NoncurrentVersionExpiration(NoncurrentDays NewerNoncurrentVersions)
  AbortIncompleteMultipartUpload(DaysAfterInitiation)))`);
/** Terraform waits until S3 sends this header. It concerns transitions, which no rule here has. */
const HEADERS = { "x-amz-transition-default-minimum-object-size": "all_storage_classes_128K" };

export async function getLifecycle({ buckets, request }: Call): Promise<S3Response> {
  const { lifecycle } = await buckets.require(request.bucket);
  if (lifecycle.length === 0) throw new S3Error("NoSuchLifecycleConfiguration", "The bucket has no lifecycle rules.");
  return { headers: HEADERS, body: xmlOf(lifecycle) };
}

export async function putLifecycle({ buckets, request, by, document, nowMs }: Call): Promise<S3Response> {
  const lifecycle = rulesIn(await document());
  refuseMisreadDates(lifecycle, (await buckets.requireCurrent(request.bucket)).lifecycle, nowMs);
  await buckets.changeEverywhere(request.bucket, () => ({ lifecycle }), by);
  return { headers: HEADERS };
}

/**
 * boto3 reads the date "20400101" as seconds since 1970, and such a rule would empty the bucket. A date that the bucket already
 * has is accepted, because a client sends all rules again in order to change one.
 */
function refuseMisreadDates(rules: readonly LifecycleRule[], stored: readonly LifecycleRule[], nowMs: number): void {
  const storedDates = new Set(stored.map(({ expireFromMs }) => expireFromMs));
  for (const { id, expireFromMs: dateMs } of rules) {
    if (dateMs === undefined || dateMs > nowMs || dateMs % DAY_MS === 0 || storedDates.has(dateMs)) continue;
    const effect = `The rule ${JSON.stringify(id)} would delete objects at once, because its date is ${new Date(dateMs).toISOString()}.`;
    throw new S3Error("InvalidArgument", `${effect} A date in the past must be at midnight UTC. Write the date as YYYY-MM-DD.`);
  }
}

export async function deleteLifecycle({ buckets, request, by }: Call): Promise<S3Response> {
  await buckets.changeEverywhere(request.bucket, () => ({ lifecycle: [] }), by);
  return { status: 204 };
}

/**
 * @param translate replaces a rule of another service by the rules that S3 would accept
 * @throws S3Error MalformedXML, InvalidArgument, InvalidRequest; NotImplemented: qdfs does not support a part of a rule
 */
export function rulesIn(
  sent: XmlNode,
  translate: (rule: LifecycleRule, at: number) => readonly LifecycleRule[] = (rule) => [rule],
): readonly LifecycleRule[] {
  validateXml(sent, LIFECYCLE);
  const rules = sent.children.map(ruleIn).flatMap(translate);
  validateList(rules);
  return rules;
}

/**
 * Applies the limits of PutBucketLifecycleConfiguration to rules that did not arrive as XML. Their periods must be whole days.
 * @throws S3Error
 */
export function validateLifecycleRules(rules: readonly LifecycleRule[]): void {
  requireXmlText(rules);
  for (const rule of rules) {
    const { expireAfterMs, expireFromMs, expireMarkers, discardAfterMs, abortAfterMs } = rule;
    validateId(rule.id);
    requireAction([expireAfterMs, expireFromMs, expireMarkers, discardAfterMs, abortAfterMs]);
    validateTags(Object.entries(rule.tags), TAGS_MAX);
    checkedCount("ObjectSizeGreaterThan", rule.aboveBytes?.toString(), 0);
    checkedCount("ObjectSizeLessThan", rule.belowBytes?.toString());
    if (expireFromMs !== undefined) parseTime("Date", new Date(expireFromMs).toISOString());
    checkedCount("NewerNoncurrentVersions", rule.keepOld?.toString());
  }
  validateList(rules);
}

function validateList(rules: readonly LifecycleRule[]): void {
  for (const rule of rules) validateFilter(rule);
  if (rules.length === 0 || rules.length > RULES_MAX)
    throw new S3Error("MalformedXML", `A lifecycle configuration needs 1 to ${RULES_MAX} rules.`);
  if (new Set(rules.map(({ id }) => id)).size < rules.length)
    throw new S3Error("InvalidArgument", "The rules need different IDs.");
}

function validateId(id: string): void {
  if (id.length > ID_MAX) throw new S3Error("InvalidArgument", `The ID of a rule has at most ${ID_MAX} characters.`);
}

function requireAction(actions: readonly unknown[]): void {
  if (actions.every((action) => action === undefined)) throw new S3Error("MalformedXML", "A rule must do something.");
}

function ruleIn(node: XmlNode, at: number): LifecycleRule {
  const actions = ["Expiration", "NoncurrentVersionExpiration", "AbortIncompleteMultipartUpload"];
  const [id = "", status = ""] = ["ID", "Status"].map((name) => node.textOf(name));
  if (status !== "Enabled" && status !== "Disabled") throw new S3Error("MalformedXML", "Status must be Enabled or Disabled.");
  validateId(id);
  const [expiration, noncurrent, abort] = actions.map((name) => node.first(name));
  requireAction([expiration, noncurrent, abort]);
  return {
    id: id === "" ? `rule-${at + 1}` : id,
    ...(status === "Disabled" && { isOff: true }),
    ...filterIn(node),
    ...expirationIn(expiration),
    ...noncurrentIn(noncurrent),
    ...abortIn(abort),
  };
}

/** Filters on tags or size cannot apply to multipart uploads or delete markers. */
function validateFilter(rule: LifecycleRule): void {
  const isNarrow = Object.keys(rule.tags).length > 0 || rule.aboveBytes !== undefined || rule.belowBytes !== undefined;
  if (!isNarrow || (rule.abortAfterMs === undefined && !rule.expireMarkers)) return;
  const what = rule.abortAfterMs === undefined ? "ExpiredObjectDeleteMarker" : "AbortIncompleteMultipartUpload";
  throw new S3Error("InvalidRequest", `${what} cannot be combined with tags or sizes.`);
}

/** Parses a rule's filter. In the legacy format, `Prefix` is a direct child of the rule. */
function filterIn(node: XmlNode): Pick<LifecycleRule, "isOldForm" | "prefix" | "tags" | "aboveBytes" | "belowBytes"> {
  const filter = node.first("Filter") ?? node;
  const conditions = filter.first("And") ?? filter;
  if (conditions !== filter && filter.children.length > 1)
    throw new S3Error("MalformedXML", "A Filter with And has nothing else.");
  if (filter !== node && node.first("Prefix") !== undefined)
    throw new S3Error("MalformedXML", "A rule has either a Filter or a Prefix.");
  const tags = tagsIn(conditions);
  validateTags(tags, TAGS_MAX);
  return {
    ...(filter === node && node.first("Prefix") !== undefined && { isOldForm: true }),
    prefix: conditions.textOf("Prefix") ?? "",
    tags: Object.fromEntries(tags),
    aboveBytes: countIn(conditions, "ObjectSizeGreaterThan", 0),
    belowBytes: countIn(conditions, "ObjectSizeLessThan"),
  };
}

function expirationIn(node: XmlNode | undefined): Partial<LifecycleRule> {
  if (node === undefined) return {};
  const [days, date, markers] = [countIn(node, "Days"), node.textOf("Date"), node.textOf("ExpiredObjectDeleteMarker")];
  if (node.children.length === 0 || (days !== undefined && date !== undefined))
    throw new S3Error("MalformedXML", "Expiration needs either Days or Date, or ExpiredObjectDeleteMarker.");
  return {
    expireAfterMs: days && days * DAY_MS,
    expireFromMs: date === undefined ? undefined : parseTime("Date", date),
    expireMarkers: markers === undefined ? undefined : isTrue("ExpiredObjectDeleteMarker", markers),
  };
}

function noncurrentIn(node: XmlNode | undefined): Partial<LifecycleRule> {
  if (node === undefined) return {};
  if (node.children.length === 0) throw new S3Error("MalformedXML", "NoncurrentVersionExpiration needs NoncurrentDays.");
  // MinIO's clients may give just the number of old versions to keep.
  const days = countIn(node, "NoncurrentDays") ?? 0;
  return { discardAfterMs: days * DAY_MS, keepOld: countIn(node, "NewerNoncurrentVersions") };
}

function abortIn(node: XmlNode | undefined): Partial<LifecycleRule> {
  if (node === undefined) return {};
  const days = countIn(node, "DaysAfterInitiation");
  if (days === undefined) throw new S3Error("MalformedXML", "AbortIncompleteMultipartUpload needs DaysAfterInitiation.");
  return { abortAfterMs: days * DAY_MS };
}

/** @throws S3Error InvalidArgument */
function countIn(node: XmlNode, name: string, min = 1): number | undefined {
  return checkedCount(name, node.textOf(name), min);
}

function checkedCount(name: string, text: string | undefined, min = 1): number | undefined {
  if (text === undefined) return undefined;
  if (/^\d{1,15}$/.test(text) && Number(text) >= min) return Number(text);
  throw invalidValue(name, text);
}

export function xmlOf(rules: readonly LifecycleRule[]): string {
  return xml("LifecycleConfiguration", { Rule: rules.map(elementOf) });
}

function elementOf(rule: LifecycleRule): XmlElements {
  const { id, isOff = false, expireAfterMs, expireFromMs, expireMarkers, discardAfterMs, keepOld, abortAfterMs } = rule;
  const expiration = {
    Days: expireAfterMs && expireAfterMs / DAY_MS,
    Date: expireFromMs === undefined ? undefined : new Date(expireFromMs).toISOString(),
    ExpiredObjectDeleteMarker: expireMarkers,
  };
  const noncurrent = {
    NoncurrentDays: discardAfterMs === 0 ? undefined : (discardAfterMs ?? 0) / DAY_MS,
    NewerNoncurrentVersions: keepOld,
  };
  return {
    ID: id,
    ...(rule.isOldForm ? { Prefix: rule.prefix } : { Filter: filterOf(rule) }),
    Status: isOff ? "Disabled" : "Enabled",
    Expiration: Object.values(expiration).some((value) => value !== undefined) ? expiration : undefined,
    NoncurrentVersionExpiration: discardAfterMs === undefined ? undefined : noncurrent,
    AbortIncompleteMultipartUpload: abortAfterMs && { DaysAfterInitiation: abortAfterMs / DAY_MS },
  };
}

/** S3 requires multiple conditions to be wrapped in one element. */
function filterOf({ prefix, tags, aboveBytes, belowBytes }: LifecycleRule): XmlElements {
  const named = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  const others = named.length + [aboveBytes, belowBytes].filter((bytes) => bytes !== undefined).length;
  const conditions = {
    Prefix: prefix === "" && others > 0 ? undefined : prefix,
    Tag: named,
    ObjectSizeGreaterThan: aboveBytes,
    ObjectSizeLessThan: belowBytes,
  };
  return others + (prefix === "" ? 0 : 1) > 1 ? { And: conditions } : conditions;
}
