/** The rules of a move out of a MinIO directory, with a cluster in this process. */

import { expect, spyOn, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, renameSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { bucketName } from "../../../src/core/base/register-name.ts";
import { defaultSettings, encodeSettings } from "../../../src/core/bucket-settings/settings.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { UserAdministration } from "../../../src/frontends/iam/users/administration.ts";
import { openDrives } from "../../../src/host/minio/drives.ts";
import { Move } from "../../../src/host/minio/migration.ts";
import { refuseMinioVolume } from "../../../src/host/minio/migration-record.ts";
import { Pace } from "../../../src/host/minio/pace.ts";
import { MoveProgress } from "../../../src/host/minio/progress.ts";
import { MinioVolume } from "../../../src/host/minio/volume.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { encryptVersion } from "./encoders.ts";
import { keyOf, send, statusOf } from "./requests.ts";
import { hashesIn, MinioWriter, policyOf, statement, TIME_MS, uuid, VERSIONED } from "./writer.ts";

useLightClusters();

const newDir = temporaryDirs();
const FLAGS = { ignoreMinio: false, removeMinio: false };
const LARGE = Buffer.alloc(200_000, "large");
const PART = `${uuid(1_000)}/part.1`;

function partsOf(obstacles: string[] = [], more = {}) {
  const output = { options: { json: false }, row() {}, notice() {}, warning() {}, explain() {} };
  const onObstacle = ({ name, why }) => obstacles.push(`${name}: ${why}`);
  const common = { rootUser: "admin", runtime: realRuntime("quiet"), pace: new Pace(), progress: new MoveProgress() };
  return { ...common, output, onObstacle, leavesOut: false, ...more };
}

function copy(s3: ServedS3, minio: MinioWriter, parts = partsOf()) {
  const { client, gateway } = s3;
  const policyAuthor = { client, caller: { name: gateway.accessKey, accessKey: gateway.accessKey } };
  return new MinioVolume(minio.root, FLAGS).copyInto({ client, by: "test", policyAuthor }, parts);
}

/** Calls `act` when the copy itself begins, after all checks. */
function whenCopying(act: () => void) {
  const progress = new MoveProgress();
  const begin = progress.begin.bind(progress);
  progress.begin = (step, total) => {
    begin(step, total);
    if (step === "copying") act();
  };
  return progress;
}

test("objects, versions and settings arrive, and no key gains a right", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  const anybody = statement("Allow", "GetObject", "super/public/*", { Principal: { AWS: ["*"] } });
  minio.bucket("super", { PolicyConfigJSON: JSON.stringify(policyOf(anybody)), QuotaConfigJSON: '{"quota":9000000}' });
  minio.object("super/public/a", { body: "a", headers: { "X-Amz-Meta-Color": "red", "X-Amz-Tagging": "k=v" } });
  minio.object("super/parts", { body: [LARGE, Buffer.from("end")], blockBytes: 70_000 });
  const rule = "<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>9</Days></DefaultRetention></Rule>";
  const ObjectLockConfigXML = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>${rule}</ObjectLockConfiguration>`;
  minio.bucket("history", { ...VERSIONED, ObjectLockConfigXML });
  minio.object("history/a", { id: uuid(1), body: "first" }, { id: uuid(2), body: LARGE }, { id: uuid(3) });
  minio.user("anna", "readwrite");
  minio.user("bert", "readwrite", "off");
  minio.serviceAccount("narrow", "anna", policyOf(statement("Allow", "GetObject", "super/parts")));
  minio.serviceAccount("expired", "anna", undefined, { expiration: "2020-01-01T00:00:00Z" });
  minio.serviceAccount("of-root", "admin");
  const before = hashesIn(minio.root);
  await copy(s3, minio);

  const { gateway } = s3;
  const { headers } = await send({ endpoint: gateway.endpoint }, "GET", "super/public/a");
  expect(Object.fromEntries(headers)).toMatchObject({
    "x-amz-meta-color": "red",
    "last-modified": new Date(TIME_MS).toUTCString(),
  });
  expect((await send(gateway, "GET", "super/public/a", { query: "tagging" })).text()).toContain("<Key>k</Key>");
  expect((await send(gateway, "GET", "super/parts", { query: "partNumber=2" })).text()).toBe("end");
  expect(await statusOf(gateway, "GET", "history/a")).toBe(404);
  const old = await send(gateway, "GET", "history/a", { query: `versionId=${uuid(2)}` });
  expect(old.bytes).toEqual(LARGE);
  // The default retention is for new versions. It must not lock one that MinIO had left unlocked.
  expect(old.headers.get("x-amz-object-lock-mode")).toBeNull();
  const rights = async (key) => [await statusOf(key, "GET", "super/parts"), await statusOf(key, "PUT", "super/new")];
  const keys = [
    ...["anna", "of-root", "narrow", "bert", "expired"].map((name) => keyOf(gateway, name)),
    { endpoint: gateway.endpoint },
  ];
  expect((await Promise.all(keys.map(rights))).join(" ")).toBe("200,200 200,200 200,403 403,403 403,403 403,403");
  expect(hashesIn(minio.root)).toEqual(before);

  await send(gateway, "DELETE", "super/parts");
  expect(await copy(s3, minio)).toBeUndefined();
  expect(await statusOf(gateway, "GET", "super/parts")).toBe(404);
});

test.if(LONG)("a later import brings back neither users nor settings that were removed here, unless it overwrites", async () => {
  await using s3 = await ServedS3.start();
  const { client, gateway } = s3;
  const minio = new MinioWriter(newDir());
  const rule = "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>";
  minio.bucket("web", {
    CorsConfigXML: `<CORSConfiguration>${rule}</CORSConfiguration>`,
    VersioningConfigXML: VERSIONED.VersioningConfigXML.replace("Enabled", "Suspended"),
  });
  minio.object("web/a", { body: "a" });
  for (const name of ["anna", "bert"]) minio.user(name, "readwrite");
  for (const name of ["anna", "bert"]) minio.serviceAccount(`of-${name}`, name);
  const { runtime, output } = partsOf();
  const [users, buckets] = [new UserAdministration(client, runtime), new Buckets(client, runtime)];
  const importAll = async (overwrites = false) => {
    const failures: string[] = [];
    const parts = partsOf([], { overwrites, output: { ...output, failLater: ({ message }) => failures.push(message) } });
    const move = new Move({ ...parts, root: minio.root, drives: openDrives([minio.root]), inventory: join(newDir(), "list") });
    const [survey, target] = [await move.survey(), { client, by: "test" }];
    await move.checkUsers(survey, target);
    move.requireNoObstacles();
    await move.copy(survey, target);
    const names = ["anna", "of-anna", "bert", "of-bert", "carl"];
    const statuses = await Promise.all(names.map((name) => statusOf(keyOf(gateway, name), "GET", "web/a")));
    const versioning = /Enabled|Suspended/.exec((await send(gateway, "GET", "web", { query: "versioning" })).text())?.[0];
    return { failures, statuses: statuses.join(" "), cors: (await buckets.readSettings("web")).cors.length, versioning };
  };
  const likeSource = { failures: [], cors: 1, versioning: "Suspended" };
  for (const _ of ["first", "unchanged"]) expect(await importAll()).toEqual({ ...likeSource, statuses: "200 200 200 200 403" });

  for (const name of ["anna", "of-bert"]) await users.remove(name);
  await buckets.change("web", () => ({ cors: [] }), "test");
  await buckets.setVersioning("web", true, "test");
  minio.user("carl", "readwrite");
  const failures = [/user "anna".*"of-anna".*"of-bert"/, /"versioning"/, /"cors"/].map((text) => expect.stringMatching(text));
  expect(await importAll()).toEqual({ failures, statuses: "403 403 200 403 200", cors: 0, versioning: "Enabled" });
  expect(await importAll(true)).toEqual({ ...likeSource, statuses: "200 200 200 200 200" });
});

test.if(LONG)("obstacles stop the move before anything is copied, and --leave-out copies the rest", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.bucket("photos", { ReplicationConfigXML: "<ReplicationConfiguration/>" });
  minio.object("photos/good", { body: LARGE });
  minio.object("photos/packed", { body: "x", internal: { "X-Minio-Internal-compression": "s2" } });
  minio.object("photos/rotten", { body: [LARGE] });
  minio.damage(`photos/rotten/${PART}`);
  minio.object("photos/swapped", { body: LARGE, headers: { etag: "0".repeat(32) } });
  minio.policy("odd", statement("Deny", "GetObject", "*", { Condition: { StringEquals: { "ldap:nothing": "x" } } }));
  minio.user("anna", "readwrite");
  minio.user("carl", "readwrite,odd");
  minio.serviceAccount("of-carl", "carl");
  const obstacles = [];
  await expect(copy(s3, minio, partsOf(obstacles))).rejects.toThrow("5 items cannot be copied");
  expect((await s3.client.names("/", {})).entries).toEqual([]);
  expect(await statusOf(keyOf(s3.gateway, "anna"), "GET", "")).toBe(403);

  obstacles.length = 0;
  expect((await copy(s3, minio, partsOf(obstacles, { leavesOut: true }))).leftOut).toBe(7);
  expect(obstacles.join("\n")).toMatch(/photos\/rotten: it is damaged: a block/);
  expect(obstacles.join("\n")).toMatch(/photos\/swapped: it is damaged: its content does not match its ETag/);
  expect((await s3.client.names("/photos/", {})).entries.map(({ name }) => name)).toEqual(["/photos/", "/photos/good"]);
  const statuses = ["anna", "carl", "of-carl"].map((name) => statusOf(keyOf(s3.gateway, name), "GET", "photos/good"));
  expect(await Promise.all(statuses)).toEqual([200, 403, 403]);

  const before = Object.keys(hashesIn(minio.root));
  const removed = await new MinioVolume(minio.root, FLAGS).removeOriginals(s3.client, new Pace());
  expect(removed).toEqual({
    deletedObjects: 1,
    keptObjects: 3,
    withoutCopy: 0,
    examplesWithoutCopy: [],
    notRedundant: 0,
    fetched: 0,
    areRecordsKept: true,
  });
  expect(Object.keys(hashesIn(minio.root))).toEqual(before.filter((file) => !file.startsWith("photos/good/")));
});

test("damaged content alone, or too little space, stops the move, too", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.object("photos/a", { body: "a" });
  minio.object("photos/rotten", { body: [LARGE] });
  minio.damage(`photos/rotten/${PART}`);
  await expect(copy(s3, minio)).rejects.toThrow("1 item cannot be copied");
  expect((await s3.client.names("/", {})).entries).toEqual([]);
  const move = new Move({
    ...partsOf(),
    root: minio.root,
    drives: openDrives([minio.root]),
    inventory: join(newDir(), "inventory"),
  });
  const survey = await move.survey();
  const status = await s3.client.status();
  const withRoom = (roomBytes: number) => {
    s3.client.status = async () => ({ ...status, nodes: [{ ...status.nodes[0], freeBytes: FREE_BYTES_MIN + roomBytes }] });
    return move.requireRoom(survey, s3.client, "");
  };
  await withRoom(300_000);
  await expect(withRoom(200_000)).rejects.toMatchObject({ code: "STORAGE_FULL" });
});

test.each([
  ["an encrypted policy", (minio) => minio.object(".minio.sys/config/iam/policies/p/policy.json", { body: "\x00sealed" })],
  ["a policy plugin", (minio) => minio.record("config.json", { policy_plugin: { _: [{ key: "url", value: "http://x" }] } })],
])("with %s, the rights of no user are known, so all are disabled", async (_, spoil) => {
  const minio = new MinioWriter(newDir());
  minio.user("anna", "readwrite,p");
  spoil(minio);
  const move = new Move({
    ...partsOf(),
    root: minio.root,
    drives: openDrives([minio.root]),
    inventory: join(newDir(), "inventory"),
  });
  expect((await move.survey()).users.users.get("anna")).toMatchObject({ isEnabled: false, policies: [] });
  expect(move.obstacles).toBe(1);
});

test("an interrupted copy continues, unless MinIO's data has changed", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  for (const key of ["a", "b"]) minio.object(`photos/${key}`, { body: key });
  const meddling = whenCopying(() => mkdirSync(join(minio.root, ".minio.sys/tmp/upload")));
  await expect(copy(s3, minio, partsOf([], { progress: meddling }))).rejects.toThrow("MinIO seems to be running");
  expect(() => refuseMinioVolume(join(minio.root, ".qdfs"))).toThrow("unfinished copy");
  expect(() => new MinioVolume(minio.root, { ...FLAGS, removeMinio: true })).toThrow("needs a finished copy");
  const adding = whenCopying(() => minio.object("photos/c", { body: "c" }));
  await expect(copy(s3, minio, partsOf([], { progress: adding }))).rejects.toThrow("MinIO seems to be running");
  // The owner may have deleted copied objects in MinIO to make room.
  const hint = expect.stringMatching(/aside: mv .*If MinIO still has all .*rm -r /s);
  await expect(copy(s3, minio)).rejects.toMatchObject({ details: { hint } });
  expect(await s3.client.versions("/photos/a")).toHaveLength(1);
});

test.if(LONG)("after MinIO has run again, a start needs --ignore-minio, and only unchanged files are removed", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.bucket("photos");
  for (const key of ["same", "same/below", "rewritten", "touched"]) minio.object(`photos/${key}`, { body: LARGE });
  await copy(s3, minio);
  minio.object("photos/rewritten", { body: "other" });
  minio.object("photos/same/new", { body: "new" });
  for (const path of [".minio.sys/tmp", `photos/touched/${PART}`]) utimesSync(join(minio.root, path), 1, 1);
  expect(() => new MinioVolume(minio.root, FLAGS)).toThrow("MinIO has run");
  new MinioVolume(minio.root, { ...FLAGS, ignoreMinio: true });
  const volume = new MinioVolume(minio.root, FLAGS);
  await expect(volume.removeOriginals({ map: { clusterId: "another" } }, new Pace())).rejects.toThrow("is not the one");
  expect(await volume.removeOriginals(s3.client, new Pace())).toMatchObject({ deletedObjects: 2, keptObjects: 3 });
  const left = ["same", "same/below", "same/new", "rewritten", "touched"].map((key) =>
    existsSync(join(minio.root, "photos", key, "xl.meta")),
  );
  expect(left).toEqual([false, false, true, true, true]);
  mkdirSync(join(minio.root, "later"));
  expect(volume.newBuckets()).toEqual(["later"]);
});

test("times that tar has rounded are no sign of MinIO, and lost times are not blamed on it", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.object("photos/a", { body: LARGE });
  const setTimes = (seconds: number) => {
    for (const path of [".minio.sys/tmp", ".minio.sys/format.json", `photos/a/${PART}`])
      utimesSync(join(minio.root, path), seconds, seconds);
  };
  setTimes(100.5);
  await copy(s3, minio);
  setTimes(100.75);
  expect(() => new MinioVolume(minio.root, FLAGS)).toThrow("MinIO has run on /");
  setTimes(200);
  expect(() => new MinioVolume(minio.root, FLAGS)).toThrow("without the times of its files");
  setTimes(100);
  expect(await new MinioVolume(minio.root, FLAGS).removeOriginals(s3.client, new Pace())).toMatchObject({ deletedObjects: 1 });
});

test.if(LONG)("--remove-minio keeps an object whose copy is gone or damaged, and follows no symbolic link", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  for (const key of ["deleted", "gone", "linked/a", "linked-parts"]) minio.object(`photos/${key}`, { body: LARGE });
  const rotten = Buffer.alloc(2_000_000, "rotten");
  minio.object("photos/rotten", { body: rotten });
  await copy(s3, minio);
  await send(s3.gateway, "DELETE", "photos/deleted");
  const { version, operation } = (await s3.client.versions("/photos/gone"))[0];
  await s3.client.removeVersion("/photos/gone", { version, random: operation.random });
  for (const file of new Bun.Glob("dn1/**").scanSync({ cwd: s3.root, absolute: true })) {
    const bytes = readFileSync(file);
    const at = bytes.indexOf(rotten.subarray(0, 60_000));
    if (at !== -1) writeFileSync(file, bytes.fill(0, at, at + 100));
  }
  const archive = newDir();
  for (const [index, path] of ["photos/linked", `photos/linked-parts/${uuid(1_000)}`].entries()) {
    renameSync(join(minio.root, path), join(archive, String(index)));
    symlinkSync(join(archive, String(index)), join(minio.root, path));
  }
  const [before, archived] = [hashesIn(minio.root), hashesIn(archive)];
  const removed = await new MinioVolume(minio.root, FLAGS).removeOriginals(s3.client, new Pace());
  expect(hashesIn(archive)).toEqual(archived);
  expect(Object.keys(hashesIn(minio.root))).toEqual(Object.keys(before).filter((file) => !file.startsWith("photos/deleted/")));
  expect(removed).toMatchObject({ deletedObjects: 1, withoutCopy: 2, areRecordsKept: true });
});

test.if(LONG)("--remove-minio stops when MinIO starts, and keeps the policies of a user that MinIO has got since", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.object("photos/a", { body: "a" });
  minio.policy("no-deletes", statement("Deny", "DeleteObject", "*"));
  await copy(s3, minio);
  const volume = new MinioVolume(minio.root, FLAGS);
  utimesSync(join(minio.root, ".minio.sys/tmp"), 1, 1);
  minio.user("late", "readwrite,no-deletes");
  await expect(volume.removeOriginals(s3.client, new Pace())).rejects.toThrow("MinIO is running");
  const removed = await new MinioVolume(minio.root, { ...FLAGS, ignoreMinio: true }).removeOriginals(s3.client, new Pace());
  expect(removed).toMatchObject({ deletedObjects: 1, keptObjects: 0, areRecordsKept: true });
});

test("a ZIP index, removed lifecycle rules and the directories of other programs are no obstacles", async () => {
  const minio = new MinioWriter(newDir());
  const updated = "<ExpiryUpdatedAt>2024-03-01T12:00:00Z</ExpiryUpdatedAt>";
  minio.bucket("photos", { LifecycleConfigXML: `<LifecycleConfiguration>${updated}</LifecycleConfiguration>` });
  const internal = { "x-minio-internal-archive-type": "zip", "x-minio-internal-archive-info": "index" };
  minio.object("photos/a.zip", { body: "zip", internal });
  mkdirSync(join(minio.root, "_thumbnails"));
  writeFileSync(join(minio.root, "_thumbnails/index"), "");
  minio.object("Old_Name/a", { body: "a" });
  const obstacles = [];
  const survey = await new Move({
    ...partsOf(obstacles),
    root: minio.root,
    drives: openDrives([minio.root]),
    inventory: join(newDir(), "inventory"),
  }).survey();
  expect([obstacles, survey.strayFiles]).toEqual([["Old_Name: S3 does not allow this name for a bucket"], 1]);
});

test.if(LONG)(
  "a policy that shuts out only anonymous callers is left out, and one that the cluster refuses is named",
  async () => {
    await using s3 = await ServedS3.start();
    const minio = new MinioWriter(newDir());
    const forAll = (effect, bucket, more = {}) => statement(effect, "GetObject", `${bucket}/*`, { Principal: "*", ...more });
    const anonymous = { Condition: { StringEquals: { "aws:principaltype": "Anonymous" } } };
    const policy = policyOf(forAll("Allow", "signed"), forAll("Deny", "signed", anonymous));
    minio.bucket("signed", { PolicyConfigJSON: JSON.stringify(policy) });
    minio.object("signed/a", { body: "a" });
    minio.user("anna", "");
    minio.bucket("blocked", { PolicyConfigJSON: JSON.stringify(policyOf(forAll("Allow", "blocked"))) });
    const publicAccessBlock = {
      blockPublicAcls: true,
      ignorePublicAcls: true,
      blockPublicPolicy: true,
      restrictPublicBuckets: true,
    };
    const settings = { ...defaultSettings(1_000), publicAccessBlock };
    await s3.client.put(bucketName("/blocked"), encodeSettings(settings));
    const obstacles = [];
    const { leftOut } = await copy(s3, minio, partsOf(obstacles, { leavesOut: true }));
    expect(await statusOf(keyOf(s3.gateway, "anna"), "GET", "signed/a")).toBe(403);
    expect([leftOut, ...obstacles.map((text) => text.split(":")[0])]).toEqual([
      2,
      "policy setting of signed",
      "policy setting of blocked",
    ]);
  },
);

test("a policy is not imported into a bucket that has other objects, and a Deny is pointed out", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  for (const [name, effect] of Object.entries({ fresh: "Deny", taken: "Allow" })) {
    const policy = policyOf(statement(effect, "GetObject", `${name}/*`, { Principal: "*" }));
    minio.bucket(name, { PolicyConfigJSON: JSON.stringify(policy) });
  }
  await s3.client.put("/taken/private", Buffer.from("private"));
  const [obstacles, notices] = [[], []];
  const parts = partsOf(obstacles, { output: { notice() {}, warning: (text) => notices.push(text) } });
  const move = new Move({ ...parts, root: minio.root, drives: openDrives([minio.root]), inventory: join(newDir(), "inventory") });
  const { buckets } = await move.checkPolicies(await move.survey(), s3.client);
  expect(buckets.map(({ record }) => record.policy !== undefined)).toEqual([true, false]);
  expect(obstacles).toEqual([expect.stringContaining("policy setting of taken: the cluster has other objects")]);
  expect(notices).toEqual([
    expect.stringContaining("the policy of fresh has a Deny"),
    expect.stringContaining("bucket taken may do less"),
  ]);
});

test("a warning about a bucket policy is printed once", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  const Condition = { StringEquals: { "aws:SecureTransport": "yes" } };
  const policy = policyOf(statement("Allow", "GetObject", "odd/*", { Principal: "*", Condition }));
  minio.bucket("odd", { PolicyConfigJSON: JSON.stringify(policy) });
  const printed: string[] = [];
  const print = (text: string) => printed.push(text);
  await copy(s3, minio, partsOf([], { output: { ...partsOf().output, notice: print, warning: print } }));
  expect(printed.filter((text) => text.startsWith("in statement 1"))).toHaveLength(1);
});

const sent = async (...request: Parameters<typeof send>): Promise<number> => (await send(...request)).status;
const PUBLIC = { headers: { "x-amz-acl": "public-read" } };

/** The status of an upload with a public ACL, and that of an anonymous download. */
async function publish(key, name: string): Promise<number[]> {
  return [await sent(key, "PUT", name, PUBLIC), await sent({ endpoint: key.endpoint }, "GET", name)];
}

test.if(LONG)("public ACLs publish nothing after a move, until somebody who may set the policy turns them on", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.bucket("data");
  minio.policy("private", statement("Deny", "PutBucketPolicy", "*"));
  minio.user("team", "readwrite,private");
  minio.serviceAccount("of-team", "team");
  minio.user("shop", "writeonly");
  minio.user("owner", "readwrite");
  await copy(s3, minio);
  const { gateway: root } = s3;
  const [team, ofTeam, shop, owner] = ["team", "of-team", "shop", "owner"].map((name) => keyOf(root, name));
  const anonymous = { endpoint: root.endpoint };
  const block = { query: "publicAccessBlock" };
  const unblock = { ...block, body: "<PublicAccessBlockConfiguration/>" };
  expect(await publish(root, "data/a")).toEqual([200, 403]);
  expect([await sent(team, "PUT", "by-team", PUBLIC), await sent(root, "PUT", "by-root")]).toEqual([200, 200]);
  expect(await sent(anonymous, "GET", "by-team")).toBe(403);
  for (const bucket of ["data", "by-team", "by-root"]) {
    expect([await sent(team, "DELETE", bucket, block), await sent(team, "PUT", bucket, unblock)]).toEqual([403, 403]);
    for (const key of [team, ofTeam, shop]) expect(await publish(key, `${bucket}/a`)).toEqual([200, 403]);
    for (const name of [bucket, `${bucket}/a`]) {
      expect(await sent(team, "PUT", name, { query: "acl", ...PUBLIC })).toBe(400);
      expect(await sent(anonymous, "GET", name)).toBe(403);
    }
  }
  expect([await sent(owner, "DELETE", "data", block), await sent(owner, "PUT", "by-team", unblock)]).toEqual([204, 200]);
  for (const bucket of ["data", "by-team"]) {
    expect(await sent(root, "DELETE", bucket, { query: "ownershipControls" })).toBe(204);
    expect(await publish(owner, `${bucket}/b`)).toEqual([200, 200]);
    expect(await publish(shop, `${bucket}/c`)).toEqual([403, 403]);
    expect(await sent(anonymous, "GET", `${bucket}/a`)).toBe(403);
  }
});

test("a deletion with an empty version ID does not report success in a moved bucket", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.bucket("data", VERSIONED);
  minio.object("data/a", { id: uuid(1), body: "first" });
  await copy(s3, minio);
  expect((await s3.send("DELETE", "/data/a?versionId=")).status).toBe(400);
  const batch = await s3.send("POST", "/data?delete", "<Delete><Object><Key>a</Key><VersionId/></Object></Delete>");
  expect(batch.text).toContain("<Code>InvalidArgument</Code>");
  expect((await s3.send("DELETE", `/data/a?versionId=${uuid(2)}`)).status).toBe(204);
  expect((await s3.send("GET", "/data/a?versionId=")).text).toBe("first");
});

