/** Servers on 0.0.0.0, in a network namespace of their own. Needs root or user namespaces. */
import { expect, test } from "bun:test";
import { OWN_NAMESPACES, withAdminPath } from "../../../src/verify/chaos/processes/own-namespaces.ts";
import { builtBinary, scratch } from "../../support/harness.ts";

const IN_ITS_OWN = ["unshare", ...OWN_NAMESPACES, "--", "sh", "-ec"];
const NETWORK = `ip link set lo up; ip link add name va type veth peer name vb; ip link set va up; ip link set vb up
ip address add 192.0.2.1/24 dev va`;
const env = withAdminPath({ PATH: process.env.PATH });
const canRun = Bun.which("unshare") !== null && Bun.spawnSync([...IN_ITS_OWN, NETWORK], { env }).success;
if (!canRun) process.stderr.write("\n*** SKIPPED: cannot create network namespaces here\n");

const SCRIPT = `${NETWORK}
ready() { until grep -q '"ready"' $1; do kill -0 $2; sleep 0.1; done; }
token() { sed -n "s/^QDFS_$1_TOKEN=//p" super/generated_secrets; }
"$QDFS" supernode --host 0.0.0.0 --data super --quorum n=1,w=1,r=1 --json >super.out & super=$!
trap 'kill $super $node; wait' EXIT
ready super.out $super
ip address add 198.51.100.1/24 dev vb
"$QDFS" datanode --host 0.0.0.0 --data node --supernode "$(token JOIN)" --json >node.out & node=$!
ready node.out $node
"$QDFS" nodes --json --supernode "$(token ADMIN)"
"$QDFS" supernode --host 0.0.0.0 --port 0 --data other --json 2>&1 || true
"$QDFS" datanode --port 0 --data hidden --supernode 192.0.2.2:7000 --json 2>&1 || true
"$QDFS" datanode --port 0 --data hidden --advertise 0.0.0.0:7101 --json 2>&1 || true`;

test.if(canRun)("servers on 0.0.0.0 find their addresses, and those that nobody could reach are refused", async () => {
  using dir = scratch();
  await using run = Bun.spawn([...IN_ITS_OWN, SCRIPT], {
    cwd: dir.path,
    env: { ...env, HOME: dir.path, QDFS: builtBinary() },
    stdout: "pipe",
  });
  const lines = (await run.stdout.text()).trim().split("\n");
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { grpc: "192.0.2.1:7101", http: "192.0.2.1:7181", state: "up" },
    { error: { code: "BAD_USAGE", message: expect.stringContaining("several addresses") } },
    { error: { code: "BAD_USAGE", message: expect.stringContaining("--host 192.0.2.1") } },
    { error: { code: "BAD_USAGE", message: expect.stringContaining("nobody can connect") } },
  ]);
});
