/** Sends requests to one of the two servers, and turns each answer into facts that can be compared with those of the other. */
import { createHash } from "node:crypto";
import { uriEncoded } from "../../../../src/core/base/uri.ts";
import { parseXml, type XmlNode } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import { S3Caller } from "../../../support/s3-caller.ts";

export interface Access {
  readonly endpoint: string;
  readonly accessKey: string;
  readonly secretKey: string;
}

/** Each server makes up its own ids. Requests and facts have labels such as `@7_UploadId@` in their place. */
export interface Step {
  readonly operation: string;
  readonly method: string;
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
}

/** By names such as `status`, `header etag` or `Contents[2]/Key`. */
export type Facts = Map<string, string>;

/** As the value of a marker or continuation token: what this server's previous page said. Only the next page is compared. */
const NEXT_PAGE = "@next@";
/** The parameters that lead to the next page. */
export const PAGING = {
  ListObjects: { marker: NEXT_PAGE },
  ListObjectsV2: { "continuation-token": NEXT_PAGE },
  ListObjectVersions: { "key-marker": NEXT_PAGE, "version-id-marker": NEXT_PAGE },
};
const MARKERS = {
  marker: "NextMarker",
  "continuation-token": "NextContinuationToken",
  "key-marker": "NextKeyMarker",
  "version-id-marker": "NextVersionIdMarker",
};
const OPAQUE = /^(?:Next)?(?:Marker|KeyMarker|VersionIdMarker|ContinuationToken)$/;
const IDS = /(?:VersionId|UploadId|version-id)$/;
const TIMES = /(?:LastModified|Initiated|last-modified)$/;
/** Elements that may be repeated. The order of all others has no meaning. */
const LISTED = ["Contents", "CommonPrefixes", "Version", "DeleteMarker", "Upload", "Part", "Deleted", "Error", "Tag"];
/** Headers about the server and the connection. */
const NOT_COMPARED =
  /^(?:date|server|vary|connection|keep-alive|transfer-encoding|strict-transport-security|x-amz-(?:id-2|request-id)|x-(?!amz-).*)$/;

export class Peer {
  readonly #access: Access;
  readonly #bucket: string;
  readonly #ids = new Map<string, string>();
  readonly #labels = new Map<string, string>();
  #previous: XmlNode | undefined;
  #steps = 0;

  constructor(access: Access, bucket: string) {
    this.#access = access;
    this.#bucket = bucket;
  }

  async send({ method, key = "", query = {}, headers = {}, body }: Step): Promise<Facts> {
    this.#steps += 1;
    const own = (text: string) => text.replace(/@\w+@/g, (label) => this.#ids.get(label) ?? label);
    const parameters = Object.entries(query).map(
      ([name, value]) => `${name}=${uriEncoded(value === NEXT_PAGE ? this.#marker(name) : own(value))}`,
    );
    const path = `/${this.#bucket}${key && `/${uriEncoded(key, "/")}`}${parameters.length > 0 ? "?" : ""}${parameters.join("&")}`;
    const content = typeof body === "string" ? Buffer.from(own(body)) : body;
    const all = {
      ...(typeof body === "string" && { "content-md5": createHash("md5").update(content).digest("base64") }),
      ...Object.fromEntries(Object.entries(headers).map(([name, value]) => [name, own(value)])),
    };
    // A server may close the connection after a request whose body it has not read.
    const init = { headers: all, body: content, decompress: false, keepalive: false };
    return await this.#factsOf(await new S3Caller(this.#access).send(method, path, init));
  }

  /** The number of entries on the page that follows the answer to this step. */
  async entriesAfter(step: Step): Promise<number> {
    this.#steps -= 1; // the other server does not get this request, and labels must stay the same
    await this.send({ ...step, query: { ...step.query, ...PAGING[step.operation] } });
    return this.#previous.children.filter(({ name }) => LISTED.includes(name)).length;
  }

  /** Without a delimiter, S3 sends no NextMarker, and the last key takes its place. */
  #marker(name: string): string {
    const lastKey = name === "marker" ? this.#previous.all("Contents").at(-1)?.textOf("Key") : undefined;
    return this.#previous.textOf(MARKERS[name]) ?? lastKey ?? "";
  }

  async #factsOf(answer: Response): Promise<Facts> {
    const bytes = Buffer.from(await answer.arrayBuffer());
    const root = bytes.subarray(0, 5).toString() === "<?xml" || bytes[0] === 0x3c ? parseXml(bytes.toString()) : undefined;
    const facts: Facts = new Map([["outcome", `${answer.status} ${root?.name === "Error" ? root.textOf("Code") : ""}`.trim()]]);
    this.#previous = root;
    const add = (name: string, value: string) => OPAQUE.test(name) || facts.set(name, this.#comparable(name, value, answer.ok));
    const hasObject = answer.ok && answer.headers.has("last-modified") && root === undefined;
    for (const [name, value] of answer.headers) {
      const isAboutDocument = !hasObject && /^(?:content-length|content-type|accept-ranges)$/.test(name);
      if (!NOT_COMPARED.test(name) && !isAboutDocument) add(`header ${name}`, value);
    }
    if (root?.name === "Error") {
      // Programs compare these messages. Otherwise qdfs has its own.
      if (/^(?:NoSuchKey|NoSuchBucket|PreconditionFailed)$/.test(root.textOf("Code"))) add("message", root.textOf("Message"));
    } else if (root !== undefined) addElements(root, "", add);
    else add("body", `${bytes.length} bytes, MD5 ${createHash("md5").update(bytes).digest("hex")}`);
    return facts;
  }

  #comparable(name: string, value: string, isOk: boolean): string {
    if (TIMES.test(name)) return Math.abs(Date.parse(value) - Date.now()) < 3_600_000 ? "a recent time" : value;
    if (name === "Location") return decodeURIComponent(value.replace(this.#access.endpoint, ""));
    if (!IDS.test(name) || value === "null") return value;
    // Only one of the servers may name a version in an error, and it must not get its label earlier there.
    if (!isOk) return this.#labels.get(value) ?? "@unknown@";
    const label = this.#labels.get(value) ?? `@${this.#steps}_${name.replace(/\W/g, "")}@`;
    this.#ids.set(label, value);
    this.#labels.set(value, label);
    return label;
  }
}

/** An empty element counts as a missing one, as it does for clients. */
function addElements(node: XmlNode, path: string, add: (name: string, value: string) => void): void {
  const counts = new Map<string, number>();
  // Tags are a set.
  const children = node.name === "TagSet" ? node.children.toSorted(byKey) : node.children;
  for (const child of children) {
    const index = counts.get(child.name) ?? 0;
    counts.set(child.name, index + 1);
    const name = `${path}${child.name}${LISTED.includes(child.name) && child.children.length > 0 ? `[${index}]` : ""}`;
    if (child.children.length > 0) addElements(child, `${name}/`, add);
    else if (child.text !== "") add(name, child.text);
  }
  const versions = children.filter(({ name }) => name === "Version" || name === "DeleteMarker");
  if (path === "" && versions.length > 0) add("order of versions", versions.map(({ name }) => name[0]).join(""));
}

function byKey(a: XmlNode, b: XmlNode): number {
  return a.textOf("Key") < b.textOf("Key") ? -1 : 1;
}
