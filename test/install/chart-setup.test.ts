/** The steps of the chart's setup.sh against a real secure cluster. Files stand in for the Secrets of Kubernetes. */

import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { newToken } from "../../src/cli/locations/new-token.ts";
import { connect } from "../../src/client/connect.ts";
import { Buckets } from "../../src/frontends/buckets/buckets.ts";
import { S3Keys } from "../../src/frontends/iam/keys/s3-keys.ts";
import { type S3Server, serveS3 } from "../../src/frontends/s3/serve.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { runCommand } from "../../src/tools/run-command.ts";
import { ServedS3 } from "../frontends/s3/served.ts";
import { builtBinary, scratch, until } from "../support/harness.ts";
import { LONG } from "../support/long.ts";

const runtime = realRuntime("quiet");
const WRITER = { role: "writer", prefixes: ["/"], untilMs: 0 } as const;
const POLICY = { Statement: { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::logs/*" } };

async function serveGateway(admin: string): Promise<S3Server> {
  const client = await connect({ addresses: [admin], cacheDir: null });
  const { token } = await newToken(client, [admin], { ...WRITER, name: "gateway", role: "gateway" });
  await client.close();
  return await serveS3({ host: "127.0.0.1", port: 0, addresses: [token], region: "us-east-1", runtime });
}

for (const [kind, account] of [
  ["a new", "s3-of-up"],
  ["an upgraded", "chart-s3-0123456789ab"],
])
  test.if(LONG && process.platform === "linux")(
    `the key of ${kind} installation is the root key, and can be changed`,
    async () => {
      let admin = "";
      await using s3 = await ServedS3.start({}, (token) => {
        admin = token;
        return serveGateway(token);
      });
      using dir = scratch();
      for (const name of ["state", "config"]) mkdirSync(join(dir.path, name));
      symlinkSync(builtBinary(), join(dir.path, "qdfs"));
      const write = (name: string, text: string): void => writeFileSync(join(dir.path, name), text);
      write("state/first-token", admin);
      write("config/buckets", "logs, site:public\n");
      const script = readFileSync(join(ROOT, "deploy/helm/scripts/setup.sh"), "utf8")
        .replaceAll(/\/(state|config|given)\//g, "./$1/")
        .replace(/^while true.*/ms, 'cd; store() { echo "$@" >stored; }; set -e; provision_key; provision_buckets');
      const setUp = (accessKey: string, secretKey: string) => {
        write("access", accessKey);
        write("secret", secretKey);
        const env = {
          PATH: `${dir.path}:/usr/bin:/bin`,
          HOME: dir.path,
          QDFS_SUPERNODE: admin,
          ACCESS_KEY_FILE: "access",
          SECRET_KEY_FILE: "secret",
        };
        return runCommand("/bin/bash", ["-c", script], { env });
      };
      const expectRoot = async (accessKey: string, secretKey: string): Promise<void> => {
        expect(await setUp(accessKey, secretKey)).toMatchObject({ exit: 0 });
        expect(readFileSync(join(dir.path, "stored"), "utf8")).toContain(secretKey);
        s3.gateway = { ...s3.gateway, accessKey, secretKey };
        await until(async () => (await s3.send("GET", "/minio/admin/v3/list-users")).status === 200, "the key manages users");
      };
      const keys = new S3Keys(s3.client, runtime);
      await keys.put({ ...WRITER, name: "camera" }, { accessKey: "taken", secretKey: "another-secret" });
      if (kind === "an upgraded") {
        await keys.put({ ...WRITER, name: "chart-s3-000000000000" }, { accessKey: "replaced", secretKey: "another-secret" });
        await keys.put({ ...WRITER, name: account }, { accessKey: "old", secretKey: "the-old-secret" });
        expect((await setUp("old", "the-old-secret")).stderr).toContain("A new access key can");
        expect((await keys.list()).filter(({ policies }) => policies).map(({ accessKey }) => accessKey)).not.toContain("old");
      }

      await expectRoot("first", "the-first-secret");
      expect((await s3.send("PUT", "/logs?policy", JSON.stringify(POLICY))).status).toBe(204);
      expect((await setUp("second", "short")).stderr).toContain("8 to 128 characters");
      expect((await setUp("taken", "the-second-secret")).stderr).toContain("belongs to camera");
      for (const path of ["/logs/a", "/site/a"]) expect((await s3.send("PUT", path, "hello")).status).toBe(200);

      await expectRoot("second", '0123 "$(pass)" \\word');
      await expectRoot("second", "only-the-secret-is-new");
      for (const path of ["/logs/a", "/site/a"])
        await until(async () => (await fetch(s3.gateway.endpoint + path)).ok, `${path} is public`);
      expect((await keys.list()).map(({ name }) => name).sort()).toEqual(["camera", account, "s3-users"]);

      const buckets = new Buckets(s3.client, runtime);
      await buckets.setPublicRead("site", false, "admin");
      rmSync(join(dir.path, "state/buckets"));
      expect((await setUp("second", "only-the-secret-is-new")).stderr).toContain("qdfs bucket set site --public read");
      expect(await buckets.readSettings("site")).toMatchObject({ publicRead: false });
    },
  );

