/** The rules for MINIO_NOTIFY_WEBHOOK_* and MINIO_KMS_SECRET_KEY. test/host/minio/variables.test.ts runs them beside MinIO. */

import { expect, test } from "bun:test";
import { hkdfSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { openDataDir } from "../../src/adapters/storage/data-dir.ts";
import { distinctTargets } from "../../src/cli/flags/target-flags.ts";
import { encryptionOfDirectory, encryptionOfDisks, minioKmsOf } from "../../src/cli/serve/minio-encryption.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { minioTargetsOf } from "../../src/cli/serve/minio-targets.ts";
import { parseXml } from "../../src/frontends/s3-protocol/parse-xml.ts";
import { keptEncryption, keptRules } from "../../src/host/minio/bucket-services.ts";
import { inspectDirectory } from "../../src/host/supervisor/machines/directories.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const ENDPOINT = "http://127.0.0.1/hook";
const NO_FLAGS = { encrypt: false, keyFile: undefined, oldKeyFile: undefined };

function withWebhooks(settings: Record<string, string>) {
  return minioSettingsOf(
    Object.fromEntries(Object.entries(settings).map(([name, value]) => [`MINIO_NOTIFY_WEBHOOK_${name}`, value])),
  );
}

function fileWith(content: string | Uint8Array): string {
  const file = join(newDir(), "key");
  writeFileSync(file, content);
  return file;
}

function kmsOf(byte: number, more = {}) {
  return minioKmsOf({ MINIO_KMS_SECRET_KEY_FILE: fileWith(`name:${Buffer.alloc(32, byte).toString("base64")}\n`), ...more });
}

function usedDirectory(keyFile?: string): string {
  const root = newDir();
  openDataDir(join(root, "dn1"), "datanode", realRuntime("quiet").random, keyFile && { current: keyFile }).close();
  return root;
}

test("only enabled webhooks are defined, and the variables without an effect are named", () => {
  const { targets, notices } = withWebhooks({ ENABLE: '"on"', ENDPOINT, AUTH_TOKEN: "Basic abc", ENDPOINT_B: ENDPOINT });
  expect(targets).toMatchObject([{ name: "_", settings: { url: ENDPOINT, authorization: "Basic abc" } }]);
  expect(notices[0]).toEndWith("no effect on qdfs: MINIO_NOTIFY_WEBHOOK_ENDPOINT_B");
});

test.each(["ENDPOINT", "AUTH_TOKEN", "CLIENT_CERT"])("a webhook with a bad %s is refused, and the value is not shown", (name) => {
  const settings = { ENABLE_A: "on", ENDPOINT_A: ENDPOINT, [`${name}_A`]: "hidden\nvalue" };
  expect(() => withWebhooks(settings)).toThrow(new RegExp(`^MINIO_NOTIFY_WEBHOOK_${name}_A (?!.*hidden)`));
});

test("the name of a webhook can have hyphens, unless it would share its progress with another one", () => {
  const { targets } = withWebhooks({ "ENABLE_my-app": "on", "ENDPOINT_my-app": ENDPOINT });
  expect(distinctTargets(targets)).toMatchObject([{ name: "my-app" }]);
  expect(() => distinctTargets([...targets, { name: "my_app", kind: "webhook" }])).toThrow("must differ");
  for (const name of ["__provisioned", "__restores"])
    expect(() => distinctTargets([{ name, kind: "webhook" }])).toThrow("reserved");
});

test("a move reports the targets, events and encryption that it cannot keep", () => {
  const events = "<Event>s3:Replication:*</Event><Event>s3:ObjectAccessed:*</Event>";
  const rule = (target) => `<QueueConfiguration><Id/>${events}<Queue>arn:minio:sqs::${target}</Queue></QueueConfiguration>`;
  const reported: string[] = [];
  const refuse = (setting: string) => reported.push(setting);
  const rules = parseXml(`<Rules>${["A:webhook", "B:webhook", "A:kafka"].map(rule).join("")}</Rules>`);
  expect(keptRules(rules, { targets: [{ name: "A", kind: "webhook" }] }, refuse)).toMatchObject([
    { events: ["s3:ObjectAccessed:*"] },
  ]);
  const aes = "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>";
  expect(keptEncryption(parseXml(`<Rules><Rule>${aes}</Rule></Rules>`), { canEncrypt: false }, refuse)).toBeUndefined();
  expect(reported).toEqual(["Replication", "B:webhook", "A:kafka", "encryption"].map((text) => expect.stringContaining(text)));
});

test("a malformed key is refused, and is not shown", () => {
  expect(() => minioKmsOf({ MINIO_KMS_SECRET_KEY: "name:hidden" })).toThrow(/^MINIO_KMS_SECRET_KEY must hold(?!.*hidden)/);
});

test("the key is derived as documented, and a missing or changed one is refused", async () => {
  const root = usedDirectory(
    fileWith(new Uint8Array(hkdfSync("sha256", Buffer.alloc(32, 1), "", "qdfs encryption at rest", 32))),
  );
  expect((await encryptionOfDirectory(NO_FLAGS, kmsOf(1), root)).warning).toContain("you lose the data");
  for (const kms of [undefined, kmsOf(2)])
    await expect(encryptionOfDirectory(NO_FLAGS, kms, root)).rejects.toMatchObject({ code: "WRONG_KEY" });
});

test("the key encrypts new directories, and never counts for plain ones", async () => {
  const [plain, encrypted] = [usedDirectory(), usedDirectory(kmsOf(1).keyFile)];
  expect((await encryptionOfDirectory(NO_FLAGS, kmsOf(1), newDir())).flags.encrypt).toBe(true);
  const warning = expect.stringContaining("NOT encrypted");
  expect(await encryptionOfDirectory(NO_FLAGS, kmsOf(1), plain)).toEqual({ flags: NO_FLAGS, warning });
  await expect(encryptionOfDirectory(NO_FLAGS, kmsOf(1, { MINIO_KMS_AUTO_ENCRYPTION: "on" }), plain)).rejects.toThrow(
    "cannot be",
  );
  for (const path of [plain, encrypted, newDir()]) {
    const inspect = async () => [newDir(), path].map((one) => inspectDirectory(one, undefined));
    expect((await encryptionOfDisks(NO_FLAGS, kmsOf(1), inspect)).flags.encrypt).toBe(path !== plain);
  }
});

test("all problems of MinIO's targets are reported at once, and a disabled target has none", () => {
  const { targets, problems } = minioTargetsOf({
    MINIO_NOTIFY_WEBHOOK_ENABLE_GOOD: "on",
    MINIO_NOTIFY_WEBHOOK_ENDPOINT_GOOD: ENDPOINT,
    MINIO_NOTIFY_WEBHOOK_ENABLE_BAD: "on",
    MINIO_NOTIFY_WEBHOOK_CLIENT_KEY_BAD: "key.pem",
    MINIO_NOTIFY_NSQ_ENABLE: "on",
    MINIO_NOTIFY_MYSQL_ENABLE: "off",
    MINIO_NOTIFY_MYSQL_TABLE: "events",
  });
  expect(targets).toMatchObject([{ name: "GOOD", kind: "webhook" }]);
  const variables = problems.map((problem) => problem.split(" ")[0].replace("MINIO_NOTIFY_", ""));
  expect(variables).toEqual(["NSQ_ENABLE", "WEBHOOK_CLIENT_KEY_BAD", "WEBHOOK_ENDPOINT_BAD"]);
});
