/** What programs do with a bucket, as tidy requests, and which facts they read from the replies. */
import { uriEncoded } from "../../../../src/core/base/uri.ts";
import { parseXml, type XmlNode } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import type { Facts } from "../../../frontends/s3/minio/peer.ts";
import type { Message, Pair, Reply } from "./wire.ts";

export interface Subject {
  readonly bucket: string;
  readonly key: string;
  /** The key that a copy reads. */
  readonly source: string;
  readonly content: string;
}

type Action = (send: (message: Message) => Promise<Reply>, subject: Subject) => Promise<Reply>;

const nameOf = ({ bucket, key }: Subject): string => `${bucket}/${key}`;
const sourceOf = ({ bucket, source }: Subject): Pair => ["x-amz-copy-source", `${bucket}/${uriEncoded(source, "/")}`];
const TYPE: Pair = ["content-type", "text/plain"];

function onObject(method: string, ...query: Pair[]): Action {
  return (send, subject) => send({ method, name: nameOf(subject), query });
}

function listing(...query: Pair[]): Action {
  return (send, { bucket, key }) =>
    send({ method: "GET", name: bucket, query: [...query, ["prefix", key.replace(/[^/]*$/, "")]] });
}

function inParts(partOf: (subject: Subject) => Partial<Message>): Action {
  return async (send, subject) => {
    const name = nameOf(subject);
    const begun = await send({ method: "POST", name, query: [["uploads", ""]], headers: [TYPE] });
    if (begun.status !== 200) return begun;
    const id: Pair = ["uploadId", parseXml(begun.text).textOf("UploadId")];
    const part = await send({ method: "PUT", name, query: [["partNumber", "1"], id], ...partOf(subject) });
    if (part.status !== 200) return part;
    const ETag = part.text === "" ? part.headers.get("etag") : parseXml(part.text).textOf("ETag");
    return await send({
      method: "POST",
      name,
      query: [id],
      body: xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag } }),
    });
  };
}

const READS = {
  get: onObject("GET"),
  head: onObject("HEAD"),
  getTags: onObject("GET", ["tagging", ""]),
  list: listing(),
  listV2: listing(["list-type", "2"]),
  headBucket: (send, { bucket }) => send({ method: "HEAD", name: bucket }),
} satisfies Record<string, Action>;

export const WRITES = {
  put: (send, subject) => send({ method: "PUT", name: nameOf(subject), headers: [TYPE], body: subject.content }),
  copy: (send, subject) => send({ method: "PUT", name: nameOf(subject), headers: [sourceOf(subject)] }),
  form: (send, { bucket, key, content }) =>
    send({ method: "POST", name: bucket, form: { key, "Content-Type": "text/plain" }, body: content }),
  putParts: inParts(({ content }) => ({ body: content })),
  copyParts: inParts((subject) => ({ headers: [sourceOf(subject)] })),
  putTags: (send, subject) => {
    const body = xml("Tagging", { TagSet: { Tag: { Key: "mark", Value: subject.content } } });
    return send({ method: "PUT", name: nameOf(subject), query: [["tagging", ""]], body });
  },
  delete: onObject("DELETE"),
  deleteMany: (send, { bucket, key }) =>
    send({ method: "POST", name: bucket, query: [["delete", ""]], body: xml("Delete", { Object: { Key: key } }) }),
} satisfies Record<string, Action>;

export const ACTIONS: Readonly<Record<string, Action>> = { ...READS, ...WRITES };

/** test/frontends/s3/minio compares the other headers and elements. An empty header counts as a missing one. */
const HEADERS = /^(?:content-(?:type|encoding|language|disposition|range)|cache-control|expires|x-amz-meta-.*)$/;
const ELEMENTS = /\/(?:Contents\/(?:Key|Size)|CommonPrefixes\/Prefix|Tag\/\w+|Deleted\/Key)$/;

export function factsOf({ status, headers, text }: Reply, hasObject: boolean): Facts {
  const root = text.startsWith("<?xml") || text.startsWith("<Tagging") ? parseXml(text) : undefined;
  // A bulk deletion reports the failure of its only key in the body.
  const code = (root?.first("Error") ?? root)?.textOf("Code") ?? "";
  const failure = code === "AccessDenied" ? 403 : 400;
  const facts: Facts = new Map([["outcome", `${status === 200 && code !== "" ? failure : status} ${code}`.trim()]]);
  if (status >= 300) return facts;
  if (root !== undefined) return facts.set("entries", entriesOf(root, "").toSorted().join(" "));
  return hasObject
    ? new Map([...facts, ["body", text], ...[...headers].filter(([name, value]) => HEADERS.test(name) && value)])
    : facts;
}

function entriesOf(node: XmlNode, parent: string): string[] {
  const path = `${parent}/${node.name}`;
  if (ELEMENTS.test(path)) return [node.text];
  const entries = node.children.flatMap((child) => entriesOf(child, path));
  return /^(?:Contents|Tag)$/.test(node.name) ? [entries.join("=")] : entries;
}
