/**
 * Turns the arguments of the library into those of the client. Plain JavaScript has no type checker, so each function takes every
 * form that has one clear meaning, and throws BAD_USAGE for the rest.
 */

import { types } from "node:util";
import { QdfsError } from "../core/base/errors.ts";
import { NO_PERMISSIONS } from "./check-options.ts";
import type * as Files from "./types.ts";
import { type Method, warnOfUnknown } from "./unknown-options.ts";

/** The bits of `st_mode` that say what kind of file it is. */
const FILE_TYPE = 0o170000;

const typed =
  (type: "boolean" | "function" | "number" | "string") =>
  (value: unknown, name: string): unknown => {
    if (typeof value !== type || Number.isNaN(value)) throw wrong(name, `a ${type}`, value);
    return value;
  };
const [flag, callback, number, text] = [typed("boolean"), typed("function"), typed("number"), typed("string")];

/** An option means the same in every method that has it. The client checks the values, and the options that are not here. */
const CONVERSIONS: ReadonlyMap<string, (value: unknown, name: string) => unknown> = new Map(
  Object.entries({
    ...each(flag, "acceptLoss acceptRisk always dryRun eventual ifAbsent partial recursive trash withMoved"),
    ...each(callback, "onProgress onTrouble traceparent"),
    ...each(number, "ack modifiedNs sizeBytes sizeHintBytes timeoutMs version"),
    ...each(count, "absentMs below entriesMax limit reachMs"),
    ...each(text, "after by contentType resumeKey"),
    ifVersion: expectedVersion,
    metadata: (value: unknown) => Object.fromEntries(metadataEntries(value).filter(([, one]) => one !== null)),
    mode: permissions,
    modifiedAtMs: timeMs,
    range: byteRange,
  }),
);

function each<Value>(value: Value, names: string): Record<string, Value> {
  return Object.fromEntries(names.split(" ").map((name) => [name, value]));
}

/** An option that is null counts as absent, except for a condition, which must never be dropped silently. */
export function optionsFor<Options extends object>(method: Method, given: Files.Lenient<Options> | Options | undefined): Options {
  if (typeof (given ?? {}) !== "object") throw wrong(`the options of ${method}`, "an object", given);
  const options: Record<string, unknown> = { ...warnOfUnknown<object | undefined>(method, given) };
  for (const [name, value] of Object.entries(options)) {
    const convert = CONVERSIONS.get(name);
    if (convert === undefined) continue;
    if (value === undefined || (value === null && name !== "ifVersion")) delete options[name];
    else options[name] = convert(value, name);
  }
  return options as Options;
}

/** Adds a missing leading "/". This also keeps programs away from internal names, which do not start with one. */
export function absolute(path: unknown): string {
  if (typeof path !== "string") throw wrong("a path", "a string", path);
  return path.startsWith("/") ? path : `/${path}`;
}

/** The content of a put, and the options that a Blob implies. */
export function contentOf(content: Files.AnyContent): { readonly content: Files.Content; readonly implied?: Files.PutOptions } {
  if (content instanceof Blob)
    return { content: pieces(content.stream()), implied: { contentType: content.type, sizeHintBytes: content.size } };
  const whole = bytesOf(content);
  if (whole !== undefined) return { content: whole };
  if (Symbol.asyncIterator in Object(content) || Symbol.iterator in Object(content))
    return { content: pieces(content as AsyncIterable<unknown>) };
  throw wrong("the content", "a string, bytes, a Blob or a stream", content);
}

async function* pieces(stream: AsyncIterable<unknown>): AsyncIterable<Uint8Array> {
  for await (const piece of stream) yield requireBytes("a piece of a stream", piece);
}

export function editsOf(edits: readonly Files.AnyEdit[]): readonly Files.Edit[] {
  if (!Array.isArray(edits)) throw wrong("the edits", "an array", edits);
  return edits.map((edit) => ({ offset: edit?.offset, bytes: requireBytes("the bytes of an edit", edit?.bytes) }));
}

