/** Lists the buckets whose settings this DataNode stores. The catalogue of the SuperNodes does not have these registers. */
import { covers } from "../../core/access/table.ts";
import type { Path } from "../../core/base/ids.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { SCAN_PAGE_MAX } from "../../core/limits.ts";
import type { Caller } from "../../core/ports.ts";
import { isLive } from "../../core/register/head.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { BucketNamesReply } from "../../core/wire/generated/messages.ts";
import { pathPages, type Source } from "./store-pages.ts";

const PREFIX = bucketName("/");

/** Returns one page of names. The caller gets only those of the buckets whose settings it may read. */
export async function bucketNames(source: Source, after: string, caller?: Caller): Promise<BucketNamesReply> {
  const isWanted = (register: Path): boolean => {
    if (caller?.grant && !covers(caller.grant, register)) return false;
    const stored = source.store.register(register);
    const head = stored && readableHead(stored.head);
    return head === undefined || isLive(head);
  };
  const names: string[] = [];
  for await (const page of pathPages(source, { prefix: PREFIX, after: PREFIX + after })) {
    const wanted = await source.replica.readBetweenCommits(() => page.filter(isWanted));
    names.push(...wanted.map((register) => register.slice(PREFIX.length)));
    if (names.length >= SCAN_PAGE_MAX) return { names, more: true };
  }
  return { names, more: false };
}
