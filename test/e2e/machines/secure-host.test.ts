/** Another machine uses a store with one directory. Both are network namespaces, which needs root or user namespaces. */
import { expect, test } from "bun:test";
import { resolve } from "node:path";
import { OWN_NAMESPACES, withAdminPath } from "../../../src/verify/chaos/processes/own-namespaces.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const IN_ITS_OWN = ["unshare", ...OWN_NAMESPACES, "--", "bash", "-ec"];
const env = withAdminPath({ PATH: process.env.PATH });
const PROBE = "ip link add name va type veth peer name vb; test -w /dev/fuse";
const canRun = Bun.which("unshare") !== null && Bun.spawnSync([...IN_ITS_OWN, PROBE], { env }).success;
if (!canRun) process.stderr.write("\n*** SKIPPED: cannot create network namespaces and mounts here\n");

const SET_UP = `qdfs() { "$QDFS" "$@"; }
unshare --net sleep 900 & laptop=$!
trap 'kill $laptop $server $mount 2>/dev/null; wait; tail -n 20 log >&2' EXIT
until [ "$(readlink /proc/$laptop/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.05; done
there() { nsenter --net=/proc/$laptop/ns/net "$@"; }
ip link set lo up; ip link add name va type veth peer name vb netns $laptop; ip link set va up
there ip link set vb up; there ip address add 192.0.2.9/24 dev vb; ip address add 192.0.2.1/24 dev va
start() {
  if [ -n "$server" ]; then kill $server; wait $server; fi
  : >log; "$QDFS" "$@" --gateways 1 --no-console >log 2>&1 & server=$!
  until grep -q ^API: log; do kill -0 $server; sleep 0.1; done
}
admit() { token=$(qdfs token create --role writer --name "$1" | grep -o 'qdfs1-[^ ]*' | head -n 1); }
remote() { QDFS_SUPERNODE=$token there "$QDFS" "$@"; }`;

async function linesOf(script: string): Promise<readonly string[]> {
  using dir = scratch();
  const paths = { QDFS: builtBinary(), BUN: process.execPath, LIBRARY: resolve(import.meta.dir, "../../../src/library.ts") };
  await using run = Bun.spawn([...IN_ITS_OWN, `${SET_UP}\n${script}`], {
    cwd: dir.path,
    env: { ...env, ...paths, HOME: dir.path },
    stdout: "pipe",
    stderr: "pipe",
  });
  const [stdout, stderr, exit] = await Promise.all([run.stdout.text(), run.stderr.text(), run.exited]);
  expect(exit, stdout + stderr).toBe(0);
  return stdout.trim().split("\n");
}

test.if(canRun && LONG)("with --secure and --host, another machine has commands, gRPC, the library and mounts", async () => {
  const page = await Bun.file(resolve(import.meta.dir, "../../../docs/start/one-machine.md")).text();
  const [, flags, create] = /^```sh others\nqdfs server \/data (.*)\n(.*)\n```$/m.exec(page) ?? [];
  const lines = await linesOf(`start server data --host 0.0.0.0
    echo kept | qdfs put -q - /docs/a
    there "$QDFS" cat /docs/a --supernode 192.0.2.1:7000 2>&1 | grep -o CLUSTER_UNREACHABLE
    start server data ${flags}
    there "$QDFS" cat /docs/a --supernode 192.0.2.1:7000 2>&1 | grep -o ACCESS_DENIED
    token=$(${create} | grep -o 'qdfs1-[^ ]*' | head -n 1)
    head -c 3000000 /dev/urandom >large; remote put -q large /docs/large; qdfs cat /docs/large | cmp - large
    remote cat --grpc /docs/a
    QDFS_SUPERNODE=$token there "$BUN" -e 'const { connect } = await import(process.env.LIBRARY);
      const client = await connect({ addresses: [process.env.QDFS_SUPERNODE] });
      console.log((await client.versions("/docs/a")).length); await client.close();'
    mkdir mounted; QDFS_SUPERNODE=$token nsenter --net=/proc/$laptop/ns/net "$QDFS" mount /docs mounted >mount.log 2>&1 & mount=$!
    until [ -e mounted/a ]; do kill -0 $mount; sleep 0.1; done; cat mounted/a; kill $mount; wait $mount`);
  expect(lines).toEqual(["CLUSTER_UNREACHABLE", "ACCESS_DENIED", "kept", "1", "kept"]);
});

test.if(canRun && LONG)("such a store follows a new address after a reboot, returns to loopback, and grows", async () => {
  const lines = await linesOf(`start server data --host 0.0.0.0 --secure
    echo kept | qdfs put -q - /docs/a
    moved() { kill $server; wait $server; server=; cp -a data copy; rm -r data; mv copy data; }
    moved; ip address del 192.0.2.1/24 dev va; ip address add 192.0.2.2/24 dev va
    start server data --host 0.0.0.0 --secure; admit laptop; remote cat /docs/a
    moved; start server data; qdfs cat /docs/a; grep -c 127.0.0.1:7101 log
    start server data --host 192.0.2.2 --secure; remote cat /docs/a
    (umask 077; qdfs secret >secret)
    start server http://192.0.2.2$PWD/data --cluster-secret-file secret; qdfs cat /docs/a`);
  expect(lines).toEqual(["kept", "kept", "1", "kept", "kept"]);
});

test.if(canRun && LONG)("three SuperNodes of `qdfs up` move from loopback to the address of --advertise", async () => {
  const lines = await linesOf(`start up --secure --nodes 1 --supernodes 3
    echo kept | qdfs put -q - /docs/a
    ip address add 192.0.2.3/24 dev va
    start up --secure --host 0.0.0.0 --advertise 192.0.2.3; admit laptop; remote cat /docs/a
    echo "\${token#*@}" | tr , '\\n' | sort`);
  expect(lines).toEqual(["kept", "192.0.2.3:7000", "192.0.2.3:7001", "192.0.2.3:7002"]);
});
