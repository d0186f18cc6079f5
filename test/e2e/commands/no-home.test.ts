/** Containers often run as a user with neither HOME nor an entry in /etc/passwd. */
import { expect, test } from "bun:test";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { spawnServer } from "../../support/spawn-server.ts";

const AS_STRANGER = ["unshare", "--map-user=54321", "--map-group=54321", "--"];
const canRun = Bun.which("unshare") !== null && Bun.spawnSync([...AS_STRANGER, "true"]).success;
if (!canRun) process.stderr.write("\n*** SKIPPED: cannot create user namespaces here\n");

test.if(canRun && LONG)("a server starts for a user without a home directory", async () => {
  using dir = scratch();
  const command = [...AS_STRANGER, builtBinary(), "server", "data", "--port=0", "--address=127.0.0.1:0", "--json"];
  const server = spawnServer(command, { cwd: dir.path, env: { PATH: process.env.PATH, XDG_CACHE_HOME: dir.path } });
  await server.ready;
  await server[Symbol.asyncDispose]();
  expect(server.rows).toMatchObject([{ event: "ready" }]);
});
