/** What a real MinIO can and cannot be set up to send to qdfs. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { runCommand } from "../../../../src/tools/run-command.ts";
import { send } from "../../../host/minio/requests.ts";
import { LONG } from "../../../support/long.ts";
import { launch, ROOT_KEY } from "../../../support/qdfs-server.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { installClients } from "../clients/install.ts";
import { startMinio } from "./server.ts";

const newDir = temporaryDirs();
const withKey = (endpoint: string) => endpoint.replace("//", `//${ROOT_KEY.accessKey}:${ROOT_KEY.secretKey}@`);

test.if(LONG)("a replication rule with qdfs as its target is refused, and names qdfs mirror", async () => {
  await using qdfs = await launch(newDir());
  await using minio = await startMinio(newDir(), ROOT_KEY);
  await qdfs.ready;
  const body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
  for (const store of [qdfs, minio]) {
    await send(store, "PUT", "projects");
    await send(store, "PUT", "projects", { query: "versioning=", body });
  }
  const words = ["replicate", "add", "old/projects", "--remote-bucket", `${withKey(qdfs.endpoint)}/projects`];
  const env = { HOME: newDir(), MC_HOST_old: withKey(minio.endpoint) };
  // mc retries for a while before it gives up.
  const { exit, stderr } = await runCommand(join(await installClients(), "mc"), words, { env, timeoutMs: 600_000 });
  expect([exit, stderr]).toEqual([1, expect.stringContaining("`qdfs mirror`")]);
});

test.if(LONG)("a batch job to qdfs is refused, instead of completing without any object", async () => {
  await using qdfs = await launch(newDir());
  await using minio = await startMinio(newDir(), ROOT_KEY);
  await qdfs.ready;
  for (const store of [qdfs, minio]) await send(store, "PUT", "projects");
  const source = { type: "minio", bucket: "projects" };
  const target = { ...source, endpoint: qdfs.endpoint, credentials: ROOT_KEY };
  const job = join(newDir(), "job.yaml");
  await Bun.write(job, JSON.stringify({ replicate: { apiVersion: "v1", source, target } }));
  const env = { HOME: newDir(), MC_HOST_old: withKey(minio.endpoint) };
  const { exit, stderr } = await runCommand(join(await installClients(), "mc"), ["batch", "start", "old", job], { env });
  expect([exit, stderr]).toEqual([1, expect.stringContaining("`qdfs import`")]);
});
