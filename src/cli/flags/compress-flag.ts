/** `--compress`, and MinIO's variables that stand for it. */
import { Option } from "clipanion";
import { minioCompressionOf } from "../../host/minio/compression-setting.ts";
import type { Output } from "../output/output.ts";
import type { EncryptionFlags } from "./encryption-flags.ts";

export function compressOption() {
  return Option.Boolean("--compress", {
    description:
      "compress new files; --no-compress turns this off. A restart applies either only if it has changed (default: unchanged, initially off; see `qdfs help storage`)",
  });
}

/** The value of the flag for the SuperNodes of `qdfs server`. */
export function compressOfServer(flag: boolean | undefined, { encrypt }: EncryptionFlags, output: Output): boolean | undefined {
  if (flag !== undefined) return flag;
  const { compress, warning } = minioCompressionOf(process.env, encrypt === true);
  if (warning !== undefined) output.warning(warning, { notCompressed: warning });
  return compress;
}
