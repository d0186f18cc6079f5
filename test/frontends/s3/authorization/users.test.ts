/** The rules for users, groups and service accounts, in an open and in a secure cluster. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHmac } from "node:crypto";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { policyFindings } from "../../../../src/core/doctor/policies.ts";
import { USERS_KNOWN_MS } from "../../../../src/core/limits.ts";
import { storedPolicyWarnings } from "../../../../src/frontends/doctor/stored-policy-warnings.ts";
import { S3Keys } from "../../../../src/frontends/iam/keys/s3-keys.ts";
import { isManager, mayManageOwnServiceAccounts } from "../../../../src/frontends/iam/managing.ts";
import * as changes from "../../../../src/frontends/iam/users/changes.ts";
import { explainAccess } from "../../../../src/frontends/s3/gateway/explain.ts";
import { openKeys } from "../../../../src/frontends/s3/gateway/open-keys.ts";
import { OPERATIONS } from "../../../../src/frontends/s3/gateway/operations.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { LONG } from "../../../support/long.ts";
import { SAMPLES, World } from "./world.ts";

const arns = (names) => names.map((name) => `arn:aws:s3:::${name}`);
const allow = (Action, ...names) => ({ Effect: "Allow", Action, Resource: arns(names) });
const deny = (Action, ...names) => ({ Effect: "Deny", Action, Resource: arns(names) });
const ALL = allow("s3:*", "*");
const ADMIN = { Effect: "Allow", Action: "admin:*" };

describe.each(["open", "secure"])("in a cluster that is %s", (kind) => {
  /** For rules that do not depend on the kind of cluster. */
  const rule = test.if(LONG || kind === "secure");
  let world: World;
  let buckets = 0;
  beforeAll(async () => {
    world = await World.start({ isSecure: kind === "secure" });
  });
  afterAll(() => world.close());

  async function scene() {
    const bucket = `bucket-${++buckets}`;
    await world.makeBucket(bucket);
    const object = await world.putObject(bucket, "folder");
    return { bucket, object, get: { method: "GET", path: `/${bucket}/${object.key}` } };
  }
  const status = async (key, request) => (await world.send(key, request)).status;
  const policyOf = (bucket, ...Statement) => ({
    method: "PUT",
    path: `/${bucket}`,
    query: { policy: "" },
    body: JSON.stringify({ Statement }),
  });
  const contextOf = async ({ accessKey, token }) => ({
    signer: await world.callers.identify(accessKey, token),
    nowMs: Date.now(),
    address: "127.0.0.1",
    isSecure: false,
    httpHeaders: new Map(),
  });

  test("every operation is refused to a user without policies, to its service account and to its session", async () => {
    const { bucket, object } = await scene();
    const uploadId = await world.beginUpload(bucket, object.key);
    const user = await world.user();
    const granted = [];
    for (const key of [user, await world.serviceAccount(user, [ALL]), await world.session(user, [ALL])]) {
      for (const [name, { route }] of Object.entries(OPERATIONS)) {
        const [, method, path, selector, isCopy] = /^(\w+) ([^? ]+)(?:\?(\S+))?( from)?$/.exec(route);
        const { query, headers, body } = SAMPLES[name] ?? {};
        const answer = await world.send(key, {
          method,
          path: path.replace("/key", `/${object.key}`).replace("/bucket", `/${bucket}`),
          query: { ...(selector && { [selector]: selector === "uploadId" ? uploadId : "" }), ...query },
          headers: { ...(isCopy && { "x-amz-copy-source": `${bucket}/${object.key}` }), ...headers },
          body: body?.replace("KEY", object.key),
        });
        if (answer.status !== 403 || (method !== "HEAD" && answer.code !== "AccessDenied")) granted.push(name);
      }
    }
    expect(granted).toEqual([]);
  });

  rule("a batch deletes only what the user may delete, and a copy needs both ends", async () => {
    const { bucket, object, get } = await scene();
    const user = await world.user([allow("s3:*", `${bucket}/own/*`)]);
    const body = xml("Delete", { Object: [{ Key: object.key }, { Key: "own/a" }] });
    const { text } = await world.must(user, { method: "POST", path: `/${bucket}`, query: { delete: "" }, body });
    expect(text).toMatch(/<Error>.*AccessDenied.*<Deleted><Key>own\/a/);
    expect(await status(world.keys.root, get)).toBe(200);
    expect(await status(user, { method: "PUT", path: `/${bucket}/own/b`, headers: { "x-amz-copy-source": get.path } })).toBe(403);
  });

  rule("DeleteObject deletes the null version only in a bucket that never had versioning, and not past a Deny", async () => {
    const [{ root }, path] = [world.keys, "/unversioned/a"];
    await world.must(root, { method: "PUT", path: "/unversioned" });
    const remove = { method: "DELETE", path, query: { versionId: "null" } };
    const body = xml("Delete", { Object: { Key: "a", VersionId: "null" } });
    const batch = { method: "POST", path: "/unversioned", query: { delete: "" }, body };
    const deletes = async (key, request = remove) => {
      await world.must(root, { method: "PUT", path, body: "x" });
      await world.send(key, request);
      return (await status(root, { method: "GET", path })) === 404;
    };
    const plain = [allow("s3:DeleteObject", "*")];
    const denying = [...plain, deny("s3:DeleteObjectVersion", "*")];
    const user = await world.user(plain);
    expect([await deletes(user), await deletes(user, batch), await deletes(await world.session(root, plain))]).not.toContain(
      false,
    );
    const ofVersions = await world.serviceAccount(user, [allow("s3:DeleteObjectVersion", "*")]);
    for (const key of [undefined, ofVersions, await world.user(denying), await world.session(root, denying)])
      expect(await deletes(key)).toBe(false);
    await world.must(root, { method: "PUT", path: "/unversioned", query: { versioning: "" }, ...SAMPLES.PutBucketVersioning });
    expect(await status(user, remove)).toBe(403);
  });

  rule("policies that never match are stored, and the doctor names them and their users", async () => {
    const { bucket } = await scene();
    const Condition = { StringLike: { "s3:x-amz-copy-source": "/other/*" } };
    await world.putPolicy(bucket, [{ ...deny("s3:PutObject", `${bucket}/*`), Condition }]);
    const user = await world.user(undefined, [allow("s3:*", "/other/*")]);
    const account = await world.serviceAccount(user, [allow("s3:*", "/other/*")]);
    const policyWarnings = await storedPolicyWarnings(world.served.client, realRuntime("quiet"));
    for (const name of [`bucket ${bucket}`, `affects "${user.accessKey}"`, `key "${account.accessKey}"`])
      expect(policyWarnings).toContainEqual(expect.stringContaining(name));
    expect(policyFindings({ policyWarnings })).toMatchObject([
      { kind: "policy-never-matches", severity: "note", count: policyWarnings.length },
    ]);
  });

  rule("a Deny of a group, a service account, a session or the bucket wins", async () => {
    const { bucket, get } = await scene();
    const [user, no] = [await world.user([ALL]), [ALL, deny("s3:GetObject", `${bucket}/*`)]];
    expect(await status(user, get)).toBe(200);
    const narrow = await world.serviceAccount(user, [allow("s3:PutObject", "*")]);
    const member = await world.user([ALL], no);
    const refused = [member, narrow, await world.session(narrow, [ALL]), await world.session(user, no)];
    for (const key of refused) expect(await status(key, get)).toBe(403);
    await world.changeUsers(changes.setGroupEnabled(`group-of-${member.accessKey}`, false));
    expect(await status(member, get)).toBe(403);
    await world.must(world.keys.root, policyOf(bucket, { ...no[1], Principal: { AWS: user.accessKey } }));
    for (const key of [user, await world.serviceAccount(user)]) expect(await status(key, get)).toBe(403);
  });

  test("a bucket policy can name a user, and versions name the user who wrote them", async () => {
    const { bucket } = await scene();
    const user = await world.user();
    const Principal = { AWS: `arn:aws:iam::qdfs:user/${user.accessKey}` };
    await world.must(world.keys.root, policyOf(bucket, { ...allow("s3:PutObject", `${bucket}/*`), Principal }));
    await world.must(await world.serviceAccount(user), { method: "PUT", path: `/${bucket}/new`, body: "x" });
    expect((await world.served.client.head(`/${bucket}/new`)).by).toBe(`user:${user.accessKey}`);
    const { text } = await world.sts(user, { Action: "GetCallerIdentity" });
    expect(text).toContain(Principal.AWS);
    if (kind === "open") return;
    await world.must(world.keys.root, policyOf(bucket, { ...allow("s3:*", `${bucket}/*`), Principal }));
    await world.must(user, { method: "PUT", path: `/${bucket}/new`, query: { tagging: "" }, ...SAMPLES.PutObjectTagging });
    const entries = await Array.fromAsync(world.served.client.audit(0, () => {}));
    const changed = entries.filter(({ path, what }) => path === `/${bucket}/new` && what !== "read");
    expect(changed.map(({ who }) => who)).toEqual([`user:${user.accessKey}`, `user:${user.accessKey}`]);
  });

  test("a member of a disabled group may do nothing, whatever its other policies allow", async () => {
    const { get } = await scene();
    const user = await world.user([ALL, ADMIN]);
    const account = await world.serviceAccount(user);
    const rights = async () => [await status(user, get), await status(account, get), isManager(await contextOf(user))];
    await world.changeUsers(changes.setGroupEnabled(`group-of-${user.accessKey}`, false));
    expect(await rights()).toEqual([403, 403, false]);
    await world.changeUsers(changes.setGroupEnabled(`group-of-${user.accessKey}`, true));
    expect(await rights()).toEqual([200, 200, true]);
  });

  rule("a new user does not inherit what a bucket policy allows to an earlier one with the same name", async () => {
    const { bucket, get } = await scene();
    const [user, other] = [await world.user(), await world.user()];
    const named = { ...allow("s3:GetObject", `${bucket}/*`), Principal: { AWS: [user.accessKey, other.accessKey] } };
    const ofAll = { ...allow("s3:ListBucket", bucket), Principal: { AWS: "arn:aws:iam::qdfs:root" } };
    await world.must(world.keys.root, policyOf(bucket, named, ofAll));
    await world.changeUsers(changes.removeUser(user.accessKey), changes.addUser(user.accessKey, user.secretKey));
    const list = { method: "GET", path: `/${bucket}` };
    expect([await status(user, get), await status(other, get), await status(user, list)]).toEqual([403, 200, 200]);
    await world.must(world.keys.root, policyOf(bucket, named));
    expect(await status(user, get)).toBe(200);
  });

  rule("a user that is removed while it holds back the body of a request changes nothing", async () => {
    const { bucket, object, get } = await scene();
    const requests = [
      policyOf(bucket, { ...allow("s3:GetObject", `${bucket}/*`), Principal: "*" }),
      { method: "POST", path: `/${bucket}`, query: { delete: "" }, body: xml("Delete", { Object: { Key: object.key } }) },
      { ...get, method: "PUT", query: { tagging: "" }, ...SAMPLES.PutObjectTagging },
    ];
    for (const request of requests) {
      const user = await world.user([ALL]);
      async function* late() {
        await world.changeUsers(changes.removeUser(user.accessKey));
        yield Buffer.from(request.body);
      }
      expect(await status(user, { ...request, peer: { body: late() } })).toBe(403);
    }
    expect([await status(undefined, get), await status(world.keys.root, get)]).toEqual([403, 200]);
  });

  if (kind === "open")
    test("a key from `qdfs key create` is no manager, so it cannot add users that outlast it", async () => {
      const [{ client }, runtime] = [world.served, realRuntime("quiet")];
      const added = await new S3Keys(client, runtime).create({ name: "app", role: "writer", prefixes: ["/"], untilMs: 0 });
      const { keys } = await openKeys(client, runtime, undefined);
      const manages = ({ accessKey }) => isManager({ signer: { caller: keys.get(accessKey) }, nowMs: Date.now() });
      expect([added, world.keys.root].map(manages)).toEqual([false, true]);
    });

  rule("policies have MinIO's wider meanings, except where that would destroy versions", async () => {
    const { bucket, object, get } = await scene();
    const user = await world.user([allow(["s3:GetObject", "s3:ListBucket", "s3:PutObject", "s3:Delete*t"], `${bucket}/*`)]);
    const { text } = await world.must(user, { method: "GET", path: "/" });
    expect(text.match(/<Name>[^<]+/g)).toEqual([`<Name>${bucket}`]);
    const ofVersion = { ...get, query: { versionId: object.versionId } };
    await world.must(user, ofVersion);
    await world.must(user, { method: "GET", path: `/${bucket}`, query: { versions: "" } });
    await world.must(user, { method: "PUT", path: `/${bucket}/a`, headers: { "x-amz-tagging": "a=b" } });
    expect(await status(user, { ...get, method: "PUT", query: { tagging: "" }, ...SAMPLES.PutObjectTagging })).toBe(403);
    expect(await status(user, { ...ofVersion, method: "DELETE" })).toBe(403);
    expect(await status(user, { method: "DELETE", path: `/${bucket}` })).toBe(403);
    const home = await world.user([allow("s3:*", `${bucket}/\${aws:username}/*`)]);
    await world.must(await world.serviceAccount(home), { method: "PUT", path: `/${bucket}/${home.accessKey}/a` });
    expect(await status(home, { method: "PUT", path: `/${bucket}/${user.accessKey}/a` })).toBe(403);
  });

  rule("the tags of a new object are allowed under the conditions of s3:PutObject", async () => {
    const { bucket } = await scene();
    const when = (operator) => ({ Condition: { [operator]: { "s3:x-amz-storage-class": "STANDARD_IA" } } });
    const put = (headers) => ({ method: "PUT", path: `/${bucket}/a`, headers: { "x-amz-tagging": "a=b", ...headers } });
    const allowed = allow("s3:PutObject", `${bucket}/*`);
    for (const policy of [
      [{ ...allowed, ...when("StringEquals") }],
      [allowed, { ...deny("s3:PutObject", `${bucket}/*`), ...when("StringNotEquals") }],
    ]) {
      const user = await world.user(policy);
      expect(await status(user, put({ "x-amz-storage-class": "STANDARD_IA" }))).toBe(200);
      expect(await status(user, put({}))).toBe(403);
    }
  });

  rule("a user cannot widen its rights with a bucket policy, an ACL or the public access block", async () => {
    const { bucket, get } = await scene();
    const open = policyOf(bucket, { ...allow("s3:GetObject", `${bucket}/*`), Principal: "*" });
    await world.served.honorAcls(bucket);
    const limited = await world.user([ALL, deny(["s3:GetObject", "s3:ListBucket"], bucket, `${bucket}/folder/*`)]);
    const acl = { method: "PUT", query: { acl: "" }, headers: { "x-amz-acl": "public-read" } };
    const unblock = { method: "DELETE", path: `/${bucket}`, query: { publicAccessBlock: "" } };
    for (const request of [open, { ...acl, path: get.path }, { ...acl, path: `/${bucket}` }, unblock])
      expect(await status(limited, request)).toBe(403);
    expect(await status(undefined, get)).toBe(403);
    const withoutVersions = await world.user([ALL, deny("s3:ListBucketVersions", "*")]);
    for (const request of [{ ...acl, path: `/${bucket}` }, unblock]) expect(await status(withoutVersions, request)).toBe(403);

    const owner = await world.user([allow("s3:*", bucket, `${bucket}/*`)]);
    expect(await status(await world.session(owner, [ALL]), open)).toBe(403);
    await world.must(owner, open);
    expect(await status(undefined, get)).toBe(200);
    await world.must(world.keys.root, policyOf(bucket, { ...deny("s3:GetObject", `${bucket}/*`), Principal: "*" }));
    for (const request of [open, { ...open, method: "DELETE", body: "" }, { method: "DELETE", path: `/${bucket}` }])
      expect(await status(owner, request)).toBe(403);
  });

  test("only the root key and users with all of admin:* manage, and never their service accounts or sessions", async () => {
    const admin = await world.user([ADMIN]);
    const derived = [await world.serviceAccount(admin), await world.session(admin, [ADMIN])];
    const narrow = await world.user([{ ...ADMIN, Action: "admin:CreateUser" }, allow("*", "*")]);
    const denied = await world.user([ADMIN], [{ Effect: "Deny", Action: "admin:CreateServiceAccount" }]);
    const contexts = await Promise.all([world.keys.root, admin, narrow, denied, ...derived].map(contextOf));
    expect(contexts.map(isManager)).toEqual([true, true, false, false, false, false]);
    expect(contexts.map(mayManageOwnServiceAccounts)).toEqual([false, true, true, false, false, false]);

    const takeName = changes.addServiceAccount(narrow.accessKey, changes.ROOT_USER, { secretKey: "a-secret-key" });
    await expect(world.changeUsers(takeName)).rejects.toThrow("reserved");

    // A change of the users waits until no gateway has an older copy (P64). The world skips that wait, but this gateway cannot.
    await Bun.sleep(USERS_KNOWN_MS);
    const scrape = async ({ accessKey, secretKey }) => {
      const parts = [{ alg: "HS512" }, { sub: accessKey, iss: "prometheus", exp: 4e9 }];
      const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
      const authorization = `Bearer ${text}.${createHmac("sha512", secretKey).update(text).digest("base64url")}`;
      return (await fetch(`${world.served.gateway.endpoint}/minio/v2/metrics/node`, { headers: { authorization } })).status;
    };
    expect([await scrape(admin), await scrape(narrow), await scrape(derived[0])]).toEqual([200, 403, 403]);
  });

  test("disabling or removing a user ends its keys, sessions and URLs, and a new user of that name inherits none", async () => {
    const { get } = await scene();
    const user = await world.user([ALL]);
    const [account, session] = [await world.serviceAccount(user), await world.session(user, [ALL])];
    const statuses = () => Promise.all([user, account, session].map((key) => status(key, { ...get, presignedAt: new Date() })));
    expect(await statuses()).toEqual([200, 200, 200]);
    await world.changeUsers(changes.setUserEnabled(user.accessKey, false));
    expect(await statuses()).toEqual([403, 403, 400]);
    await world.changeUsers(changes.setUserEnabled(user.accessKey, true));
    expect(await statuses()).toEqual([200, 200, 400]);
    await world.changeUsers(
      changes.removeUser(user.accessKey),
      changes.addUser(user.accessKey, user.secretKey),
      changes.attachPolicies({ user: user.accessKey }, ["readwrite"]),
    );
    expect(await statuses()).toEqual([200, 403, 400]);
  });

  rule("the listener of a removed user ends without waiting for an event or a ping", async () => {
    const { bucket } = await scene();
    const user = await world.user([ALL]);
    const query = { events: "s3:ObjectCreated:*", ping: "60" };
    const lines = (await world.answer(user, { method: "GET", path: `/${bucket}`, query })).body[Symbol.asyncIterator]();
    await lines.next();
    await world.changeUsers(changes.removeUser(user.accessKey));
    const next = await Promise.race([lines.next(), Bun.sleep(30_000)]);
    expect(String(next?.value)).toContain("There is no such access key");
    expect((await lines.next()).done).toBe(true);
  });

  rule("a user can sign with version 2 and in a form, and is judged by its policies there, too", async () => {
    const { bucket, get } = await scene();
    const statusesOf = async ({ accessKey, secretKey }) => {
      const sign = (text) => createHmac("sha1", secretKey).update(text).digest("base64");
      const date = new Date().toUTCString();
      const authorization = `AWS ${accessKey}:${sign(`GET\n\n\n${date}\n${get.path}`)}`;
      const policy = btoa(JSON.stringify({ expiration: "2100-01-01T00:00:00Z", conditions: [{ bucket }, { key: "form" }] }));
      const body = new FormData();
      for (const field of Object.entries({ key: "form", AWSAccessKeyId: accessKey, policy, signature: sign(policy) }))
        body.append(...field);
      body.append("file", new Blob(["x"]), "x.txt");
      const form = new Response(body);
      const headers = { "content-type": form.headers.get("content-type") };
      const post = { method: "POST", path: `/${bucket}`, headers, body: await form.text() };
      return [await status(undefined, { ...get, headers: { date, authorization } }), await status(undefined, post)];
    };
    expect(await statusesOf(await world.user([ALL]))).toEqual([200, 204]);
    expect(await statusesOf(await world.user())).toEqual([403, 403]);
  });

  rule("a stored policy that the gateway cannot parse refuses its users", async () => {
    const { get } = await scene();
    const user = await world.user([ALL], [ALL]);
    const name = `of-group-of-${user.accessKey}`;
    const text = JSON.stringify({ Statement: deny("s3:ActionOfALaterVersion", "*") });
    await world.changeUsers((all) => ({
      ...all,
      policies: new Map(all.policies).set(name, { ...all.policies.get(name), text }),
    }));
    expect((await world.send(user, get)).text).toContain("cannot enforce");
  });

  rule("an explanation names the statement that decides, and agrees with the gateway", async () => {
    const { bucket, object, get } = await scene();
    const secret = { Sid: "NoFolder", ...deny("s3:GetObject", `${bucket}/folder/*`) };
    const [user, guest] = [await world.user([ALL], [secret]), await world.user()];
    const shared = { ...allow("s3:GetObject", `${bucket}/*`), Principal: { AWS: guest.accessKey } };
    await world.must(world.keys.root, policyOf(bucket, shared));
    const can = ({ accessKey }, action, resource = `${bucket}/${object.key}`) =>
      explainAccess(world.served.client, realRuntime("quiet"), { accessKey, action, resource });
    const reason = expect.stringContaining(`the group group-of-${user.accessKey} denies`);
    expect(await can(user, "s3:GetObject")).toEqual({ isAllowed: false, reason, statement: secret });
    expect(await can(guest, "GetObject")).toMatchObject({ isAllowed: true, statement: shared });
    expect([await status(user, get), await status(guest, get)]).toEqual([403, 200]);
    expect(await can(guest, "ListBucket", bucket)).toEqual({ isAllowed: false, reason: expect.stringContaining("default") });
    await expect(can(guest, "GetObjekt")).rejects.toMatchObject({ code: "BAD_USAGE" });
  });
});
