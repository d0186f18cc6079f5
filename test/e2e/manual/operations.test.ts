/** Runs the commands of the pages on running a cluster, exactly as they are written there. */
import { expect, test } from "bun:test";
import { Collector } from "../../adapters/telemetry/collector.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { TypedDocument } from "../typed.ts";

useFewPartitions();

test.if(LONG)(
  "docs/operations/gateways.md makes a secure cluster of three machines, which goes on without the first",
  async () => {
    await using guide = await TypedDocument.open("docs/operations/gateways.md");
    for (const name of ["first", "others", "datanodes", "clients"]) await guide.type(name);
    await guide.run("echo hello | qdfs put - /a --wait 1m");
    // If the first three DataNodes have placed the partitions, two copies are in the first rack until they have moved.
    await guide.run(`until qdfs status --json | grep '"rebalance":null'; do sleep 0.5; done`);
    for (const directory of ["/var/lib/qdfs/super", "/disk1/qdfs"]) await guide.kill(directory);
    expect(await guide.run("qdfs token ls; qdfs ls /; qdfs cat /a")).toMatch(/admin .*\ba\b.*hello/s);
  },
);

test.if(LONG)("the pages on operations work for an operator, from the first server to the last recovery", async () => {
  await using manual = await TypedDocument.open(
    "docs/operations/gateways.md",
    "docs/operations/scaling.md",
    "docs/operations/runbooks.md",
    "docs/operations/space.md",
    "docs/operations/disks.md",
    "docs/operations/backup.md",
    "docs/operations/second-site.md",
  );
  for (const name of ["first", "others", "datanodes", "clients"]) await manual.type(name);
  await manual.run("until qdfs doctor -q; do sleep 1; done");
  // The transcripts of space.md show an old version.
  await manual.run("for text in sketch report; do echo $text | qdfs put - /reports/q3.pdf; done");
  for (const name of ["weights", "grow", "drain"]) await manual.type(name);
  await manual.kill("/disk4/qdfs");
  await manual.run('until qdfs nodes | grep -q "dn-4  down"; do sleep 1; done');
  await manual.type("dead", { "node2:/mnt/disk2": "dn-4" });
  for (const name of ["quorum", "kept", "purge", "scrub", "backup"]) await manual.type(name);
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
    "diagnose", // the next test
    "may-reboot", // reboots.test.ts
    ...["larger-disk", "room-start", "room", "leave-full-disk"], // machines-full.test.ts
    "replace-disk",
    "replace-machine",
    "retire",
    "lost-supernodes",
    "lost-majority",
    "renumber",
    // damaged-database.test.ts
    ...["find", "failing-disk", "restore-record", "give-up", "dry-run", "salvage", "restore-salvaged", "confirm", "check"],
    "new-disk",
    "alone",
    "erase", // security.test.ts
  ];
  // backup-guide.test.ts and monthly-backups.test.ts run these, and test/install/install.test.ts the one for the package.
  const backups = [
    "first-backup",
    "next-backup",
    "exclude",
    "scheduled",
    "packaged-backup",
    "check-backup",
    "new-server",
    "restore-all",
    "take-over",
    "restore-part",
    "monthly",
    "new-key",
  ];
  const left = manual.left.filter((name) => !name.startsWith("mirror")); // the next test runs those
  const gateways = ["gateway", "server"]; // guides.test.ts and reverse-proxy.test.ts run these
  const packaged = ["supernode", "join", "datanode", "login", "packaged-gateway"];
  expect(left).toEqual([...gateways, ...packaged, "set", ...runbooks, ...backups]);
});

test.if(LONG)("the manual shows a healthy cluster, and a DataNode that is down", async () => {
  await using manual = await TypedDocument.open("docs/operations/monitoring.md", "docs/operations/runbooks.md");
  await manual.serve("qdfs up --temp --no-s3");
  await manual.run("for name in cat dog; do echo $name | qdfs put - /photos/$name.jpg; done");
  await manual.run("until qdfs doctor -q; do sleep 1; done");
  await until(async () => /^2 files, /m.test(await manual.run("qdfs status -v")), "heartbeats have reported the files");
  for (const name of ["status", "doctor", "watch"]) await manual.type(name);
  process.kill(manual.ready("").at(-1).pid, "SIGKILL");
  await until(async () => (await manual.run("qdfs status")).includes(": down, no heartbeat"), "the DataNode is down");
  expect(await manual.run("qdfs status")).toMatch(/^All files can be read and written, but dn-3 .* does not answer/);
  expect(await manual.type("diagnose", { "qdfs doctor": "qdfs doctor || echo exit code $?" })).toContain("exit code 11");
  // Other tests run the blocks on traces and the audit log, and the test above accounts for the runbooks.
  expect(manual.left.slice(0, manual.left.indexOf("verify") + 1)).toEqual(["traced", "put", "show", "verify"]);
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

test.if(LONG)("docs/operations/scaling.md changes the code of a cluster", async () => {
  await using guide = await TypedDocument.open("docs/operations/scaling.md");
  await guide.serve("qdfs up --temp --no-s3 --nodes 6 --storage 4+2");
  expect(await guide.run("head -c 2000000 /dev/urandom | qdfs put - /a; qdfs storage")).toContain("4+2: large files take 1.5");
  expect(await guide.type("set")).toMatch(/to +2\+2: large files take 2 times.*everything is stored as copies/s);
});

test.if(LONG)("docs/operations/monitoring.md leads an operator to a trace", async () => {
  using collector = new Collector();
  const own = { "http://127.0.0.1:4318": collector.url, "/data": "./data --port 7000 --address 127.0.0.1:0" };
  await using guide = await TypedDocument.open("docs/operations/monitoring.md");
  for (const name of ["traced", "put"]) await guide.type(name, own);
  const services = () => new Set(collector.spans.map(({ service }) => service));
  await until(() => services().has("qdfs") && services().has("qdfs-datanode"), "the trace");
});
