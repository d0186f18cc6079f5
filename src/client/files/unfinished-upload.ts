/**
 * An upload that a later put can resume, even after its process was killed. It is a register of its own, which owns the
 * chunks until the file does (P21). Its content is the id under which its chunks are stored.
 */

import { checksumOf, sha256 } from "../../core/base/checksum.ts";
import { codeOf, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { uploadName } from "../../core/base/register-name.ts";
import { isLive } from "../../core/register/head.ts";
import type { Precondition } from "../../core/wire/messages.ts";
import { change } from "./change.ts";
import type { LevelPorts } from "./format.ts";
import { type MutatePorts, mutate } from "./mutate.ts";
import { newVersion } from "./new-version.ts";
import { inlineContent, type ReadPorts, readStrong } from "./read.ts";

type UploadPorts = MutatePorts & ReadPorts & LevelPorts;

export interface UnfinishedUpload {
  readonly register: Path;
  readonly upload: string;
  /** True if an earlier put began this upload, so some chunks may be stored already. */
  readonly isOld: boolean;
}

/** Finds the upload with this key, or begins it. */
export async function openUpload(ports: UploadPorts, path: Path, key: string, by: string): Promise<UnfinishedUpload> {
  const register = uploadName(path, sha256(new TextEncoder().encode(key)).slice(0, 16));
  for (;;) {
    const request = { path: register, version: 0, want: "content", budgetMs: ports.holder.budgetMs } as const;
    const read = await readStrong(ports, request);
    if (isLive(read.head)) {
      const upload = new TextDecoder().decode(await inlineContent(ports, request, read, read.head.current));
      return { register, upload, isOld: true };
    }
    const upload = ports.runtime.random.hex(16);
    try {
      await beginUpload(ports, { register, upload }, by, { absent: true, version: 0, random: "" });
      return { register, upload, isOld: false };
    } catch (error) {
      if (codeOf(error) !== "ALREADY_EXISTS") throw error; // another process has begun the same upload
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