test.if(process.platform === "linux")(
  "an emptied Secret gets another root key, which a new pod keeps unless revoked",
  async () => {
    using dir = scratch();
    const steps = `
    cd; set -e; mkdir state; echo token >state/first-token
    NAME=qdfs; : >s3-key-digest
    load() { cat "$2"; }
    store() { shift; while (($# > 0)); do echo "$2" >"$1"; shift 2; done; }
    provision() { echo "$QDFS_S3_ACCESS_KEY $QDFS_S3_SECRET_KEY"; printf '{"accessKey":"%s"}' "$QDFS_S3_ACCESS_KEY" >keys; }
    qdfs() { if [ "$1" = key ]; then cat keys; else provision; fi; }
    empty() { : >AWS_ACCESS_KEY_ID >AWS_SECRET_ACCESS_KEY; }
    empty; provision_key; empty; provision_key; rm state/s3-key; provision_key
    : >keys; rm state/s3-key; provision_key`;
    const script = readFileSync(join(ROOT, "deploy/helm/scripts/setup.sh"), "utf8")
      .replaceAll("/state/", "./state/")
      .replace(/^while true.*/ms, () => steps);
    const { stdout } = await runCommand("/bin/bash", ["-c", script], { env: { PATH: "/usr/bin:/bin", HOME: dir.path } });
    const [first, second, third, ...afterRevocation] = String(stdout).trim().split("\n");
    expect(second).toMatch(/^QDFS[0-9A-F]{16} [0-9a-f]{40}$/);
    for (const part of first.split(" ")) expect(second).not.toContain(part);
    expect(third).toBe(second);
    expect(afterRevocation).toEqual([expect.stringContaining("was revoked")]);
  },
);

test.if(process.platform === "linux")("the sidecar publishes the pods that hold data, and nothing if it cannot ask", async () => {
  const nodes = [
    { partitions: 10 },
    { partitions: 1, standing: "draining", state: "down" },
    { shards: 1, standing: "draining" },
    { standing: "draining" },
    { partitions: 1, standing: "dead" },
    { partitions: 1, grpc: "elsewhere:7101" },
  ].map((node, pod) => ({ id: `dn-${pod + 1}`, grpc: `qdfs-datanode-${pod}.qdfs:7101`, partitions: 0, shards: 0, ...node }));
  const steps = `
    failures=0; load() { :; }; store() { echo "$3"; }
    qdfs() { echo "$NODES"; }; attempt publish_holders
    qdfs() { return 1; }; attempt publish_holders`;
  const script = readFileSync(join(ROOT, "deploy/helm/scripts/setup.sh"), "utf8").replace(/^while true.*/ms, () => steps);
  const env = { PATH: "/usr/bin:/bin", NAME: "qdfs", NODES: nodes.map((node) => JSON.stringify(node)).join("\n") };
  expect(String((await runCommand("/bin/bash", ["-c", script], { env })).stdout)).toBe('{"dn-1":0,"dn-2":1,"dn-3":2}\n');
});