function requireBytes(name: string, value: unknown): Uint8Array {
  const bytes = bytesOf(value);
  if (bytes === undefined) throw wrong(name, "a string or bytes", value);
  return bytes;
}

function bytesOf(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value;
  if (typeof value === "string") return new TextEncoder().encode(value);
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return types.isAnyArrayBuffer(value) ? new Uint8Array(value) : undefined;
}

/** Takes a number, the result of a change or a read, or a FileVersion. All but the number also name the version's creator. */
export function expectedVersion(value: unknown, name: string): Files.ExpectedVersion {
  if (typeof value === "number") return { version: value };
  const { version, operation, random = operation?.random } = Object(value);
  if (typeof version === "object" && version !== null) return expectedVersion(version, name);
  if (typeof version === "number" && typeof (random ?? "") === "string") return { version, random };
  throw wrong(name, "the number of a version, or a result that has one", value);
}

export function attributeChanges(changes: Files.Lenient<Files.AttributeChanges>): Files.AttributeChanges {
  if (typeof changes !== "object" || changes === null) throw wrong("the changes", "an object", changes);
  const { mode, owner, modified, metadata } = warnOfUnknown("setAttributes.changes", changes);
  const { ms = modified, ns } = Object(modified);
  return {
    owner,
    mode: mode === undefined ? undefined : permissions(mode, "mode"),
    modified: modified === undefined ? undefined : { ms: Math.round(timeMs(ms, "modified")), ns },
    metadata: metadata === undefined ? undefined : Object.fromEntries(metadataEntries(metadata)),
  };
}

/** Metadata is text, so numbers and booleans are stored as they are written. */
function metadataEntries(metadata: unknown): readonly (readonly [string, string | null])[] {
  if (typeof metadata !== "object" || metadata === null || Array.isArray(metadata))
    throw wrong("metadata", "an object", metadata);
  const entries = metadata instanceof Map || metadata instanceof Headers ? [...metadata] : Object.entries(metadata);
  return entries
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => {
      if (value === Object(value)) throw wrong(`metadata.${key}`, "a string, a number or a boolean", value);
      return [String(key), value === null ? null : String(value)];
    });
}

/** Also takes the `mode` of `fs.stat`. */
function permissions(value: unknown, name: string): number {
  if (typeof value !== "number") throw wrong(name, "a number", value);
  const hasType = value > 0 && value === (value & 0xffff) && (value & FILE_TYPE) !== 0;
  return hasType ? value & ~FILE_TYPE || NO_PERMISSIONS : value;
}

function timeMs(value: unknown, name: string): number {
  if (typeof value !== "number" && !types.isDate(value)) throw wrong(name, "a Date or a number of milliseconds", value);
  return Number(value);
}

function count(value: unknown, name: string): number {
  if (typeof value !== "number" || !(value >= 0)) throw wrong(name, "a number from 0 on", value);
  return value;
}

function byteRange(value: unknown, name: string): Files.GetOptions["range"] {
  const { start = 0, end = Number.POSITIVE_INFINITY, ...others } = Object(value);
  const isEnd = Number.isInteger(end) || end === Number.POSITIVE_INFINITY;
  if (typeof value === "object" && Object.keys(others).length === 0 && Number.isInteger(start) && isEnd) return { start, end };
  throw wrong(name, "{ start, end } with whole numbers, either of which may be missing", value);
}

function wrong(name: string, expected: string, value: unknown): QdfsError {
  const kind = (): string => (Array.isArray(value) ? "an array" : `this ${types.isPromise(value) ? "promise" : typeof value}`);
  const found = value === Object(value) ? kind() : typeof value === "string" ? JSON.stringify(value.slice(0, 40)) : String(value);
  return new QdfsError("BAD_USAGE", `${name} must be ${expected}, not ${found}`);
}
