/** Checks options before anything is sent. A value that no message can carry is refused here, with the option's name. */

import { textBytes } from "../core/base/bytes.ts";
import { QdfsError } from "../core/base/errors.ts";
import { DATE_MS_MAX, HEADERS_BYTES_MAX, METADATA_BYTES_MAX } from "../core/limits.ts";
import { NS_PER_MS } from "../core/register/attributes.ts";
import { headerBytes } from "../core/register/customer-key.ts";
import type { Version } from "../core/wire/generated/messages.ts";
import type { AttributeChanges, GetOptions, OperationOptions, PutOptions, RemoveOptions } from "./types.ts";

type AnyOptions = OperationOptions & Partial<PutOptions & GetOptions & RemoveOptions & Pick<Version, "fileId">>;

/** Timers take a signed 32-bit number. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const MODE_MAX = 0o7777;
/** The highest valid uid or gid. `chown` treats the next value (-1 as a 32-bit number) as "leave unchanged". */
const OWNER_MAX = 2 ** 32 - 2;
/** Encodes a mode without any permission bit, since mode 0 means unknown. The value is S_IFREG of `st_mode`. */
export const NO_PERMISSIONS = 0o100000;

/** Returns the options. @throws QdfsError BAD_USAGE for the first invalid one */
export function checkedOptions<Options extends AnyOptions>(options: Options): Options {
  const { timeoutMs, version, modifiedAtMs, mode, contentType, by, ifVersion, metadata, owner, fileId } = options;
  if (timeoutMs !== undefined && !(timeoutMs >= 1 && timeoutMs <= TIMEOUT_MS_MAX)) throw bad("timeoutMs", timeoutMs);
  if (version !== undefined && !(Number.isSafeInteger(version) && version >= 0)) throw bad("version", version);
  if (modifiedAtMs !== undefined && !(Math.abs(modifiedAtMs) <= DATE_MS_MAX)) throw bad("modifiedAtMs", modifiedAtMs);
  const isMode = mode === undefined || mode === NO_PERMISSIONS || (Number.isInteger(mode) && mode >= 0 && mode <= MODE_MAX);
  if (!isMode) throw bad("mode", mode);
  if (owner && !(isUpTo(owner.uid, OWNER_MAX) && isUpTo(owner.gid, OWNER_MAX))) throw bad("owner", `${owner.uid}:${owner.gid}`);
  if (fileId && !/^[0-9a-f]{16}$/.test(fileId)) throw bad("fileId", fileId);
  checkText("contentType", contentType);
  checkText("by", by);
  checkText("ifVersion", ifVersion?.random);
  if (metadata !== undefined) for (const text of Object.entries(metadata).flat()) checkText("metadata", text);
  return options;
}

/** Returns the changes. @throws QdfsError BAD_USAGE */
export function checkedAttributes(changes: AttributeChanges): AttributeChanges {
  const { mode, owner, modified } = changes;
  const metadata = Object.fromEntries(
    Object.entries(changes.metadata ?? {}).map(([key, value]) => [key, value === null ? "" : value]),
  );
  for (const value of Object.values(metadata)) if (typeof value !== "string") throw bad("metadata", value);
  checkedOptions({ mode, owner, metadata });
  if (modified && !(Number.isInteger(modified.ms) && Math.abs(modified.ms) <= DATE_MS_MAX)) throw bad("modified.ms", modified.ms);
  if (modified && !isUpTo(modified.ns ?? 0, NS_PER_MS - 1)) throw bad("modified.ns", modified.ns);
  const sizeBytes = textBytes(metadata);
  if (sizeBytes <= METADATA_BYTES_MAX) return changes;
  throw new QdfsError("BAD_USAGE", `the metadata has ${sizeBytes} bytes; at most ${METADATA_BYTES_MAX} are allowed`, {
    metadata: true,
  });
}

function isUpTo(value: number, most: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= most;
}

/** Returns the headers of a version. @throws QdfsError BAD_USAGE */
export function checkedHeaders(headers: Version["headers"] = {}): Version["headers"] {
  for (const text of Object.entries(headers).flat()) checkText("headers", text);
  const sizeBytes = headerBytes(headers);
  if (sizeBytes <= HEADERS_BYTES_MAX) return headers;
  throw new QdfsError("BAD_USAGE", `the headers have ${sizeBytes} bytes; at most ${HEADERS_BYTES_MAX} are allowed`);
}

function checkText(name: string, text: string | undefined): void {
  if (text !== undefined && !text.isWellFormed()) throw bad(name, text);
}

function bad(name: string, value: unknown): QdfsError {
  return new QdfsError("BAD_USAGE", `${name} cannot be ${typeof value === "string" ? JSON.stringify(value) : String(value)}`);
}
