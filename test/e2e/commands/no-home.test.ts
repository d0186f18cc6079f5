/** Containers often run as a user with neither HOME nor an entry in /etc/passwd. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { builtBinary, PATIENCE_MS, readLines, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

setDefaultTimeout(PATIENCE_MS);

const AS_STRANGER = ["unshare", "--map-user=54321", "--map-group=54321", "--"];
const canRun = Bun.which("unshare") !== null && Bun.spawnSync([...AS_STRANGER, "true"]).success;
if (!canRun) process.stderr.write("\n*** SKIPPED: cannot create user namespaces here\n");

test.if(canRun && LONG)("a server starts for a user without a home directory", async () => {
  using dir = scratch();
  await using server = Bun.spawn(
    [...AS_STRANGER, builtBinary(), "server", "data", "--port=0", "--address=127.0.0.1:0", "--json"],
    {
      cwd: dir.path,
      env: { PATH: process.env.PATH, XDG_CACHE_HOME: dir.path },
    },
  );
  const lines: unknown[] = [];
  await readLines(server.stdout, (line) => {
    lines.push(JSON.parse(line));
    server.kill();
  });
  expect(lines).toMatchObject([{ event: "ready" }]);
});
