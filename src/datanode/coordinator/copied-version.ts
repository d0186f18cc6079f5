/**
 * Reads the version that a copy is made from. The coordinator reads it itself, and never takes a list of chunks from a client.
 */
import { NO_BYTES } from "../../base/bytes.ts";
import { QdfsError } from "../../base/errors.ts";
import { levelOf, SHARING_LEVEL } from "../../cluster/format-level.ts";
import { unlocked } from "../../cluster/locks.ts";
import { configurationOf, partitionOf } from "../../cluster/map.ts";
import { isInline } from "../../register/head.ts";
import { versionsOf } from "../../register/holdings.ts";
import type { Copy, Put, Version } from "../../wire/messages.ts";
import type { ContentSource } from "./content-source.ts";
import { type Settlers, settledHead } from "./settled-head.ts";

/**
 * The put that makes the copy. The chunks stay where they are, and get another owner (P21).
 * @throws QdfsError NOT_FOUND if the version is not kept any more, CONFIGURATION_STALE, and as settledHead
 */
export async function copiedVersion(settlers: Settlers, contents: ContentSource, copy: Copy): Promise<Put> {
  const { map } = settlers.maps;
  const { from, version: number, random, writtenAtMs, by, facts } = copy;
  if (levelOf(map) < SHARING_LEVEL)
    throw new QdfsError("CONFIGURATION_STALE", "the format level that a copy needs is not known here yet");
  const head = await settledHead(settlers, from, "settle");
  const version = versionsOf(head).find((one) => one.version === number && one.operation.random === random);
  if (version === undefined) throw new QdfsError("NOT_FOUND", `${from}@${number} is not kept any more`, { path: from });
  const configuration = configurationOf(map, partitionOf(map, from));
  const content = isInline(version) ? await contents.inlineBytes(from, configuration, version) : NO_BYTES;
  const own = facts ? replacedBy(facts) : { headers: unlocked(version.headers) };
  return { version: { ...version, ...own, writtenAtMs, by }, content };
}

function replacedBy({ contentType, metadata, headers, modifiedAtMs, modifiedNs }: Version): Partial<Version> {
  return { contentType, metadata, headers, modifiedAtMs, modifiedNs };
}