test.if(LONG)("actions for versions give a moved user nothing that MinIO refused", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  minio.bucket("data", VERSIONED);
  minio.object("data/a", { id: uuid(1), body: "first" }, { id: uuid(2), body: "second" });
  minio.policy("versions", statement("Allow", "DeleteObjectVersion", "*"));
  minio.policy("current", statement("Deny", "GetObjectVersion", "*"));
  minio.policy("only-get", { Effect: "Deny", NotAction: "s3:GetObject", Resource: "*" });
  const users = { anna: "readonly,versions", bert: "readwrite,only-get", carl: "readwrite,current" };
  for (const [name, policies] of Object.entries(users)) minio.user(name, policies);
  await copy(s3, minio);
  const statuses = [];
  for (const key of Object.keys(users).map((name) => keyOf(s3.gateway, name)))
    statuses.push([await sent(key, "GET", "data/a"), await sent(key, "DELETE", "data/a", { query: `versionId=${uuid(1)}` })]);
  expect(statuses.join(" ")).toBe("200,403 200,403 403,204");
});

test("a bucket that stays behind as a whole gets its own advice", async () => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  symlinkSync(newDir(), join(minio.root, "linked"));
  const advice = expect.stringContaining("qdfs import URL/BUCKET /NAME");
  expect((await copy(s3, minio).catch((error) => error)).details.hint).toEqual(advice);
  const notices = [];
  const output = { ...partsOf().output, notice: (text) => notices.push(text) };
  await copy(s3, minio, partsOf([], { leavesOut: true, output }));
  expect(notices).toContainEqual(advice);
});

