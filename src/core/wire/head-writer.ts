/**
 * Encodes heads faster than the generated code, with the same result. With each change, a head gains one version and one
 * outcome. The rest, about ten times as much, was encoded before and is reused. New parts are written directly, so a file that
 * is written only once needs no cache.
 */
import { DirectWriter } from "./direct-writer.ts";
import { extentsBytes } from "./extents.ts";
import { MESSAGES } from "./generated/codecs.ts";
import type { Head, Outcome, Version } from "./generated/messages.ts";
import type { MessageType } from "./interned.ts";

/** Field numbers of head.proto. */
const HEAD = { CURRENT: 1, HISTORY: 2, WINDOW: 3, FORGOTTEN: 4, OLDER: 5, COMBINED: 6, LEASES: 7, LEFT_OUT: 8 } as const;
const VARINT = 0;
const DELIMITED = 2;
/** Approximate encoded sizes of a version and an outcome. */
const VERSION_BYTES = 160;
const OUTCOME_BYTES = 40;

const histories = new WeakMap<Version, Uint8Array>();
const windows = new WeakMap<Outcome, Uint8Array>();

export function writeHead({ current, history, window, forgotten, older, combined = 0, leases, leftOut }: Head): Buffer {
  const sizeBytes = (1 + history.length) * VERSION_BYTES + window.length * OUTCOME_BYTES + extentsBytes(current.extents);
  const writer = new DirectWriter(sizeBytes);
  part(writer, HEAD.CURRENT, current, MESSAGES.Version);
  for (const version of history) writer.encoded(known(histories, HEAD.HISTORY, version, MESSAGES.Version));
  for (let i = 0; i < window.length; i += 1) {
    const outcome = window[i];
    if (outcome === undefined) break;
    if (i === window.length - 1) part(writer, HEAD.WINDOW, outcome, MESSAGES.Outcome);
    else writer.encoded(known(windows, HEAD.WINDOW, outcome, MESSAGES.Outcome));
  }
  if (forgotten > 0) writer.uint32(tag(HEAD.FORGOTTEN, VARINT)).uint64(forgotten);
  if (older) part(writer, HEAD.OLDER, older, MESSAGES.Older);
  if (combined > 0) writer.uint32(tag(HEAD.COMBINED, VARINT)).uint32(combined);
  if (leases) for (const lease of leases) part(writer, HEAD.LEASES, lease, MESSAGES.Lease);
  if (leftOut) writer.uint32(tag(HEAD.LEFT_OUT, DELIMITED)).string(leftOut);
  return writer.finish();
}

/** Writes a sub-message with its tag and length. */
function part<T>(writer: DirectWriter, field: number, message: T, type: MessageType<T>): void {
  writer.uint32(tag(field, DELIMITED)).fork();
  type.write(writer, message);
  writer.ldelim();
}

function known<T extends object>(parts: WeakMap<T, Uint8Array>, field: number, message: T, type: MessageType<T>): Uint8Array {
  let bytes = parts.get(message);
  if (bytes === undefined) {
    const writer = new DirectWriter();
    part(writer, field, message, type);
    bytes = new Uint8Array(writer.finish()); // a copy, so that the cache does not keep the larger buffer alive
    parts.set(message, bytes);
  }
  return bytes;
}

function tag(field: number, wireType: number): number {
  return (field << 3) | wireType;
}
