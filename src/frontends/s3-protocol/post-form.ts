/** Uploads from an HTML form: `POST /bucket` with fields, a signed policy, and the file as the last part. */

import { uriEncoded } from "../../core/base/uri.ts";
import { KIB } from "../../core/limits.ts";
import { contentTypeOf, TAGGING, TYPE_DEFAULT, taggingIn } from "./attributes.ts";
import { parseXml } from "./parse-xml.ts";
import { type Payload, payloadOf } from "./payload.ts";
import { PieceReader, readAll } from "./piece-reader.ts";
import { checkPolicy, type SizeRange } from "./post-policy.ts";
import type { S3Request } from "./request.ts";
import { refused, S3Error } from "./s3-error.ts";
import { checkSignature, SESSION_TOKEN, type Secrets, secretOf, type VerifiedSignature } from "./secrets.ts";
import { ALGORITHM, signerOf, timeOf } from "./signature.ts";
import { signV2 } from "./signature-v2.ts";
import { xml } from "./xml.ts";

/** Size limit for everything in a form that precedes the file. */
const FORM_BYTES_MAX = 20 * KIB;

/** In any field, this stands for the name of the file. */
const FILE_NAME = /\$\{filename\}/;

export interface PostForm {
  /** The put that the form stands for. Its headers are the fields of the form. */
  readonly request: S3Request;
  /** Undefined: the form is not signed. */
  readonly signed: VerifiedSignature | undefined;
  readonly payload: Payload;
}

/** Calls `verify` with the secrets of the callers, and perhaps again with newer ones. */
export type WithSecrets = (verify: (secrets: Secrets) => VerifiedSignature) => Promise<VerifiedSignature | undefined>;

/**
 * Reads and checks the fields. The file is read later, through the payload.
 * @throws S3Error. The payload throws one if the policy does not allow the length of the file
 */
export async function parsePostForm(
  request: S3Request,
  source: AsyncIterable<Uint8Array>,
  withSecrets: WithSecrets,
  nowMs: number,
): Promise<PostForm> {
  const type = request.headers.get("content-type") ?? "";
  const [, quoted, bare] = /^multipart\/form-data\s*;.*\bboundary=(?:"([^"]{1,70})"|([^\s;,"]{1,70}))/i.exec(type) ?? [];
  const boundary = quoted ?? bare;
  if (boundary === undefined) throw malformed("the Content-Type must be multipart/form-data with a boundary");
  const reader = new PieceReader(afterLine(source));
  const mark = Buffer.from(`\r\n--${boundary}`);
  const { fields, fileName } = await readFields(reader, mark);
  insertFileName(fields, fileName);

  const key = fields.get("key") ?? "";
  if (key === "") throw new S3Error("InvalidArgument", "The form needs a field named key, before the file.");
  // The signature does not cover the query, which could select another operation. So it is dropped.
  const put = { ...request, method: "PUT", key, query: new Map<string, string>(), repeated: [], headers: fields };
  const policy = fields.get("policy");
  const signed = policy === undefined ? undefined : await withSecrets((secrets) => checkSigned(policy, fields, secrets));
  const range = policy === undefined ? undefined : checkPolicy(policy, fields, request.bucket, nowMs);
  // In a form, tags are XML. The policy applies to the field as it was sent.
  const tagging = fields.get("tagging");
  if (tagging !== undefined) fields.set(TAGGING, taggingIn(parseXml(tagging)));
  const acl = fields.get("acl");
  if (acl !== undefined) fields.set("x-amz-acl", acl);
  if (fields.has("x-amz-copy-source")) throw refused("x-amz-copy-source in a form");
  return { request: put, signed, payload: payloadOf(put, undefined, fileOf(reader, mark, range)) };
}

/**
 * Replaces the file name placeholder in all fields, with a size limit, because many placeholders multiply a long name.
 * @throws S3Error EntityTooLarge
 */
function insertFileName(fields: Map<string, string>, fileName: string): void {
  let insertedBytes = 0;
  for (const [name, value] of fields) {
    const pieces = value.split(FILE_NAME);
    insertedBytes += (pieces.length - 1) * Buffer.byteLength(fileName);
    if (insertedBytes > FORM_BYTES_MAX)
      throw new S3Error("EntityTooLarge", `The name of the file may add at most ${FORM_BYTES_MAX} bytes to the fields.`);
    fields.set(name, pieces.join(fileName));
  }
}

export interface FormAnswer {
  readonly status: 200 | 201 | 204 | 303;
  /** The header Location: the URL of the object, or the URL to which the form redirects. */
  readonly location: string;
  /** XML, or "". */
  readonly body: string;
}

/** The answer that the form asks for. `etag`: with quotes. `origin`: `http://HOST`, to which the form was sent */
export function formAnswer({ request: { path, bucket, key, headers } }: PostForm, etag: string, origin: string): FormAnswer {
  const redirect = URL.parse(headers.get("success_action_redirect") ?? headers.get("redirect") ?? "");
  if (redirect !== null) {
    for (const [name, value] of Object.entries({ bucket, key, etag })) redirect.searchParams.append(name, value);
    return { status: 303, location: redirect.href, body: "" };
  }
  const location = `${origin}${path.replace(/\/$/, "")}/${uriEncoded(key, "/")}`;
  const status = headers.get("success_action_status");
  if (status === "201") {
    return { status: 201, location, body: xml("PostResponse", { Location: location, Bucket: bucket, Key: key, ETag: etag }) };
  }
  return { status: status === "200" ? 200 : 204, location, body: "" };
}

/**
 * A form without a policy counts as anonymous. If it names an access key and is denied, the likely cause is the missing field.
 */
