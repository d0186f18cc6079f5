/**
 * Static website hosting. Amazon uses a separate endpoint for it; here it applies to every unsigned GET or HEAD of a plain URL.
 * These reads are authorized like any other request.
 */

import { uriEncoded } from "../../../core/base/uri.ts";
import type { Redirect, Website } from "../../../core/bucket-settings/settings.ts";
import { REDIRECT } from "../../s3-protocol/attributes.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { type S3Request, uriDecoded } from "../../s3-protocol/request.ts";
import { asS3Error, invalidValue, S3Error } from "../../s3-protocol/s3-error.ts";
import { oneOf } from "../../s3-protocol/values.ts";
import { type XmlElements, xml } from "../../s3-protocol/xml.ts";
import { type XmlShape, xmlShape } from "../../s3-protocol/xml-shape.ts";
import type { Call, S3Response } from "./call.ts";

const RULES_MAX = 50;
const INDEX_DEFAULT = "index.html";

export const WEBSITE: XmlShape = xmlShape(`WebsiteConfiguration(IndexDocument(Suffix) ErrorDocument(Key)
  RedirectAllRequestsTo(HostName Protocol) RoutingRules(RoutingRule*(Condition(KeyPrefixEquals HttpErrorCodeReturnedEquals)
  Redirect(HostName Protocol HttpRedirectCode ReplaceKeyPrefixWith ReplaceKeyWith))))`);

export type ObjectReader = (request: S3Request) => Promise<S3Response>;

/** Maps a request for a folder to the folder's index document. */
export function withIndex(request: S3Request, index: string = INDEX_DEFAULT): S3Request {
  return request.path.endsWith("/") ? { ...request, key: `${request.key}${index}` } : request;
}