test.if(LONG).each([
  [512, 1_024],
  [64, 9_000],
])("%d objects of %d bytes are copied at a time", async (count, sizeBytes) => {
  await using s3 = await ServedS3.start();
  const minio = new MinioWriter(newDir());
  for (let at = 0; at < count + 20; at += 1) minio.object(`many/object-${at}`, { body: Buffer.alloc(sizeBytes) });
  const put = s3.client.put.bind(s3.client);
  const full = Promise.withResolvers<void>();
  let [running, most] = [0, 0];
  spyOn(s3.client, "put").mockImplementation(async (path, ...rest) => {
    if (!path.includes("object-")) return await put(path, ...rest);
    most = Math.max(most, ++running);
    if (running === count) full.resolve();
    return await full.promise.then(() => put(path, ...rest)).finally(() => running--);
  });
  await copy(s3, minio);
  expect(most).toBe(count);
});

test("policies with claims are kept, and a stored OpenID provider is an obstacle until qdfs is configured with it", async () => {
  const minio = new MinioWriter(newDir());
  minio.policy("homes", statement("Allow", "DeleteObject", `home/\${jwt:sub}/*`));
  const stored = {
    config_url: "https://auth.example.com/c",
    client_id: "app",
    client_secret: "hidden",
    display_name: "Our staff",
  };
  minio.record("config.json", { identity_openid: { staff: Object.entries(stored).map(([key, value]) => ({ key, value })) } });
  const survey = async (clientId: string) => {
    const [obstacles, warnings] = [[], []];
    const parts = partsOf(obstacles, { providers: [{ clientId, policyClaim: "policy" }] });
    const output = { ...parts.output, warning: (text) => warnings.push(text) };
    const { users } = await new Move({
      ...parts,
      output,
      root: minio.root,
      drives: openDrives([minio.root]),
      inventory: join(newDir(), "inventory"),
    }).survey();
    expect([...users.policies.keys()]).toEqual(["homes"]);
    expect(users.policies.get("homes").needsReview).toBe(false);
    expect(warnings).toEqual([expect.stringMatching(/session with the policy "homes".*s3:DeleteObjectVersion/)]);
    return obstacles.join();
  };
  const advice = await survey("other");
  expect(advice).toContain("MINIO_IDENTITY_OPENID_CLIENT_ID_staff=app MINIO_IDENTITY_OPENID_DISPLAY_NAME_staff='Our staff'");
  expect(advice).not.toContain("hidden");
  expect(await survey("app")).toBe("");
});