export function explainDenial({ signed, request: { headers } }: PostForm, error: unknown): unknown {
  const namesKey = Boolean(headers.get("awsaccesskeyid") || headers.get("x-amz-credential"));
  const isDenied = error instanceof S3Error && error.code === "AccessDenied";
  return signed === undefined && namesKey && isDenied ? incompleteSignature() : error;
}

function incompleteSignature(): S3Error {
  return new S3Error("InvalidArgument", "A form with an access key ID needs a policy and a signature.");
}

/** Content types in which browsers run no script with the rights of the file's origin. That excludes all kinds of XML. */
const PASSIVE_TYPES = [
  /^(?:image|audio|video|font)\/(?!.*xml)/,
  /^text\/(?:plain|csv|tab-separated-values|markdown|calendar|vtt)(?:;|$)/,
  /^application\/(?:pdf|json|rtf|msword|ogg|zip|epub\+zip|gzip|x-tar|x-7z-compressed)(?:;|$)/,
  /^application\/vnd\.(?:ms-excel|ms-powerpoint|openxmlformats-officedocument\.|oasis\.opendocument\.)(?!.*\+xml)/,
];

/**
 * The put of a form, with the content type that its key suggests if the field Content-Type is empty, or if it is missing and
 * `guessesMissing` is set. The uploader often chooses the key, so a type that can run scripts is never guessed.
 */
export function withGuessedType(put: S3Request, guessesMissing: boolean): S3Request {
  const given = put.headers.get("content-type");
  if (given === undefined ? !guessesMissing : given.trim() !== "") return put;
  const guessed = contentTypeOf(put.key, { contentType: "" });
  const type = PASSIVE_TYPES.some((pattern) => pattern.test(guessed)) ? guessed : TYPE_DEFAULT;
  return { ...put, headers: new Map(put.headers).set("content-type", type) };
}

function checkSigned(policy: string, fields: ReadonlyMap<string, string>, secrets: Secrets): VerifiedSignature {
  const token = fields.get(SESSION_TOKEN);
  const oldKey = fields.get("awsaccesskeyid");
  if (oldKey !== undefined) {
    const signature = fields.get("signature");
    if (!signature) throw incompleteSignature();
    checkSignature(signV2(secretOf(oldKey, secrets, token), policy), signature);
    return { accessKey: oldKey, token, algorithm: "AWS", authType: "POST" };
  }
  const [credential, date, signature] = ["credential", "date", "signature"].map((name) => fields.get(`x-amz-${name}`));
  if (fields.get("x-amz-algorithm") !== ALGORITHM || credential === undefined || date === undefined || signature === undefined) {
    throw new S3Error(
      "InvalidArgument",
      `A signed policy needs the algorithm ${ALGORITHM}, a credential, a date and a signature.`,
    );
  }
  const signer = signerOf({ credential, date, signature, fault: "InvalidArgument", token }, secrets);
  checkSignature(signer.sign(policy), signature);
  const signedAtMs = timeOf({ date, fault: "InvalidArgument" });
  return { accessKey: signer.accessKey, token, algorithm: ALGORITHM, authType: "POST", signedAtMs };
}

/** Adds a line break, so that the first boundary follows one like all others. */
async function* afterLine(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  yield Buffer.from("\r\n");
  yield* source;
}

interface Fields {
  /** Names in lower case. */
  readonly fields: Map<string, string>;
  /** The name of the uploaded file, without directories. */
  readonly fileName: string;
}

/** Leaves the reader at the first byte of the file. */
async function readFields(reader: PieceReader, mark: Buffer): Promise<Fields> {
  const fields = new Map<string, string>();
  let leftBytes = FORM_BYTES_MAX;
  const spend = (bytes: Buffer): string => {
    leftBytes -= bytes.length + 1; // empty lines count, too
    return bytes.toString();
  };
  const line = async () => spend(await readAll(reader.until(Buffer.from("\r\n")), leftBytes));
  spend(await readAll(reader.until(mark), leftBytes));
  for (;;) {
    if ((await line()).trim() !== "") throw malformed("it has no file");
    let disposition = "";
    for (let header = await line(); header !== ""; header = await line()) {
      if (/^content-disposition:/i.test(header)) disposition = header;
    }
    const name = parameterOf(disposition, "name")?.toLowerCase();
    if (name === undefined) throw malformed("a part has no name");
    if (name === "file") return { fields, fileName: (parameterOf(disposition, "filename") ?? "").replace(/^.*[/\\]/s, "") };
    fields.set(name, spend(await readAll(reader.until(mark), leftBytes)));
  }
}

/** Browsers write quotation marks in names as %22. */
function parameterOf(header: string, name: string): string | undefined {
  const [, quoted, bare] = new RegExp(`;\\s*${name}=(?:"([^"]*)"|([^\\s;]+))`, "i").exec(header) ?? [];
  return (quoted ?? bare)?.replaceAll("%22", '"');
}

async function* fileOf(reader: PieceReader, mark: Buffer, range: SizeRange | undefined): AsyncGenerator<Uint8Array, void> {
  const { min, max } = range ?? { min: 0, max: Number.POSITIVE_INFINITY };
  let sizeBytes = 0;
  try {
    for await (const piece of reader.until(mark)) {
      sizeBytes += piece.length;
      if (sizeBytes > max) throw new S3Error("EntityTooLarge", `At most ${max} bytes are allowed.`, { MaxSizeAllowed: max });
      yield piece;
    }
    if (sizeBytes < min) throw new S3Error("EntityTooSmall", `At least ${min} bytes are needed.`, { MinSizeAllowed: min });
    for await (const _ of reader.pieces()); // fields after the file are ignored
  } finally {
    await reader.close();
  }
}

function malformed(why: string): S3Error {
  return new S3Error("MalformedPOSTRequest", `The form cannot be read: ${why}.`);
}
