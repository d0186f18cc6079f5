/** Stores content as unfinished puts, which no listing shows. A later put makes it a version without sending it again. */
import { QdfsError } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { checkedName, fileOf } from "../../core/base/register-name.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { isStaleMapError } from "../../core/cluster/map/stale.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { confirmsOf } from "../../core/register/holdings.ts";
import { chunkId, chunksOf, sizedExtents, type VersionExtents } from "../../core/wire/extents.ts";
import { chunkSizeFor, upload } from "../chunks/upload.ts";
import type { PreparedPut } from "../objects.ts";
import type { Content } from "../types.ts";
import { requireFeature } from "./format.ts";
import type { PutPorts } from "./put.ts";
import { beginUpload, closeUpload, openUpload, type UnfinishedUpload } from "./unfinished-upload.ts";

/** A put that has been opened. It has no extents until all of its content is stored. */
export interface OpenedPut extends VersionExtents, Pick<UnfinishedUpload, "register" | "upload"> {}

/** A busy DataNode may need several attempts to answer. */
const CONFIRM_TRIES_MAX = 4;

export class PreparedPuts {
  readonly #ports: PutPorts;

  constructor(ports: PutPorts) {
    this.#ports = ports;
  }

  /** Begins the put with this key, or resumes it. */
  async open(path: string, key: string): Promise<UnfinishedUpload> {
    await requireFeature(this.#ports, "sharedChunks", "content can be prepared");
    return await openUpload(this.#ports, checkedName(path), key, "");
  }

  /** Chunks that equal those of `previous` are shared with it, as between successive versions. @throws QdfsError as `upload` */
  async store(
    unfinished: UnfinishedUpload,
    content: Content,
    sizeHintBytes: number,
    previous?: PreparedPut,
  ): Promise<PreparedPut> {
    const { register } = unfinished;
    const request = { path: fileOf(register), content, sizeHintBytes, isPart: true };
    const beforeChunks = async () => ({ unfinished, current: previous });
    const { sizeBytes, checksum, extents } = await upload(this.#ports, { ...request, beforeChunks });
    const stored = { register, sizeBytes, checksum, extents };
    if (previous !== undefined) await this.#ownSharedChunks(stored, previous);
    return stored;
  }

  /** Each put owns all of its chunks, so that either of the two can be released alone (P21). */
  async #ownSharedChunks(put: PreparedPut, previous: PreparedPut): Promise<void> {
    const { holder, peers, router } = this.#ports;
    const uploads = new Set(previous.extents.map((extent) => extent.upload));
    for (const extent of sizedExtents(put).filter((one) => uploads.has(one.upload))) {
      const slice = { extents: [{ ...extent, sizeBytes: 0 }], sizeBytes: extent.sizeBytes };
      const share = { ...slice, path: put.register, from: previous.register };
      const configuration = await holder.configurationOf(put.register);
      const [node = 0] = router.writeOrder(replicasOf(configuration));
      await peers.call(node, configuration, { share }, 3 * QUORUM_TIMEOUT_MS);
    }
  }

  /** Keeps the chunks for another UPLOAD_KEPT_MS. This also saves those of an expired put, unless they were collected. */
  renew(put: OpenedPut): Promise<void> {
    return beginUpload(this.#ports, put, "");
  }

  /** The number of the put's chunks that no DataNode holds for it. @throws QdfsError if a silent DataNode may hold one */
  async countMissing(put: OpenedPut): Promise<number> {
    const { holder, peers } = this.#ports;
    const missing = new Set<ChunkId>(Array.from(chunksOf(put), ({ chunk }) => chunk));
    for (let tries = 1; ; tries++) {
      const asking = confirmsOf(holder.map, put.register, put).map(({ node, confirm }) => async () => {
        if (!confirm.indexes.some((index) => missing.has(chunkId(confirm.upload, index)))) return;
        const { confirmed } = await peers.call(node, { number: 0 }, { confirm }, QUORUM_TIMEOUT_MS);
        const lacking = new Set(confirmed?.missing ?? confirm.indexes);
        for (const index of confirm.indexes) if (!lacking.has(index)) missing.delete(chunkId(confirm.upload, index));
      });
      let failure: QdfsError | undefined;
      for (const ask of asking)
        await ask().catch((error: unknown) => {
          if (!(error instanceof QdfsError)) throw error;
          failure = error;
        });
      if (failure === undefined || missing.size === 0) return missing.size;
      if (tries === CONFIRM_TRIES_MAX) throw failure;
      if (isStaleMapError(failure)) await holder.refresh();
    }
  }

  /** Ends the put, and asks the DataNodes to free its chunks. Those that a version or another put has stay (P22). */
  async release(put: OpenedPut): Promise<void> {
    const { holder, stores } = this.#ports;
    await closeUpload(this.#ports, put);
    const length = Math.ceil(put.sizeBytes / chunkSizeFor(put.sizeBytes, holder.map.policy.chunkSizeBytes));
    const own = Array.from({ length }, (_, index) => chunkId(put.upload, index));
    stores.release(put.register, [...own, ...Array.from(chunksOf(put), ({ chunk }) => chunk)]);
  }
}
