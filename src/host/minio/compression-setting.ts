/** Translates MinIO's variables and stored settings for compression into the cluster's setting. */
import { stripQuotes } from "../../core/base/text.ts";
import { COMPRESS_COMMAND } from "../../core/cluster/capacity/compression.ts";
import type { Environment } from "../local/small-file.ts";
import type { StoredSettings } from "./server-setup.ts";
import { isSwitchedOff, isSwitchedOn } from "./setting-words.ts";

/** The spellings of each setting. The first one that has a value counts. */
export const COMPRESSION_VARIABLES = {
  enable: ["MINIO_COMPRESSION_ENABLE", "MINIO_COMPRESS_ENABLE", "MINIO_COMPRESS"],
  allow_encryption: ["MINIO_COMPRESSION_ALLOW_ENCRYPTION", "MINIO_COMPRESS_ALLOW_ENCRYPTION"],
} as const;

export interface WantedCompression {
  /** Undefined: nothing asks for a change. */
  readonly compress: boolean | undefined;
  readonly warning?: string;
}

/** As in MinIO, a variable takes precedence over the stored setting. A stored `off` is only MinIO's default. */
export function minioCompressionOf(variables: Environment, isEncrypted: boolean, stored?: StoredSettings): WantedCompression {
  const given = (key: keyof typeof COMPRESSION_VARIABLES): string | undefined =>
    COMPRESSION_VARIABLES[key].map((name) => stripQuotes(variables[name] ?? "")).find(Boolean);
  if (isSwitchedOff(given("enable"))) return { compress: false };
  if (!isSwitchedOn(given("enable") ?? stored?.get("enable"))) return { compress: undefined };
  if (!isEncrypted || isSwitchedOn(given("allow_encryption") ?? stored?.get("allow_encryption"))) return { compress: true };
  const warning =
    "MinIO's setting does not turn compression on, because this store is encrypted, and compressed sizes can reveal content. " +
    "To accept that, set MINIO_COMPRESSION_ALLOW_ENCRYPTION=on";
  return { compress: false, warning };
}

/** For a move that finds compressed objects, if the cluster does not compress. */
export function adviseCompression(isEncrypted: boolean): string {
  const allowance = isEncrypted ? " and MINIO_COMPRESSION_ALLOW_ENCRYPTION=on" : "";
  const ways = `start the server with MINIO_COMPRESSION_ENABLE=on${allowance}, or run \`${COMPRESS_COMMAND} on\``;
  return `MinIO's compressed objects take their full size, because compression is off in qdfs. To change that, ${ways}`;
}
