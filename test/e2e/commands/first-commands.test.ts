/** The commands that a new user types first, word for word. They use default ports, so they run in a network namespace. */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../src/tools/repository.ts";
import { withAdminPath } from "../../../src/verify/chaos/processes/own-namespaces.ts";
import { block } from "../../install/shell.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { canRun, IN_NAMESPACES } from "../own-network.ts";

const env = withAdminPath({ PATH: process.env.PATH });

const README_SERVERS = block("README.md", "example").match(/^qdfs .*(?= &$)/gm) ?? [];

const FUNCTIONS = `ip link set lo up
await() { for _ in $(seq 1200); do grep -qs "$1" ../servers && return; sleep 0.1; done; cat ../servers; return 1; } 2>/dev/null
start() { "$@" >>../servers 2>&1 & pids="$pids $!"; }
stop() { kill $pids; wait; pids=; }
exits() { wanted=$1; shift; code=0; "$@" || code=$?; test $code = $wanted; }`;

/** Runs a script in an empty directory. `$TREE` is a real directory tree: the manual, with its pictures. */
async function typed(script: string): Promise<{ said: string; servers: string; directories: string[] }> {
  using top = scratch();
  const cwd = join(top.path, "empty");
  mkdirSync(cwd);
  symlinkSync(builtBinary(), join(top.path, "qdfs"));
  await using shell = Bun.spawn([...IN_NAMESPACES, "sh", "-exc", `exec 2>&1\n${FUNCTIONS}\n${script}`], {
    cwd,
    env: { PATH: `${top.path}:${env.PATH}`, HOME: top.path, TREE: join(ROOT, "docs") },
    stderr: "ignore",
  });
  const said = await shell.stdout.text();
  expect(await shell.exited, said).toBe(0);
  return {
    said,
    servers: readFileSync(join(top.path, "servers"), "utf8"),
    directories: readdirSync(join(cwd, "qdfs-data")).sort(),
  };
}

test.if(canRun)("servers without further flags store a file and a directory tree, and give them back", async () => {
  const { said, servers, directories } = await typed(`
    start qdfs supernode
    await "0 of 3 have joined"
    start qdfs datanode --port 5001
    start qdfs datanode --port 5002
    start qdfs datanode --port 5003
    await "the cluster is ready"
    echo stored >a.txt
    qdfs put a.txt
    echo local >a.txt
    exits 7 qdfs get a.txt
    grep -x local a.txt
    rm a.txt
    qdfs get a.txt
    grep -x stored a.txt
    qdfs put -r "$TREE"
    qdfs get -r docs
    diff -r "$TREE" docs
    touch b.txt
    exits 2 qdfs put *.txt
    test "$(qdfs ls . | xargs)" = "/a.txt /docs/"`);
  expect(directories).toEqual(["datanode-5001", "datanode-5002", "datanode-5003", "supernode-7000"]);
  for (const name of directories) expect(servers).toContain(`/empty/qdfs-data/${name},`);
  expect(servers.match(/dn-\d has joined from 127.0.0.1:500\d/g)).toHaveLength(3);
  expect(said).toContain("downloaded to ./a.txt");
});

test.if(canRun && LONG)("the README's servers start in reverse order, run the benchmark, and keep their data", async () => {
  const starts = README_SERVERS.toReversed().map((line) => `start ${line}`);
  const { said, servers } = await typed(`
    ${starts.slice(0, -1).join("\n")}
    await 127.0.0.1:7000
    ${starts.at(-1)}
    await "the cluster is ready"
    qdfs put -r "$TREE" .
    qdfs bench --mix balanced --count 200 --files 100
    stop
    ${starts.join("\n").replace("--quorum 2", "--quorum w=2,r=2")}
    await "the cluster has 3 DataNodes"
    until test "$(grep -c 'is running' ../servers)" = 8; do kill -0 $pids; sleep 0.1; done
    qdfs ls
    mkdir start
    exits 7 qdfs get -r start
    qdfs get -r start --force
    diff -r "$TREE/start" start
    ln -s elsewhere README.md
    exits 7 qdfs get README.md
    exits 2 qdfs get -r /
    qdfs quorum set 3 --dry-run`);
  expect(servers.match(/the quorum is n=3,w=2,r=2/g)).toHaveLength(2);
  expect(said).toContain("n=3,w=3,r=3");
});