test("with a provider, a policy that is left out denies everything, because tokens still name it", async () => {
  const minio = new MinioWriter(newDir());
  minio.policy("limits", statement("Deny", "GetObject", "*", { Condition: { StringEquals: { "ldap:nothing": "a" } } }));
  minio.policy("kept", statement("Allow", "GetObject", "*"));
  const policiesWith = async (providers) => {
    const parts = {
      ...partsOf([], { providers }),
      root: minio.root,
      drives: openDrives([minio.root]),
      inventory: join(newDir(), "inventory"),
    };
    return (await new Move(parts).survey()).users.policies;
  };
  expect([...(await policiesWith([])).keys()]).toEqual(["kept"]);
  const policies = await policiesWith([{ clientId: "app", policyClaim: "policy" }]);
  expect(JSON.parse(policies.get("limits").text).Statement).toMatchObject([{ Effect: "Deny", Action: "*", Resource: "*" }]);
  expect(policies.get("kept").text).toContain("Allow");
});

test("an encrypted object needs its key and encrypted disks, and then the cluster stays encrypted", async () => {
  await using s3 = await ServedS3.start({}, undefined, { isEncrypted: true });
  const [minio, kmsKey] = [new MinioWriter(newDir()), Buffer.alloc(32, 9)];
  minio.object("vault/a", encryptVersion("vault/a", "secret", kmsKey));
  for (const [services, why] of [
    [{ kmsKey, canEncrypt: false }, "the cluster is not"],
    [{ canEncrypt: true }, "MINIO_KMS_SECRET_KEY is not set"],
    [{ kmsKey: Buffer.alloc(32), canEncrypt: true }, "another key"],
  ] as const) {
    const obstacles: string[] = [];
    await expect(copy(s3, minio, partsOf(obstacles, services))).rejects.toThrow("nothing was copied");
    expect(obstacles).toEqual([expect.stringContaining(why)]);
  }
  await copy(s3, minio, partsOf([], { kmsKey, canEncrypt: true }));
  const { text, headers } = await s3.send("GET", "/vault/a");
  expect([text, headers.get("etag")]).toEqual(["secret", `"${Bun.MD5.hash("secret", "hex")}"`]);
  expect(headers.get("x-amz-server-side-encryption")).toBe("AES256");
});
