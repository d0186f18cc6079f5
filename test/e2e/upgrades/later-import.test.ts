/** Later imports from a real MinIO, running and stopped, into a store that an earlier release has filled. */
import { expect, test } from "bun:test";
import { runCommand } from "../../../src/tools/run-command.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { builtBinary } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_10_0, releaseOf } from "../../support/old-release.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const TAGS = "<Tagging><TagSet><Tag><Key>class</Key><Value>secret</Value></Tag></TagSet></Tagging>";
const HOLD = "<LegalHold><Status>ON</Status></LegalHold>";

async function send(service, method: string, path: string, body?: string, more = {}) {
  const md5 = body && { "content-md5": new Bun.CryptoHasher("md5").update(body).digest("base64") };
  const answer = await new S3Caller(service).send(method, path, { body, signsBody: true, headers: { ...md5, ...more } });
  expect([path, answer.ok]).toEqual([path, true]);
  return answer;
}

test.if(LONG).each(["service", "directory"])("an import from MinIO's %s updates what 0.10.0 has imported", async (from) => {
  const [minioDir, root, HOME] = [newDir(), newDir(), newDir()];
  const old = releaseOf(RELEASE_0_10_0.commit);
  let minio = await startMinio(minioDir);
  await using _ = { [Symbol.asyncDispose]: () => minio[Symbol.asyncDispose]() };
  /** Returns the exit codes, and the objects that were left alone. */
  const imported = async (binary: string, server, ...flags: string[]) => {
    const { accessKey: AWS_ACCESS_KEY_ID, secretKey: AWS_SECRET_ACCESS_KEY } = minio;
    const env = { HOME, QDFS_SUPERNODE: (await server.ready).supernode, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY };
    const sources =
      from === "service" ? ["app", "records"].map((name) => ["--delete", `${minio.endpoint}/${name}`]) : [[`${minioDir}/drive`]];
    if (from === "directory") await minio[Symbol.asyncDispose]();
    const results = await Promise.all(
      sources.map((words) => runCommand(binary, ["import", "--json", ...flags, ...words], { env })),
    );
    if (from === "directory") minio = await startMinio(minioDir);
    const rows = results.flatMap(({ stdout }) => stdout.toString().trim().split("\n")).map((line) => JSON.parse(line));
    const left = rows.filter(({ action }) => action === "leave").map(({ path, why }) => `${path}: ${why}`);
    return [Math.max(...results.map(({ exit }) => exit)), ...left.sort()];
  };
  await send(minio, "PUT", "/app");
  await send(minio, "PUT", "/records", undefined, { "x-amz-bucket-object-lock-enabled": "true" });
  const keys = ["changed", "deleted", "dropped", "same", "tagged", "typed", "written"];
  for (const path of [...keys.map((key) => `/app/${key}`), "/records/held", "/records/deleted"])
    await send(minio, "PUT", path, "old");
  {
    await using server = await launch(root, [], old);
    expect(await imported(old, server)).toEqual([0]);
  }
  await using server = await launch(root);
  await server.ready;
  for (const path of ["/app/written", "/app/added"]) await send(server, "PUT", path, "here");
  for (const path of ["/app/deleted", "/records/deleted"]) await send(server, "DELETE", path);
  await send(minio, "PUT", "/app/changed", "there");
  await send(minio, "DELETE", "/app/dropped");
  await send(minio, "PUT", "/app/tagged?tagging", TAGS);
  await send(minio, "PUT", "/app/typed", "old", { "x-amz-meta-a": "b" });
  await send(minio, "PUT", "/records/held?legal-hold", HOLD);
  const left = [
    "/app/deleted: it was deleted here",
    "/app/written: it was written here",
    "/records/deleted: it was deleted here",
  ];
  const expected = [12, ...(from === "service" ? ["/app/added: it was written here"] : []), ...left];
  expect([await imported(builtBinary(), server), await imported(builtBinary(), server)]).toEqual([expected, expected]);
  const textOf = async (path: string) => await (await send(server, "GET", path)).text();
  expect(await Promise.all(["/app/changed", "/app/written", "/app/added"].map(textOf))).toEqual(["there", "here", "here"]);
  expect(await textOf("/app/tagged?tagging")).toContain("secret");
  expect(await textOf("/records/held?legal-hold")).toContain("ON");
  expect((await send(server, "GET", "/app/typed")).headers.get("x-amz-meta-a")).toBe("b");
  expect((await textOf("/app?list-type=2")).includes("dropped")).toBe(from === "directory");
  expect(await imported(builtBinary(), server, "--overwrite")).toEqual([0]);
  expect(await Promise.all(["/app/written", "/records/deleted"].map(textOf))).toEqual(["old", "old"]);
});
