/** The names that this DataNode stores, for questions that the catalogue of the SuperNodes cannot answer. */
import { covers } from "../../core/access/table.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { SCAN_PAGE_MAX } from "../../core/limits.ts";
import type { Caller } from "../../core/ports.ts";
import { isLive } from "../../core/register/head.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { BucketNamesReply, NameBelowReply } from "../../core/wire/generated/messages.ts";
import { pathPages, type Source } from "./store-pages.ts";

const PREFIX = bucketName("/");

/** Returns one page of the buckets that have settings here. The caller gets only those whose settings it may read. */
export async function bucketNames(source: Source, after: string, caller?: Caller): Promise<BucketNamesReply> {
  const names: string[] = [];
  for await (const page of pathPages(source, { prefix: PREFIX, after: PREFIX + after })) {
    const wanted = await source.replica.readBetweenCommits(() => page.filter((register) => isShown(source, register, caller)));
    names.push(...wanted.map((register) => register.slice(PREFIX.length)));
    if (names.length >= SCAN_PAGE_MAX) return { names, more: true };
  }
  return { names, more: false };
}

/** Returns the first file or marker below a directory. @throws QdfsError BAD_PATH, NOT_ALLOWED */
export async function nameBelow(source: Source, marker: string, caller?: Caller): Promise<NameBelowReply> {
  if (!marker.startsWith("/") || !marker.endsWith("/")) throw new QdfsError("BAD_PATH", "a marker begins and ends with /");
  if (caller?.grant && !covers(caller.grant, marker)) throw new QdfsError("NOT_ALLOWED", `this token may not list ${marker}`);
  for await (const page of pathPages(source, { prefix: marker })) {
    const name = await source.replica.readBetweenCommits(() => page.find((path) => isShown(source, path, caller)));
    if (name !== undefined) return { name };
  }
  return { name: "" };
}

function isShown({ store }: Source, register: Path, caller?: Caller): boolean {
  if (caller?.grant && !covers(caller.grant, register)) return false;
  const stored = store.register(register);
  const head = stored && readableHead(stored.head);
  return head === undefined || isLive(head);
}
