import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseBucket } from "../../src/cli/flags/bucket-flag.ts";
import { minioSettingsOf, onlyDirectory, parseListenAddress } from "../../src/cli/serve/minio-settings.ts";
import { minioKey } from "../../src/cli/serve/s3-access.ts";

test.each([
  "MINIO_KMS_SECRET_KEY",
  "MINIO_IDENTITY_OPENID_CONFIG_URL",
  "MINIO_NOTIFY_KAFKA_ENABLE",
  "MINIO_DISTRIBUTED_MODE_ENABLED",
  "MINIO_CONFIG_ENV_FILE",
])("%s is refused unless it is off, and its value is not shown", (name) => {
  expect(() => minioSettingsOf({ [name]: "hidden" })).toThrow(new RegExp(`^${name} cannot be honoured(?!.*hidden)`));
  for (const off of ["off", "no", ""]) expect(minioSettingsOf({ [name]: off }).buckets).toEqual([]);
});

test("variables without an effect are named, except those that Kubernetes sets", () => {
  const links = { MINIO_PORT: "tcp://10.96.0.7:9000", MINIO_SERVICE_HOST: "10.96.0.7", MINIO_PORT_9000_TCP_ADDR: "10.96.0.7" };
  const { notices } = minioSettingsOf({ ...links, MINIO_ROOT_USER: "me", MINIO_SERVER_URL: "https://s3.example.com" });
  expect(notices).toEqual(["these variables have no effect on qdfs: MINIO_SERVER_URL"]);
});

test("Bitnami's buckets and ports are understood", () => {
  const settings = minioSettingsOf({
    MINIO_DEFAULT_BUCKETS: '"one, two:download;six:none ten:public"',
    MINIO_API_PORT_NUMBER: "80",
  });
  expect(settings).toMatchObject({ buckets: ["one", "two:public", "six:private", "ten:public"], address: ":80" });
  expect(settings.notices).toEqual([expect.stringContaining("ten:public: anybody may read")]);
  expect(() => minioSettingsOf({ MINIO_DEFAULT_BUCKETS: "one:upload" })).toThrow(
    'MINIO_DEFAULT_BUCKETS cannot take "one:upload"',
  );
  expect(() => parseBucket("My_Bucket")).toThrow("lower-case");
});

test("an address may lack its host, but not its port", () => {
  const parsed = [":9001", '":9001"', "[::1]:80", "minio:0"].map((text) => parseListenAddress(text, "--address"));
  expect(parsed).toEqual([{ port: "9001" }, { port: "9001" }, { host: "::1", port: "80" }, { host: "minio", port: "0" }]);
  for (const text of ["9001", ":70000", "http://a:1"])
    expect(() => parseListenAddress(text, "--address")).toThrow("--address takes");
});

test("several disks or machines are refused, and never taken for the name of a directory", () => {
  for (const many of [["/a", "/b"], ["/data{1...4}"], ["http://minio1/data"]])
    expect(() => onlyDirectory(many)).toThrow("one directory");
});

test("MinIO's older variables give the key, unless the newer ones do, and half a key is refused", () => {
  const older = { MINIO_ACCESS_KEY: "older", MINIO_SECRET_KEY: "older-secret" };
  expect(minioKey(older)?.accessKey).toBe("older");
  expect(minioKey({ ...older, MINIO_ROOT_USER: "newer", MINIO_ROOT_PASSWORD: "newer-secret" })?.accessKey).toBe("newer");
  expect(() => minioKey({ ...older, MINIO_ROOT_USER: "newer" })).toThrow("MINIO_ROOT_PASSWORD is not set");
});

test("the variables that MinIO's image sets count only if their files exist", () => {
  const env = {
    MINIO_ROOT_USER: "someone",
    MINIO_ROOT_PASSWORD: "some-secret",
    MINIO_ROOT_USER_FILE: "access_key",
    MINIO_ROOT_PASSWORD_FILE: "secret_key",
    MINIO_KMS_SECRET_KEY_FILE: "kms_master_key",
    MINIO_CONFIG_ENV_FILE: "config.env",
  };
  expect([minioKey(env)?.accessKey, minioSettingsOf(env).notices]).toEqual(["someone", []]);
  const [before, dir] = [process.cwd(), mkdtempSync(join(tmpdir(), "qdfs-minio-"))];
  try {
    process.chdir(dir);
    writeFileSync("kms_master_key", "a key");
    expect(() => minioSettingsOf(env)).toThrow("MINIO_KMS_SECRET_KEY_FILE cannot be honoured");
  } finally {
    process.chdir(before);
    rmSync(dir, { recursive: true });
  }
});
