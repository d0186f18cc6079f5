/**
 * Real tools use one volume under each release of MinIO on conda-forge in turn (old-volume.sh). Then qdfs starts on it, and must
 * answer like the last release.
 */
import { expect, test } from "bun:test";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { UserAdministration } from "../../../src/frontends/iam/users/administration.ts";
import { sealBody } from "../../../src/frontends/s3/admin/sealed-body.ts";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { run } from "../../../src/tools/run-command.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { answersOf, ok, versionsIn } from "./answers.ts";
import { type Access, keyOf, statusOf } from "./requests.ts";
import { runTool } from "./run-tool.ts";
import { hashesIn } from "./writer.ts";

const RELEASES = ["2023.08.23", "2024.02.06", "2024.12.18", "2025.01.20"];
const newDir = temporaryDirs();
const runtime = realRuntime("quiet");

/** Sends what today's tools no longer send: a rule with the legacy prefix, and the empty policy of MinIO's old console. */
async function sendOldRequests(minio: Access, turn: number): Promise<void> {
  const rule = "<ID>old</ID><Prefix>logs/</Prefix><Status>Enabled</Status><Expiration><Days>30</Days></Expiration>";
  await ok(minio, "PUT", `settings-${turn}`, {
    query: "lifecycle",
    body: `<LifecycleConfiguration><Rule>${rule}</Rule></LifecycleConfiguration>`,
  });
  const { accessKey, secretKey } = keyOf(minio, `console-${turn}`);
  const request = { targetUser: `user-${turn}`, accessKey, secretKey, policy: { Version: "", Statement: null } };
  const body = await sealBody(Buffer.from(JSON.stringify(request)), minio.secretKey, runtime.random);
  await ok(minio, "PUT", "minio/admin/v3/add-service-account", { body });
}

/** What the keys may do that were made up to this turn. */
async function rightsOf(access: Access, lastTurn: number) {
  await ok(access, "PUT", "versions/probe", { body: "probe" });
  const rights = {};
  for (let turn = 0; turn <= lastTurn; turn += 1)
    for (const name of ["user", "whole", "narrow", "console"].map((kind) => `${kind}-${turn}`))
      for (const [method, path] of [
        ["GET", "versions"],
        ["GET", "versions/probe"],
        ["PUT", "plain/probe"],
        ["GET", "plain/probe"],
      ])
        rights[`${name}: ${method} ${path}`] = await statusOf(keyOf(access, name), method, path);
  return rights;
}

async function expectExportToWork(minio: Access, turn: number): Promise<void> {
  await using s3 = await ServedS3.start();
  const { bytes } = await ok(minio, "GET", "minio/admin/v3/export-iam");
  await new UserAdministration(s3.client, runtime, "test").import(bytes);
  for (const bucket of ["plain", "versions"]) await ok(s3.gateway, "PUT", bucket);
  expect(await rightsOf(s3.gateway, turn)).toEqual(await rightsOf(minio, turn));
}

async function recordAnswers(minio: Access) {
  const rights = await rightsOf(minio, RELEASES.length - 1);
  expect(new Set(Object.values(rights))).toEqual(new Set([200, 403]));
  const ids = {};
  for (const bucket of parseXml((await ok(minio, "GET", "")).text()).first("Buckets").children)
    ids[bucket.textOf("Name")] = await versionsIn(minio, bucket.textOf("Name"));
  return { rights, ids, answers: await answersOf(minio, ids) };
}

test.if(LONG)("a volume that every release of MinIO has used is moved whole", async () => {
  await installClients();
  const home = newDir();
  const root = join(home, "drive");
  let expected: Awaited<ReturnType<typeof recordAnswers>>;
  for (const [turn, release] of RELEASES.entries()) {
    await using minio = await startMinio(home, { release, ...ROOT_KEY });
    await runTool(minio, home, "bash", join(import.meta.dir, "old-volume.sh"), String(turn));
    await sendOldRequests(minio, turn);
    await expectExportToWork(minio, turn);
    if (release === RELEASES.at(-1)) expected = await recordAnswers(minio);
  }
  const hashes = hashesIn(root);
  {
    await using server = await launch(root);
    await server.ready;
    expect(await answersOf(server, expected.ids)).toEqual(expected.answers);
    expect(await rightsOf(server, RELEASES.length - 1)).toEqual(expected.rights);
    expect(await statusOf({ endpoint: server.endpoint }, "GET", "plain/public/0")).toBe(200);
    expect(hashesIn(root)).toEqual(hashes);
  }

  run(["tar", "-cf", "volume.tar", "drive"], home);
  rmSync(root, { recursive: true });
  run(["tar", "-xf", "volume.tar"], home);
  await using restored = await launch(root, ["--remove-minio"]);
  await restored.ready;
  await until(() => /--remove-minio (deleted|has not)|minioNotRemoved/.test(restored.log()), "the removal ends");
  expect(
    Object.keys(hashesIn(root)).filter((file) => /^[^.].*xl\.meta$/.test(file)),
    restored.log(),
  ).toEqual([]);
  await runTool(restored, home, "restic", "check", "--read-data");
  console.info(`compared ${Object.keys(expected.answers).length} answers and ${Object.keys(expected.rights).length} rights`);
});

test.if(LONG)("a MinIO on the same volume prevents the move, and is reported if it starts later", async () => {
  const home = newDir();
  const root = join(home, "drive");
  {
    await using _minio = await startMinio(home, ROOT_KEY);
    await using refused = await launch(root);
    await expect(refused.ready).rejects.toThrow(`MinIO is running on ${root} (process`);
    expect(existsSync(join(root, ".qdfs/moved.json"))).toBe(false);
  }
  await using _unrelated = await startMinio(newDir());
  await using server = await launch(root);
  await server.ready;
  await using _minio = await startMinio(home, ROOT_KEY);
  await until(() => server.log().includes("minioRunning"), "the server warns");
});