test.if(process.platform === "linux").each([
  [{ n: 5, w: 3, r: 3 }, 2],
  [{ n: 4, w: 3, r: 2 }, 1],
  [{ n: 3, w: 1, r: 3 }, 0],
  [
    {
      n: 5,
      w: 3,
      r: 3,
      quorums: [
        { n: 3, w: 2, r: 2 },
        { n: 5, w: 3, r: 3 },
      ],
    },
    1,
  ],
])("with the quorum %j, the sidecar limits the disruption budget to %d", async (quorum, spare) => {
  const steps = `failures=0; load() { :; }; store() { echo "$3"; }; qdfs() { echo "$QUORUM"; }; attempt publish_spare`;
  const script = readFileSync(join(ROOT, "deploy/helm/scripts/setup.sh"), "utf8").replace(/^while true.*/ms, () => steps);
  const env = { PATH: "/usr/bin:/bin", QUORUM: JSON.stringify(quorum) };
  expect(String((await runCommand("/bin/bash", ["-c", script], { env })).stdout)).toBe(`${spare}\n`);
});

test.if(process.platform === "linux")("only a new installation opens the buckets that its tables have created", async () => {
  using dir = scratch();
  const steps = `
    cd; set -e; mkdir state config data; echo site:public >config/buckets; : >config/supernodes
    echo QDFS_RECOVERY_KEY=key QDFS_ADMIN_TOKEN=token >data/secrets
    load() { echo token; }
    store() { :; }
    qdfs() { echo "$*" >&2; }
    log_in; provision_buckets; rm state/buckets; log_in; provision_buckets`;
  const script = readFileSync(join(ROOT, "deploy/helm/scripts/setup.sh"), "utf8")
    .replaceAll(/\/(state|config|data|given)\//g, "./$1/")
    .replace(/^while true.*/ms, () => steps);
  const { stderr } = await runCommand("/bin/bash", ["-c", script], { env: { PATH: "/usr/bin:/bin", HOME: dir.path } });
  const [command, recorded] = ["--bucket=site:public", "--bucket=site:public --source=chart"];
  expect(String(stderr).match(/--bucket\S+( --source\S+)?/g)).toEqual([command, recorded, recorded]);
});

test.if(process.platform === "linux").each([
  ["a new release, once all DataNodes have joined", "install; turn 3; echo all; turn 4; turn 4", "all\nset auto\n"],
  ["a failed choice again", "install; FAILS=1 turn 4; turn 4; turn 4", "set auto\nset auto\n"],
  ["a choice that was interrupted after the code", "install; FAILS=1 turn 4; CODE=2+2 turn 4; turn 4", "set auto\nset auto\n"],
  ["an upgraded release", "turn 4", ""],
  ["a release that grows", "install; echo a,b,c >config/datanodes; turn 3; echo a,b,c,d >config/datanodes; turn 4", ""],
  ["a release that has declined", "install; choose false; turn 4; choose true; turn 4", ""],
  ["a release whose owner was faster", "install; CODE=2+1 turn 4; turn 4", ""],
])("the sidecar chooses the storage only for a new release: %s", async (_, story, calls) => {
  using dir = scratch();
  const steps = `
    cd; mkdir state config data; : >config/supernodes >storage; echo a,b,c,d >config/datanodes; echo token >token
    load() { cat "$2"; }
    store() { echo "$3" >"$2"; }
    qdfs() {
      case "$1 $2" in
        "nodes --json") seq "$JOINED" ;;
        "storage --json") printf '{"code":"%s"}' "\${CODE:-copies}" ;;
        *) echo "$2 $3"; return "\${FAILS:-0}" ;;
      esac
    }
    choose() { echo "$1" >config/choose-erasure-code; }
    install() { echo QDFS_RECOVERY_KEY=key QDFS_ADMIN_TOKEN=token >data/secrets; }
    turn() { JOINED=$1 failures=0; attempt log_in; attempt choose_storage; }
    choose true; ${story}`;
  const script = readFileSync(join(ROOT, "deploy/helm/scripts/setup.sh"), "utf8")
    .replaceAll(/\/(state|config|data)\//g, "./$1/")
    .replace(/^while true.*/ms, () => steps);
  const { stdout, stderr } = await runCommand("/bin/bash", ["-c", script], { env: { PATH: "/usr/bin:/bin", HOME: dir.path } });
  expect([String(stdout), String(stderr)]).toEqual([calls, ""]);
});
