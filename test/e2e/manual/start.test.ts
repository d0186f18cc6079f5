/** Runs the commands of docs/start, exactly as they are written there. readme.test.ts has most of README.md. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { MinioWriter } from "../../host/minio/writer.ts";
import { block } from "../../install/shell.ts";
import { builtBinary, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { expectTranscript } from "../../support/transcript.ts";
import { type TestMachine, TestNetwork, WITH_MACHINES } from "../machines.ts";
import { TypedDocument } from "../typed.ts";

test("the quick start works for a newcomer, line by line", async () => {
  await using guide = await TypedDocument.open("docs/start/tour.md");
  await guide.serve("dist/qdfs up"); // what `npm start` runs
  const tour = await guide.type("tour");
  for (const shown of ["hello, quorum", "exit code 4", "identical", "early-ack", "eventual"]) expect(tour).toContain(shown);
  const pid = guide.ready("").find(({ id }) => id === "dn-3")?.pid;
  const killed = await guide.type("kill", { PID: String(pid) });
  for (const shown of ["still here", "exit code 11"]) expect(killed).toContain(shown);
  expect(guide.left.slice(0, 2)).toEqual(["s3", "servers"]); // readme.test.ts types the experiments, from `servers` on
});

test.if(LONG)("the S3 client of the quick start stores a file", async () => {
  await installClients();
  await using guide = await TypedDocument.open("docs/start/tour.md");
  await guide.serve("qdfs up --no-s3");
  await guide.serve("QDFS_S3_ACCESS_KEY=my-key QDFS_S3_SECRET_KEY=my-secret qdfs s3 --port 0");
  const [{ endpoint = "" } = {}] = guide.ready("s3");
  const own = { "http://127.0.0.1:9000": endpoint, "=KEY": "=my-key", "=SECRET": "=my-secret AWS_EC2_METADATA_DISABLED=true" };
  expect(await guide.type("s3", own)).toContain("hello, S3");
});

test.if(LONG)("docs/start/moving.md brings the objects of another service", async () => {
  await using old = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  const key = { QDFS_S3_ACCESS_KEY: "minioadmin", QDFS_S3_SECRET_KEY: "minioadmin" };
  await using service = await S3Gateway.start(old, key);
  await old.ok(["mkdir", "/photos"]);
  await service.bucket("photos").write("a.txt", "from there");
  await using guide = await TypedDocument.open("docs/start/moving.md");
  await guide.serve("qdfs up --temp --no-s3 --secure");
  await guide.run("qdfs login TOKEN");
  const own = { "-key KEY": "-key minioadmin", "=SECRET": "=minioadmin" };
  expect(await guide.type("key", own)).toContain("AWS_ACCESS_KEY_ID=minioadmin");
  const there = { "=KEY": "=minioadmin", "=SECRET": "=minioadmin", "http://10.0.0.7:9000": service.ready.endpoint };
  await guide.type("import", there);
  expect(await guide.run("qdfs cat /photos/a.txt")).toBe("from there\n");
  using volume = scratch();
  const minio = new MinioWriter(volume.path);
  minio.object("archive/b.txt", { body: "from a directory" });
  await guide.type("directory", { "/old/minio": minio.root });
  expect(await guide.run("qdfs cat /archive/b.txt")).toBe("from a directory\n");
  const here = { "server /data": "server /data --port 0 --address 127.0.0.1:0", "/data": minio.root };
  await guide.type("dry-run", { "/data": minio.root });
  expect(await guide.type("prepare", here)).toContain("prepared");
  await guide.type("volume", here);
  await guide.type("remove", here);
  await until(() => !existsSync(join(minio.root, "archive")), "MinIO's files are deleted");
  await guide.stop("");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/start/one-machine.md starts a server, and its runbook survives a crash and a change of disks", async () => {
  await using guide = await TypedDocument.open("docs/start/one-machine.md");
  // `type` would start the server with --json, but the page shows what it prints for people.
  const command = guide.inline("sh server\n").split("\n")[1].replace("/data", "./data --port 7000 --address 127.0.0.1:0");
  const printed = await guide.run(`${command} >log 2>&1 &
    timeout 60 sh -c 'until grep -q ^API: log; do sleep 0.2; done' || true
    kill $!; wait; cat log`);
  expectTranscript(await Bun.file("docs/start/one-machine.md").text(), "server", printed);
  const start = async () => {
    await guide.serve(command);
    await guide.run("timeout 60 sh -c 'until qdfs doctor -q; do sleep 1; done'");
    await guide.type("check");
  };
  await start();
  // The guide for S3 clients comes next, and creates these.
  await guide.run("qdfs bucket create photos && qdfs mkdir /site");
  await guide.run("echo kept | qdfs put - /photos/a; qdfs rm /photos/a");
  await guide.run(guide.inline("qdfs purge"));
  await guide.run(`${guide.inline("qdfs restore")} /photos/a`);

  await guide.kill("");
  await start();
  expect(await guide.run("qdfs cat /photos/a")).toContain("kept");

  await guide.stop("");
  const copy = block("docs/operations/runbooks.md", "larger-disk").trim().replace("/data1", "/data");
  await guide.run(`mkdir -p mnt/new; ${copy.replaceAll(" /", " ")}; rm -r data; mv mnt/new data`);
  await start();
  expect(await guide.run("qdfs cat /photos/a")).toContain("kept");
  expect(guide.left).toEqual(["server", "others"]); // ../machines/secure-host.test.ts types the second
});

test.if(WITH_MACHINES)("README.md and docs/start/cluster.md start clusters on several machines, and let them grow", async () => {
  await using network = await TestNetwork.create(4);
  const [node1, , node3, node4] = network.machines;
  const three = network.machines.slice(0, 3);
  const texts = await Promise.all(["README.md", "docs/start/cluster.md"].map((page) => Bun.file(page).text()));
  const blocks = new Map([...texts.join("").matchAll(/^```sh (\S+)\n(.*?)^```$/gms)].map(([, name, block]) => [name, block]));
  const ours = (text: string) =>
    text
      .replaceAll(/\/(?=data|disk)/g, `${network.mount}/`)
      .replaceAll(/ cluster-secret/g, ` ${network.secretFile}`)
      .replace("=KEY MINIO_ROOT_PASSWORD=SECRET", "=my-key MINIO_ROOT_PASSWORD=my-secret");
  /** Types the block's other commands on the first of the machines, and its server's command on all of them. */
  const type = async (name: string, machines: readonly TestMachine[]) => {
    const [commands, server] = ours(blocks.get(name)).split(/^qdfs server (.*)$/m);
    blocks.delete(name);
    const typed = await machines[0].exec(["bash", "-ec", `qdfs() { "$0" "$@"; }\n${commands}`, builtBinary()]);
    expect(typed).toMatchObject({ exit: 0 });
    const env = Object.fromEntries([...commands.matchAll(/(MINIO_\w+)=(\S+)/g)].map(([, variable, value]) => [variable, value]));
    expectTranscript(texts.join(""), name, typed.stdout.toString());
    if (server !== undefined) await Promise.all(machines.map((machine) => machine.start(server.split(" "), env).ready));
    return typed.stdout.toString();
  };
  const startAgain = async () => {
    for (const machine of network.machines) await machine.crash().then(() => machine.wipe());
  };
  await type("machines", three);
  await startAgain();
  await type("secret", [node1]);
  await type("server", three);
  expect(await type("status", [node3])).toMatch(/3 SuperNodes.*^qdfs1-/ms);
  await type("four", [node4]);
  await until(async () => (await node4.rows(["nodes"])).length === 8, "the fourth machine has joined");
  await startAgain();
  await type("disks", [node4]);
  await node1.start([`${network.mount}/data`]).ready;
  await node1.ok(["put", "-", "/a"], { stdin: "hello" });
  await node1.stop();
  await type("three", three);
  expect(await node3.ok(["cat", "/a"])).toBe("hello");
  expect([...blocks.keys()]).toEqual(["start", "example", "failure", "stop", "install"]);
});
