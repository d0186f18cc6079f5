/**
 * Runs the chart under a real kubelet, containerd and CoreDNS, on the node of kubernetes-node.sh. Each test goes on from the one
 * before, while a client writes. Needs root on Debian, on x64, and cgroup v1.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { VERSION } from "../../src/core/base/version.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { LONG } from "../support/long.ts";
import { RELEASE_0_7_0, releaseOf } from "../support/old-release.ts";
import { deletePods } from "./delete-pods.ts";
import { deriveImage } from "./older-image.ts";
import { imageArchive } from "./release-files.ts";
import { type Bucket, bash, block, eventually, getObject, putObject, putObjects, RunningProcess } from "./shell.ts";

const SCRIPT = join(import.meta.dir, "kubernetes-node.sh");
const WAIT = "--wait --timeout 8m";
const UPGRADE = "helm upgrade qdfs deploy/helm -n storage --reuse-values";
const ONE_COPY = "--set image.repository=qdfs,datanode.replicas=1,quorum.copies=1";

const hasCgroupV1 = existsSync("/sys/fs/cgroup/memory/memory.limit_in_bytes");
if (LONG && !hasCgroupV1) console.warn("SKIPPED: the chart under a real kubelet needs cgroup v1");

/** The caller's settings for Kubernetes, Helm and proxies do not apply. */
function node(...words: string[]): Promise<string> {
  const env = { PATH: "/usr/bin", NODE_HOME: process.env.NODE_HOME ?? "" };
  return new RunningProcess(["bash", SCRIPT, ...words], { cwd: ROOT, env }).ok();
}

const guide = (name: string): string => block("docs/operations/kubernetes.md", name).trim();
const run = (commands: string): Promise<string> => node("run", ...bash(commands));
const kubectl = (words: string): Promise<string> => run(`kubectl -n storage ${words}`);
const inSidecar = (command: string): Promise<string> => kubectl(`exec qdfs-supernode-0 -- ${command}`);
const status = async () => JSON.parse(await inSidecar("qdfs status --json"));

/** The commands that the doctor advises, in order, and without their remarks. */
async function askDoctor(): Promise<string[]> {
  const rows = (await inSidecar("qdfs doctor --json || true")).trim().split("\n");
  const findings = rows.map((row) => JSON.parse(row)).flatMap((row) => row.findings ?? row);
  return findings.flatMap(({ fix = [] }) => fix).map((line) => line.split("   # ")[0]);
}

async function findBucket(): Promise<Bucket> {
  const [{ spec }, { data }] = JSON.parse(await kubectl("get service/qdfs secret/qdfs-s3 -o json")).items;
  const url = `http://${spec.clusterIP}:9000/photos`;
  return { url, accessKey: atob(data.AWS_ACCESS_KEY_ID), secretKey: atob(data.AWS_SECRET_ACCESS_KEY) };
}

/** Waits until the sidecar has dealt with the chart's quorum, and this many DataNodes hold three copies. */
async function untilThreeCopies(nodes: number): Promise<void> {
  await eventually(() => inSidecar("test -e /state/quorum"));
  await eventually(async () => {
    await Bun.sleep(2_000);
    const now = await status();
    expect(now).toMatchObject({ state: "ok", rebalance: null, quorum: { n: 3 } });
    expect(now.nodes.filter(({ state, partitions }) => state === "up" && partitions > 0)).toHaveLength(nodes);
  });
}

