/** What a later start of `qdfs up` takes from its data directory. */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { builtBinary, scratch } from "../../support/harness.ts";
import { spawnServer } from "../../support/spawn-server.ts";

/** Starts the cluster, stops it as soon as it serves, and returns all that it has said. */
async function startOnce(home: string, flags: readonly string[], env = {}): Promise<string> {
  const args = ["up", "--host", "127.0.0.1", "--port", "0", "--data", join(home, "data"), ...flags];
  const lines: string[] = [];
  const onLine = (line: string) => {
    lines.push(line);
    if (line.startsWith("A cluster of")) server.child.kill("SIGTERM");
  };
  const server = spawnServer([builtBinary(), ...args], { env: { HOME: home, ...env }, onLine });
  await server.exited;
  return lines.join("\n");
}

test("a start without its flags and variables adds no DataNodes, and does not print the secret that was given", async () => {
  using dir = scratch();
  const data = join(dir.path, "data");
  await startOnce(dir.path, ["--nodes", "1"], { QDFS_S3_ACCESS_KEY: "my-key", QDFS_S3_SECRET_KEY: "my-secret" });
  mkdirSync(join(data, "dn5"));
  const said = await startOnce(dir.path, []);
  expect(said).toContain("1 DataNode is running");
  expect(said).toContain("also has dn5");
  expect(readdirSync(data).sort()).toEqual(["dn1", "dn5", "node_count", "super"]);
  expect(said).toContain("AWS_ACCESS_KEY_ID=my-key");
  expect(said).not.toContain("my-secret");

  writeFileSync(join(data, "node_count"), "");
  expect(await startOnce(dir.path, [])).toContain("Start once with --nodes");
});
