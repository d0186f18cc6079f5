import { expect, test } from "bun:test";
import { chmodSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { protectSecretFile } from "../../src/cli/machines/machine-flags.ts";
import { retireRootKey, secretsFileFor, writeSecrets } from "../../src/cli/serve/secrets-file.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();

function withSettingsIn<Result>(directory: string, work: () => Result): Result {
  const before = process.env.XDG_CONFIG_HOME;
  process.env.XDG_CONFIG_HOME = directory;
  try {
    return work();
  } finally {
    if (before === undefined) delete process.env.XDG_CONFIG_HOME;
    else process.env.XDG_CONFIG_HOME = before;
  }
}

test("secrets go to a private file in the data directory, unless --secrets-file names another", () => {
  const data = temporaryDir();
  const file = secretsFileFor(undefined, data, false);
  writeSecrets(file, { secretKey: "abc" });
  expect([dirname(file), statSync(file).mode & 0o777]).toEqual([data, 0o600]);
  expect(readFileSync(file, "utf8")).toBe("QDFS_S3_SECRET_KEY=abc\n");
  expect(secretsFileFor("/elsewhere", data, false)).toBe("/elsewhere");
});

test("the secrets of an encrypted store stay off its disk, also if the user has no other home directory", () => {
  const [data, home] = [temporaryDir(), temporaryDir()];
  expect(dirname(withSettingsIn(home, () => secretsFileFor(undefined, data, true)))).toBe(join(home, "qdfs"));
  writeFileSync(join(home, "file"), "");
  for (const unusable of [data, join(home, "file")]) {
    const file = withSettingsIn(unusable, () => secretsFileFor(undefined, data, true));
    expect([file.startsWith(unusable), statSync(dirname(file)).mode & 0o777]).toEqual([false, 0o700]);
    rmSync(dirname(file), { recursive: true });
  }
});

test.each([false, true])(
  "a root key that has ended is marked as replaced, and other secrets stay (encrypted: %p)",
  (isEncrypted) =>
    withSettingsIn(temporaryDir(), () => {
      const [data, key] = [temporaryDir(), { accessKey: "A", secretKey: "b" }];
      const file = secretsFileFor(undefined, data, isEncrypted);
      writeSecrets(file, { recoveryKey: "r", ...key });
      retireRootKey(undefined, data, key);
      expect(readFileSync(file, "utf8")).not.toContain("replaced");
      retireRootKey(undefined, data, { ...key, secretKey: "supplied" });
      expect(readFileSync(file, "utf8")).toBe(
        "QDFS_RECOVERY_KEY=r\n# replaced: QDFS_S3_ACCESS_KEY=A\n# replaced: QDFS_S3_SECRET_KEY=b\n",
      );
    }),
);

test("a start closes the file of the cluster secret to other users, and leaves a private one alone", () => {
  const file = join(temporaryDir(), "secret");
  writeFileSync(file, "");
  chmodSync(file, 0o644);
  expect(protectSecretFile(file, true)).toEqual([expect.stringContaining("can no longer read")]);
  expect([statSync(file).mode & 0o777, protectSecretFile(file, true)]).toEqual([0o640, []]);
});
