/**
 * An upload that a later put can resume, even after its process was killed. It is a register of its own, which owns the
 * chunks until the file does (P21). Its content is the id under which its chunks are stored.
 */

import { checksumOf, sha256 } from "../../core/base/checksum.ts";
import { isOperatingFailure, lostRace, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { uploadName } from "../../core/base/register-name.ts";
import { isLive } from "../../core/register/head.ts";
import type { Precondition } from "../../core/wire/generated/messages.ts";
import { change } from "./change.ts";
import type { LevelPorts } from "./format.ts";
import { type MutatePorts, mutate } from "./mutate.ts";
import { newVersion } from "./new-version.ts";
import { inlineContent, type ReadPorts, readStrong } from "./read.ts";

type UploadPorts = MutatePorts & ReadPorts & LevelPorts;

/** A put renews an upload that is older than this. So of several puts that resume it at once, only one has to write. */
const RENEW_AFTER_MS = 3_600_000;

export interface UnfinishedUpload {
  readonly register: Path;
  readonly upload: string;
  /** True if an earlier put began this upload, so some chunks may be stored already. */
  readonly isOld: boolean;
}

function registerOf(path: Path, key: string): Path {
  return uploadName(path, sha256(new TextEncoder().encode(key)).slice(0, 16));
}

/** The unfinished upload with this key, if there is one. */
export async function findUpload(ports: UploadPorts, path: Path, key: string): Promise<UnfinishedUpload | undefined> {
  const request = { path: registerOf(path, key), version: 0, want: "content", budgetMs: ports.holder.budgetMs } as const;
  const read = await readStrong(ports, request);
  if (!isLive(read.head)) return undefined;
  const upload = new TextDecoder().decode(await inlineContent(ports, request, read, read.head.current));
  return { register: request.path, upload, isOld: true };
}

/** Begins the upload with this key, or finds and renews it, so that it does not expire during the put. */
export async function openUpload(ports: UploadPorts, path: Path, key: string, by: string): Promise<UnfinishedUpload> {
  const register = registerOf(path, key);
  for (;;) {
    const request = { path: register, version: 0, want: "content", budgetMs: ports.holder.budgetMs } as const;
    const read = await readStrong(ports, request);
    const old = isLive(read.head) ? read.head.current : undefined;
    const upload = old ? new TextDecoder().decode(await inlineContent(ports, request, read, old)) : ports.runtime.random.hex(16);
    const opened = { register, upload, isOld: old !== undefined };
    if (old && ports.holder.time.nowMs() - old.writtenAtMs < RENEW_AFTER_MS) return opened;
    try {
      await beginUpload(ports, opened, by, { absent: !old, version: old?.version ?? 0, random: old?.operation.random ?? "" });
      return opened;
    } catch (error) {
      if (!lostRace(error)) throw error; // the upload has expired, or another process has begun or renewed it
    }
  }
}

/** Writes the register. Its chunks are kept for UPLOAD_KEPT_MS from now on. */
export async function beginUpload(
  ports: MutatePorts,
  { register, upload }: Pick<UnfinishedUpload, "register" | "upload">,
  by: string,
  precondition?: Precondition,
): Promise<void> {
  const content = new TextEncoder().encode(upload);
  const attributes = { sizeBytes: content.length, checksum: checksumOf(content), extents: [] };
  const version = newVersion(attributes, { by }, ports.runtime.clock.wallMs());
  await mutate(ports, {
    path: register,
    change: { put: { version, content } },
    precondition,
    isPreparatory: true,
    ack: 0,
    budgetMs: ports.holder.budgetMs,
  });
}

/** Removes the register of a finished upload. If this fails, the tombstone collector removes it later. */
export async function closeUpload(ports: UploadPorts, { register }: Pick<UnfinishedUpload, "register">): Promise<void> {
  try {
    await change(ports, register, "remove", {});
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    ports.runtime.log.debug("a finished upload could not be removed", { register, why: messageOf(error) });
  }
}