/** `endpoint`: `http://HOST[:PORT]`, as the client knows the gateway. `read` carries out a GetObject or HeadObject. */
export async function serveWebsite(
  website: Website,
  request: S3Request,
  endpoint: string,
  read: ObjectReader,
): Promise<S3Response> {
  const { bucket, key, path } = request;
  const { index = INDEX_DEFAULT, errorKey, redirectAll, rules } = website;
  // In a virtual-hosted-style request, the path does not contain the bucket.
  const top = uriDecoded(path) === `/${key}` ? "" : `/${bucket}`;
  // Node decodes the target as Latin-1, so each character outside ASCII stands for one byte.
  const rawQuery = request.rawQuery.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  const query = rawQuery === "" ? "" : `?${rawQuery}`;
  const follow = ({ host, protocol, status = 301, newKey, newPrefix }: Redirect, prefix = ""): S3Response => {
    const [ownProtocol, ownHost] = endpoint.split("://");
    // A rule may add a query or a fragment, but the client's key stays a path.
    const rest = newKey !== undefined ? "" : key.slice(newPrefix === undefined ? 0 : prefix.length);
    const encoded = `${encodeURI(newKey ?? newPrefix ?? "")}${uriEncoded(rest, "/")}`;
    const url = `${protocol ?? ownProtocol}://${host ?? `${ownHost}${top}`}/${encoded}`;
    return { status, headers: { location: /[?#]/.test(encoded) ? url : `${url}${query}` } };
  };
  const ruleFor = (status?: number) =>
    rules.find(({ prefix = "", errorStatus }) => key.startsWith(prefix) && errorStatus === status);
  if (redirectAll !== undefined) return follow(redirectAll);
  const early = ruleFor();
  if (early !== undefined) return follow(early.redirect, early.prefix);
  const toFolder = { status: 302, headers: { location: `${endpoint}${path}/${query}` } };
  if (key === "" && !path.endsWith("/")) return toFolder;

  /**
   * Reads another object, without the client's conditional and range headers. Undefined if that fails with a status below 500.
   */
  const other = (method: string, otherKey: string) =>
    read({
      ...request,
      method,
      key: otherKey,
      headers: new Map([...request.headers].filter(([name]) => !/^(?:if-|range$)/.test(name))),
    }).catch((error: unknown) => {
      if (asS3Error(error).status >= 500) throw error;
      return undefined;
    });
  try {
    const answer = await read(withIndex(request, index));
    const location = answer.headers?.[REDIRECT];
    if (location === undefined) return answer;
    if (typeof answer.body === "object") await answer.body[Symbol.asyncIterator]().return?.();
    return { status: 301, headers: { location: location.startsWith("/") ? `${endpoint}${top}${location}` : location } };
  } catch (error) {
    const { status } = asS3Error(error);
    const isMissing = status === 403 || status === 404;
    if (isMissing && !path.endsWith("/") && (await other("HEAD", `${key}/${index}`)) !== undefined) return toFolder;
    const late = ruleFor(status);
    if (late !== undefined) return follow(late.redirect, late.prefix);
    const page = isMissing && errorKey !== undefined ? await other(request.method, errorKey) : undefined;
    if (page === undefined) throw error;
    return { ...page, status };
  }
}

export async function getWebsite({ buckets, request }: Call): Promise<S3Response> {
  const { website } = await buckets.require(request.bucket);
  if (website === undefined) throw new S3Error("NoSuchWebsiteConfiguration", "The bucket is not set up as a website.");
  const { index, errorKey, redirectAll, rules } = website;
  const RoutingRule = rules.map(({ prefix, errorStatus, redirect }) => ({
    Condition:
      (prefix ?? errorStatus) === undefined ? undefined : { KeyPrefixEquals: prefix, HttpErrorCodeReturnedEquals: errorStatus },
    Redirect: elementsOf(redirect),
  }));
  return {
    body: xml("WebsiteConfiguration", {
      RedirectAllRequestsTo: redirectAll && elementsOf(redirectAll),
      IndexDocument: index && { Suffix: index },
      ErrorDocument: errorKey && { Key: errorKey },
      RoutingRules: rules.length === 0 ? undefined : { RoutingRule },
    }),
  };
}

function elementsOf({ host, protocol, status, newPrefix, newKey }: Redirect): XmlElements {
  return {
    HostName: host,
    Protocol: protocol,
    HttpRedirectCode: status,
    ReplaceKeyPrefixWith: newPrefix,
    ReplaceKeyWith: newKey,
  };
}

export async function putWebsite({ buckets, request, by, document }: Call): Promise<S3Response> {
  const website = websiteIn(await document());
  await buckets.changeEverywhere(request.bucket, () => ({ website }), by);
  return {};
}

export async function deleteWebsite({ buckets, request, by }: Call): Promise<S3Response> {
  await buckets.changeEverywhere(request.bucket, () => ({ website: undefined }), by);
  return { status: 204 };
}

/** @throws S3Error InvalidArgument */
function websiteIn(sent: XmlNode): Website {
  const all = sent.first("RedirectAllRequestsTo");
  if (all !== undefined) {
    if (sent.children.length === 1 && all.textOf("HostName")) return { redirectAll: redirectIn(all), rules: [] };
    throw new S3Error("InvalidArgument", "RedirectAllRequestsTo needs a HostName, and cannot be combined with anything else.");
  }
  const index = sent.first("IndexDocument")?.textOf("Suffix") ?? "";
  if (index === "" || index.includes("/"))
    throw new S3Error("InvalidArgument", "A website needs an IndexDocument, whose Suffix has no slash.");
  const rules = (sent.first("RoutingRules")?.children ?? []).map((rule) => {
    const [condition, redirect] = [rule.first("Condition"), rule.first("Redirect")];
    if (!redirect?.children.length) throw new S3Error("InvalidArgument", "A routing rule needs a Redirect.");
    const errorStatus = statusIn(condition, "HttpErrorCodeReturnedEquals", /^[45]\d\d$/);
    return { prefix: condition?.textOf("KeyPrefixEquals"), errorStatus, redirect: redirectIn(redirect) };
  });
  if (rules.length > RULES_MAX) throw new S3Error("InvalidArgument", `A website has at most ${RULES_MAX} routing rules.`);
  return { index, errorKey: sent.first("ErrorDocument")?.textOf("Key") || undefined, rules };
}

function redirectIn(node: XmlNode): Redirect {
  const [host, newKey, newPrefix] = ["HostName", "ReplaceKeyWith", "ReplaceKeyPrefixWith"].map((name) => node.textOf(name));
  if (host !== undefined && (/[\s@?#\\]|:\/\//.test(host) || !URL.canParse(`http://${host}`)))
    throw invalidValue("HostName", host);
  if (newKey !== undefined && newPrefix !== undefined)
    throw new S3Error("InvalidArgument", "A redirect has either ReplaceKeyWith or ReplaceKeyPrefixWith.");
  const protocol = oneOf("Protocol", node.textOf("Protocol"), ["http", "https"]);
  return { host, protocol, status: statusIn(node, "HttpRedirectCode", /^30[12378]$/), newKey, newPrefix };
}

function statusIn(node: XmlNode | undefined, name: string, allowed: RegExp): number | undefined {
  const text = node?.textOf(name);
  if (text !== undefined && !allowed.test(text)) throw invalidValue(name, text);
  return text === undefined ? undefined : Number(text);
}
