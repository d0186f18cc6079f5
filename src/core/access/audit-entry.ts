/** A line of an audit log that says what somebody did. audit-chain.ts describes the other lines. */

import type { Path } from "../base/ids.ts";
import { parseJson } from "../base/json.ts";
import { isAtOrBelow, USERS } from "../base/register-name.ts";
import { formatAuthor, isRootAccount } from "../cluster/accounts.ts";
import { userNameIn } from "../cluster/user-authors.ts";
import { guardedPath } from "./table.ts";

export interface AuditEntry {
  /** ISO 8601. */
  readonly time: string;
  /** The server that recorded the entry, as in "dn-3". */
  readonly server: string;
  /** The caller's name, or empty for an anonymous caller. A server records its own start under its own name. */
  readonly who: string;
  /** The caller's address. */
  readonly from: string;
  /** As in AuditEvent (ports.ts). The same goes for the fields below. */
  readonly what: string;
  readonly path?: Path | undefined;
  readonly source?: Path | undefined;
  readonly version?: number | undefined;
  /** What the change has set, as in `public=on`. */
  readonly value?: string;
  readonly outcome: string;
  /** How often the event occurred in the second that began at `time`. */
  readonly times: number;
  /** The account of the gateway that has reported the request. Only such entries have the fields below. */
  readonly via?: string;
  readonly accessKey?: string;
  /** For temporary credentials, the access key that began the session. */
  readonly parentKey?: string;
  readonly requestId?: string;
  /** For a call of the web console, the S3 operation with the same effect. */
  readonly s3Operation?: string;
  readonly versionId?: string;
  /** Why access was denied, with the deciding statement if there is one. */
  readonly reason?: string;
}

const OPTIONAL_TEXTS = ["via", "accessKey", "parentKey", "requestId", "reason", "s3Operation", "versionId", "value"] as const;

/** `times`: as in AuditEntry. `fields`: the others. */
export function lineOf(time: string, fields: object, times = 1): string {
  return `{"time":"${time}",${times === 1 ? "" : `"times":${times},`}${JSON.stringify(fields).slice(1)}\n`;
}

/** Empty for other kinds of lines and for torn lines. A line about reads has an entry for each file (audit-reads.ts). */
export function entriesIn(line: string, server: string): readonly AuditEntry[] {
  const parsed = parseJson(line);
  if (parsed === undefined) return [];
  const fields: Record<string, unknown> = Object(parsed);
  const { paths, times } = fields;
  const each =
    Array.isArray(paths) && Array.isArray(times) ? paths.map((path, at) => ({ ...fields, path, times: times[at] })) : [fields];
  return each.flatMap((one) => entryOf(one, server) ?? []);
}

function entryOf(fields: Record<string, unknown>, server: string): AuditEntry | undefined {
  const { time, who, from, what, outcome, times } = fields;
  const [path, source] = [fields.path, fields.source].map((text) => (typeof text === "string" ? text : undefined));
  if (typeof time !== "string" || typeof who !== "string" || typeof from !== "string") return undefined;
  if (typeof what !== "string" || typeof outcome !== "string") return undefined;
  const version = typeof fields.version === "number" ? fields.version : undefined;
  const texts = Object.fromEntries(
    OPTIONAL_TEXTS.flatMap((name) => (typeof fields[name] === "string" ? [[name, fields[name]]] : [])),
  );
  return {
    time,
    server,
    who,
    from,
    what,
    path,
    source,
    version,
    outcome,
    times: typeof times === "number" ? times : 1,
    ...texts,
  };
}

/** In a change of the users, old entries call the root key `user:s3-root`. */
function namesRootKey(name: string): boolean {
  return name === "user:s3-root" || isRootAccount(name);
}

/** Whether the caller has this name or access key. A user is found with or without `user:`. */
export function isBy({ who, accessKey, parentKey, path }: AuditEntry, name: string): boolean {
  if (path === USERS && namesRootKey(who) && namesRootKey(name)) return true;
  return [who, formatAuthor(who), userNameIn(who), accessKey, parentKey].includes(name);
}

/** Whether the entry is about this directory, its settings as a bucket, or something below it. */
export function isAbout({ path, source }: AuditEntry, directory: Path): boolean {
  return [path, source].some((name) => name !== undefined && isAtOrBelow(guardedPath(name), directory));
}
