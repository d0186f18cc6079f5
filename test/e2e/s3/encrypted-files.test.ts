/** The gateways of an encrypted server, which use the chunk files of its DataNode with the key that the supervisor gives them. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { keyOf } from "../../../src/adapters/storage/data-dir.ts";
import { KIB } from "../../../src/core/limits.ts";
import { scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";

const BYTES = randomBytes(300 * KIB);
const PATHS = Array.from({ length: 12 }, (_, index) => `/photos/${index}`);

const pathsIn = (top: string): string[] => readdirSync(top, { recursive: true, encoding: "utf8" }).map((name) => join(top, name));

test.if(LONG && process.platform === "linux")("they stage encrypted chunks, and the data key stays in memory", async () => {
  using home = scratch();
  const [root, keyFile] = [join(home.path, "data"), join(home.path, "key")];
  writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
  const flags = ["--bucket", "photos", "--encrypt", "--key-file", keyFile, "--gateways", "2"];
  await using server = await launch(root, flags, undefined, { HOME: join(home.path, "home") });
  await server.ready;
  const s3 = new S3Caller(server);
  const staging = pathsIn(root).find((path) => /incoming\/for-[0-9a-f]+-[0-9a-f]{32}$/.test(path));
  let stagedCount = 0;
  for (const path of PATHS) {
    utimesSync(staging, 1, 1);
    expect((await s3.send("PUT", path, { body: BYTES, keepalive: false })).status).toBe(200);
    if (statSync(staging).mtimeMs > 1000) stagedCount += 1;
  }
  // Each gateway sends its first chunk through the socket.
  expect(stagedCount).toBeGreaterThanOrEqual(PATHS.length - 2);
  for (const path of PATHS) expect(BYTES.equals(await (await s3.send("GET", path, { keepalive: false })).bytes())).toBe(true);

  const key = Buffer.from(keyOf(dirname(dirname(dirname(staging))), { current: keyFile }).exported());
  const children = readFileSync(`/proc/${server.pid}/task/${server.pid}/children`, "utf8").split(" ").filter(Boolean);
  expect(children.length).toBeGreaterThanOrEqual(3);
  const files = pathsIn(home.path).filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
  const secrets = [BYTES.subarray(0, 32), key, key.toString("hex"), key.toString("base64")];
  const exposed = [...files, ...children.flatMap((pid) => [`/proc/${pid}/cmdline`, `/proc/${pid}/environ`])];
  expect(exposed.filter((path) => secrets.some((secret) => readFileSync(path).includes(secret)))).toEqual([]);

  for (const path of files.filter((file) => file.includes("/chunks/"))) writeFileSync(path, "changed", { flag: "r+" });
  expect((await s3.send("GET", PATHS[5])).status).toBe(500);
});
