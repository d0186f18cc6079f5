/** Each of these mistakes leaves a copy, or a server that replaces MinIO, less protected than the original. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const ENCRYPTED = "test/frontends/s3/import/encrypted.test.ts";
const PUBLIC_TARGET = "test/frontends/s3/import/public-target.test.ts";

export const PROTECTION_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/frontends/s3/import/encrypted.ts", ENCRYPTED, [
    ["an import drops the encryption of a qdfs", 'headers.has("x-qdfs-encrypted")', "false", "from a qdfs"],
    ["an import drops Amazon's key service", 'algorithm === "AES256" &&', "", "key service"],
  ]),
  ...disabledGuards("src/frontends/s3/mirror/begin.ts", ENCRYPTED, [
    ["a new mirror keeps only the encryption of MinIO", 'needsEncryption: "always"', "needsEncryption: true", "a new mirror"],
  ]),
  ...disabledGuards("src/cli/locations/bucket-copy.ts", PUBLIC_TARGET, [
    ["a pattern publishes a bucket", "!ANY_NAME.test(below)", 'below !== "*"', "wildcards stand"],
    ["a sync drops the encryption", "canEncrypt(source.client.map)", "false", "a sync from"],
  ]),
  ...disabledGuards("src/cli/config/unknown-variables.ts", "test/cli/dropped-settings.test.ts", [
    ["a misspelled protection is only listed", "!PROTECTIVE.test(meant)", "true", "misspelled"],
  ]),
];
