/** Condition keys, implied rights and STS, in cases that random policies do not reach. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { parseXml } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { World } from "./world.ts";

let world: World;
beforeAll(async () => {
  world = await World.start();
  await world.makeBucket("data");
});
afterAll(() => world.close());

const statement = (Effect, Action, Condition?) => ({ Effect, Action, Resource: "arn:aws:s3:::data*", Condition });
const setPolicy = (...statements) => world.putPolicy("data", statements);
const status = async (key, method, path, more = {}) => (await world.send(key, { method, path, ...more })).status;
const put = (path, tags) => world.must(world.keys.root, { method: "PUT", path, headers: { "x-amz-tagging": tags } });
const MINUTE_MS = 60_000;

test("s3:signatureAge limits presigned URLs, and has no value for signed headers", async () => {
  await setPolicy(statement("Deny", "s3:*", { NumericGreaterThan: { "s3:signatureAge": 10 * MINUTE_MS } }));
  const list = (minutes) =>
    status(world.keys.writer, "GET", "/data", { presignedAt: minutes && new Date(Date.now() - minutes * MINUTE_MS) });
  expect([await list(1), await list(11), await list(undefined)]).toEqual([200, 403, 200]);
});

test("s3:TlsVersion is the version of the connection", async () => {
  await setPolicy(statement("Deny", "s3:*", { NumericLessThan: { "s3:TlsVersion": 1.3 } }));
  const list = (tlsVersion) => status(world.keys.writer, "GET", "/data", { peer: { tlsVersion } });
  expect([await list("1.2"), await list("1.3")]).toEqual([403, 200]);
});

test("s3:object-lock-remaining-retention-days limits the retention of a put and of an existing object", async () => {
  await setPolicy(
    statement("Deny", "s3:PutObjectRetention", { NumericGreaterThan: { "s3:object-lock-remaining-retention-days": 10 } }),
  );
  const retain = async (days) => {
    const until = new Date(Date.now() + days * 24 * 60 * MINUTE_MS).toISOString();
    const headers = { "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-retain-until-date": until };
    const body = xml("Retention", { Mode: "GOVERNANCE", RetainUntilDate: until });
    return [
      await status(world.keys.writer, "PUT", "/data/held", { headers }),
      await status(world.keys.writer, "PUT", "/data/held", { query: { retention: "" }, body }),
    ];
  };
  expect([...(await retain(10)), ...(await retain(10.1))]).toEqual([200, 200, 403, 403]);
});

test.each([
  [{ ArnEquals: { "aws:PrincipalArn": "arn:aws:iam::qdfs:user/guest" } }, 200, 403],
  [{ StringEquals: { "aws:PrincipalArn": "arn:aws:iam::111122223333:user/guest" } }, 200, 403],
  [{ ArnLike: { "aws:PrincipalArn": "arn:aws:iam::*:user/g*" } }, 200, 403],
  [{ ArnNotLike: { "aws:PrincipalArn": "arn:aws:iam::*:user/g*" } }, 403, 200],
  [{ ArnLike: { "aws:PrincipalArn": "arn:*:s3:*:*:*" } }, 403, 403],
  [{ Bool: { "aws:PrincipalIsAWSService": false } }, 200, 403],
])(
  "an Allow on condition of %j answers %d to a key and its sessions, and %d without a key",
  async (condition, signed, unsigned) => {
    await setPolicy(statement("Allow", "s3:ListBucket", condition));
    const session = await world.session(world.keys.guest, [statement("Allow", "s3:*")]);
    const statuses = await Promise.all([world.keys.guest, session, undefined].map((key) => status(key, "GET", "/data")));
    expect(statuses).toEqual([signed, signed, unsigned]);
  },
);

test.each([{ StringEquals: { "aws:userid": "anonymous" } }, { Null: { "aws:userid": true } }])(
  "a Deny on condition of %j stops callers without a key",
  async (condition) => {
    await setPolicy(statement("Allow", "s3:ListBucket"), statement("Deny", "s3:ListBucket", condition));
    expect([await status(undefined, "GET", "/data"), await status(world.keys.guest, "GET", "/data")]).toEqual([403, 200]);
  },
);

test("a second tag whose name differs only in case neither evades a Deny nor satisfies an Allow", async () => {
  await setPolicy(
    statement("Allow", "s3:GetObject", { StringEquals: { "s3:ExistingObjectTag/open": "yes" } }),
    statement("Deny", "s3:PutObject", { StringNotEquals: { "s3:RequestObjectTag/team": "a" } }),
  );
  const write = (tags) => status(world.keys.writer, "PUT", "/data/t", { headers: { "x-amz-tagging": tags } });
  expect([await write("Team=a"), await write("team=a&Team=b")]).toEqual([200, 403]);
  await Promise.all([put("/data/one", "team=a&Open=yes"), put("/data/two", "team=a&open=no&Open=yes")]);
  expect([await status(undefined, "GET", "/data/one"), await status(undefined, "GET", "/data/two")]).toEqual([200, 403]);
});

test("a copy needs the right to read its source's tags only if it inherits some", async () => {
  await setPolicy(statement("Deny", "s3:GetObjectTagging"));
  await Promise.all([put("/data/tagged", "patient=1"), put("/data/plain", "")]);
  const copy = (source, directive) =>
    status(world.keys.writer, "PUT", "/data/copy", {
      headers: { "x-amz-copy-source": `data/${source}`, "x-amz-tagging-directive": directive },
    });
  expect([await copy("tagged", "COPY"), await copy("tagged", "REPLACE"), await copy("plain", "COPY")]).toEqual([403, 200, 200]);
});

test("a new bucket with tags needs s3:TagResource", async () => {
  const body = xml("CreateBucketConfiguration", { Tags: { Tag: { Key: "team", Value: "a" } } });
  const create = async (...Action) =>
    status(await world.session(world.keys.writer, [{ Effect: "Allow", Action, Resource: "*" }]), "PUT", "/tagged", { body });
  expect([await create("s3:CreateBucket"), await create("s3:CreateBucket", "s3:TagResource")]).toEqual([403, 200]);
});

test("a policy that names s3:TagResource for objects stays valid, because a release accepted it", async () => {
  await setPolicy({ Effect: "Deny", Action: "s3:TagResource", Resource: "arn:aws:s3:::data/*" });
  expect(await status(world.keys.writer, "GET", "/data")).toBe(200);
});

test("the policy of a session may have the principal *, but no other", async () => {
  const begin = (Principal) => world.session(world.keys.writer, [{ ...statement("Allow", "s3:ListBucket"), Principal }]);
  for (const principal of ["*", { AWS: ["*"] }]) expect(await status(await begin(principal), "GET", "/data")).toBe(200);
  await expect(begin({ AWS: "guest" })).rejects.toThrow("MalformedPolicyDocument");
});

test("GetCallerIdentity names a key and a session, whatever their policy", async () => {
  const session = await world.session(world.keys.guest, [statement("Deny", "s3:*")], "nightly");
  const identity = async (key) => {
    const result = parseXml((await world.sts(key, { Action: "GetCallerIdentity" })).text).first("GetCallerIdentityResult");
    return ["Account", "Arn", "UserId"].map((name) => result.textOf(name));
  };
  expect(await identity(world.keys.guest)).toEqual(["qdfs", "arn:aws:iam::qdfs:user/guest", "guest"]);
  expect(await identity(session)).toEqual(["qdfs", "arn:aws:sts::qdfs:assumed-role/guest/nightly", "guest:nightly"]);
  await expect(identity(undefined)).rejects.toThrow("AccessDenied");
});
