/**
 * Follows docs/operations/kubernetes.md with one release, so each test goes on from the one before. Needs root on Debian, on x64.
 */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cpSync, existsSync, mkdtempSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Exit } from "../../src/core/base/errors.ts";
import { VERSION } from "../../src/core/base/version.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { scratch as scratchDir } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { RELEASE_0_2_0, RELEASE_0_7_0, RELEASE_0_11_0, releaseOf } from "../support/old-release.ts";
import { Network, unpackImage } from "./containers.ts";
import { ControlPlane } from "./control-plane.ts";
import { deletePods } from "./delete-pods.ts";
import { deriveRootfs } from "./older-image.ts";
import { decoded, type Image, PodRunner } from "./pod-runner.ts";
import { RecordedLoad } from "./recorded-load.ts";
import { imageArchive } from "./release-files.ts";
import { type Bucket, block, eventually, getObjects, putObjects, RunningProcess } from "./shell.ts";

const BASE = "/api/v1/namespaces/storage";
const SUPERNODE = "qdfs-supernode-0";
const SUPERNODES = [SUPERNODE, "qdfs-supernode-1", "qdfs-supernode-2"];
const DATANODES = ["qdfs-datanode-0", "qdfs-datanode-1", "qdfs-datanode-2"];
/** Every pod gets an address of its own. */
const PODS_MAX = 120;
/** Here no DNS server caches anything. */
const SOON_READY = "datanode.readyAfterSeconds=10";

const guide = (name: string) => block("docs/operations/kubernetes.md", name);

let scratch: string;
let tools: string;
let network: Network;
let plane: ControlPlane;
let runner: PodRunner;

const directory = () => mkdtempSync(join(scratch, "dir-"));
const kubectl = (words: string) => plane.run(`kubectl -n storage ${words}`);
const secret = async (name: string) => decoded(await plane.call("GET", `${BASE}/secrets/qdfs-${name}`));
const secrets = () => Promise.all(["admin", "recovery", "join", "gateway", "s3"].map(secret));
const pods = () => plane.list(`${BASE}/pods`);
const isReady = (pod) => pod.status.conditions?.some(({ type, status }) => type === "Ready" && status === "True") === true;
const qdfs = async (words: string, pod = SUPERNODE) => await runner.containers.get(`${pod}/setup`).run(`qdfs ${words}`);
const status = async () => JSON.parse(await qdfs("status --json"));
const nodeOf = async (pod: string) => (await status()).nodes.find(({ grpc }) => grpc.startsWith(`${pod}.`));

async function untilReady(...names: string[]): Promise<void> {
  await eventually(async () => {
    const ready = (await pods()).filter((pod) => isReady(pod) && !pod.metadata.deletionTimestamp);
    expect(ready.map(({ metadata }) => metadata.name)).toEqual(expect.arrayContaining(names));
  });
}

async function untilOk(nodes: number): Promise<void> {
  await eventually(async () => {
    const now = await status();
    expect(now).toMatchObject({ state: "ok", rebalance: null });
    expect(now.nodes.map(({ state, partitions }) => [state, partitions > 0])).toEqual(Array(nodes).fill(["up", true]));
  });
}

/** Resolves with the names of the three SuperNodes, when any one of them may fail. */
async function untilThree(): Promise<string[]> {
  await eventually(async () => expect(await status()).toMatchObject({ supernodesMayFail: 1, supernodes: [{}, {}, {}] }));
  return (await status()).supernodes.map(({ id }) => id);
}

/** How often a SuperNode with an empty volume has begun to wait. */
const waits = () => runner.logs().split("This volume has no SuperNode").length - 1;

/** Deletes pods. Their successors do not start until `runner.held` is cleared. */
async function takeDown(...names: string[]): Promise<void> {
  for (const name of names) runner.held.add(name);
  await deletePods(kubectl, names.join(" "));
}

/** A place in a bucket, at each gateway to which the Service sends. */
async function placesOf(path: string): Promise<Bucket[]> {
  const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey } = await secret("s3");
  const endpoints = await runner.endpointsOf("qdfs");
  expect(endpoints.length).toBeGreaterThan(0);
  return endpoints.map(({ address, port }) => ({ url: `http://${address}:${port}/${path}`, accessKey, secretKey }));
}

/** The files from the installation are there, and new ones can be put and got, at every gateway. */
async function expectServes(): Promise<void> {
  for (const place of await placesOf("photos/first")) await network.run(getObjects(place));
  for (const place of await placesOf(`photos/${Date.now()}`)) await network.run(`${putObjects(place)}\n${getObjects(place)}`);
}

function step(name: string, body: () => Promise<void>): void {
  const run = async () => {
    try {
      await body();
      expect(runner.troubles).toEqual([]);
    } catch (error) {
      console.error(runner.troubles, runner.logs(1_500));
      throw error;
    }
  };
  test(name, run);
}

