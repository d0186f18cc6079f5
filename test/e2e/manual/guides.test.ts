/** Runs the commands of docs/guides, exactly as they are written there. */
import { expect, test } from "bun:test";
import { resolve } from "node:path";
import { canMount } from "../../frontends/mount/harness.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { Receiver } from "../../frontends/s3/receiver.ts";
import { until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { TypedDocument } from "../typed.ts";

test.if(LONG)("docs/guides/files.md syncs, rolls back and undeletes a file", async () => {
  await using guide = await TypedDocument.open("docs/guides/files.md");
  await guide.serve("qdfs up --temp --no-s3 --nodes 1");
  for (const name of ["copy", "sync"]) await guide.type(name);
  expect(await guide.run("qdfs cat /docs/report.txt")).toContain("the second draft");
  for (const name of ["versions", "undelete", "snapshot"]) await guide.type(name);
  expect(await guide.run("qdfs cat /docs-before-review/report.txt")).toContain("first draft");
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/guides/buckets.md creates buckets and changes their settings", async () => {
  await using guide = await TypedDocument.open("docs/guides/buckets.md");
  await guide.serve("qdfs up --temp --no-s3 --nodes 1");
  for (const name of ["create", "versioning", "quota", "no-trash"]) await guide.type(name);
  await guide.run("echo old | qdfs put - /cache/entry; qdfs rm /cache/entry");
  expect(await guide.run("qdfs trash /cache")).not.toContain("/cache/entry");
  expect(guide.left).toEqual(["webhook", "notifications"]); // the test of s3.md runs those
});

test.if(LONG)("docs/guides/provisioning.md starts a server from a file, and applies and exports it", async () => {
  await using guide = await TypedDocument.open("docs/guides/provisioning.md");
  await guide.type("file");
  await guide.type("start", { "./data": "./data --address 127.0.0.1:0 --no-console --port 7000" });
  for (const name of ["apply", "export"]) await guide.type(name);
  expect(await guide.run("cat exported.toml")).toContain('secret-key-env = "SECRET_KEY_GALLERY"\nwrite = ["photos"]');
  expect(guide.left).toEqual([]);
});

test.if(LONG)("docs/guides/library.md works for a programmer, on Node.js and on Bun", async () => {
  await using guide = await TypedDocument.open("docs/guides/library.md");
  await guide.serve("qdfs up --temp");
  await guide.write("package.json", "{}");
  // A typed path such as /var/tmp/qdfs would be moved into the reader's directory.
  const checkout = '"$(realpath test/..)"';
  // Packing the executable is slow, so that block is left to the long tests of installation.
  await guide.run(`bun ${checkout}/src/tools/build-library.ts`);
  await guide.run("mkdir -p node_modules/qdfs/dist");
  await guide.run(`cp -r ${checkout}/dist/library node_modules/qdfs/dist`);
  await guide.run(`cp ${checkout}/package.json node_modules/qdfs`);
  expect(guide.left).toEqual(["install", "grpcurl", "python", "secure", "tunnel"]);
  expect(Number.parseInt(await guide.run("du -sk node_modules"), 10)).toBeLessThan(2_200);
  // The bundle names its sources in comments. One careless import can add much of a server to it.
  const sources = await guide.run("grep '^// .*src/' node_modules/qdfs/dist/library/library.js");
  expect(sources).toContain("src/client/client.ts");
  expect(sources.match(/src\/(cli|host|datanode|supernode|adapters\/storage|frontends\/s3\/gateway\/objects)\b.*/g)).toBeNull();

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

test.if(LONG)("gRPC works as docs/guides/library.md says, with grpcurl and in Python", async () => {
  await installClients(resolve(import.meta.dir, "../../frontends/files-service/clients"));
  await using guide = await TypedDocument.open("docs/guides/library.md");
  await guide.serve("qdfs up --temp --no-s3");
  expect(await guide.type("grpcurl")).toMatch(/"coordinator": "dn-\d".*"content": "aGVsbG8K".*"path": "\/hello.txt"/s);
  await guide.write("example.py", guide.program("python"));
  await guide.run("cp proto/qdfs/v1/files.proto .");
  await guide.type("python", { python3: "grpc-python" });
  await guide.run("cmp files.proto copy.proto");
  await expect(guide.run("qdfs token credential")).rejects.toThrow("need no credential");
});

test.if(LONG)("gRPC works as docs/guides/library.md says, in a secure cluster", async () => {
  await installClients(resolve(import.meta.dir, "../../frontends/files-service/clients"));
  await using guide = await TypedDocument.open("docs/guides/library.md");
  await guide.serve("qdfs up --temp --no-s3 --secure");
  await guide.run("qdfs login TOKEN");
  expect(await guide.type("secure")).toContain("has the TLS name sn-1.qdfs.internal");
  const { credential, servers } = JSON.parse(await guide.run("qdfs token credential --json --ca-file ca.pem"));
  const { address, tlsName } = servers.at(-1);
  const page = await Bun.file(resolve(import.meta.dir, "../../../docs/guides/library.md")).text();
  const [, secure = ""] = /^```python secure\n(.*?)^```$/ms.exec(page) ?? [];
  const toDataNode = secure.replace("127.0.0.1:7000", address).replace("supernodes.qdfs.internal", tlsName);
  // The DataNode lacks the shared name, so this channel must go on to its second address.
  const toSeveral = secure.replace("127.0.0.1:7000", `ipv4:${address},${servers[0].address}`);
  await guide.run("cp proto/qdfs/v1/files.proto .");
  for (const channel of [toDataNode, toSeveral]) {
    await guide.write("example.py", guide.program("python").replace(/^files = .*$/m, channel));
    await guide.type("python", { python3: `CREDENTIAL=${credential} grpc-python` });
  }
  expect(await guide.run("qdfs cat /hello.txt")).toStartWith("hello\n");
  await expect(guide.run("qdfs token credential --ca-file example.py")).rejects.toThrow("has other content");
});

test.if(LONG && canMount)("docs/guides/mount.md mounts a directory, and reads an earlier version there", async () => {
  if (!Bun.which("fusermount3")) await installClients();
  await using guide = await TypedDocument.open("docs/guides/mount.md");
  await guide.serve("qdfs up --temp --no-s3 --nodes 1");
  const guarded = { "mkdir projects": "trap 'fusermount3 -u -z -q projects || true' EXIT; mkdir projects" };
  expect(await guide.type("mount", guarded)).toMatch(/is mounted at .*\nsecond draft\nfirst draft\n/s);
});

test.if(LONG)("docs/guides/s3.md works with the tools that people have", async () => {
  await installClients();
  await using guide = await TypedDocument.open("docs/operations/gateways.md", "docs/guides/s3.md", "docs/guides/buckets.md");
  await guide.serve("qdfs up --temp --no-s3 --secure --nodes 1");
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
});

test.if(LONG)("docs/guides/data-protection.md reads, restores and undeletes a bucket as it was", async () => {
  await installClients();
  await using guide = await TypedDocument.open("docs/guides/data-protection.md");
  await guide.serve("qdfs up --temp --nodes 1 --no-s3");
  await guide.serve("QDFS_S3_ACCESS_KEY=my-key QDFS_S3_SECRET_KEY=my-secret qdfs s3 --port 0");
  await guide.run("echo cat | qdfs put - /photos/cat.jpg; echo dog | qdfs put - /photos/dog.jpg");
  await guide.run("qdfs rm -r /photos");
  for (const block of ["deleted", "undelete"]) await guide.type(block);
  expect(await guide.run("qdfs cat /photos/cat.jpg /photos/dog.jpg")).toContain("cat\ndog\n");
  await guide.type("keep");
  const { name, at } = JSON.parse((await guide.run("qdfs bucket at photos now --json")).split("\n")[0]);
  await guide.run("for name in cat.jpg note.txt; do echo ruined | qdfs put - /photos/$name; done; qdfs rm /photos/dog.jpg");
  const keys = "AWS_ACCESS_KEY_ID=my-key AWS_SECRET_ACCESS_KEY=my-secret AWS_EC2_METADATA_DISABLED=true";
  const aws = `${keys} aws --region us-east-1 --endpoint-url ${guide.ready("s3")[0].endpoint}`;
  const own = { "2h": at, "photos--at-20261229t090000z": name, aws };
  expect(await guide.type("name", own)).toContain(name);
  expect(await guide.type("read", own)).toContain("dog.jpg");
  expect(await guide.type("preview", own)).toContain("note.txt");
  await guide.run(`qdfs cp -r --at ${at} /photos /photos-before`);
  for (const block of ["restore", "purge"]) await guide.type(block, own);
  expect(await guide.run("cat cat.jpg; qdfs cat /photos/cat.jpg; qdfs cat /photos-before/dog.jpg")).toStartWith(
    "cat\ncat\ndog\n",
  );
  expect(guide.left).toEqual([]);
});
