/** Runs the commands that the documents tell people to type, exactly as they are written there. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { runCommand } from "../../src/tools/run-command.ts";
import { Collector } from "../adapters/telemetry/collector.ts";
import { canMount } from "../frontends/mount/harness.ts";
import { installClients } from "../frontends/s3/clients/install.ts";
import { Receiver } from "../frontends/s3/receiver.ts";
import { MinioWriter } from "../host/minio/writer.ts";
import { LONG } from "../support/long.ts";
import { builtBinary, scratch, startCluster, until } from "./harness.ts";
import { type TestMachine, TestNetwork, WITH_MACHINES } from "./machines.ts";
import { S3Gateway } from "./s3-gateway.ts";
import { TypedDocument } from "./typed.ts";

setDefaultTimeout(600_000); // for busy machines; Bun resets it after each file

test("README.md and the quick start work for a newcomer, line by line", async () => {
  await using readme = await TypedDocument.open("README.md", "docs/start/tour.md");
  // The harness has built it.
  await readme.type("start", { "npm start": "dist/qdfs up" });
  const tour = await readme.type("tour");
  for (const shown of ["hello, quorum", "exit code 4", "identical", "early-ack", "eventual"]) expect(tour).toContain(shown);
  const pid = readme.ready("").find(({ id }) => id === "dn-3")?.pid;
  const killed = await readme.type("kill", { PID: String(pid) });
  for (const shown of ["still here", "exit code 11"]) expect(killed).toContain(shown);
  expect(await readme.type("bench")).toContain("all as promised");
  expect(readme.left).toEqual(["use", "design", "machines", "s3"]);
});

test.if(LONG)("the servers of README.md serve its commands, and the S3 client of the quick start", async () => {
  await installClients();
  await using readme = await TypedDocument.open("README.md", "docs/start/tour.md");
  // first-commands.test.ts runs this block unchanged. Here the servers need free ports.
  const dataNodes = [1, 2, 3].map((n) => [`--port 500${n}`, `--port 710${n} --data ./dn${n} --supernode 127.0.0.1:7000`]);
  await readme.type("design", { "--quorum": "--port 7000 --data ./super --quorum", ...Object.fromEntries(dataNodes) });
  await readme.run("echo ready | qdfs put - /ready --wait 1m");
  await readme.serve("QDFS_S3_ACCESS_KEY=my-key QDFS_S3_SECRET_KEY=my-secret qdfs s3 --port 0");
  const [{ endpoint = "" } = {}] = readme.ready("s3");
  const own = { "http://127.0.0.1:9000": endpoint, "=KEY": "=my-key", "=SECRET": "=my-secret AWS_EC2_METADATA_DISABLED=true" };
  await readme.write("README.md", "some text\n");
  await readme.type("use", own);
  await readme.run("cmp README.md copy.md && cmp README.md from-s3.md");
  expect(await readme.type("s3", own)).toContain("hello, S3");
});

test.if(LONG)(
  "docs/operations/separate-servers.md makes a secure cluster of three machines, which goes on without the first",
  async () => {
    await using guide = await TypedDocument.open("docs/operations/separate-servers.md");
    for (const name of ["first", "others", "datanodes", "clients"]) await guide.type(name);
    await guide.run("echo hello | qdfs put - /a --wait 1m");
    // If the first three DataNodes have placed the partitions, two copies are in the first rack until they have moved.
    await guide.run(`until qdfs status --json | grep '"rebalance":null'; do sleep 0.5; done`);
    for (const directory of ["/var/lib/qdfs/super", "/disk1/qdfs"]) await guide.kill(directory);
    expect(await guide.run("qdfs token ls; qdfs ls /; qdfs cat /a")).toMatch(/admin .*\ba\b.*hello/s);
  },
);

test("docs/operations/security.md works for an administrator", async () => {
  await using guide = await TypedDocument.open("docs/operations/security.md");
  await guide.serve("qdfs supernode --host 10.0.0.1 --data /var/lib/qdfs/super");
  await guide.run("qdfs login TOKEN");
  expect(await guide.type("tokens")).toMatch(/backup +writer +\/backup.*anna +reader +\/photos/s);
  expect(await guide.type("s3")).toContain("export AWS_ACCESS_KEY_ID=");
  expect(guide.left).toEqual(["mixed", "keys", "secure"]);
});

test.if(LONG)("docs/operations/security.md makes a running cluster secure", async () => {
  await using guide = await TypedDocument.open("docs/operations/security.md");
  await guide.serve("qdfs supernode --insecure --host 10.0.0.1 --data /var/lib/qdfs/super");
  const members = [1, 2, 3].map((at) => `qdfs datanode --host 10.0.0.${at} --data /disk${at}/qdfs --supernode 10.0.0.1:7000`);
  for (const member of members) await guide.serve(member);
  await guide.run("echo hello | qdfs put - /a --wait 1m");
  for (const name of ["mixed", "keys"]) await guide.type(name);
  await guide.type("secure");
  expect(await guide.run("qdfs cat /a")).toContain("hello");
  const asBefore = "qdfs cat /a --supernode 10.0.0.1:7000 --wait 1m";
  expect(await guide.run(`${asBefore} || true`)).toContain("this cluster is secure. Log in");
  expect(guide.left).toEqual(["tokens", "s3"]);
  // … and back
  await guide.run("qdfs security mixed");
  expect(await guide.run(asBefore)).toContain("hello");
  await guide.run("qdfs security open");
  await guide.serve("qdfs supernode --insecure --host 10.0.0.1 --data /var/lib/qdfs/super");
  for (const member of members) await guide.serve(member);
  expect(await guide.run(asBefore)).toContain("hello");
});

test.if(LONG)("docs/guides/files.md syncs, rolls back and undeletes a file", async () => {
  await using guide = await TypedDocument.open("docs/guides/files.md");
  await guide.serve("qdfs up --temp --no-s3 --nodes 1");
  for (const name of ["copy", "sync"]) await guide.type(name);
  expect(await guide.run("qdfs cat /docs/report.txt")).toContain("the second draft");
  for (const name of ["versions", "undelete", "snapshot"]) await guide.type(name);
  expect(await guide.run("qdfs cat /docs-before-review/report.txt")).toContain("first draft");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("the pages on operations work for an operator, from the first server to the last recovery", async () => {
  await using manual = await TypedDocument.open(
    "docs/operations/separate-servers.md",
    "docs/operations/monitoring.md",
    "docs/operations/scaling.md",
    "docs/operations/runbooks.md",
    "docs/operations/space.md",
    "docs/operations/disks.md",
    "docs/operations/backup.md",
    "docs/operations/second-site.md",
  );
  for (const name of ["first", "others", "datanodes", "clients"]) await manual.type(name);
  await manual.run("until qdfs doctor -q; do sleep 1; done; echo report | qdfs put - /reports/q3.pdf");
  for (const name of ["doctor", "watch", "weights", "grow", "drain"]) await manual.type(name);
  await manual.kill("/disk4/qdfs");
  await manual.run('until qdfs nodes | grep -q "dn-4  down"; do sleep 1; done');
  await manual.type("dead", { "dn-2": "dn-4" });
  await manual.type("files");
  await manual.run("qdfs rm /reports/q3.pdf");
  for (const name of ["files-back", "quorum", "kept", "purge", "scrub", "backup"]) await manual.type(name);
  await manual.type("remove");
  await manual.run('qdfs status | grep "3 SuperNodes"');
  for (const place of ["", "-at-4", "-at-2"]) await manual.kill(`/var/lib/qdfs/super${place}`);
  await manual.serve("qdfs supernode --host 10.0.0.2 --port 7000 --data /var/lib/qdfs/super --without-others");
  await manual.run("qdfs token create --name afterwards");
  await manual.kill("/var/lib/qdfs/super-at-2");
  await manual.type("recover");
  await manual.kill("/var/lib/qdfs/super-2");
  await manual.type("restore");
  expect(await manual.run("qdfs ls /reports")).toContain("q3.pdf");
  // test/install/install.test.ts runs these with the Debian package, and replacement.test.ts on machines in namespaces.
  const runbooks = [
    "replace-disk",
    "replace-machine",
    "lost-supernodes",
    "lost-majority",
    "retire",
    "renumber",
    "new-disk",
    "alone",
  ];
  // backup-guide.test.ts runs these, and test/install/install.test.ts the one for the package.
  const backups = [
    "first-backup",
    "next-backup",
    "new-server",
    "restore-all",
    "take-over",
    "restore-part",
    "scheduled",
    "packaged-backup",
    "check-backup",
  ];
  const left = manual.left.filter((name) => !name.startsWith("mirror")); // the next test runs those
  expect(left).toEqual(["supernode", "join", "datanode", "login", "gateway", ...runbooks, ...backups]);
});

test.if(LONG)("docs/operations/second-site.md keeps a copy, fails over to it, and restores a lost cluster", async () => {
  const key = { QDFS_S3_ACCESS_KEY: "minioadmin", QDFS_S3_SECRET_KEY: "minioadmin" };
  await using stack = new AsyncDisposableStack();
  const openSite = async () => {
    const guide = stack.use(await TypedDocument.open("docs/operations/second-site.md"));
    await guide.serve("qdfs up --temp --nodes 1 --no-s3");
    await guide.serve("QDFS_S3_ACCESS_KEY=minioadmin QDFS_S3_SECRET_KEY=minioadmin qdfs s3 --port 0");
    return guide;
  };
  const keys = "export AWS_ACCESS_KEY_ID=minioadmin AWS_SECRET_ACCESS_KEY=minioadmin";
  // The mirror exits when it is ended, or at the latest with the timeout.
  const from = (url: string, endpoint: string) => ({
    "=KEY": "=minioadmin",
    "=SECRET": "=minioadmin",
    [url]: endpoint,
    " &": " --timeout 5m >log 2>&1 &",
  });
  const complete = "timeout 120 sh -c 'until qdfs mirror status | grep -q \"complete as of\"; do sleep 0.2; done'";
  const copy = await openSite();
  {
    await using home = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
    await using gateway = await S3Gateway.start(home, key);
    await home.ok(["bucket", "create", "photos", "--versions", "on"]);
    for (const text of ["one", "two"]) await gateway.bucket("photos").write("a.txt", text);
    await copy.type("mirror", from("https://home.example:9000", gateway.ready.endpoint));
    await copy.run(complete);
    expect(await copy.type("mirror-status", { "qdfs mirror verify": `${keys}; qdfs mirror verify` })).toContain("0 different");
  }
  expect(await copy.type("mirror-end")).toContain("accepts writes now");
  await copy.run("echo three | qdfs put - /photos/a.txt");
  const restored = await openSite();
  await restored.type("mirror-back", from("https://copy.example:9000", copy.ready("s3")[0]?.endpoint));
  await restored.run(complete);
  await restored.type("mirror-end");
  expect(await restored.run("for version in 1 2 3; do qdfs cat /photos/a.txt@$version; done")).toContain("onetwothree");
  const [, secret] = /AWS_SECRET_ACCESS_KEY=(\S+)/.exec(await restored.type("mirror-user")) ?? [];
  const asUser = { "=KEY": "=mirror", "=SECRET": `=${secret}` };
  await copy.type("mirror", { ...from("https://home.example:9000", restored.ready("s3")[0]?.endpoint), ...asUser });
  await copy.run(complete);
  expect((await copy.run("qdfs versions /photos/a.txt --json | wc -l")).trim()).toBe("3");
});

test.if(LONG)("docs/operations/erasure-coding.md changes the code of a cluster", async () => {
  await using guide = await TypedDocument.open("docs/operations/erasure-coding.md");
  await guide.serve("qdfs up --temp --no-s3 --nodes 6 --storage 4+2");
  expect(await guide.run("head -c 2000000 /dev/urandom | qdfs put - /a; qdfs storage")).toContain("4+2: large files take 1.5");
  expect(await guide.type("set")).toMatch(/then +2\+2: large files take 2 times.*everything is stored as copies/s);
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/operations/tracing.md leads an operator to a trace", async () => {
  using collector = new Collector();
  const own = { "http://127.0.0.1:4318": collector.url, "/data": "./data --port 7000 --address 127.0.0.1:0" };
  await using guide = await TypedDocument.open("docs/operations/tracing.md");
  for (const name of ["traced", "put"]) await guide.type(name, own);
  const services = () => new Set(collector.spans.map(({ service }) => service));
  await until(() => services().has("qdfs") && services().has("qdfs-datanode"), "the trace");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/guides/library.md works for a programmer, on Node.js and on Bun", async () => {
  await using guide = await TypedDocument.open("docs/guides/library.md");
  await guide.serve("qdfs up --temp");
  await guide.write("package.json", "{}");
  // Packing the executable is slow, so that block is left to the long tests of installation.
  await guide.run(`bun ${resolve(import.meta.dir, "../../src/tools/build-library.ts")}`);
  await guide.run("mkdir -p node_modules/qdfs/dist && cp -r dist/library node_modules/qdfs/dist");
  await guide.run(`cp ${resolve(import.meta.dir, "../../package.json")} node_modules/qdfs`);
  expect(guide.left).toEqual(["install"]);
  expect(Number.parseInt(await guide.run("du -sk node_modules"), 10)).toBeLessThan(2_000);

  const runs = [
    { as: "node", check: "tsc --module nodenext node.mts", run: "node node.mjs" },
    { as: "bun", check: "tsc --module preserve --moduleResolution bundler --noEmit bun.mts", run: "bun bun.mts" },
  ];
  const works = async ({ as, check, run }: (typeof runs)[number]) => {
    const program = guide.program("ts").replaceAll("/notes", `/${as}`);
    await guide.write(`${as}.mts`, program);
    await guide.run(check);
    const shown = [...program.matchAll(/\/\/ => (.*)$/gm)].map(([, line = ""]) => line);
    expect((await guide.run(run)).trim().split("\n")).toEqual(shown);
  };
  await Promise.all(runs.map(works));
  // Node.js has other code for hashes, which decide where a file is.
  expect(await guide.run("qdfs cat /node/log.txt | tail -n 1")).toContain("line 20000");
});

test.if(LONG)("docs/guides/grpc.md works with grpcurl and in Python", async () => {
  await installClients(resolve(import.meta.dir, "../frontends/files-service/clients"));
  await using guide = await TypedDocument.open("docs/guides/grpc.md");
  await guide.serve("qdfs up --temp --no-s3");
  expect(await guide.type("grpcurl")).toMatch(/"coordinator": "dn-\d".*"content": "aGVsbG8K".*"path": "\/hello.txt"/s);
  await guide.write("example.py", guide.program("python"));
  const said = await guide.run("cp proto/qdfs/v1/files.proto .; grpc-python example.py; cmp files.proto copy.proto");
  expect(said).toMatch(/version 1 is on \['dn-\d', 'dn-\d'.*\nb'hello from Python'\n\['\/notes\/a.txt', '\/notes\/any-size'\]/);
  await expect(guide.run("qdfs token credential")).rejects.toThrow("need no credential");
});

test.if(LONG)("docs/guides/grpc.md works in a secure cluster", async () => {
  await installClients(resolve(import.meta.dir, "../frontends/files-service/clients"));
  await using guide = await TypedDocument.open("docs/guides/grpc.md");
  await guide.serve("qdfs up --temp --no-s3 --secure");
  await guide.run("qdfs login TOKEN");
  expect(await guide.type("secure")).toContain("has the TLS name sn-1.qdfs.internal");
  const { credential, servers } = JSON.parse(await guide.run("qdfs token credential --json --ca-file ca.pem"));
  const { address, tlsName } = servers.at(-1);
  const tls = `grpc.ssl_channel_credentials(open("ca.pem", "rb").read())`;
  const both = `grpc.composite_channel_credentials(${tls}, grpc.access_token_call_credentials("${credential}"))`;
  const channel = `secure_channel("${address}", ${both}, [("grpc.ssl_target_name_override", "${tlsName}")])`;
  await guide.write("example.py", guide.program("python").replace(/insecure_channel\(.*?\)/, channel));
  expect(await guide.run("cp proto/qdfs/v1/files.proto .; grpc-python example.py; qdfs cat /hello.txt")).toContain("]\nhello\n");
  await expect(guide.run("qdfs token credential --ca-file example.py")).rejects.toThrow("has other content");
});

test.if(LONG && canMount)("docs/guides/mount.md mounts a directory, and reads an earlier version there", async () => {
  await using guide = await TypedDocument.open("docs/guides/mount.md");
  await guide.serve("qdfs up --temp --no-s3");
  const guarded = { "mkdir projects": "trap 'fusermount3 -u -z -q projects || true' EXIT; mkdir projects" };
  expect(await guide.type("mount", guarded)).toMatch(/is mounted at .*\nsecond draft\nfirst draft\n/s);
});

test.if(LONG)("docs/guides/s3.md works with the tools that people have", async () => {
  await installClients();
  await using guide = await TypedDocument.open(
    "docs/operations/gateways.md",
    "docs/guides/s3.md",
    "docs/guides/notifications.md",
  );
  await guide.serve("qdfs up --temp --no-s3 --secure");
  await guide.run("qdfs login TOKEN");
  const said = await guide.type("gateway", { "--port 9000": "--port 0" });
  const [, accessKey, secretKey] = /AWS_ACCESS_KEY_ID=(\S+) AWS_SECRET_ACCESS_KEY=(\S+)/.exec(said) ?? [];
  const [{ endpoint = "" } = {}] = guide.ready("s3");
  const own = { "http://10.0.0.5:9000": endpoint, "=KEY": `=${accessKey}`, "=SECRET": `=${secretKey}` };
  const tools = await guide.type("tools", own);
  for (const shown of ["make_bucket: photos", "hello", "snapshot", "restoring", "It works"]) expect(tools).toContain(shown);

  using receiver = new Receiver();
  await guide.type("webhook", {
    "--port 9000": `--port ${new URL(endpoint).port}`,
    "http://10.0.0.8:8080/changed": receiver.url,
  });
  const key = `AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${secretKey} AWS_REGION=us-east-1`;
  await guide.type("notifications", { "aws ": `${key} aws `, $S3: endpoint });
  await guide.run("echo new | qdfs put - /photos/new.jpg");
  await until(() => receiver.events.includes("Put new.jpg"), "a notification");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/operations/encryption.md works for an operator, and the disks show nothing of what was stored", async () => {
  await using guide = await TypedDocument.open("docs/operations/encryption.md");
  await guide.type("servers");
  const options = "--supernode TOKEN --encrypt --key-file /etc/qdfs.key";
  for (const disk of [2, 3]) await guide.serve(`qdfs datanode --host 10.0.0.${disk} --data /disk${disk}/qdfs ${options}`);
  await guide.write("text", "a recognisable text\n".repeat(10_000));
  await guide.run("qdfs login TOKEN; qdfs put text /recognisable --wait 1m; echo recognisable | qdfs put - /small");
  await guide.kill("/disk1/qdfs");
  await guide.type("replace");
  expect(await guide.type("backup")).toContain("restored map");
  await guide.kill("/var/lib/qdfs/super");
  await guide.type("restart");
  expect(await guide.run("qdfs get /recognisable copy --wait 1m && cmp text copy && echo same")).toContain("same");
  for (const directory of ["/disk1/qdfs", "/disk2/qdfs", "/disk3/qdfs", "/var/lib/qdfs/super-2"]) await guide.kill(directory);
  await guide.run("grep -q recognisable text && ! grep -r recognisable /disk1 /disk2 /disk3 /var /backups");
  expect(guide.left).toEqual(["age", "rclone"]);
});

test.if(LONG)("docs/operations/encryption.md works with the tools that people have", async () => {
  await installClients();
  await using guide = await TypedDocument.open("docs/operations/encryption.md");
  await guide.run("head -c 32 /dev/urandom > key");
  await guide.serve("qdfs up --temp --no-s3 --secure --encrypt --key-file key");
  await guide.run("qdfs login TOKEN");
  expect(await guide.type("age")).toContain("the figures");
  await guide.run("qdfs token create --role gateway");
  await guide.serve("QDFS_SUPERNODE=TOKEN qdfs s3 --port 0");
  const [{ endpoint = "" } = {}] = guide.ready("s3");
  const made = await guide.run("qdfs key create --role writer");
  const [, accessKey, secretKey] = /AWS_ACCESS_KEY_ID=(\S+) AWS_SECRET_ACCESS_KEY=(\S+)/.exec(made) ?? [];
  const own = { "http://10.0.0.5:9000": endpoint, "=KEY": `=${accessKey}`, "=SECRET": `=${secretKey}` };
  expect(await guide.type("rclone", own)).toContain("a caption");
  expect(
    await guide.run("for file in $(qdfs ls -r /safe /vault --json | grep -o '/[^\"]*'); do qdfs cat $file; done"),
  ).not.toMatch(/figures|caption/);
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
  minio.object("kept/b.txt", { body: "from a directory" });
  await guide.type("directory", { "/old/minio": minio.root });
  expect(await guide.run("qdfs cat /kept/b.txt")).toBe("from a directory\n");
  const here = { "server /data": "server /data --port 0 --address 127.0.0.1:0", "/data": minio.root };
  expect(await guide.type("volume", here)).toContain("this would copy 1 bucket");
  await guide.type("remove", here);
  await until(() => !existsSync(join(minio.root, "kept")), "MinIO's files are deleted");
  await guide.stop("");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/operations/audit.md works for an administrator", async () => {
  await using guide = await TypedDocument.open("docs/operations/audit.md");
  await guide.serve("qdfs up --temp --secure --no-s3");
  const asAdmin = { "qdfs ": `QDFS_SUPERNODE=${guide.ready("")[0]?.admin} qdfs ` };
  expect(await guide.type("show", asAdmin)).toContain("enroll dn-3");
  expect(await guide.type("verify", asAdmin)).toContain("as they were written");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/internals/testing.md works for a developer", async () => {
  await using guide = await TypedDocument.open("docs/internals/testing.md");
  expect(await guide.type("sim")).toContain("5 seeds, no violation");
  expect(await guide.type("planted")).toContain('"of":"I2"');
  expect(await guide.type("chaos")).toContain("verdict: ok");
  await guide.serve("qdfs up --temp");
  expect(await guide.type("check")).toContain("ok");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("the demo shows what it promises", async () => {
  const { exit, stdout } = await runCommand(process.execPath, ["src/tools/demo.ts"], { timeoutMs: 900_000 });
  expect({ exit, stdout: stdout.toString() }).toEqual({ exit: 0, stdout: expect.not.stringContaining("FAILED") });
});

test.if(LONG)("docs/start/one-machine.md starts a server, and its runbook survives a crash and a change of disks", async () => {
  await using guide = await TypedDocument.open("docs/start/one-machine.md");
  const start = async () => {
    await guide.type("server", { "/data": "./data --port 7000 --address 127.0.0.1:0" });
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
  await guide.run(`mkdir -p mnt/new; ${guide.inline("cp ").replaceAll(" /", " ")}; rm -r data; mv mnt/new data`);
  await start();
  expect(await guide.run("qdfs cat /photos/a")).toContain("kept");
  expect(guide.left).toEqual([]);
});

test.if(WITH_MACHINES)("README.md and docs/start/cluster.md start clusters on several machines, and let them grow", async () => {
  await using network = await TestNetwork.create(4);
  const [node1, , node3, node4] = network.machines;
  const three = network.machines.slice(0, 3);
  const texts = await Promise.all(["README.md", "docs/start/cluster.md"].map((page) => Bun.file(page).text()));
  const blocks = new Map([...texts.join("").matchAll(/^```sh (\S+)\n(.*?)^```$/gms)].map(([, name, block]) => [name, block]));
  const ours = (text: string) =>
    text.replaceAll(/\/(?=data|disk)/g, `${network.mount}/`).replaceAll(/ cluster-secret/g, ` ${network.secretFile}`);
  /** Types the block's other commands on the first of the machines, and its server's command on all of them. */
  const type = async (name: string, machines: readonly TestMachine[]) => {
    const [commands, server] = ours(blocks.get(name)).split(/^qdfs server (.*)$/m);
    blocks.delete(name);
    const typed = await machines[0].exec(["bash", "-ec", `qdfs() { "$0" "$@"; }\n${commands}`, builtBinary()]);
    expect(typed).toMatchObject({ exit: 0 });
    const env = Object.fromEntries([...commands.matchAll(/(MINIO_\w+)=(\S+)/g)].map(([, variable, value]) => [variable, value]));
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
  expect(await type("status", [node3])).toMatch(/3 SuperNodes.*qdfs login /s);
  await type("four", [node4]);
  await until(async () => (await node4.rows(["nodes"])).length === 8, "the fourth machine has joined");
  await startAgain();
  await type("disks", [node4]);
  await node1.start([`${network.mount}/data`]).ready;
  await node1.ok(["put", "-", "/a"], { stdin: "hello" });
  await node1.stop();
  await type("three", three);
  expect(await node3.ok(["cat", "/a"])).toBe("hello");
  expect([...blocks.keys()]).toEqual(["start", "use", "design"]);
});