describe.if(LONG)("the Helm chart", () => {
  beforeAll(async () => {
    tools = (await new RunningProcess(["bash", join(import.meta.dir, "tools.sh")]).ok()).trim();
  });

  describe("with other values", () => {
    const helm = (...words: string[]) => new RunningProcess([join(tools, "helm"), ...words], { cwd: ROOT }).ok();
    const render = async (values: string) => Bun.YAML.parse(await helm("template", "qdfs", "deploy/helm", "--set", values));

    test("passes Helm's lint, and has the version of qdfs", async () => {
      await helm("lint", "--strict", "deploy/helm");
      expect(Bun.YAML.parse(await helm("show", "chart", "deploy/helm"))).toMatchObject({ version: VERSION, appVersion: VERSION });
    });

    // With --reuse-values, Helm leaves out the defaults that a chart has gained since.
    test.each([RELEASE_0_2_0, RELEASE_0_7_0, RELEASE_0_11_0])("renders with only the values of $commit", async ({ commit }) => {
      using chart = scratchDir();
      cpSync(join(ROOT, "deploy/helm"), chart.path, { recursive: true });
      const values = await new RunningProcess(["git", "show", `${commit}:deploy/helm/values.yaml`], { cwd: ROOT }).ok();
      writeFileSync(join(chart.path, "values.yaml"), values);
      expect(await helm("template", "qdfs", chart.path)).toContain("name: qdfs-supernode");
    });

    test.each([true, false])("gateway.accessLog=%p decides whether gateways log requests", async (isOn) => {
      const text = JSON.stringify(await render(`gateway.accessLog=${isOn}`));
      expect(text.includes('{"name":"QDFS_ACCESS_LOG","value":"-"}')).toBe(isOn);
    });

    test("gateway.auditWebhook gives the gateways its URL, and the token from a Secret", async () => {
      const values = "gateway.auditWebhook.url=http://siem/audit,gateway.auditWebhook.existingSecret=siem";
      const text = JSON.stringify(await render(values));
      expect(text).toContain('{"name":"QDFS_AUDIT_WEBHOOK","value":"http://siem/audit"}');
      expect(text).toContain('"QDFS_AUDIT_WEBHOOK_TOKEN","valueFrom":{"secretKeyRef":{"name":"siem","key":"token"}}');
    });

    test.each([
      ["datanode.replicas=9", 1],
      ["datanode.replicas=5,quorum.copies=5", 2],
      ["datanode.replicas=4,quorum.copies=4", 1],
      ["datanode.replicas=5,quorum.copies=5,quorum.write=2,quorum.read=4", 1],
      ["quorum.write=3,quorum.read=1", 0],
      ["datanode.replicas=1,quorum.copies=1", 0],
    ])("%s lets %d DataNodes go at once", async (values, spare) => {
      const budgets = (await render(values)).filter((object) => object?.kind === "PodDisruptionBudget");
      expect(budgets.find(({ metadata }) => metadata.name === "qdfs-datanode").spec.maxUnavailable).toBe(spare);
    });

    test.each([
      ["supernode.replicas=0", 3, 1],
      ["datanode.replicas=4", 3, 1],
      ["datanode.replicas=12", 5, 2],
      ["datanode.replicas=12,chooseErasureCode=false", 3, 1],
      ["datanode.replicas=12,quorum.copies=3", 3, 1],
      ["datanode.replicas=5,quorum.copies=5", 5, 2],
      ["supernode.replicas=1", 1, undefined],
      ["supernode.replicas=5", 5, 2],
    ])("%s makes %d SuperNodes, which all pods know, and keeps a majority of them", async (values, count, spare) => {
      const objects = await render(values);
      const named = (kind: string, name: string) => objects.find((one) => one?.kind === kind && one.metadata.name === name);
      expect(named("StatefulSet", "qdfs-supernode").spec.replicas).toBe(count);
      expect(named("PodDisruptionBudget", "qdfs-supernode")?.spec.maxUnavailable).toBe(spare);
      const addresses = named("ConfigMap", "qdfs-config").data.supernodes.split(",");
      expect(addresses.at(-1)).toBe(`qdfs-supernode-${count - 1}.qdfs-supernode.default.svc.cluster.local:7000`);
    });

    test("backs up to a bucket with the keys of the given Secret", async () => {
      const objects = await render("backup.to=s3://far/store,backup.existingSecret=mine,backup.keep=90d");
      const [{ args, env }] = objects.find((one) => one?.kind === "CronJob").spec.jobTemplate.spec.template.spec.containers;
      const { rules } = objects.find((one) => one?.kind === "CronJob").spec.jobTemplate.spec.podFailurePolicy;
      expect(rules).toMatchObject([{ action: "FailJob", onExitCodes: { values: [Exit.NOT_ONE_MOMENT] } }]);
      // The Job of a dead host never ends.
      expect(objects.find((one) => one?.kind === "CronJob").spec.concurrencyPolicy).toBe("Allow");
      expect(args).toContainValues(["--to=s3://far/store", "--keep=90d"]);
      expect(env).toContainEqual({ name: "QDFS_BACKUP_CRON", value: "0 3 * * *" });
      expect(env.find(({ name }) => name === "AWS_SECRET_ACCESS_KEY").valueFrom.secretKeyRef.name).toBe("mine");
    });

    test.each([
      ["compress=true", "--compress"],
      ["compress=false", "--no-compress"],
    ])("%s gives the SuperNodes %s", async (values, flag) => {
      const { spec } = (await render(values)).find(
        (one) => one?.metadata.name === "qdfs-supernode" && one.kind === "StatefulSet",
      );
      expect(spec.template.spec.containers[0].command.at(-1)).toBe(flag);
    });

    test.each([false, true])("allowPurge=%p decides whether the SuperNodes and the backup get --yes", async (isAllowed) => {
      const objects = await render(`backup.to=s3://far/store,backup.existingSecret=mine,allowPurge=${isAllowed}`);
      const specOf = (name: string) => objects.find((one) => one?.metadata.name === name && /Set|Job/.test(one.kind)).spec;
      const [{ command }] = specOf("qdfs-supernode").template.spec.containers;
      const [{ args }] = specOf("qdfs-backup").jobTemplate.spec.template.spec.containers;
      expect([command.includes("--yes"), args.includes("--yes")]).toEqual([isAllowed, isAllowed]);
    });

    test("replaces the gateways when a provider changes, and accepts the values of a release without providers", async () => {
      const podOf = async (values: string) => (await render(values)).find((one) => one?.kind === "Deployment").spec.template;
      expect(await podOf("oidc.providers.ci.client-id=one")).not.toEqual(await podOf("oidc.providers.ci.client-id=other"));
      expect(JSON.stringify(await podOf("oidc=null"))).not.toContain("oidc");
    });

    test("gives gateways the directory's file or MinIO's variables, and takes the password only from a Secret", async () => {
      const podIn = (objects) => objects.find((one) => one?.kind === "Deployment").spec.template;
      const settings = (address: string) =>
        `ldap.existingSecret=mine,ldap.settings.address=${address},ldap.settings.user-bases={a}`;
      const objects = await render(settings("one:636"));
      const file = objects.find((one) => one?.kind === "ConfigMap").data["ldap.toml"];
      expect(Bun.TOML.parse(file)).toEqual({ address: "one:636", "user-bases": ["a"] });
      const { containers, volumes } = podIn(objects).spec;
      expect(containers[0].env).toContainEqual({ name: "QDFS_LDAP", value: "/config/ldap.toml" });
      expect(containers[0].volumeMounts).toContainEqual({ name: "ldap", mountPath: "/ldap" });
      expect(volumes).toContainEqual({ name: "ldap", secret: { secretName: "mine" } });
      expect(podIn(await render(settings("other:636")))).not.toEqual(podIn(objects));

      const prefix = "MINIO_IDENTITY_LDAP_";
      const variables = `ldap.variables.${prefix}SERVER_ADDR=one:389,ldap.variables.${prefix}SERVER_STARTTLS=true`;
      expect(podIn(await render(`ldap.existingSecret=mine,${variables}`)).spec.containers[0].env).toContainValues([
        { name: `${prefix}SERVER_ADDR`, value: "one:389" },
        { name: `${prefix}SERVER_STARTTLS`, value: "on" },
        { name: `${prefix}LOOKUP_BIND_PASSWORD`, valueFrom: { secretKeyRef: { name: "mine", key: "password" } } },
      ]);
      for (const password of ["settings.bind-password", `variables.${prefix}LOOKUP_BIND_PASSWORD`])
        await expect(render(`ldap.${password}=secret`)).rejects.toThrow("values are not secret");
      await expect(render(`${settings("one:636")},${variables}`)).rejects.toThrow("not both");
      expect(JSON.stringify(podIn(await render("ldap=null")))).not.toMatch(/ldap/i);
    });

    test("gives gateways their webhooks and queues, and takes their secrets only from a Secret", async () => {
      const podOf = async (values: string) => (await render(values)).find((one) => one?.kind === "Deployment").spec.template.spec;
      const hook = "notifications.targets.hook.url=http://app/changed";
      const queue = "notifications.targets.my-jobs.url=redis://cache/jobs,notifications.targets.my-jobs.secretKey=redis";
      const { containers, volumes } = await podOf(`notifications.existingSecret=mine,${hook},${queue}`);
      expect(containers[0].args).toEqual(["--webhook", "hook=http://app/changed", "--queue", "my-jobs=redis://cache/jobs"]);
      expect(containers[0].env).toContainEqual({ name: "QDFS_QUEUE_SECRET_MY_JOBS_FILE", value: "/notifications/redis" });
      expect(containers[0].volumeMounts).toContainEqual({ name: "notifications", mountPath: "/notifications" });
      expect(volumes).toContainEqual({ name: "notifications", secret: { secretName: "mine" } });
      await expect(render(queue)).rejects.toThrow("needs notifications.existingSecret");
      await expect(render("notifications.targets.a.url=redis://me:secret@cache/a")).rejects.toThrow("values are not secret");
      expect(JSON.stringify(await podOf("notifications=null"))).not.toMatch(/notifications|"args"/);
    });

    test("writes an unquoted number in a grant as its digits, and refuses one that YAML rounds", async () => {
      const grantOf = async (flag: string, value: string) => {
        const values = `oidc.providers.ci.client-id=42,oidc.providers.ci.grants[0].value=${value}`;
        const objects = Bun.YAML.parse(await helm("template", "qdfs", "deploy/helm", flag, values));
        const { ci } = Bun.TOML.parse(objects.find((one) => one?.kind === "ConfigMap").data["oidc.toml"]);
        return [ci["client-id"], ci.grants[0].value];
      };
      // Like a file of values, --set-json yields floating-point numbers.
      for (const flag of ["--set", "--set-json"])
        for (const value of ["123456789", "true"]) expect(await grantOf(flag, value)).toEqual(["42", value]);
      await expect(grantOf("--set-json", "107691503500061507151")).rejects.toThrow("in quotes");
    });

    test("passes the declared tables on with their numbers, and accepts the values of a release without them", async () => {
      const dataOf = async (values: string) => (await render(values)).find((one) => one?.kind === "ConfigMap").data;
      const { "provision.json": text } = await dataOf("provision.tables.buckets.logs.quota=123456789");
      expect(text).toContain('"quota": 123456789');
      expect((await dataOf("provision=null"))["provision.json"]).toBe("{}");
    });

    test("declares prune only on request, and has a file also when the last table is gone", async () => {
      const fileOf = async (values: string) =>
        JSON.parse((await render(values)).find((one) => one?.kind === "ConfigMap").data["provision.json"]);
      const [table, buckets] = ["provision.tables.buckets.logs.trash=false", { logs: { trash: false } }];
      expect(await fileOf(table)).toEqual({ buckets });
      expect(await fileOf(`${table},provision.prune=false`)).toEqual({ prune: false, buckets });
      expect(await fileOf(`${table},provision.prune=true`)).toEqual({ prune: true, buckets });
      expect(await fileOf("provision.tables=null,provision.prune=true")).toEqual({ prune: true });
      expect(await fileOf("provision.tables=null")).toEqual({});
      await expect(fileOf("provision.prune=no")).rejects.toThrow("boolean");
    });

    test("leaves the ids to a platform that assigns them", async () => {
      const objects = await render(["runAsUser", "runAsGroup", "fsGroup"].map((id) => `podSecurityContext.${id}=null`).join());
      expect(objects.filter((object) => object?.spec?.template)).toHaveLength(3);
      expect(JSON.stringify(objects)).not.toMatch(/"(runAsUser|runAsGroup|fsGroup)"/);
    });

    test.each([
      ["datanode.replicas=2", "3 copies need as many DataNodes"],
      ["supernode.replicas=2", "replicas"],
      ["quorum.write=1", "together more"],
      ["quorum.write=4", "at most quorum.copies"],
      ["datanode.replica=4", "replica"],
      ["backup.to=/backup/store,backup.existingSecret=b", "backup.existingClaim"],
      ["backup.to=/backup/../tmp,backup.existingSecret=b,backup.existingClaim=b", "a directory in /backup"],
      ["backup.to=s3://far/store", "backup.existingSecret"],
      ["buckets={Photos}", "buckets"],
      ["s3.accessKey=lonely", "must be set together"],
      ["s3.accessKey=key,s3.secretKey=123456789", "want string"],
      ["s3.accessKey=key,s3.secretKey=a-long-secret,s3.existingSecret=mine", "either"],
      [`fullnameOverride=${"a".repeat(43)}`, "at most 42"],
    ])("%s is refused", async (values, why) => {
      await expect(render(values)).rejects.toThrow(why);
    });
  });

  describe("in a cluster", () => {
    let recoveryKey: string;
    let image: Image;

    beforeAll(async () => {
      scratch = realpathSync(mkdtempSync(join(tmpdir(), "qdfs-helm-")));
      image = unpackImage(await imageArchive(), directory());
      network = new Network(PODS_MAX);
      plane = new ControlPlane(directory(), network, tools);
      await plane.start();
      const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
      await plane.call("POST", "/api/v1/namespaces", { metadata: { name: "storage", labels } });
      // The first has most room, so a scheduler would put all pods there. The name of the last is too long for --host-id.
      for (const [host, cpu] of Object.entries({ large: "1000", small: "2", [`long.${"name.".repeat(15)}example`]: "2" }))
        await plane.call("POST", "/api/v1/nodes", {
          metadata: { name: host, labels: { "kubernetes.io/hostname": host.slice(0, 9) } },
          status: { capacity: { cpu, memory: `${cpu}0Gi`, pods: "100" }, conditions: [{ type: "Ready", status: "True" }] },
        });
      runner = new PodRunner(directory(), network, plane, image, "storage");
    });

    afterAll(async () => {
      await runner?.[Symbol.asyncDispose]();
      await plane?.[Symbol.asyncDispose]();
      network?.[Symbol.dispose]();
      rmSync(scratch, { recursive: true, force: true });
    });

    step("one command installs a secure cluster on three hosts, with its buckets and its key", async () => {
      const notes = await plane.run(guide("install"));
      for (const name of ["show-key", "remove-key"]) expect(notes).toContain(guide(name));
      for (const path of ["photos/first", "site"]) await network.run(putObjects((await placesOf(path))[0]));
      await expectServes();
      const [{ url }] = await placesOf("");
      const anonymous = (path: string) => network.run(`curl -s --noproxy '*' -o /dev/null -w '%{http_code}' ${url}${path}`);
      expect([await anonymous("site/bin/bash"), await anonymous("photos/first/bin/bash")]).toEqual(["200", "403"]);
      await expect(qdfs(`ls / --supernode 127.0.0.1:7000`)).rejects.toThrow("token");
      expect(new Set((await status()).nodes.map(({ hostId }) => hostId)).size).toBe(3);
      await untilThree();
      const hosts = (await pods()).flatMap(({ metadata, spec }) => (SUPERNODES.includes(metadata.name) ? [spec.nodeName] : []));
      expect(new Set(hosts).size).toBe(3);

      const [admin, recovery, joining, gateway, s3] = await secrets();
      const shown = runner.logs() + (await plane.run("helm get all qdfs -n storage"));
      for (const value of [admin.token, recovery.key, joining.token, gateway.token, s3.AWS_SECRET_ACCESS_KEY])
        for (const form of [value, btoa(value)]) expect(shown).not.toContain(form);
      const accounts = (await qdfs("token ls --json")).trim().split("\n");
      for (const { role, until } of accounts.map((line) => JSON.parse(line)))
        if (role === "newcomer") expect(Date.parse(until)).toBeWithin(Date.now(), Date.now() + 3_601_000);

      recoveryKey = await plane.run(guide("show-key"));
      expect(recoveryKey).toBe(recovery.key);
      await plane.run(guide("remove-key"));
      expect(await secret("recovery")).toEqual({});
      const volumes = SUPERNODES.map((name) => runner.volumeOf(`data-${name}`));
      expect(await plane.run(`grep -rlF -e ${recoveryKey} ${volumes.join(" ")} || true`)).toBe("");
    });

    step("the token of a service account gets the policy that the values grant, and other tokens get nothing", async () => {
      await plane.run(block("docs/guides/single-sign-on.md", "chart"));
      await plane.run("kubectl create namespace db; kubectl -n db create sa backup; kubectl -n db create sa other");
      await plane.run("sed -n '/^apiVersion/,/sources:/p' docs/guides/single-sign-on.md | kubectl create --dry-run=server -f -");
      const exchange = async (account: string, audience: string) => {
        const token = (await plane.run(`kubectl -n db create token ${account} --audience ${audience}`)).trim();
        const form = `Action=AssumeRoleWithWebIdentity&Version=2011-06-15&WebIdentityToken=${token}`;
        return await network.run(`curl -sS --fail-with-body --noproxy '*' -d '${form}' ${(await placesOf(""))[0].url}`);
      };
      const answer = await eventually(() => exchange("backup", "qdfs"));
      const [accessKey, secretKey, sessionToken] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
        (name) => new RegExp(`<${name}>([^<]+)`).exec(answer)[1],
      );
      for (const { url } of await placesOf("photos/first"))
        await network.run(getObjects({ url, accessKey, secretKey, sessionToken }));
      await expect(exchange("other", "qdfs")).rejects.toThrow(/polic/);
      await expect(exchange("backup", "another")).rejects.toThrow(/audience/);
    });

    step("without the first SuperNode, new gateways start, files are listed, and the cluster changes", async () => {
      await takeDown(SUPERNODE);
      await kubectl("delete pod -l app.kubernetes.io/component=gateway");
      await eventually(expectServes);
      expect(await qdfs("ls /photos", SUPERNODES[1])).toContain("first");
      await qdfs("token create --name meanwhile >/dev/null && qdfs token revoke meanwhile", SUPERNODES[1]);
      runner.held.clear();
      await untilThree();
    });

    step("one DataNode can be evicted, but no second one until it is back", async () => {
      const evict = (name: string, query = "") =>
        plane.call("POST", `${BASE}/pods/${name}/eviction${query}`, {
          apiVersion: "policy/v1",
          kind: "Eviction",
          metadata: { name },
        });
      runner.held.add(DATANODES[0]);
      await evict(DATANODES[0]);
      await eventually(async () => expect((await nodeOf(DATANODES[0])).state).toBe("down"));
      await expect(evict(DATANODES[1])).rejects.toThrow("disruption budget");
      await expectServes();
      runner.held.clear();
      await eventually(() => evict(DATANODES[1], "?dryRun=All"));
      expect(await runner.containers.get(`${DATANODES[0]}/datanode`).run("cat /state/qdfs.toml")).not.toContain("qdfs1-");
    });

    step("an upgrade to a newer chart replaces every pod and changes no secret, and no put fails meanwhile", async () => {
      const [before, formerPods] = [await secrets(), (await pods()).map(({ metadata }) => metadata.uid)];
      const next = directory();
      await plane.run(`helm package deploy/helm --version 9.0.0 --app-version 9.0.0 -d ${next}`);
      let isUpgraded = false;
      const upgrade = `helm upgrade qdfs ${next}/*.tgz -n storage --reuse-values --wait --timeout 10m --set ${SOON_READY}`;
      const use = async () => {
        for (let round = 0; !isUpgraded; await Bun.sleep(1_000)) {
          const places = await placesOf("photos/meanwhile");
          await network.run(putObjects(places[round++ % places.length]));
        }
      };
      await Promise.all([plane.run(upgrade).finally(() => (isUpgraded = true)), use()]);
      await eventually(async () =>
        expect((await pods()).filter(({ metadata }) => formerPods.includes(metadata.uid))).toEqual([]),
      );
      await eventually(() => runner.containers.get(`${SUPERNODE}/setup`).run("test -e /state/quorum"));
      expect(await secrets()).toEqual(before);
      await expectServes();
    });

    step("all pods come back under other IP addresses, and the DataNodes need no SuperNode for that", async () => {
      const addresses = async () => (await pods()).map(({ status }) => status.podIP);
      const members = async () => (await status()).nodes.map(({ id, grpc }) => [id, grpc]);
      const [before, formerMembers] = [await addresses(), await members()];
      await takeDown(...SUPERNODES, ...DATANODES);
      await kubectl("delete pod -l app.kubernetes.io/component=gateway");
      // As on another host: nothing proves that the former process has ended. A DataNode that had moved would wait (P35).
      for (const name of [...SUPERNODES, ...DATANODES]) rmSync(join(runner.volumeOf(`data-${name}`), "qdfs/place"));
      for (const name of DATANODES) runner.held.delete(name);
      await untilReady(...DATANODES);
      runner.held.clear();
      await untilReady(...(await pods()).map(({ metadata }) => metadata.name));
      await untilOk(3);
      expect((await addresses()).filter((address) => before.includes(address))).toEqual([]);
      expect(await members()).toEqual(formerMembers);
      await expectServes();
    });

    step("a DataNode is added when the first join tokens have long expired", async () => {
      const former = await secret("join");
      await qdfs(`token revoke first-datanodes && qdfs token revoke ${former.account}`);
      await takeDown(SUPERNODE);
      await plane.call("PATCH", `${BASE}/secrets/qdfs-join`, { stringData: { expires: `${former.expires - 100 * 86_400}` } });
      runner.held.clear();
      await plane.run(guide("grow"));
      await untilOk(4);
      expect((await secret("join")).token).not.toBe(former.token);
      await expectServes();
    });

    step("a DataNode that has lost its volume joins as a new one", async () => {
      const { id } = await nodeOf(DATANODES[1]);
      await plane.run(guide("lost-datanode"));
      await untilReady(DATANODES[1]);
      expect((await nodeOf(DATANODES[1])).id).not.toBe(id);
      await eventually(() => qdfs(`remove --dead ${id}`));
      await untilOk(4);
      await expectServes();
    });

    step("a DataNode whose keys were revoked gets new ones, and keeps its name", async () => {
      const { id } = await nodeOf(DATANODES[2]);
      await qdfs(`token revoke ${id}`);
      await eventually(async () => expect(runner.troubles).toEqual([expect.stringContaining(DATANODES[2])]));
      runner.troubles.pop();
      await plane.run(guide("new-keys"));
      await untilOk(4);
      expect((await nodeOf(DATANODES[2])).id).toBe(id);
    });

    step("a SuperNode that has lost its volume founds no second cluster, and joins with the recovery key", async () => {
      const [{ clusterId }, waited] = [await status(), waits()];
      const [lose, putBack] = guide("lost-supernode").split("\n");
      await plane.run(lose);
      await eventually(async () => expect(waits()).toBe(waited + 1));
      expect(existsSync(join(runner.volumeOf(`data-${SUPERNODE}`), "qdfs"))).toBe(false);
      await plane.run(putBack.replace("RECOVERY_KEY", recoveryKey));
      await untilOk(4);
      expect(await untilThree()).not.toContain("sn-1");
      expect((await status()).clusterId).toBe(clusterId);
      await expectServes();
      await plane.run(guide("remove-key"));
    });

    step("one SuperNode goes on when the volumes of the two others are lost", async () => {
      const [before, waited] = [await untilThree(), waits()];
      const [loseFirst, loseSecond, choose, restart] = guide("lost-majority").split("\n");
      await plane.run(`${loseFirst}\n${loseSecond}`);
      await eventually(async () => expect(waits()).toBe(waited + 2));
      await plane.run(`${choose}\n${restart}`);
      await eventually(async () => expect(JSON.parse(await qdfs("status --json", SUPERNODES[2])).supernodes).toHaveLength(1));
      await plane.run(guide("rejoin").replace("RECOVERY_KEY", recoveryKey));
      expect((await untilThree()).filter((name) => before.includes(name))).toHaveLength(1);
      await untilOk(4);
      await expectServes();
    });

    step("a key and buckets come from an existing Secret, and only a valid key ends the former one", async () => {
      const give = (stringData: object) => plane.call("PATCH", `${BASE}/secrets/minio`, { stringData });
      const expectReplaces = async (secretKey: string, change: () => Promise<unknown>) => {
        const [former] = await placesOf("photos/first");
        await change();
        await eventually(async () => expect((await secret("s3")).AWS_SECRET_ACCESS_KEY).toBe(secretKey));
        await eventually(expectServes);
        await expect(network.run(putObjects(former))).rejects.toThrow("403");
      };
      const odd = '0123 "$(pass)" \\word';
      await kubectl("create secret generic minio");
      await give({ rootUser: "minio-user\n", rootPassword: `${odd}\r\n`, buckets: "logs, backups\n" });
      await expectReplaces(odd, () => plane.run(guide("existing")));
      await eventually(async () => expect(await qdfs("bucket ls")).toMatch(/backups.*logs.*photos.*site/s));

      await give({ rootPassword: "short" });
      await eventually(async () => expect(runner.logs()).toContain("a secret key has 8 to 128 characters"));
      await expectServes();
      await expectReplaces("only-the-secret-is-new", () => give({ rootPassword: "only-the-secret-is-new" }));
    });

    step("an installation after an uninstallation has the files, with the key and the quorum of its values", async () => {
      await plane.run(guide("uninstall"));
      await eventually(async () => expect(await pods()).toEqual([]));
      const values = "datanode.replicas=4,quorum.copies=4,s3.accessKey=from-values,s3.secretKey=a-secret-for-tests";
      await plane.run(`${guide("install").trim()} --set ${values},${SOON_READY}`);
      await eventually(async () => expect((await secret("s3")).AWS_ACCESS_KEY_ID).toBe("from-values"));
      await eventually(async () => expect((await status()).quorum).toMatchObject({ n: 4, w: 3, r: 3 }));
      await untilOk(4);
      await expectServes();
    });

    step("a volume under the name of another pod has moved, and is alive but not ready until it is fenced", async () => {
      const [from, to] = ["qdfs-datanode-3", "qdfs-datanode-4"];
      const { id } = await nodeOf(from);
      runner.held.add(to);
      await kubectl("scale statefulset qdfs-datanode --replicas 5");
      await takeDown(from, ...SUPERNODES);
      await eventually(async () => expect(existsSync(runner.volumeOf(`data-${to}`))).toBe(true));
      const [source, target] = [from, to].map((name) => join(runner.volumeOf(`data-${name}`), "qdfs"));
      renameSync(source, target);
      rmSync(join(target, "place"));
      runner.held.delete(to);
      await eventually(async () => expect(runner.containers.get(`${to}/datanode`).process.stderr).toContain("has admitted"));
      const pod = await plane.call("GET", `${BASE}/pods/${to}`);
      const { startupProbe, livenessProbe, readinessProbe } = pod.spec.containers[0];
      const ask = ({ httpGet }) =>
        network.run(`curl -sk --noproxy '*' -o /dev/null -w '%{http_code}' https://${pod.status.podIP}:7181${httpGet.path}`);
      await runner.containers.get(`${to}/datanode`).exec(livenessProbe.exec.command).ok();
      expect([await ask(startupProbe), await ask(readinessProbe)]).toEqual(["200", "503"]);
      for (const name of SUPERNODES) runner.held.delete(name);
      await untilReady(to);
      await untilOk(4);
      expect((await nodeOf(to)).id).toBe(id);
      await eventually(expectServes);
    });

    step("nothing of the release is left after its volumes and Secrets are deleted", async () => {
      await plane.run(guide("uninstall") + guide("purge"));
      expect(await kubectl("get pvc,secret -o name")).toBe("secret/minio\nsecret/oidc\n");
    });

    step("an installation with one SuperNode keeps it in an upgrade, and grows to three when it is asked to", async () => {
      const small = "datanode.replicas=1,quorum.copies=1,gateway.replicas=0,datanode.readyAfterSeconds=0";
      await plane.run(`${guide("install").trim()} --set ${small},supernode.replicas=1`);
      const { key } = await secret("recovery");
      await plane.run(guide("remove-key"));
      await plane.run(`${guide("install").trim().replace("helm install", "helm upgrade")} --set ${small}`);
      expect((await status()).supernodes).toHaveLength(1);
      await plane.run(guide("three").replace("RECOVERY_KEY", key));
      await untilThree();
    });

    step("the CronJob backs up to a claim, and a Job restores from it", async () => {
      const small = "datanode.replicas=1,quorum.copies=1,gateway.replicas=0,datanode.readyAfterSeconds=0,supernode.replicas=1";
      await plane.run(`helm status qdfs --namespace storage || ${guide("install").trim()} --set ${small}`);
      const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
      await plane.call("POST", `${BASE}/persistentvolumeclaims`, { metadata: { name: "backup" }, spec });
      await plane.run(guide("backup").replaceAll("backup.key", join(directory(), "key")));
      const job = guide("first-backup").replace("24h", "3m");
      await plane.run(job);
      await qdfs("put /etc/passwd /photos/saved");
      await kubectl("create job nightly --from=cronjob/qdfs-backup");
      await kubectl("wait --for=condition=complete --timeout 3m job/nightly");
      expect(await qdfs("doctor || true")).toContain(
        'backup to /backup/store, on the cron schedule "0 3 * * *": the last success was',
      );
      await qdfs("rm /photos/saved");
      const restore = '["restore-backup", "--from", "/backup/store"]';
      await plane.run(job.replaceAll("first-backup", "restore").replace(/\["backup", .*?\]/, restore));
      await qdfs("cat /photos/saved | cmp - /etc/passwd");
    });

    step("the values declare a bucket and a user, and a new pod undoes no later change", async () => {
      const small = "datanode.replicas=1,quorum.copies=1,datanode.readyAfterSeconds=0,supernode.replicas=1";
      await plane.run(`helm status qdfs --namespace storage || ${guide("install").trim()} --set ${small}`);
      const upgrade = "helm upgrade qdfs deploy/helm --namespace storage --reuse-values --wait --set";
      await plane.run(`${upgrade} gateway.replicas=1`);
      await plane.run(guide("provision"));
      const secretKey = decoded(await plane.call("GET", `${BASE}/secrets/store-users`)).gallery.trim();
      const asGallery = async (path: string) => ({
        ...(await placesOf(path))[0],
        accessKey: "gallery",
        secretKey,
      });
      await eventually(async () => await network.run(putObjects(await asGallery("albums"))));
      await expect(network.run(putObjects(await asGallery("photos")))).rejects.toThrow("403");
      expect(runner.logs() + (await plane.run("helm get all qdfs -n storage"))).not.toContain(secretKey);

      const untilApplied = () => eventually(() => runner.containers.get(`${SUPERNODE}/setup`).run("test -e /state/tables"));
      await untilApplied();
      await qdfs("bucket set albums --quota 7GiB");
      await kubectl(`delete pod ${SUPERNODE}`);
      await untilApplied();
      expect(await qdfs("bucket ls --json")).toContain(`${7 * 2 ** 30}`);

      // A mistake in the tables must not keep the gateways of an existing store from getting a token.
      await plane.run(`${upgrade} provision.tables.buckets.albums.qouta=1GiB`);
      await eventually(async () => expect(runner.logs()).toContain("qouta"));
      await kubectl(`patch secret qdfs-gateway -p '{"data":{"token":null}}'`);
      await eventually(async () => expect((await secret("gateway")).token).toStartWith("qdfs1-"));
    });

    step("an upgrade from 0.11.0 finishes by itself under load, with a linearizable history and the same secrets", async () => {
      const { commit } = RELEASE_0_11_0;
      const rootfs = deriveRootfs(image.rootfs, { commit, executable: releaseOf(commit) }, directory());
      runner.images.set("0.11.0", { ...image, rootfs });
      const oldChart = join(directory(), "chart.tgz");
      await plane.run(`git archive --prefix=qdfs/ -o ${oldChart} ${commit}:deploy/helm`);
      await plane.run(`${guide("uninstall").trim()} --ignore-not-found\n${guide("purge")}`);
      await eventually(async () => expect(await pods()).toEqual([]));
      await plane.run(`${guide("install").trim().replace("deploy/helm", oldChart)} --set ${SOON_READY}`);
      const versions = async () => (await status()).nodes.map(({ version }) => version.split(" ")[0]);
      expect(await versions()).toEqual(Array(3).fill("0.11.0"));
      const lasting = async () => (await Promise.all(["admin", "recovery", "gateway", "s3"].map(secret))).map(Object.values);
      const before = await lasting();

      const load = new RecordedLoad(
        (commands) => network.run(commands),
        () => placesOf("photos/load"),
      );
      await load.during(async () => {
        await load.untilMorePuts();
        await plane.run(guide("upgrade"));
        await load.untilMorePuts();
      });
      await untilOk(3);
      await untilThree();
      expect(await versions()).toEqual(Array(3).fill(VERSION));
      await eventually(async () => expect((await pods()).filter(({ metadata }) => metadata.deletionTimestamp)).toEqual([]));
      expect(await load.check()).toMatchObject({ verdict: "ok" });
      expect(await lasting()).toEqual(before);
    });
  });
});
