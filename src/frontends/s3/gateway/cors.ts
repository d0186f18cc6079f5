/** Cross-origin resource sharing (CORS): the rules that say which web pages may use a bucket and its views. */

import type { CorsRule } from "../../../core/bucket-settings/settings.ts";
import type { Buckets } from "../../buckets/buckets.ts";
import { XML_TAGS_MAX, type XmlNode } from "../../s3-protocol/parse-xml.ts";
import { namesIn, type S3Request } from "../../s3-protocol/request.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { xml } from "../../s3-protocol/xml.ts";
import { requireXmlText, type XmlShape, xmlShape } from "../../s3-protocol/xml-shape.ts";
import type { Call, S3Response } from "./call.ts";
import type { Views } from "./views.ts";

const RULES_MAX = 100;
export const CORS: XmlShape = xmlShape(
  "CORSConfiguration(CORSRule*(ID AllowedOrigin* AllowedMethod* AllowedHeader* ExposeHeader* MaxAgeSeconds))",
);
const METHODS = ["GET", "PUT", "HEAD", "POST", "DELETE"];

/** The response headers that S3 clients in a browser need to read. "*" applies only to requests without credentials. */
const EXPOSED = `ETag Accept-Ranges Content-Disposition Content-Encoding Content-Range Date Location Retry-After
  x-amz-bucket-region x-amz-request-id x-amz-version-id *`.split(/\s+/);

/** The bucket's CORS rules or, if it has none, a default rule that allows everything from the gateway's `origins`. */
function rulesOr(own: readonly CorsRule[], origins: readonly string[]): readonly CorsRule[] {
  return own.length > 0 ? own : [{ origins, methods: METHODS, headers: ["*"], exposed: EXPOSED }];
}

/** "*" in a pattern matches any text. */
function matches(pattern: string, text: string): boolean {
  const [before = "", after] = pattern.split("*", 2);
  if (after === undefined) return pattern === text;
  return text.length >= before.length + after.length && text.startsWith(before) && text.endsWith(after);
}

function ruleFor(rules: readonly CorsRule[], origin: string, method: string, headers: readonly string[]): CorsRule | undefined {
  const allowed = (rule: CorsRule, header: string) => rule.headers.some((one) => matches(one.toLowerCase(), header));
  return rules.find(
    (rule) =>
      rule.origins.some((one) => matches(one, origin)) &&
      rule.methods.includes(method) &&
      headers.every((header) => allowed(rule, header)),
  );
}

/** Browsers send credentials only if the answer names their origin. It does so for the origins that are listed apart from "*". */
function grant({ origins, methods, exposed }: CorsRule, origin: string): Record<string, string> {
  const isListed = origins.some((one) => one !== "*" && matches(one, origin));
  return {
    "access-control-allow-origin": isListed ? origin : "*",
    "access-control-allow-methods": methods.join(", "),
    ...(isListed && { "access-control-allow-credentials": "true" }),
    ...(exposed.length > 0 && { "access-control-expose-headers": exposed.join(", ") }),
    vary: "Origin, Access-Control-Request-Headers, Access-Control-Request-Method",
  };
}

/** The CORS headers of an answer. Without them, the browser hides the answer from the web page. */
export async function corsHeaders(
  buckets: Buckets,
  views: Views,
  { method, bucket, headers }: S3Request,
  origins: readonly string[] = [],
): Promise<Record<string, string>> {
  const origin = headers.get("origin");
  if (origin === undefined) return {};
  // The request may be about to create the bucket.
  const { cors = [] } = (bucket === "" ? undefined : await buckets.settings(await views.bucketBehind(bucket))) ?? {};
  const rule = ruleFor(rulesOr(cors, origins), origin, method, []);
  return rule === undefined ? {} : grant(rule, origin);
}

