/** The names that this DataNode stores, for questions that the catalogue of the SuperNodes cannot answer. */
import { covers } from "../../core/access/table.ts";
import { NO_BYTES } from "../../core/base/bytes.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { creationTimeIn } from "../../core/bucket-settings/settings.ts";
import type { NodeStore } from "../../core/datanode-ports.ts";
import { SCAN_PAGE_MAX } from "../../core/limits.ts";
import type { Caller } from "../../core/ports.ts";
import { isLive } from "../../core/register/head.ts";
import { readableHead } from "../../core/wire/codec.ts";
import type { BucketNamesReply, NameBelowReply } from "../../core/wire/generated/messages.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import { pathPages, type Source } from "./store-pages.ts";

const PREFIX = bucketName("/");
/** The results for the heads that the store has cached. A head has the checksum of its settings, so none gets outdated. */
const creationTimes = new WeakMap<Uint8Array, number>();

type WithMap = Source & { readonly maps: Pick<AdoptedMap, "numberOf"> };

/** Returns one page of the buckets that have settings here. The caller gets only those whose settings it may read. */
export async function bucketNames(source: WithMap, after: string, caller?: Caller): Promise<BucketNamesReply> {
  const [names, createdAtMs]: [string[], number[]] = [[], []];
  for await (const page of pathPages(source, { prefix: PREFIX, after: PREFIX + after })) {
    await source.replica.readBetweenCommits(() => {
      for (const register of page) {
        const timeMs = isCovered(register, caller) ? creationTime(source.store, register) : undefined;
        if (timeMs === undefined) continue;
        names.push(register.slice(PREFIX.length));
        // The copy of a former replica may be outdated.
        createdAtMs.push(source.maps.numberOf(register) === undefined ? 0 : timeMs);
      }
    });
    if (names.length >= SCAN_PAGE_MAX) return { names, createdAtMs, more: true };
  }
  return { names, createdAtMs, more: false };
}

/** Undefined if the settings are deleted, and 0 if they do not tell the time. */
function creationTime(store: NodeStore, register: Path): number | undefined {
  const encoded = store.register(register)?.head ?? NO_BYTES;
  const known = creationTimes.get(encoded);
  if (known !== undefined) return known;
  const head = readableHead(encoded);
  if (!isLive(head)) return head === undefined ? 0 : undefined;
  try {
    const bytes = store.content(register, head.current.operation.random);
    if (bytes === undefined || checksumOf(bytes) !== head.current.checksum) return 0;
    const timeMs = creationTimeIn(bytes) ?? 0;
    creationTimes.set(encoded, timeMs);
    return timeMs;
  } catch (error) {
    return ignoreFailure(error) ?? 0;
  }
}

/** Returns the first file or marker below a directory. @throws QdfsError BAD_PATH, NOT_ALLOWED */
export async function nameBelow(source: Source, marker: string, caller?: Caller): Promise<NameBelowReply> {
  if (!marker.startsWith("/") || !marker.endsWith("/")) throw new QdfsError("BAD_PATH", "a marker begins and ends with /");
  if (caller?.grant && !covers(caller.grant, marker)) throw new QdfsError("NOT_ALLOWED", `this token may not list ${marker}`);
  for await (const page of pathPages(source, { prefix: marker })) {
    const name = await source.replica.readBetweenCommits(() =>
      page.find((path) => isCovered(path, caller) && mayExist(source.store, path)),
    );
    if (name !== undefined) return { name };
  }
  return { name: "" };
}

function isCovered(register: Path, caller?: Caller): boolean {
  return !caller?.grant || covers(caller.grant, register);
}

function mayExist(store: NodeStore, register: Path): boolean {
  const head = readableHead(store.register(register)?.head ?? NO_BYTES);
  return head === undefined || isLive(head);
}
