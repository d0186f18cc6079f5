/** The cluster's setting for compression, and the words for what it saves. Pure. */
import { formatSize } from "../../base/units.ts";
import type { Policy, StatusReply } from "../../wire/generated/messages.ts";

export const COMPRESS_COMMAND = "qdfs storage compress";

/** Applies `--compress` or `--no-compress` only if the flag has changed, so that a restart does not undo a command. */
export function withCompressFlag(policy: Policy, compress: boolean | undefined): Policy {
  return compress === undefined || compress === policy.compressFlag ? policy : { ...policy, compress, compressFlag: compress };
}

/** One copy of the current files, after compression. */
export function storedBytesOf({ bytes = 0, savedBytes = 0 }: Partial<Pick<StatusReply, "bytes" | "savedBytes">>): number {
  return bytes - savedBytes;
}

/** Undefined if compression is off, and no current file is compressed. */
export function formatCompression({ policy, bytes, savedBytes = 0 }: StatusReply): string | undefined {
  if (savedBytes === 0) return policy.compress ? "compression is on, and has made no current file smaller" : undefined;
  const state = policy.compress ? "compression is on, and saves" : "compression is off for new files, and still saves";
  const sizes = `one copy of the current files takes ${formatSize(bytes - savedBytes)} instead of ${formatSize(bytes)}`;
  return `${state} ${formatSize(savedBytes)}: ${sizes}`;
}
