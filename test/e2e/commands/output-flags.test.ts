/** Every command keeps the promises of --json and -q. A new command must be added to one of the two tables. */
import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { VERBS } from "../../../src/cli/entry/verbs.ts";
import { putText, scratch, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

/** They run in this order. DIR is a local directory, and HTTP the address of a server. A number is the exit code. */
const LINES = [
  "put DIR/tree/a /t/a",
  "put -r DIR/tree /t/tree",
  "get /t/a DIR/got",
  "get -r /t/tree DIR/got-tree",
  "ls /t",
  "mkdir /t/empty",
  "stat /t/a",
  "cp /t/a /t/b",
  "mv /t/b /t/c",
  "find /t",
  "tree /t",
  "sync DIR/tree qdfs:/t/synced",
  "diff qdfs:/t/a qdfs:/other 11",
  "du /t",
  "du --reclaimable",
  "versions /t/a",
  "rm /t/c",
  "trash",
  "restore /t/c",
  "purge /t",
  "bucket create photos",
  "bucket set photos --quota 1GiB",
  "bucket ls",
  "bucket access photos",
  "provision --bucket provisioned",
  "bucket rm photos",
  "bucket create kept --keep 1d",
  "bucket at kept now",
  "mirror status",
  "token create --s3 --role writer --name camera",
  "token ls",
  "token revoke camera",
  "key create --name scanner",
  "key ls",
  "key revoke scanner",
  "user add anna --policy readwrite --secret-key-file DIR/secret",
  "user key anna --secret-key-file DIR/secret",
  "user ls",
  "user show anna",
  "user can anna s3:GetObject photos/a",
  "user export DIR/users",
  "user disable anna",
  "user enable anna",
  "user rm anna",
  "cluster add other 127.0.0.1:1",
  "cluster ls",
  "cluster rm other",
  "login TOKEN",
  "status",
  "nodes",
  "top",
  "history",
  "events",
  "scrub",
  "confirm-clock 2027-06-30",
  "confirm-restore",
  "repair",
  "quorum",
  "storage",
  "explain get /t/a",
  "security secure",
  "audit",
  "backup --to DIR/whole --init --backup-key DIR/whole.key",
  "backup --list DIR/whole --backup-key DIR/whole.key",
  "backup --verify DIR/whole --backup-key DIR/whole.key",
  "backup --expire DIR/whole --backup-key DIR/whole.key",
  "backup --map-only DIR/backup",
  "restore-backup DIR/backup --data DIR/restored",
  "doctor",
  "health HTTP/readyz",
  "weights size --dry-run",
  "drain dn-2",
  "remove dn-2",
  "replace dn-2",
  "recover",
  "sim --ops 5",
  "secret",
  "completion bash",
  "help ls",
];

const SERVES = "it runs until it is stopped, and the tests that start it read its ready line as JSON";
const OTHERS = {
  cat: "its output is the content of a file",
  watch: "it runs until it is stopped",
  trace: "it runs until it is stopped",
  import: "it needs another S3 service",
  share: "it needs a gateway",
  admit: "it needs a DataNode that waits for admission",
  compact: "it needs a stopped server",
  encrypt: "it needs a stopped server",
  salvage: "it needs a stopped server",
  renumber: "it needs a list of machines",
  retire: "it needs a list of machines",
  bench: "it takes long",
  chaos: "it takes long",
  check: "it needs a recorded history",
  ...Object.fromEntries(["up", "server", "supernode", "datanode", "s3", "console", "mount"].map((name) => [name, SERVES])),
};

test("every command is run with --json and -q, or has a reason why not", () => {
  const covered = new Set([...LINES.map((line) => line.split(" ")[0]), ...Object.keys(OTHERS)]);
  expect([...covered].sort()).toEqual(VERBS.map(({ name }) => name).sort());
});

test("commands print only through Output, which applies both flags, unless they print the content of a file", () => {
  const files = [...new Bun.Glob("src/cli/**/*.ts").scanSync()].filter((file) => !file.startsWith("src/cli/output/"));
  const direct = files.filter((file) => /stdout\.write\(|output\.bytes\(|console\.log\(/.test(readFileSync(file, "utf8")));
  expect(direct.sort()).toEqual([
    "src/cli/commands/files/cat.ts",
    "src/cli/commands/files/diff.ts", // a patch, and only without the two flags
    "src/cli/commands/maintenance/backup.ts", // to /dev/stdout
    "src/cli/commands/s3/provision.ts",
    "src/cli/commands/s3/user-transfer.ts", // user export -
    "src/cli/entry/run.ts", // --help and --version
    "src/cli/serve/child-gateway.ts", // messages to its parent process
    "src/cli/transfers/backup-store.ts", // heartbeats for the server that has started it
    "src/cli/transfers/single-files.ts", // get FILE -
  ]);
});

function isObject(line) {
  try {
    return JSON.parse(line).constructor === Object;
  } catch {
    return false;
  }
}

const PROMISES = {
  "--json": ({ stdout }) => stdout.toString().trimEnd().split("\n").every(isObject),
  "-q": ({ stdout, stderr }) => stdout.length + stderr.length === 0,
};

test.if(LONG).each(["--json", "-q"])("with %s, every command prints what the flag promises", async (flag) => {
  await using cluster = await startCluster({ nodes: 2, quorum: "n=1,w=1,r=1", superFlags: ["--secure"] });
  using dir = scratch();
  mkdirSync(join(dir.path, "tree"));
  writeFileSync(join(dir.path, "tree/a"), "text");
  writeFileSync(join(dir.path, "secret"), "annas-secret-key");
  await putText(cluster, "/other", "other text");
  const { http, admin } = cluster.supernode.ready;
  const broken = [];
  for (const line of LINES) {
    const words = line.replaceAll("DIR", dir.path).replace("HTTP", http).replace("TOKEN", admin).split(" ");
    const exit = words[0] === "diff" ? Number(words.pop()) : 0;
    const result = await cluster.run([...words, flag], { env: { HOME: dir.path, XDG_CONFIG_HOME: dir.path } });
    const isEmptyList = line === "mirror status" && flag === "--json" && result.stdout.length === 0;
    if (result.exit !== exit || !(isEmptyList || PROMISES[flag](result)))
      broken.push(`${line}: exit ${result.exit}: ${result.stdout.toString().slice(0, 200)}${result.stderr.slice(0, 200)}`);
  }
  expect(broken).toEqual([]);
});

test.if(LONG)("backup saves the map only with its flag, and says that it holds no files", async () => {
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  using dir = scratch();
  await putText(cluster, join(dir.path, "photos/a"), "text");
  const refused = await cluster.run(["backup", "-q", join(dir.path, "photos")]);
  expect([refused.exit, refused.stderr]).toEqual([2, expect.stringContaining("needs --to or --map-only")]);
  expect((await cluster.ok(["backup", "--map-only", join(dir.path, "map")])).stderr).toContain("none of your files");
});