test.if(canRun)("a trial's DataNode refuses the cluster of `qdfs up`, which reports one that joins on purpose", async () => {
  const { said, servers, directories } = await typed(`
    start qdfs up --nodes 1 --no-s3
    exits 2 qdfs datanode --port 5001
    await "Created the new cluster"
    exits 2 qdfs supernode
    start qdfs datanode --port 5002 --supernode 127.0.0.1:7000
    await "as a new DataNode"
    await "depends on every one of its 2 disks"
    qdfs doctor --json | grep -q one-copy-spread`);
  expect(directories).toEqual(["datanode-5002", "dn1", "node_count", "super"]);
  expect(said).toMatch(/WRONG_CLUSTER: 127.0.0.1:7000 belongs to cluster .* runs in \S+\/empty\/qdfs-data\./);
  expect(said).toContain("qdfs datanode --port 5001 --data DIR --supernode 127.0.0.1:7000");
  expect(said).toContain("port 7000 is in use by a server of cluster");
  expect(servers.match(/dn-\d at \S+(?= has joined from outside)/g)).toEqual(["dn-2 at 127.0.0.1:5002"]);
});

test.if(canRun && LONG)(
  "a DataNode that has joined a store restarts without flags, and the suggested drain frees it",
  async () => {
    const { servers } = await typed(`
    start qdfs up --nodes 1 --no-s3
    await "Created the new cluster"
    qdfs put -r "$TREE/start"
    start qdfs datanode --port 5002 --supernode 127.0.0.1:7000
    await "as a new DataNode"
    stop
    start qdfs up --no-s3
    start qdfs datanode --port 5002
    await "Found the existing cluster"
    await "found its existing data"
    qdfs drain dn-2
    qdfs doctor --json | exits 1 grep one-copy-spread
    kill $!; wait $!; pids=\${pids% *}
    qdfs get -r start
    diff -r "$TREE/start" start
    stop
    start qdfs supernode
    await "also holds another cluster"`);
    expect(servers).toContain("dn-2 at 127.0.0.1:5002 belongs to this store");
  },
);

test.if(canRun && LONG)("servers that are started from another working directory say what they meet", async () => {
  const { servers } = await typed(`
    start qdfs supernode --quorum n=1; super=$!
    start qdfs datanode --port 5001
    await "as a new DataNode"
    kill $!; wait $!
    mkdir ../other; cd ../other
    start qdfs datanode --port 5001
    await "dn-2 is running"
    kill $super; wait $super
    start qdfs supernode
    await "another cluster runs at 127.0.0.1:7000"
    await "a DataNode of another cluster"
    kill $!; wait $!
    cd ../empty
    start qdfs supernode
    await "found the existing cluster"`);
  expect(servers.match(/created the new cluster/g)).toHaveLength(2);
  expect(servers.match(/127.0.0.1:5001 was the address of dn-1/g)).toHaveLength(2);
});

test.if(canRun && LONG)("a data directory that is removed is an expected error for every role", async () => {
  const { servers } = await typed(`
    mkdir qdfs-data gone
    start qdfs supernode --data gone/super; super=$!
    start qdfs datanode --data gone/node; node=$!
    start env TMPDIR="$PWD/gone" qdfs up --temp --nodes 1 --port 0
    await "as a new DataNode"
    await "Created the new cluster"
    mv gone moved
    exits 7 wait $super
    exits 7 wait $node
    await "sn-1 in .* ended"
    await "dn-1 in .* ended"
    await "all servers have exited"
    exits 7 wait $!
    test ! -e gone`);
  expect(servers).toContain("/gone/super was removed");
  expect(servers).not.toContain("BUG");
});

test.if(canRun && LONG)("a DataNode that is started too early, and a server that is started twice, say what to do", async () => {
  const { said } = await typed(`
    start qdfs datanode --port 5001
    await "run .qdfs supernode. in another terminal"
    start qdfs supernode
    await "as a new DataNode"
    await "export QDFS_SUPERNODE=127.0.0.1:7000"
    exits 7 qdfs supernode`);
  expect(said).toContain("qdfs may be running already");
});

test.if(canRun && LONG)("a terminal is told to export an address only if that is not the default", async () => {
  const { servers } = await typed(`
    start script -qfc "qdfs up --nodes 1 --no-s3" /dev/null
    start script -qfc "qdfs supernode --port 7300" /dev/null
    await "in your browser"
    await "the quorum is"`);
  expect(servers.match(/QDFS_SUPERNODE=\S+/g)).toEqual(["QDFS_SUPERNODE=127.0.0.1:7300"]);
});

