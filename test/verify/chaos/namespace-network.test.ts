/** Links between network namespaces: echo servers in two of them, called from a third. Needs root or user namespaces. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { OWN_NAMESPACES, withAdminPath } from "../../../src/verify/chaos/processes/own-namespaces.ts";

const IN_ITS_OWN = ["unshare", ...OWN_NAMESPACES, "--"];
const env = withAdminPath(process.env);

function whyNot(): string {
  if (Bun.which("unshare", env) === null) return "unshare is not installed";
  const refused = Bun.spawnSync([...IN_ITS_OWN, "ip", "link", "add", "name", "va", "type", "veth", "peer", "name", "vb"], {
    env,
  });
  return refused.exitCode === 0 ? "" : refused.stderr.toString().trim();
}

test("a cut between namespaces drops everything in one direction, handshakes included, and TCP recovers afterwards", async () => {
  const missing = whyNot();
  if (missing !== "") {
    process.stderr.write(`SKIPPED: cannot create network namespaces here: ${missing}\n`);
    return;
  }
  const script = join(import.meta.dir, "in-namespaces.ts");
  await using run = Bun.spawn([...IN_ITS_OWN, process.execPath, script], { env, stdout: "pipe", timeout: 100_000 });
  expect(JSON.parse(await new Response(run.stdout).text())).toEqual({
    before: [true, true],
    there: false,
    other: true,
    handshake: false,
    afterwards: true,
    dialledAfterwards: true,
    back: false,
    backAfterwards: true,
    incidents: [],
  });
});
