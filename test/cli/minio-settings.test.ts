import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseBucket } from "../../src/cli/flags/bucket-flag.ts";
import { verbFirst } from "../../src/cli/parsing/arguments.ts";
import { isDirectoryList, minioSettingsOf, parseListenAddress } from "../../src/cli/serve/minio-settings.ts";
import { minioKey } from "../../src/cli/serve/s3-access.ts";
import { frontOf } from "../../src/cli/serve/up-front.ts";
import { parseRequest } from "../../src/frontends/s3-protocol/request.ts";

test.each([
  "MINIO_KMS_KES_ENDPOINT",
  "MINIO_IDENTITY_LDAP_USERNAME_FORMAT",
  "MINIO_IDENTITY_OPENID_MISTYPED",
  "MINIO_NOTIFY_NSQ_ENABLE",
  "MINIO_DISTRIBUTED_MODE_ENABLED",
  "MINIO_CONFIG",
])("%s is refused unless it is off, and its value is not shown", (name) => {
  expect(() => minioSettingsOf({ [name]: "hidden" })).toThrow(new RegExp(`^${name} cannot be honoured(?!.*hidden)`));
  for (const off of ["off", "no", ""]) expect(minioSettingsOf({ [name]: off }).buckets).toEqual([]);
});

test("variables without an effect are named, except those that Kubernetes sets", () => {
  const links = { MINIO_PORT: "tcp://10.96.0.7:9000", MINIO_SERVICE_HOST: "10.96.0.7", MINIO_PORT_9000_TCP_ADDR: "10.96.0.7" };
  const { notices } = minioSettingsOf({
    ...links,
    MINIO_ROOT_USER: "me",
    MINIO_SITE_NAME: "home",
    MINIO_IDENTITY_STS_EXPIRY: "24h",
  });
  expect(notices).toEqual(["these variables have no effect on qdfs: MINIO_IDENTITY_STS_EXPIRY, MINIO_SITE_NAME"]);
});

test("Bitnami's buckets and ports are understood", () => {
  const settings = minioSettingsOf({
    MINIO_DEFAULT_BUCKETS: '"one, two:download;six:none ten:public"',
    MINIO_API_PORT_NUMBER: "80",
  });
  expect(settings).toMatchObject({ buckets: ["one", "two:public", "six:private", "ten:public"], address: ":80" });
  expect(settings.notices).toEqual([expect.stringContaining("ten:public: in qdfs, even a public bucket needs the key")]);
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

test("several disks or machines are a list, and never taken for the name of a directory", () => {
  for (const many of [["/a", "/b"], ["/data{1...4}"], ["http://minio1/data"]]) expect(isDirectoryList(many)).toBe(true);
  expect([isDirectoryList([]), isDirectoryList(["/no/such/data"])]).toEqual([false, false]);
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
    expect(() => minioSettingsOf(env)).toThrow("kms_master_key must hold NAME:KEY");
  } finally {
    process.chdir(before);
    rmSync(dir, { recursive: true });
  }
});

test("MINIO_API_ROOT_ACCESS=off is refused wherever MinIO's root key would be valid", () => {
  const root = { MINIO_ROOT_USER: "someone", MINIO_ROOT_PASSWORD: "some-secret" };
  for (const off of ["off", '"OFF"', "disabled"])
    for (const read of [minioKey, minioSettingsOf])
      expect(() => read({ ...root, MINIO_API_ROOT_ACCESS: off })).toThrow("MINIO_API_ROOT_ACCESS=off cannot be honoured");
  expect(minioSettingsOf({ ...root, MINIO_API_ROOT_ACCESS: "on" }).notices).toEqual([]);
});

test("a user may have any character that does not delimit it in a signature", () => {
  const read = (MINIO_ROOT_USER) => minioKey({ MINIO_ROOT_USER, MINIO_ROOT_PASSWORD: "some-secret" })?.accessKey;
  expect(read("team:a/b!")).toBe("team:a/b!");
  for (const user of ["a,b", "a=b", "a b"]) expect(() => read(user)).toThrow("an access key has");
});

test("MINIO_DOMAIN may be a list, and in Kubernetes minio.DOMAIN is not a bucket", () => {
  const buckets = (env) => {
    const { domain } = minioSettingsOf({ MINIO_DOMAIN: "one.test, s3.one.test", ...env });
    const hosts = ["a.one.test", "b.s3.one.test:9000", "s3.one.test", "minio.one.test", "someone.test"];
    return hosts.map((host) => parseRequest("GET", "/path/k", ["host", host], domain).bucket);
  };
  expect(buckets({})).toEqual(["a", "b", "path", "minio", "path"]);
  expect(buckets({ KUBERNETES_SERVICE_HOST: "127.0.0.1" })).toEqual(["a", "b", "path", "path", "path"]);
});

test("MinIO's flags may come before `server`", () => {
  const flags = ["--certs-dir", "server", "--compat", "-C", "/etc/minio", "--config-dir=/c", "--anonymous"];
  expect(verbFirst([...flags, "server", "/data"])).toEqual(["server", ...flags, "/data"]);
});

test("the key in MinIO's variables is the root key with and without --host, and half a key is refused", () => {
  const wanted = (env, host?) => {
    Object.assign(process.env, env);
    try {
      return frontOf({ bucket: [], webhook: [], host }, 0).s3.key?.accessKey;
    } finally {
      for (const name of Object.keys(env)) delete process.env[name];
    }
  };
  const root = { MINIO_ROOT_USER: "someone", MINIO_ROOT_PASSWORD: "some-secret" };
  expect([wanted(root), wanted(root, "127.0.0.1")]).toEqual(["someone", "someone"]);
  expect(() => wanted({ MINIO_ACCESS_KEY: "half" })).toThrow("MINIO_SECRET_KEY is not set");
  expect(() => wanted({ ...root, MINIO_API_ROOT_ACCESS: "off" })).toThrow("cannot be honoured");
});

test("the public URLs of S3 and the console are read, and a malformed one does not prevent the start", () => {
  const env = { MINIO_SERVER_URL: "https://s3.test/", MINIO_BROWSER_REDIRECT_URL: "https://s3.test/ui/" };
  expect(minioSettingsOf(env)).toMatchObject({
    publicEndpoint: "https://s3.test",
    consoleUrl: "https://s3.test/ui/",
    notices: [],
  });
  expect(minioSettingsOf({ MINIO_BROWSER_REDIRECT: "off" }).consoleUrl).toBe(false);
  expect(minioSettingsOf({ MINIO_SERVER_URL: "s3.test:9000" }).notices).toEqual([expect.stringContaining("is not a URL")]);
});
