/** Who turns compression on and off. */
import { expect, test } from "bun:test";
import { childArguments } from "../../src/cli/commands/servers/up.ts";
import { setupOf } from "../../src/cli/serve/minio-check.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { minioCompressionOf } from "../../src/host/minio/compression-setting.ts";
import { ScriptedCluster } from "./scripted-cluster.ts";

test("a restart applies --compress only if the flag has changed, so it does not undo a command", async () => {
  const retention: { compress?: boolean } = {};
  const cluster = await ScriptedCluster.of(3, undefined, { retention });
  const isOn = () => cluster.superNode.map.policy.compress ?? false;
  const startWith = (compress: boolean | undefined) => {
    retention.compress = compress;
    cluster.restart();
    cluster.runtime.advance(50);
    return isOn();
  };
  const command = (compress: boolean) => cluster.until(cluster.superNode.setCompression({ compress }));
  expect([isOn(), startWith(true), startWith(undefined)]).toEqual([false, true, true]);
  expect(await command(false)).toEqual({ wasOn: true });
  expect([isOn(), startWith(true), startWith(false)]).toEqual([false, false, false]);
  expect(await command(true)).toEqual({ wasOn: false });
  expect([startWith(false), startWith(true), startWith(false)]).toEqual([true, true, false]);
  const warnings = cluster.runtime.lines.flatMap((line) => /compression stays \w+/.exec(line)?.[0] ?? []);
  expect(warnings).toEqual(["compression stays off", "compression stays on"]);
});

test("a supervisor passes both values of the flag on to its SuperNodes", () => {
  const passed = [true, false, undefined].map((compress) => childArguments("supernode", { compress }));
  expect(passed).toEqual([["--compress"], ["--no-compress"], []]);
  expect(childArguments("datanode", { compress: false })).toEqual([]);
});

test.each([
  [{}, {}, undefined, undefined],
  [{ MINIO_COMPRESSION_ENABLE: "on" }, {}, true, false],
  [{ MINIO_COMPRESS: '"true"' }, {}, true, false],
  [{ MINIO_COMPRESS_ENABLE: "on", MINIO_COMPRESS_ALLOW_ENCRYPTION: "on" }, {}, true, true],
  [{ MINIO_COMPRESSION_ENABLE: "off", MINIO_COMPRESS: "on" }, { enable: "on" }, false, false],
  [{ MINIO_COMPRESSION_ALLOW_ENCRYPTION: "on" }, { enable: "off" }, undefined, undefined],
  [{}, { enable: "on", allow_encryption: "on" }, true, true],
  [{ MINIO_COMPRESSION_ALLOW_ENCRYPTION: "off" }, { enable: "on", allow_encryption: "on" }, true, false],
  [setupOf({ compress: true }, { MINIO_COMPRESSION_ENABLE: "off" }).variables, {}, true, true],
])("the variables %j and the stored settings %j mean %p, and %p with encryption", (variables, stored, ...expected) => {
  const settings = new Map<string, string>(Object.entries(stored));
  const [plain, encrypted] = [false, true].map((isEncrypted) => minioCompressionOf(variables, isEncrypted, settings));
  expect([plain.compress, encrypted.compress]).toEqual(expected);
  expect([plain.warning, encrypted.warning !== undefined]).toEqual([undefined, expected[0] !== expected[1]]);
});

test("a value that is neither on nor off is refused, and MinIO's lists of types are named as having no effect", () => {
  expect(() => minioSettingsOf({ MINIO_COMPRESS: "zstd" })).toThrow("MINIO_COMPRESS must be on or off");
  expect(minioSettingsOf({ MINIO_COMPRESSION_ENABLE: "on", MINIO_COMPRESSION_EXTENSIONS: ".log" }).notices).toEqual([
    "these variables have no effect on qdfs: MINIO_COMPRESSION_EXTENSIONS",
  ]);
});
