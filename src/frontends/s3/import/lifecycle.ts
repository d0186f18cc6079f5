/** Reads the lifecycle rules of another service, also in the forms that MinIO stores and that S3 would not accept. */
import type { LifecycleRule } from "../../../core/cluster/retention/lifecycle.ts";
import { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { rulesIn } from "../gateway/lifecycle.ts";

/** @throws S3Error as `rulesIn` */
export function importedRules(stored: XmlNode): readonly LifecycleRule[] {
  // MinIO adds the time of the last change, which stays when the last rule is removed.
  const rules = stored.children.filter(({ name }) => name !== "ExpiryUpdatedAt").map(withoutEmptyFilter);
  return rules.length === 0 ? [] : rulesIn(elementOf("LifecycleConfiguration", rules), withoutFilteredMarkers);
}

/**
 * MinIO accepts ExpiredObjectDeleteMarker with any filter. A delete marker has no tags, so it never matches a filter with tags.
 * MinIO ignores sizes for delete markers, which takes a rule of its own here.
 */
function withoutFilteredMarkers(rule: LifecycleRule, at: number): readonly LifecycleRule[] {
  const { isOff, prefix, tags, expireMarkers, aboveBytes, belowBytes } = rule;
  if (!expireMarkers) return [rule];
  const rest = { ...rule, expireMarkers: false };
  if (Object.keys(tags).length > 0) return [rest];
  if ((aboveBytes ?? belowBytes) === undefined) return [rule];
  return [rest, { id: `delete-markers-of-rule-${at + 1}`, isOff, prefix, tags, expireMarkers }];
}

/** Older releases of MinIO add an empty `Filter` to a rule that has the legacy `Prefix`. The prefix applies. */
function withoutEmptyFilter(rule: XmlNode): XmlNode {
  if (rule.first("Prefix") === undefined) return rule;
  const kept = rule.children.filter(({ name, children }) => name !== "Filter" || children.length > 0);
  return elementOf(rule.name, kept);
}

function elementOf(name: string, children: readonly XmlNode[]): XmlNode {
  const element = new XmlNode(name);
  element.children.push(...children);
  return element;
}
