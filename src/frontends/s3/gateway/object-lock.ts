/** Shows and changes the object lock of buckets, and the locks of their versions. */

import { wholeNumber } from "../../../core/base/units.ts";
import { requestedLock } from "../../../core/bucket-settings/binding.ts";
import type { ObjectLock } from "../../../core/bucket-settings/settings.ts";
import { LOCK } from "../../../core/cluster/retention/locks.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { targetOf } from "../../s3-protocol/target.ts";
import { xml } from "../../s3-protocol/xml.ts";
import { validateXml, type XmlShape, xmlShape } from "../../s3-protocol/xml-shape.ts";
import type { Call, S3Response } from "./call.ts";
import { holdOf, MODES, retentionOf, withoutLock } from "./locks.ts";
import { versionHeaders } from "./versioning.ts";
import { amendObject, requiredVersion } from "./versions.ts";

const YEARS_MAX = 100;
export const OBJECT_LOCK: XmlShape = xmlShape(
  "ObjectLockConfiguration(ObjectLockEnabled Rule(DefaultRetention(Mode Days Years)))",
);

export async function getObjectLock({ buckets, request }: Call): Promise<S3Response> {
  const { objectLock } = await buckets.require(request.bucket);
  if (objectLock === undefined) throw new S3Error("ObjectLockConfigurationNotFoundError", "The bucket has no object lock.");
  return { body: objectLockXmlOf(objectLock) };
}

export function objectLockXmlOf({ mode, days, years }: ObjectLock): string {
  const rule = mode && { DefaultRetention: { Mode: mode, Days: days, Years: years } };
  return xml("ObjectLockConfiguration", { ObjectLockEnabled: "Enabled", Rule: rule });
}

/** Waits until all gateways know the new default retention, because it must apply to every later write. */
export async function putObjectLock({ buckets, request, by, document }: Call): Promise<S3Response> {
  const objectLock = objectLockIn(await document());
  await buckets.setObjectLock(request.bucket, (before) => requestedLock(before, objectLock), by);
  return {};
}

/** @throws S3Error MalformedXML, InvalidRetentionPeriod, NotImplemented */
export function objectLockIn(sent: XmlNode): ObjectLock {
  validateXml(sent, OBJECT_LOCK);
  if (sent.textOf("ObjectLockEnabled") !== "Enabled") throw new S3Error("MalformedXML", "ObjectLockEnabled must be Enabled.");
  const retention = sent.first("Rule")?.first("DefaultRetention");
  if (retention === undefined) return {};
  const mode = checkedMode(retention.textOf("Mode"));
  const [days, years] = ["Days", "Years"].map((name) => retention.textOf(name));
  if ((days === undefined) === (years === undefined)) throw new S3Error("MalformedXML", "Either Days or Years is needed.");
  return days === undefined
    ? defaultRetention(mode, wholeNumber(years), "years")
    : defaultRetention(mode, wholeNumber(days), "days");
}

/** @throws S3Error InvalidRetentionPeriod */
export function defaultRetention(mode: string, count: number, unit: "days" | "years"): ObjectLock {
  const most = unit === "years" ? YEARS_MAX : YEARS_MAX * 365;
  if (Number.isInteger(count) && count >= 1 && count <= most) return { mode, [unit]: count };
  throw new S3Error("InvalidRetentionPeriod", `The retention must be 1 day to ${YEARS_MAX} years long.`);
}

/** @throws S3Error MalformedXML */
export function checkedMode(mode = ""): string {
  if (MODES.includes(mode)) return mode;
  throw new S3Error("MalformedXML", `Mode must be ${MODES.join(" or ")}.`);
}

export async function getRetention(call: Call): Promise<S3Response> {
  const { stored, headers } = await lockedVersion(call);
  const { [LOCK.MODE]: mode, [LOCK.UNTIL]: until } = stored;
  if (mode === undefined) throw notLocked();
  return { headers, body: xml("Retention", { Mode: mode, RetainUntilDate: until }) };
}

/** An empty element removes the retention. */
export async function putRetention(call: Call): Promise<S3Response> {
  await requireLock(call);
  const sent = await call.document();
  const isEmpty = sent.children.length === 0;
  const headers = isEmpty
    ? { [LOCK.MODE]: "", [LOCK.UNTIL]: "" }
    : retentionOf(checkedMode(sent.textOf("Mode")), sent.textOf("RetainUntilDate"), call.nowMs);
  return { headers: await amendObject(call, headers) };
}

export async function getLegalHold(call: Call): Promise<S3Response> {
  const { stored, headers } = await lockedVersion(call);
  const { [LOCK.HOLD]: status } = stored;
  if (status === undefined) throw notLocked();
  return { headers, body: xml("LegalHold", { Status: status }) };
}

export async function putLegalHold(call: Call): Promise<S3Response> {
  await requireLock(call);
  const status = (await call.document()).textOf("Status") ?? "";
  if (status !== "ON" && status !== "OFF") throw new S3Error("MalformedXML", "Status must be ON or OFF.");
  return { headers: await amendObject(call, holdOf(status)) };
}

/** Returns the headers stored with the requested version (`stored`), and the version headers for the response (`headers`). */
async function lockedVersion(call: Call): Promise<Record<"stored" | "headers", Readonly<Record<string, string>>>> {
  await requireLock(call);
  const version = await requiredVersion(call, targetOf(call));
  return { stored: version.headers, headers: versionHeaders(await call.buckets.versioned(call.request.bucket), version) };
}

/** @throws S3Error InvalidRequest, NoSuchBucket */
async function requireLock({ buckets, request }: Call): Promise<void> {
  if ((await buckets.require(request.bucket)).objectLock === undefined) throw withoutLock();
}

function notLocked(): S3Error {
  return new S3Error("NoSuchObjectLockConfiguration", "The version has no such lock.");
}