test.if(LONG)("the commands of docs/guides/users.md work", async () => {
  await using guide = await TypedDocument.open("docs/guides/users.md");
  await guide.serve("qdfs up --temp --nodes 1");
  expect(await guide.type("add")).toMatch(/AWS_ACCESS_KEY_ID=anna AWS_SECRET_ACCESS_KEY=\w{40}.*anna +enabled +photos-rw/s);
  expect(await guide.type("groups")).toMatch(/staff +enabled +readonly +anna/);
  expect(await guide.type("keys")).toMatch(/anna-gallery +anna +enabled +yes +\d{4}-/);
  expect(await guide.type("can")).toContain("yes: The policy photos-rw of the user anna allows s3:GetObject.");
  await guide.type("revoke");
  expect(await guide.type("export")).toContain("this would import 0 users");
  expect(await guide.run("stat -c %a users.json; qdfs user ls --keys --json")).toMatch(/^600\s*$/);
  expect(await guide.run("qdfs user rm anna -q; qdfs user import users.json")).toContain("imported 1 user");
  expect(JSON.parse(await guide.run("qdfs user ls --json"))).toMatchObject({ name: "anna", policies: [], groups: ["staff"] });
  expect(await guide.type("reader")).toContain("AWS_ACCESS_KEY_ID=viewer");
  for (const allowed of ["ListBucket photos", "GetObject photos/cat.jpg"])
    expect(await guide.run(`qdfs user can viewer ${allowed}`)).toContain("yes: The policy photos-ro");
  expect(await guide.run("qdfs user can viewer PutObject photos/cat.jpg || echo exit $?")).toContain("exit 4");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/guides/history.md reads, restores and copies a bucket as it was", async () => {
  await installClients();
  await using guide = await TypedDocument.open("docs/guides/history.md");
  await guide.serve("qdfs up --temp --nodes 1 --no-s3");
  await guide.serve("QDFS_S3_ACCESS_KEY=my-key QDFS_S3_SECRET_KEY=my-secret qdfs s3 --port 0");
  await guide.run("echo cat | qdfs put - /photos/cat.jpg; echo dog | qdfs put - /photos/dog.jpg");
  await guide.type("keep");
  const { name, at } = JSON.parse((await guide.run("qdfs bucket at photos now --json")).split("\n")[0]);
  await guide.run("for name in cat.jpg note.txt; do echo ruined | qdfs put - /photos/$name; done; qdfs rm /photos/dog.jpg");
  const keys = "AWS_ACCESS_KEY_ID=my-key AWS_SECRET_ACCESS_KEY=my-secret AWS_EC2_METADATA_DISABLED=true";
  const aws = `${keys} aws --region us-east-1 --endpoint-url ${guide.ready("s3")[0].endpoint}`;
  const own = { "2h": at, "photos--at-20261229t090000z": name, aws };
  expect(await guide.type("name", own)).toContain(name);
  expect(await guide.type("read", own)).toContain("dog.jpg");
  expect(await guide.type("preview", own)).toContain("note.txt");
  for (const block of ["restore", "copy", "purge"]) await guide.type(block, own);
  expect(await guide.run("cat cat.jpg; qdfs cat /photos/cat.jpg; qdfs cat /photos-before/dog.jpg")).toStartWith(
    "cat\ncat\ndog\n",
  );
  expect(guide.left).toEqual([]);
});