// The remaining tests mostly wait.
test.concurrent.if(canRun && LONG)(
  "a server with a list refuses a trial, and reports a DataNode from outside the list",
  async () => {
    const { said, servers } = await typed(`
    start qdfs server "$PWD/qdfs-data/disk{1...2}" --address 127.0.0.1:9000
    await "serves cluster"
    qdfs datanode --port 5001 && exit 1
    start qdfs datanode --port 5001 --data added --supernode "$(qdfs token create --node | grep -o 'qdfs1-[^ ]*:7000' | head -1)"
    await "has joined from outside"
    stop
    start qdfs server "$PWD/qdfs-data/disk{1...2}" --address 127.0.0.1:9000
    await "found the existing cluster"`);
    expect(said).toContain("127.0.0.1:7000 belongs to a secure cluster");
    expect(servers.match(/\S+(?= has joined from outside)/g)).toEqual(["127.0.0.1:5001"]);
  },
);

test.concurrent.if(canRun && LONG)(
  "commands name the store that they reach, and none turns to another while the usual one is down",
  async () => {
    await typed(`
    start qdfs up --nodes 1 --no-s3 --no-console --data qdfs-data/usual
    usual=$!
    echo a | qdfs put - /a --wait 2m 2>said
    exits 1 grep -e --supernode said
    start qdfs up --port 7250 --nodes 1 --no-s3 --no-console --data qdfs-data/other
    echo b | qdfs put - /a --supernode 127.0.0.1:7250 --wait 2m 2>said
    exits 1 grep "Another store" said
    test "$(qdfs cat /a 2>said)" = a
    grep "uses the store at 127.0.0.1:7000.*--supernode 127.0.0.1:7250" said
    test "$(qdfs cat -q /a 2>&1)" = a
    exits 2 qdfs purge /
    qdfs purge / --dry-run
    qdfs purge / --supernode 127.0.0.1:7000
    kill $usual; wait $usual || true
    for words in status doctor health "put said" "cat --grpc /a"; do
      exits 5 qdfs $words 2>failed
      grep "usual store, at 127.0.0.1:7000" failed
      grep -e "--supernode 127.0.0.1:7250" failed
    done
    test "$(QDFS_SERVER_DIR=qdfs-data/other qdfs cat /a)" = b
    exits 5 env QDFS_SERVER_DIR=qdfs-data/usual qdfs cat /a

    # Somebody else's store takes the port.
    mkdir point
    start env HOME="$PWD/elsewhere" qdfs up --nodes 1 --no-s3 --no-console --data qdfs-data/third
    third=$!
    echo c | qdfs put - /a --supernode 127.0.0.1:7000 --wait 2m
    for words in "cat /a" "cat --grpc /a" "s3 --port 0" "console --port 0" "mount / point --background"; do
      exits 5 qdfs $words 2>failed
      grep "usual store, at 127.0.0.1:7000" failed
    done
    exits 5 env QDFS_SERVER_DIR=qdfs-data/usual qdfs cat --grpc /a
    kill $third; wait $third || true

    start qdfs up --port 7500 --nodes 1 --no-s3 --no-console --data qdfs-data/fourth
    echo d | qdfs put - /a --wait 2m
    test "$(qdfs cat /a --supernode 127.0.0.1:7500)" = d`);
  },
);

test.concurrent.if(canRun && LONG)("two servers that differ only in --address start together, and keep their ports", async () => {
  const { servers } = await typed(`
    export MINIO_BROWSER=off QDFS_GATEWAYS=1 QDFS_HEALTH_FILE=../health
    serve() { start qdfs server qdfs-data/$1 --address 127.0.0.1:$1 --bucket at-$1; }
    serve 9000; serve 9002
    await "API: .*:9000"; await "API: .*:9002"
    second=$(ls qdfs-data/*/chosen_port | cut -d / -f 2)
    qdfs ls / | grep at-$((18002 - second))
    exits 2 qdfs server qdfs-data/third --address 127.0.0.1:9000
    test ! -e qdfs-data/third/chosen_port
    stop; : > ../servers
    serve $second
    await API:
    qdfs ls / | grep at-$second`);
  expect(servers).toContain("Give commands --supernode 127.0.0.1:7250");
});
