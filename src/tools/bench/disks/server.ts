/**
 * The process behind a modelled disk. It serves the file `image` of its working directory through FUSE, and delays each answer as
 * the model says. It ends when the file has been unmounted.
 */
import { fstatSync, openSync, readSync, writeSync, writevSync } from "node:fs";
import { constants } from "node:os";
import { NO_BYTES } from "../../../core/base/bytes.ts";
import { systemCode } from "../../../core/base/errors.ts";
import {
  encodeAttributes,
  encodeHeader,
  encodeInit,
  encodeOpened,
  encodeSize,
  OpenAs,
} from "../../../frontends/mount/fuse/replies.ts";
import { Op, REQUEST_BYTES_MAX, Request, TRANSFER_BYTES_MAX } from "../../../frontends/mount/fuse/requests.ts";
import { DiskModel } from "./model.ts";

/** The descriptor of /dev/fuse that the parent has mounted. */
const DEVICE = 3;
const UNANSWERED: readonly number[] = [Op.FORGET, Op.BATCH_FORGET, Op.INTERRUPT];
/** Sleeps are inexact, so later requests make up for a difference of up to this much. */
const CARRIED_MS_MAX = 2;

const image = openSync("image", "r+");
const model = new DiskModel(Bun.mmap("state"));
const [received, content] = [Buffer.alloc(REQUEST_BYTES_MAX), Buffer.alloc(TRANSFER_BYTES_MAX)];
let carriedMs = 0;

/** Runs `work`, and sleeps for the rest of the duration. */
function taking(durationMs: number, work: () => Uint8Array): Uint8Array {
  const endMs = performance.now() + durationMs + carriedMs;
  const body = work();
  const restMs = Math.round(endMs - performance.now());
  if (restMs > 0) Bun.sleepSync(restMs);
  carriedMs = Math.max(-CARRIED_MS_MAX, endMs - performance.now());
  return body;
}

/** Returns undefined for a request that a disk does not need. */
function answer(request: Request): Uint8Array | undefined {
  const [offset, sizeBytes] = [request.i64(8), request.u32(16)];
  switch (request.op) {
    case Op.INIT:
      return encodeInit(request);
    case Op.GETATTR: {
      const file = { node: 1, inode: 1n, type: "file", mode: 0o600, links: 1, uid: 0, gid: 0 } as const;
      const times = { modified: { ms: 0, ns: 0 }, changedAtMs: 0, validMs: 3_600_000 };
      return encodeAttributes({ ...file, ...times, sizeBytes: fstatSync(image).size });
    }
    case Op.OPEN:
      return encodeOpened(0, OpenAs.DIRECT_IO);
    case Op.READ:
      return taking(model.transfer("read", offset, sizeBytes), () =>
        content.subarray(0, readSync(image, content, 0, sizeBytes, offset)),
      );
    case Op.WRITE:
      return taking(model.transfer("write", offset, sizeBytes), () =>
        encodeSize(writeSync(image, request.bytes(40, sizeBytes), 0, sizeBytes, offset)),
      );
    case Op.FSYNC:
      return taking(model.flush(), () => NO_BYTES);
    default:
      return undefined;
  }
}

for (;;) {
  try {
    readSync(DEVICE, received, 0, received.length, null);
    const request = new Request(received);
    if (UNANSWERED.includes(request.op)) continue;
    const body = answer(request);
    const parts = body === undefined ? [] : [body];
    writevSync(DEVICE, [encodeHeader(request.unique, body === undefined ? constants.errno.ENOSYS : 0, parts), ...parts]);
  } catch (error) {
    const code = systemCode(error);
    if (code === "ENODEV" || code === "ECONNABORTED") break;
    if (code !== "ENOENT" && code !== "EINTR") throw error; // these two mean that a request was interrupted
  }
}
