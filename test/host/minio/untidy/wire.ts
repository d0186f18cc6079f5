/** Sends a request exactly as it is written. `fetch` would resolve dots, escape characters and join repeated headers. */
import { createHmac } from "node:crypto";
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { uriEncoded } from "../../../../src/core/base/uri.ts";
import { type S3Address, S3Caller } from "../../../support/s3-caller.ts";

export type Pair = readonly [name: string, value: string];

export interface Message {
  readonly method: string;
  /** The bucket and the key, without escapes. */
  readonly name: string;
  readonly query?: readonly Pair[];
  readonly headers?: readonly Pair[];
  readonly body?: string;
  /** The fields of an HTML form, whose file is the body. */
  readonly form?: Readonly<Record<string, string>>;
  /** These headers are added after signing, as by a browser or a proxy. */
  readonly unsigned?: readonly Pair[];
  /** Changes the escaped path and query after signing. */
  readonly respell?: (target: string) => string;
}

export interface Sender extends S3Address {
  readonly presigns?: boolean;
}

export interface Reply {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
  readonly text: string;
}

export async function exchange(sender: Sender, message: Message): Promise<Reply> {
  if (message.form !== undefined) return await exchange({ endpoint: sender.endpoint }, asForm(sender, message));
  const { method, body = "", unsigned = [], respell = (target) => target } = message;
  const { host, hostname, port } = new URL(sender.endpoint);
  const { target, headers } = signed(sender, message);
  const lines = [["host", host], ["connection", "close"], ["content-length", Buffer.byteLength(body)], ...headers, ...unsigned];
  const socket = connect(Number(port), hostname);
  socket.write([`${method} ${respell(target)} HTTP/1.1`, ...lines.map((line) => line.join(": ")), "", body].join("\r\n"));
  return parseReply((await buffer(socket)).toString("latin1"));
}

function signed(sender: Sender, { method, name, query = [], headers = [] }: Message) {
  const parameters = query.map((pair) => pair.map((text) => uriEncoded(text)).join("=")).join("&");
  const path = `/${uriEncoded(name, "/")}`;
  const target = `${path}${parameters && `?${parameters}`}`;
  const caller = new S3Caller(sender);
  const options = { headers: Object.fromEntries(joined(headers)) };
  if (sender.presigns) return { target: `${path}?${caller.presign(method, target, options).split("?")[1]}`, headers };
  const added = Object.entries(caller.sign(method, target, options)).filter(([header]) =>
    /^(?:X-Amz-|Authorization)/.test(header),
  );
  return { target, headers: [...headers, ...added] };
}

/** The policy of a signed form permits exactly the values of its fields. */
function asForm({ accessKey, secretKey }: Sender, { method, name, form, body }: Message): Message {
  const fields = { ...form };
  if (accessKey !== undefined) {
    const date = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
    const scope = [date.slice(0, 8), "us-east-1", "s3", "aws4_request"];
    fields["x-amz-algorithm"] = "AWS4-HMAC-SHA256";
    fields["x-amz-credential"] = [accessKey, ...scope].join("/");
    fields["x-amz-date"] = date;
    const conditions = Object.entries({ bucket: name, ...fields }).map(([field, value]) => ["eq", `$${field}`, value]);
    fields.policy = Buffer.from(JSON.stringify({ expiration: new Date(Date.now() + 3_600_000), conditions })).toString("base64");
    const hmac = (key: Buffer, text: string): Buffer => createHmac("sha256", key).update(text).digest();
    fields["x-amz-signature"] = [...scope, fields.policy].reduce(hmac, Buffer.from(`AWS4${secretKey}`)).toString("hex");
  }
  const part = (names: string, value: string) => `--next\r\nContent-Disposition: form-data; ${names}\r\n\r\n${value}\r\n`;
  const parts = Object.entries(fields).map(([field, value]) => part(`name="${field}"`, value));
  parts.push(part('name="file"; filename="a.txt"', body), "--next--\r\n");
  return { method, name, headers: [["content-type", "multipart/form-data; boundary=next"]], body: parts.join("") };
}

function joined(headers: readonly Pair[]): Map<string, string> {
  const groups = Map.groupBy(headers, ([name]) => name.toLowerCase());
  return new Map([...groups].map(([name, pairs]) => [name, pairs.map(([, value]) => value.trim()).join(",")]));
}

/** `raw` has one character for each byte. */
function parseReply(raw: string): Reply {
  const [head, rest = ""] = raw.split(/\r\n\r\n(.*)/s);
  const [first, ...lines] = head.split("\r\n");
  const status = Number(first.split(" ")[1]);
  if (status === 100) return parseReply(rest);
  const headers = joined(lines.map((line) => line.split(/:(.*)/s, 2) as [string, string]));
  return { status, headers, text: Buffer.from(headers.has("transfer-encoding") ? unchunked(rest) : rest, "latin1").toString() };
}

function unchunked(raw: string): string {
  const [size, start] = [Number.parseInt(raw, 16), raw.indexOf("\r\n") + 2];
  return size > 0 ? raw.slice(start, start + size) + unchunked(raw.slice(start + size + 2)) : "";
}
