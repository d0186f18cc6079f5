/** A setting that protects a server is applied or refused, even if it is misspelled or meant for MinIO. */
import { expect, test } from "bun:test";
import { variablesOfServers } from "../../src/cli/config/configure.ts";
import { refuseMisspelledStore } from "../../src/cli/config/misspelled-store.ts";
import { checkVariables } from "../../src/cli/config/unknown-variables.ts";
import { VERBS } from "../../src/cli/entry/verbs.ts";
import { refuseMinioOptions } from "../../src/cli/serve/minio-options.ts";
import { chooseListenAddress, minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { DESCRIBED_VARIABLES } from "../../src/tools/reference/environment.ts";
import { ROOT } from "../../src/tools/repository.ts";

const check = (env: Record<string, string>) => checkVariables(env, variablesOfServers(VERBS, "server"));
const allSet = (names: readonly string[]) => Object.fromEntries(names.map((name) => [name, "1"]));

test.each([
  ["ENCRYPTION", "ENCRYPT"],
  ["ENCRYPTION_KEY_FILE", "KEY_FILE"],
  ["KEYFILE", "KEY_FILE"],
  ["SECUR", "SECURE"],
  ["SSL_CERTIFICATE", "TLS_CERT"],
  ["ADRESS", "ADDRESS"],
  ["CERT_DIR", "CERTS_DIR"],
])("the misspelled variable for %s is refused", async (typed, meant) => {
  await expect(check({ [`QDFS_${typed}`]: "true" })).rejects.toThrow(`Did you mean QDFS_${meant}?`);
});

test.each([
  ["SUPERNODES", "SUPERNODE"],
  ["SUPER_NODE", "SUPERNODE"],
  ["SUPERNDOE", "SUPERNODE"],
  ["SUPERNODEFILE", "SUPERNODE_FILE"],
  ["SERVERDIR", "SERVER_DIR"],
])("a command does not take the default store for the one in %s", (typed, meant) => {
  expect(() => refuseMisspelledStore({ [`QDFS_${typed}`]: "nas:7000" })).toThrow(`Did you mean QDFS_${meant}?`);
});

test("a command accepts the variables of servers and of scripts", () => {
  const own = ["SUPERNODE2", "SUPERNODE_PORT", "SERVER_IP", "SERVER_URL", "TOKEN"].map((name) => `QDFS_${name}`);
  const env = Object.fromEntries([...DESCRIBED_VARIABLES, ...own].map((name) => [name, "nas:7000"]));
  expect(() => refuseMisspelledStore({ ...env, QDFS_SUPERNODES: "3" })).not.toThrow();
});

test("other unknown variables are listed", async () => {
  const [bucket, ssl] = ["BUCKET", "USE_SSL"].map((name) => `QDFS_${name}`);
  expect(await check({ [bucket]: "photos", [ssl]: "false" })).toEndWith(`: ${bucket}, ${ssl}`);
});

test("the documented variables, those of other servers and those of Kubernetes are not mentioned", async () => {
  const links = ["SERVICE_HOST", "SERVICE_PORT_S3", "PORT_9000_TCP_ADDR", "SUPERNODE_SERVICE_HOST", "TLS_SERVICE_PORT"];
  const names = [...DESCRIBED_VARIABLES, "QDFS_HTTP_PORT", "QDFS_LONG", ...links.map((name) => `QDFS_${name}`)];
  expect(await check({ ...allSet(names), QDFS_GATEWAY_PORT: "tcp://10.96.0.7:9000" })).toBeUndefined();
});

test("no variable that the repository names prevents a start, and those of deployments are known", async () => {
  const namesIn = async (pattern: string): Promise<string[]> => {
    const files = [...new Bun.Glob(pattern).scanSync({ cwd: ROOT, absolute: true })].filter((file) => file !== import.meta.path);
    const texts = await Promise.all(files.map((file) => Bun.file(file).text()));
    return texts.flatMap((text) => text.match(/\bQDFS_\w*[A-Z\d]\b/g) ?? []);
  };
  await check(allSet(await namesIn("{src,test,docs}/**/*.{ts,md}")));
  expect(await check(allSet(await namesIn("deploy/{helm,debian,image}/**")))).toBeUndefined();
});

test.each([
  "--address 127.0.0.1:9000 --console-address :9090 --certs-dir /my/certs",
  `"--address=127.0.0.1:9000 -console-address=:9090 -C /my --quiet"`,
  `--address "127.0.0.1:9000" --console-address=':9090' -S '/my/certs'`,
])("MINIO_OPTS=%s applies", (MINIO_OPTS) => {
  const applied = { address: "127.0.0.1:9000", consoleAddress: ":9090", optionsCertsDir: "/my/certs", notices: [] };
  expect(minioSettingsOf({ MINIO_OPTS, MINIO_ADDRESS: ":9100" })).toMatchObject(applied);
  expect(() => refuseMinioOptions("up", MINIO_OPTS)).toThrow("MINIO_OPTS cannot be honoured");
});

test.each([
  ["MINIO_OPTS", "--interface vrf0"],
  ["MINIO_OPTS", "--address"],
  ["MINIO_OPTS", "--config /etc/minio.yaml"],
  ["MINIO_INTERFACE", "vrf0"],
  ["MINIO_BROWSER_HSTS_SECONDS", "31536000"],
])("%s=%s is refused", (name, value) => {
  expect(() => minioSettingsOf({ [name]: value })).toThrow(`${name} cannot be honoured`);
});

test("a variable of MinIO restricts --host, but does not widen it", () => {
  const hostOf = (variable: string, host: string) => chooseListenAddress("--address", undefined, variable, host).host ?? host;
  expect([hostOf("127.0.0.1:9000", "10.0.0.1"), hostOf("0.0.0.0:9000", "127.0.0.1")]).toEqual(["127.0.0.1", "127.0.0.1"]);
});