/** Answers a preflight request, which browsers never sign. @throws S3Error BadRequest, AccessForbidden */
export async function preflight(
  buckets: Buckets,
  views: Views,
  { bucket: name, headers }: S3Request,
  origins: readonly string[] = [],
): Promise<S3Response> {
  const [origin, method] = [headers.get("origin"), headers.get("access-control-request-method")];
  if (!origin || !method) throw new S3Error("BadRequest", "OPTIONS needs the headers Origin and Access-Control-Request-Method.");
  const wanted = namesIn(headers.get("access-control-request-headers")).filter((name) => name !== "");
  const bucket = await views.bucketBehind(name);
  // With the gateway's origins, a page may also create a bucket, or learn that it is missing.
  const settings = bucket === "" ? undefined : await (origins.length > 0 ? buckets.settings(bucket) : buckets.require(bucket));
  const rule = ruleFor(rulesOr(settings?.cors ?? [], origins), origin, method, wanted);
  if (rule === undefined) throw new S3Error("AccessForbidden", "No CORS rule of the bucket allows this request.");
  return {
    headers: {
      ...grant(rule, origin),
      ...(wanted.length > 0 && { "access-control-allow-headers": wanted.join(", ") }),
      ...(rule.maxAgeSec !== undefined && { "access-control-max-age": String(rule.maxAgeSec) }),
    },
  };
}

function ruleIn(node: XmlNode): CorsRule {
  const all = (name: string) => node.all(name).map(({ text }) => text);
  const maxAge = node.textOf("MaxAgeSeconds");
  const rule = {
    id: node.textOf("ID"),
    origins: all("AllowedOrigin"),
    methods: all("AllowedMethod"),
    headers: all("AllowedHeader"),
    exposed: all("ExposeHeader"),
    ...(maxAge !== undefined && { maxAgeSec: Number(maxAge) }),
  };
  validateRule(rule, maxAge);
  return rule;
}

/** `maxAge` is the rule's MaxAgeSeconds as it was written. */
function validateRule(rule: CorsRule, maxAge: string | undefined): void {
  const isWhole = rule.origins.length > 0 && rule.methods.length > 0 && rule.methods.every((method) => METHODS.includes(method));
  const wild = [...rule.origins, ...rule.headers].find((pattern) => pattern.split("*").length > 2);
  if (wild !== undefined) throw new S3Error("InvalidRequest", `${wild} has more than one wildcard.`);
  if (!/^-?\d{1,10}$/.test(maxAge?.trim() ?? "0")) throw new S3Error("MalformedXML", "MaxAgeSeconds must be a whole number.");
  if (!isWhole) throw new S3Error("MalformedXML", "A CORS rule needs an origin and a method: GET, PUT, HEAD, POST or DELETE.");
}

/** @throws S3Error MalformedXML, InvalidRequest */
export function corsRulesIn(sent: XmlNode): readonly CorsRule[] {
  const cors = sent.all("CORSRule").map(ruleIn);
  validateRuleCount(cors);
  return cors;
}

/** Applies the checks of PutBucketCors to rules that did not arrive as XML. @throws S3Error MalformedXML, InvalidRequest */
export function validateCorsRules(rules: readonly CorsRule[]): void {
  requireXmlText(rules);
  for (const rule of rules) validateRule(rule, rule.maxAgeSec?.toString());
  validateRuleCount(rules);
  // Mirrors and imports must be able to parse the rules, in which each value and each rule is an XML element.
  const values = rules.flatMap((rule) => Object.values(rule).flat()).filter((value) => value !== undefined);
  if (values.length + rules.length + 1 > XML_TAGS_MAX) throw new S3Error("MalformedXML", "The CORS rules have too many entries.");
}

function validateRuleCount({ length }: readonly CorsRule[]): void {
  if (length === 0 || length > RULES_MAX)
    throw new S3Error("MalformedXML", `A CORS configuration needs 1 to ${RULES_MAX} rules.`);
}

export async function putCors({ buckets, request, by, document }: Call): Promise<S3Response> {
  const cors = corsRulesIn(await document());
  await buckets.change(request.bucket, () => ({ cors }), by);
  return {};
}

export async function getCors({ buckets, request }: Call): Promise<S3Response> {
  const { cors } = await buckets.requireCurrent(request.bucket);
  if (cors.length === 0) throw new S3Error("NoSuchCORSConfiguration", "The bucket has no CORS rules.");
  return { body: corsXmlOf(cors) };
}

export function corsXmlOf(cors: readonly CorsRule[]): string {
  const rules = cors.map(({ id, origins, methods, headers, exposed, maxAgeSec }) => ({
    ID: id,
    AllowedOrigin: origins,
    AllowedMethod: methods,
    AllowedHeader: headers,
    ExposeHeader: exposed,
    MaxAgeSeconds: maxAgeSec,
  }));
  return xml("CORSConfiguration", { CORSRule: rules });
}

export async function deleteCors({ buckets, request, by }: Call): Promise<S3Response> {
  await buckets.change(request.bucket, () => ({ cors: [] }), by);
  return { status: 204 };
}