describe.if(LONG && hasCgroupV1)("the chart under a real kubelet", () => {
  let scratch: string;
  let oldChart: string;
  let bucket: Bucket;
  const acknowledged: string[] = [];
  let putCount = 0;

  /** Puts objects through the Service during `change`, without retries. Verifies all objects, and returns the failures. */
  async function writeDuring(change: () => Promise<void>): Promise<string[]> {
    const failures: string[] = [];
    const countBefore = acknowledged.length;
    let isDone = false;
    const write = async (): Promise<void> => {
      const file = join(scratch, `object-${putCount++}`);
      writeFileSync(file, randomBytes(putCount % 4 === 0 ? 500_000 : 500));
      await run(putObject(bucket, file)).then(
        () => acknowledged.push(file),
        (error) => failures.push(`${new Date().toISOString()} ${error.message}`),
      );
    };
    const keepWriting = async (): Promise<void> => {
      for (; !isDone; await Bun.sleep(1_000)) await write();
    };
    await write();
    await Promise.all([change().finally(() => (isDone = true)), keepWriting()]);
    expect(acknowledged.length).toBeGreaterThan(countBefore);
    await run(`for file in ${acknowledged.join(" ")}; do ${getObject(bucket, "$file")}; done`);
    return failures;
  }

  async function untilServing(nodes: number): Promise<void> {
    await untilThreeCopies(nodes);
    await kubectl("wait pod --all --for=condition=Ready --timeout 5m");
    await eventually(() => run(putObjects(bucket)));
  }

  function step(name: string, body: () => Promise<void>): void {
    test(name, async () => {
      try {
        await body();
      } catch (error) {
        const logs = "kubectl -n storage logs -l app.kubernetes.io/name=qdfs --all-containers --prefix --ignore-errors";
        const events = "kubectl -n storage get events --field-selector type=Warning";
        console.error(await run(`kubectl get pods,pvc -A; ${events}; ${logs}`).catch(String));
        throw error;
      }
    });
  }

  beforeAll(async () => {
    scratch = mkdtempSync(join(tmpdir(), "qdfs-kubelet-"));
    await new RunningProcess(["bash", SCRIPT, "install"]).ok();
    const { commit } = RELEASE_0_7_0;
    const [image, oldImage] = [await imageArchive(), join(scratch, "old-image.tar")];
    deriveImage(image, { version: "0.7.0", commit, executable: releaseOf(commit) }, oldImage);
    oldChart = join(scratch, "old-chart.tgz");
    await new RunningProcess(["git", "archive", "--prefix=qdfs/", "-o", oldChart, `${commit}:deploy/helm`], { cwd: ROOT }).ok();
    await node("purge");
    await node("start", `${process.pid}`);
    for (const archive of [image, oldImage]) await node("load", archive);
  });

  afterAll(async () => {
    await node("purge");
    rmSync(scratch, { recursive: true, force: true });
  });

  step("the node has no route out, and its root is not the machine's", async () => {
    expect((await run("ip route")).match(/^\S+/gm)).toEqual(["10.77.0.0/24", "10.96.0.0/24"]);
    expect(await node("inside", "cat", "/proc/self/uid_map")).toMatch(/^ *0 +300000 +65536\n$/);
  });

  step("0.7.0 is installed with one copy, and gets three by its doctor's advice", async () => {
    await run(`${guide("install").replace("deploy/helm", oldChart)} ${ONE_COPY}`);
    await run(guide("remove-key"));
    bucket = await findBucket();
    expect(await status()).toMatchObject({ quorum: { n: 1 }, nodes: [{ version: expect.stringContaining("0.7.0") }] });
    const failures = await writeDuring(async () => {
      const advice = await askDoctor();
      const [grow, raise] = advice.slice(advice.findIndex((line) => line.endsWith("datanode.replicas=3")));
      await run(`${grow.replace("CHART", oldChart)} ${WAIT}`);
      await inSidecar(raise);
      await untilThreeCopies(3);
    });
    expect(failures).toEqual([]);
  });

  step("an upgrade finishes by itself, loses no file, and keeps the three copies although the values say one", async () => {
    await writeDuring(async () => {
      await run(guide("upgrade"));
      await untilServing(3);
    });
    for (const { version } of (await status()).nodes) expect(version).toContain(VERSION);
    expect(await askDoctor()).toContainEqual(expect.stringContaining("--set gateway.tlsSecret="));
  });

  step("an upgrade with the first values is refused, and if the owner insists, the doctor names the way back", async () => {
    await eventually(() => kubectl("get secret qdfs-join -o jsonpath='{.data.holders}' | base64 -d | grep dn-3"));
    const refusal = await run(`${UPGRADE} ${ONE_COPY}`).catch(String);
    expect(refusal).toContain("hold data: dn-2,dn-3. Set datanode.replicas=3");
    expect(await kubectl("get statefulset qdfs-datanode -o jsonpath='{.spec.replicas}'")).toBe("3");
    await writeDuring(async () => {
      await run(`${UPGRADE} ${ONE_COPY} ${/--set '.*'/.exec(refusal)[0]}`);
      await kubectl("wait pod qdfs-datanode-1 qdfs-datanode-2 --for=delete --timeout 2m");
      const [first] = await askDoctor();
      expect(first).toEndWith("datanode.replicas=3");
      await run(first.replace("CHART", "deploy/helm"));
      await untilServing(3);
    });
  });

  step("the files and their three copies survive the deletion of every pod", async () => {
    await writeDuring(async () => {
      await deletePods(kubectl, "--all");
      await untilServing(3);
    });
  });

  step("the manual's steps replace the root key", async () => {
    const former = bucket;
    await run(guide("rotate"));
    bucket = await findBucket();
    await eventually(() => run(putObjects(bucket)));
    await eventually(async () => expect(await run(putObjects(former)).catch(String)).toContain("InvalidAccessKeyId"));
  });

  step("a new installation on the kept volumes has the files, the copies and the key", async () => {
    await writeDuring(async () => {
      await run(guide("uninstall"));
      await eventually(async () => expect(await kubectl("get pods -o name")).toBe(""));
      await run(`${guide("install")} ${ONE_COPY},datanode.replicas=4`);
      bucket = { ...bucket, url: (await findBucket()).url };
      await untilServing(4);
    });
  });

  step("the manual's steps for shrinking need no pause and no further value", async () => {
    await eventually(() => kubectl("get secret qdfs-join -o jsonpath='{.data.holders}' | base64 -d | grep dn-4"));
    const failures = await writeDuring(async () => {
      await inSidecar("sh -c 'qdfs drain dn-4 && qdfs remove dn-4'");
      await run(`${UPGRADE} --set datanode.replicas=3`);
      await kubectl("delete pvc data-qdfs-datanode-3");
      await untilThreeCopies(3);
    });
    expect(failures).toEqual([]);
  });

  step("on hostPath volumes of root, the logs name a cure that works", async () => {
    await run(`${guide("uninstall")}\n${guide("purge")}`);
    const small = "supernode.replicas=1,gateway.replicas=1,buckets={photos}";
    const volumes = "supernode.storageClass=host,datanode.storageClass=host";
    await run(`helm install qdfs deploy/helm -n storage ${ONE_COPY},${volumes} --set '${small}'`);
    const cure = "chown -R 1000:1000";
    for (const container of ["qdfs-supernode-0", "qdfs-supernode-0 -c supernode", "qdfs-datanode-0 -c join"])
      await eventually(async () => expect(await kubectl(`logs ${container}`)).toContain(`${cure} DIRECTORY`));
    const directories = await kubectl("get pv -o jsonpath='{.items[*].spec.hostPath.path}'");
    await node("inside", ...bash(`${cure} ${directories}`));
    await kubectl("rollout status deployment/qdfs-gateway --timeout 5m");
    await eventually(async () => await run(putObjects(await findBucket())));
  });
});
