/** Policies, ACLs, websites and temporary credentials, through two gateways of a secure cluster. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { bucketName, policyName } from "../../../src/core/base/register-name.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { S3Keys } from "../../../src/frontends/iam/keys/s3-keys.ts";
import { serveS3 } from "../../../src/frontends/s3/serve.ts";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { parseRequest } from "../../../src/frontends/s3-protocol/request.ts";
import { originOf } from "../../../src/frontends/s3-protocol/source.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { patientClient } from "../../support/patient-client.ts";
import { codeFrom } from "../../support/refusal.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { ServedS3 } from "./served.ts";

const runtime = realRuntime("warn");
const NOBODY = undefined;
const [OK, DENIED] = ["ok", "AccessDenied"];

let s3: ServedS3;
let admin = "";
let second: Awaited<ReturnType<typeof serveS3>>;
/** Keys for all buckets, with and without the right to change policies, and one for another bucket. */
const keys = {};

beforeAll(async () => {
  s3 = await ServedS3.start({}, (token) => {
    admin = token;
    return serveUpS3(runtime, token, 0);
  });
  keys.root = s3.gateway;
  const wanted = { writer: ["/"], guest: ["/elsewhere"], leaving: ["/revoked"], parent: ["/lake"] };
  for (const [name, prefixes] of Object.entries(wanted))
    keys[name] = await new S3Keys(s3.client, runtime).create({
      name,
      role: "writer",
      prefixes,
      untilMs: 0,
      policies: name === "leaving",
    });
  const { token } = await newToken(s3.client, [admin], { name: "second", role: "gateway", prefixes: ["/"], untilMs: 0 });
  second = await serveS3({ host: "127.0.0.1", port: 0, addresses: [token], region: "us-east-1", runtime });
});
afterAll(async () => {
  await second.drain();
  await s3[Symbol.asyncDispose]();
});

/** To the second gateway, which learns what the first has changed only from the cluster. */
function send(key, request, body?, headers = {}, service = "s3") {
  const [method, path] = request.split(" ");
  return new S3Caller(second).as(key).send(method, path, { service, headers, body, signsBody: true, redirect: "manual" });
}

async function outcome(...request: Parameters<typeof send>) {
  const answer = await send(...request);
  const code = /<Code>(\w+)/.exec(await answer.text())?.[1];
  return answer.ok ? (code ?? OK) : code;
}

const outcomes = (key, ...requests) => Promise.all(requests.map((request) => outcome(key, request)));
const statement = (Effect, principal, Action, resource, Condition?) => ({
  Effect,
  Principal: { AWS: principal },
  Action,
  Resource: `arn:aws:s3:::${resource}`,
  Condition,
});
const policy = (...Statement) => JSON.stringify({ Version: "2012-10-17", Statement });
const known = () => Bun.sleep(SETTINGS_KNOWN_MS + 50);

async function bucket(name, objects, ...statements) {
  await s3.send("PUT", `/${name}`);
  for (const key of objects) await s3.send("PUT", `/${name}/${key}`, key);
  if (statements.length > 0) expect((await s3.send("PUT", `/${name}?policy`, policy(...statements))).text).toBe("");
}

test.concurrent("a policy opens a prefix to everybody, and nothing else", async () => {
  const statements = [
    statement("Allow", "*", ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], "open/public/*"),
    statement("Allow", "*", "s3:ListBucket", "open", { StringLike: { "s3:prefix": "public/*" } }),
  ];
  await bucket("open", ["public/a", "public/b", "secret"], ...statements);
  expect(await outcomes(NOBODY, "GET /open/public/a", "GET /open?prefix=public/", "PUT /open/public/new")).toEqual([OK, OK, OK]);
  const closed = [
    "GET /open/secret",
    "GET /open",
    "GET /open/public/a?versionId=null",
    "GET /open?policy",
    "PUT /open/new",
    "GET /",
  ];
  expect(await outcomes(NOBODY, ...closed)).toEqual(closed.map(() => DENIED));
  expect(await outcome(NOBODY, "PUT /open/public/c", "", { "x-amz-copy-source": "open/secret" })).toBe(DENIED);
  await s3.honorAcls("open");
  expect(await outcome(NOBODY, "PUT /open/public/c", "", { "x-amz-acl": "public-read" })).toBe(DENIED);
  const deleted = parseXml(
    await (await send(NOBODY, "POST /open?delete", xml("Delete", { Object: [{ Key: "public/b" }, { Key: "secret" }] }))).text(),
  );
  expect(deleted.children.map((one) => `${one.name} ${one.textOf("Key")}`)).toEqual(["Deleted public/b", "Error secret"]);
  expect(await (await send(keys.root, "GET /open?policy")).text()).toBe(policy(...statements));
  expect(await (await send(keys.root, "GET /open?policyStatus")).text()).toContain("<IsPublic>true");
  await s3.send("DELETE", "/open?policy");
  expect(await outcomes(NOBODY, "GET /open/public/a")).toEqual([DENIED]);
});

test.concurrent("a key that a policy names cannot copy from where only the author may read", async () => {
  await bucket("vault", ["secret"]);
  await bucket("inbox", ["own"], statement("Allow", "guest", "s3:*", "inbox/*"));
  const copy = (source) => outcome(keys.guest, "PUT /inbox/copy", "", { "x-amz-copy-source": source });
  expect([await copy("inbox/own"), await copy("vault/secret"), await outcome(NOBODY, "GET /inbox/own")]).toEqual([
    OK,
    DENIED,
    DENIED,
  ]);
});

test.concurrent("a Deny stops every key, but cannot lock out one that may change the policy", async () => {
  await bucket("locked", ["a"], { ...statement("Deny", "*", "s3:*", "locked*", { Bool: { "aws:SecureTransport": false } }) });
  expect(await outcomes(keys.root, "GET /locked/a", "GET /locked", "GET /locked?policy")).toEqual([DENIED, DENIED, OK]);
  expect(await outcome(keys.writer, "GET /locked/a", undefined, { "x-forwarded-proto": "https" })).toBe(DENIED);
  expect([await outcome(keys.writer, "DELETE /locked?policy"), await outcome(keys.root, "DELETE /locked?policy")]).toEqual([
    DENIED,
    OK,
  ]);
  expect(await outcome(keys.writer, "GET /locked/a")).toBe(OK);
});

test.concurrent("conditions see tags, headers and the client's address", async () => {
  await bucket(
    "conditions",
    ["plain"],
    statement("Allow", "*", "s3:GetObject", "conditions/*", { StringEquals: { "s3:ExistingObjectTag/open": "yes" } }),
    statement("Allow", "*", "s3:ListBucket", "conditions", { IpAddress: { "aws:SourceIp": "127.0.0.0/8" } }),
    statement("Deny", "writer", "s3:PutObject", "conditions/*", { StringNotEquals: { "s3:x-amz-storage-class": "STANDARD_IA" } }),
    statement("Deny", "writer", "s3:PutObjectTagging", "conditions/*", { StringEquals: { "s3:RequestObjectTag/open": "yes" } }),
  );
  await s3.send("PUT", "/conditions/tagged", "x", { "x-amz-tagging": "open=yes" });
  expect(await outcomes(NOBODY, "GET /conditions/tagged", "GET /conditions/plain", "GET /conditions")).toEqual([OK, DENIED, OK]);
  const tagging = xml("Tagging", { TagSet: { Tag: { Key: "open", Value: "yes" } } });
  expect([
    await outcome(keys.writer, "PUT /conditions/plain?tagging", tagging),
    await outcome(keys.writer, "PUT /conditions/new"),
  ]).toEqual([DENIED, DENIED]);
  const begun = await send(keys.writer, "POST /conditions/new?uploads", "", { "x-amz-storage-class": "STANDARD_IA" });
  expect(
    await outcome(
      keys.writer,
      `PUT /conditions/new?partNumber=1&uploadId=${parseXml(await begun.text()).textOf("UploadId")}`,
      "x",
    ),
  ).toBe(OK);
});

test.concurrent("a Deny also stops a request that names a version", async () => {
  const denies = [
    statement("Deny", "writer", ["s3:GetObject", "s3:DeleteObject"], "named/*"),
    statement("Deny", "writer", "s3:ListBucket", "named"),
  ];
  await bucket("named", ["a"], ...denies);
  expect([
    ...(await outcomes(keys.writer, "GET /named/a?versionId=null", "DELETE /named/a?versionId=null", "GET /named?versions")),
    await outcome(keys.writer, "POST /named?delete", xml("Delete", { Object: { Key: "a", VersionId: "null" } })),
    await outcome(keys.writer, "PUT /named/b", "", { "x-amz-copy-source": "named/a?versionId=null" }),
    await outcome(keys.root, "GET /named/a?versionId=null"),
  ]).toEqual([DENIED, DENIED, DENIED, DENIED, DENIED, OK]);
});

test.concurrent("a policy judges the tags that a copy really gets", async () => {
  const deny = statement("Deny", "writer", "s3:PutObject", "inherit/*", {
    StringNotEquals: { "s3:RequestObjectTag/open": "no" },
  });
  await bucket("inherit", ["plain"], deny);
  for (const open of ["yes", "no"]) await s3.send("PUT", `/inherit/${open}`, "x", { "x-amz-tagging": `open=${open}` });
  const copy = (source, directive) =>
    outcome(keys.writer, "PUT /inherit/copy", "", {
      "x-amz-copy-source": `inherit/${source}`,
      "x-amz-tagging": "open=no",
      "x-amz-tagging-directive": directive,
    });
  expect([
    await copy("yes", "COPY"),
    await copy("plain", "COPY"),
    await copy("no", "COPY"),
    await copy("yes", "REPLACE"),
  ]).toEqual([DENIED, DENIED, OK, OK]);
});

test.concurrent("conditions see the headers of a form, not its fields", async () => {
  const fromShop = { StringLike: { "aws:Referer": "https://shop.test/*", "aws:UserAgent": "Browser*" } };
  await bucket("forms", [], statement("Allow", "*", "s3:PutObject", "forms/*", fromShop));
  const said = { referer: "https://shop.test/upload", "user-agent": "Browser 1" };
  const post = (fields, headers) => {
    const form = new FormData();
    for (const [name, value] of Object.entries({ key: "a", ...fields, file: new Blob(["x"]) })) form.append(name, value);
    return outcome(NOBODY, "POST /forms", form, headers);
  };
  expect([await post({}, said), await post(said, {})]).toEqual([OK, DENIED]);
});

test.concurrent("conditions see the ETag of each object in a batch, and a lock's time however it is written", async () => {
  await s3.send("PUT", "/spelled", "", { "x-amz-bucket-object-lock-enabled": "true" });
  const tooLong = { DateGreaterThan: { "s3:object-lock-retain-until-date": "2100-01-01" } };
  await bucket(
    "spelled",
    ["a"],
    statement("Deny", "*", "s3:DeleteObject", "spelled/*", { Null: { "s3:if-match": true } }),
    statement("Deny", "*", "s3:PutObjectRetention", "spelled/*", tooLong),
  );
  const lock = (until) =>
    outcome(keys.writer, "PUT /spelled/b", "x", {
      "x-amz-object-lock-mode": "GOVERNANCE",
      "x-amz-object-lock-retain-until-date": until,
    });
  const times = ["2101-01-01T00:00:00", "Sat, 01 Jan 2101 00:00:00 GMT", "2099-01-01T00:00:00"];
  expect(await Promise.all(times.map(lock))).toEqual([DENIED, DENIED, OK]);
  const remove = (ETag) => outcome(keys.writer, "POST /spelled?delete", xml("Delete", { Object: { Key: "a", ETag } }));
  expect([await remove(undefined), await remove(Bun.MD5.hash("a", "hex"))]).toEqual([DENIED, OK]);
});

test.concurrent("a key can copy what a policy lets it read into its own bucket", async () => {
  await bucket("elsewhere", []);
  await bucket("lent", ["a", "b"], statement("Allow", "guest", "s3:GetObject", "lent/a"));
  const copy = (source) => outcome(keys.guest, "PUT /elsewhere/copy", "", { "x-amz-copy-source": source });
  expect([await copy("lent/a"), await copy("lent/b")]).toEqual([OK, DENIED]);
});

test.concurrent("the top of a bucket that a policy opens shows its index.html", async () => {
  await bucket("front", [], statement("Allow", "*", "s3:GetObject", "front/*"));
  expect(await outcome(NOBODY, "GET /front/")).toBe(DENIED);
  await s3.send("PUT", "/front/index.html", "welcome");
  expect([await (await send(NOBODY, "GET /front/")).text(), await outcome(NOBODY, "GET /front")]).toEqual(["welcome", DENIED]);
});

test.concurrent("the grants of a revoked key end, and its Deny stays", async () => {
  await bucket("revoked", ["a", "kept"]);
  const deny = statement("Deny", "*", "s3:DeleteObject", "revoked/kept");
  expect(
    await outcome(keys.leaving, "PUT /revoked?policy", policy(statement("Allow", "*", "s3:GetObject", "revoked/*"), deny)),
  ).toBe(OK);
  expect(await outcome(NOBODY, "GET /revoked/a")).toBe(OK);
  await s3.client.removeAccount("leaving");
  await known();
  expect([await outcome(NOBODY, "GET /revoked/a"), await outcome(keys.root, "DELETE /revoked/kept")]).toEqual([DENIED, DENIED]);
  expect(await (await send(keys.root, "GET /revoked?policy")).text()).toBe(policy(deny));
});

test.concurrent("a key that has expired neither gets nor gives what a policy allows", async () => {
  const all = new S3Keys(s3.client, runtime);
  const wanted = { name: "brief", role: "writer", prefixes: ["/gives"], untilMs: 0, policies: true };
  const brief = await all.create(wanted);
  await known();
  await Promise.all([bucket("gives", ["a"]), bucket("gets", ["a"], statement("Allow", "brief", "s3:GetObject", "gets/*"))]);
  await send(brief, "PUT /gives?policy", policy(statement("Allow", "*", "s3:GetObject", "gives/*")));
  const form = { "content-type": "application/x-www-form-urlencoded" };
  const tried = () =>
    Promise.all([
      outcome(brief, "GET /gets/a"),
      outcome(brief, "POST /", "Action=AssumeRole", form, "sts"),
      outcome(NOBODY, "GET /gives/a"),
      outcome(keys.root, "GET /gives?policy"),
    ]);
  expect(await tried()).toEqual([OK, OK, OK, OK]);
  await s3.client.removeAccount("brief");
  await all.put({ ...wanted, untilMs: Date.now() + SETTINGS_KNOWN_MS }, brief);
  await known();
  expect(await tried()).toEqual([DENIED, DENIED, DENIED, "NoSuchBucketPolicy"]);
});

test.concurrent("DataNodes let only those with the right change a policy, and only under their own name", async () => {
  const text = policy(statement("Deny", "*", "s3:DeleteObject", "guarded/*"));
  await bucket("guarded", [], statement("Deny", "*", "s3:DeleteObject", "guarded/*"));
  expect(await (await send(keys.writer, "PUT /guarded?policy", text)).text()).toContain("--policies");
  expect(await outcome(keys.writer, "DELETE /guarded")).toBe(DENIED);
  const { token } = await newToken(s3.client, [admin], { name: "script", role: "writer", prefixes: ["/"], untilMs: 0 });
  const script = await patientClient({ addresses: [token] });
  const register = policyName("/guarded");
  const changes = [
    script.put(register, Buffer.from(text), { by: "script" }),
    script.remove(register),
    s3.client.put(register, Buffer.from(text), { by: "s3-of-up" }),
  ];
  expect(await Promise.all(changes.map(codeFrom))).toEqual(["ACCESS_DENIED", "ACCESS_DENIED", "ACCESS_DENIED"]);
  await script.close();
  expect([
    await outcome(keys.root, "DELETE /guarded"),
    await outcome(keys.root, "PUT /guarded"),
    await outcome(keys.root, "GET /guarded?policy"),
  ]).toEqual([OK, OK, "NoSuchBucketPolicy"]);
});

test.concurrent("a principal that is no key is refused", async () => {
  await bucket("typo", []);
  expect(await outcome(keys.root, "PUT /typo?policy", policy(statement("Deny", "writter", "s3:*", "typo/*")))).toBe(
    "MalformedPolicy",
  );
});

test.concurrent("--public read shows as a policy, and stays itself when a tool puts it back", async () => {
  const buckets = new Buckets(s3.client, runtime);
  await bucket("flag", ["a"]);
  await buckets.setPublicRead("flag", true, "");
  const shown = JSON.parse(await (await send(keys.root, "GET /flag?policy")).text());
  expect(shown.Statement).toMatchObject([{ Effect: "Allow", Action: ["s3:GetObject"] }]);
  await s3.send(
    "PUT",
    "/flag?policy",
    policy({ ...shown.Statement[0], Principal: "*" }, statement("Allow", "*", "s3:ListBucket", "flag")),
  );
  expect([(await buckets.readSettings("flag")).publicRead, await outcome(NOBODY, "GET /flag?list-type=2")]).toEqual([true, OK]);
  await buckets.setPublicRead("flag", false, "");
  await known();
  expect([...(await outcomes(NOBODY, "GET /flag/a", "GET /flag")), await outcome(keys.root, "GET /flag?policy")]).toEqual([
    DENIED,
    DENIED,
    "NoSuchBucketPolicy",
  ]);
});

test.concurrent("a public ACL opens one object or the listing, unless the bucket blocks it", async () => {
  const open = { "x-amz-acl": "public-read" };
  await bucket("acls", ["private"]);
  await s3.honorAcls("acls");
  await send(keys.writer, "PUT /acls/public", "x", open);
  await send(keys.writer, "PUT /acls/copy", "", { "x-amz-copy-source": "acls/public" });
  expect(
    await outcomes(NOBODY, "GET /acls/public", "GET /acls/private", "GET /acls/copy", "GET /acls/none", "GET /acls"),
  ).toEqual([OK, DENIED, DENIED, DENIED, DENIED]);
  const acl = await (await send(keys.writer, "GET /acls/public?acl")).text();
  await Promise.all([
    send(keys.writer, "PUT /acls/copy?acl", acl),
    send(keys.writer, "PUT /acls/public?acl", "", { "x-amz-acl": "private" }),
    send(keys.writer, "PUT /acls?acl", "", open),
  ]);
  expect(await outcomes(NOBODY, "GET /acls/public", "GET /acls/copy", "GET /acls")).toEqual([DENIED, OK, OK]);
  const block = xml("PublicAccessBlockConfiguration", { BlockPublicAcls: true, IgnorePublicAcls: true, BlockPublicPolicy: true });
  expect([
    await outcome(keys.writer, "PUT /acls?publicAccessBlock", block),
    await outcome(keys.root, "PUT /acls?publicAccessBlock", block),
  ]).toEqual([DENIED, OK]);
  expect([
    ...(await outcomes(NOBODY, "GET /acls/copy", "GET /acls")),
    await outcome(keys.root, "PUT /acls/more", "x", open),
  ]).toEqual([DENIED, DENIED, DENIED]);
  expect(await outcome(keys.root, "PUT /acls?policy", policy(statement("Allow", "*", "s3:GetObject", "acls/*")))).toBe(DENIED);
});

test.concurrent("a bucket can restrict a public policy, and turn ACLs off", async () => {
  await bucket("restricted", ["a"], statement("Allow", "*", "s3:GetObject", "restricted/*"));
  await Promise.all([
    s3.send("PUT", "/restricted?publicAccessBlock", xml("PublicAccessBlockConfiguration", { RestrictPublicBuckets: true })),
    s3.send(
      "PUT",
      "/restricted?ownershipControls",
      xml("OwnershipControls", { Rule: { ObjectOwnership: "BucketOwnerEnforced" } }),
    ),
  ]);
  expect([await outcome(NOBODY, "GET /restricted/a"), await outcome(keys.guest, "GET /restricted/a")]).toEqual([DENIED, OK]);
  expect(await outcome(keys.root, "PUT /restricted/b", "x", { "x-amz-acl": "public-read" })).toBe(
    "AccessControlListNotSupported",
  );
});

test.concurrent("old settings that have `publicRead: false` beside public grants are private", async () => {
  const stored = async (name) => JSON.parse(Buffer.from((await s3.client.read(bucketName(`/${name}`))).bytes).toString());
  await bucket("granting", ["a"], statement("Allow", "*", "s3:GetObject", "granting/*"));
  const settings = await stored("granting");
  expect([settings.publicRead === true, await outcome(NOBODY, "GET /granting/a")]).toEqual([false, OK]);
  await s3.client.put(bucketName("/granting"), Buffer.from(JSON.stringify({ ...settings, publicRead: false })));
  await known();
  expect(await outcome(NOBODY, "GET /granting/a")).toBe(DENIED);
});

test.concurrent("a website has an index, an error page and redirects", async () => {
  await bucket("site", ["home.htm", "docs/home.htm", "404.htm"], statement("Allow", "*", "s3:GetObject", "site/*"));
  await s3.send("PUT", "/site/moved", "x", { "x-amz-website-redirect-location": "/docs/" });
  const RoutingRule = [
    { Condition: { KeyPrefixEquals: "old/" }, Redirect: { ReplaceKeyPrefixWith: "docs/" } },
    {
      Condition: { KeyPrefixEquals: "app/", HttpErrorCodeReturnedEquals: 404 },
      Redirect: { HostName: "app.test", Protocol: "https", HttpRedirectCode: 307 },
    },
  ];
  const website = xml("WebsiteConfiguration", {
    IndexDocument: { Suffix: "home.htm" },
    ErrorDocument: { Key: "404.htm" },
    RoutingRules: { RoutingRule },
  });
  await s3.send("PUT", "/site?website", website);
  expect((await s3.send("GET", "/site?website")).text).toBe(website);
  const visit = async (path) => {
    const answer = await send(NOBODY, `GET /site${path}`);
    return `${answer.status} ${answer.headers.get("location")?.replace(second.endpoint, "") ?? (await answer.text())}`;
  };
  expect(await Promise.all(["/", "", "/docs", "/none", "/moved", "/old/a%3Fb", "/app/x"].map(visit))).toEqual([
    "200 home.htm",
    "302 /site/",
    "302 /site/docs/",
    "404 404.htm",
    "301 /site/docs/",
    "301 /site/docs/a%3Fb",
    "307 https://app.test/app/x",
  ]);
  expect(await Promise.all(["/docs?page=2", "/old/a?q=x%26y"].map(visit))).toEqual([
    "302 /site/docs/?page=2",
    "301 /site/docs/a?q=x%26y",
  ]);
  expect(await outcome(keys.root, "GET /site/none")).toBe("NoSuchKey");
});

test.concurrent("AssumeRole works at any path, and a signature for STS is valid for nothing else", async () => {
  const form = { "content-type": "application/x-www-form-urlencoded" };
  const ask = async (key: typeof keys.root, line: string): Promise<string> =>
    (await send(key, line, "Action=AssumeRole", form, "sts")).text();
  expect(await ask(keys.root, "POST /minio/v1/assume-role")).toContain("<SessionToken>");
  expect(await ask({ ...keys.root, secretKey: "mistyped" }, "POST /minio/v1/assume-role")).toContain("SignatureDoesNotMatch");
  for (const line of ["PUT /lake/a", "POST /lake/a?uploads"]) expect(await ask(keys.root, line)).toContain("another service");
});

test.concurrent("a session may do what both its key and its policy allow, at any gateway, until its key ends", async () => {
  await bucket("lake", ["table/a", "other/a"]);
  await bucket("sea", ["a"]);
  const assume = (key, more) =>
    send(
      key,
      "POST /",
      String(new URLSearchParams({ Action: "AssumeRole", Version: "2011-06-15", ...more })),
      { "content-type": "application/x-www-form-urlencoded" },
      "sts",
    );
  const Policy = policy({
    Effect: "Allow",
    Action: ["s3:GetObject", "kms:Decrypt"],
    Resource: ["arn:aws:s3:::lake/table/*", "arn:aws:s3:::sea/*"],
  });
  const credentials = parseXml(await (await assume(keys.parent, { Policy })).text())
    .first("AssumeRoleResult")
    .first("Credentials");
  const [accessKey, secretKey, token] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map((name) =>
    credentials.textOf(name),
  );
  const session = { accessKey, secretKey, token };
  expect(await outcomes(session, "GET /lake/table/a", "GET /lake/other/a", "PUT /lake/table/b", "GET /sea/a", "GET /")).toEqual([
    OK,
    DENIED,
    DENIED,
    DENIED,
    DENIED,
  ]);
  const other = new Bun.S3Client({
    endpoint: s3.gateway.endpoint,
    bucket: "lake",
    accessKeyId: accessKey,
    secretAccessKey: secretKey,
    sessionToken: token,
  });
  expect(await (await fetch(other.presign("table/a"))).text()).toBe("table/a");

  const changed = (fields) => ({
    ...session,
    token: Buffer.from(JSON.stringify({ ...JSON.parse(Buffer.from(token, "base64url").toString()), ...fields })).toString(
      "base64url",
    ),
  });
  expect([
    await outcome(changed({ policy: undefined }), "GET /lake/other/a"),
    await outcome(changed({ untilMs: 1 }), "GET /lake/table/a"),
  ]).toEqual(["InvalidToken", "ExpiredToken"]);
  const refusals = [
    assume(session, {}),
    assume(keys.parent, { DurationSeconds: "10" }),
    assume(keys.parent, { "PolicyArns.member.1.arn": "any" }),
  ];
  expect((await Promise.all(refusals)).map(({ status }) => status)).toEqual([403, 400, 501]);
  await s3.client.removeAccount("parent");
  await known();
  expect(await outcome(session, "GET /lake/table/a")).toBe("InvalidToken");
});

test.concurrent("a put does not bring a removed bucket back", async () => {
  await bucket("gone", []);
  const { promise: removed, resolve } = Promise.withResolvers();
  const slow = async function* () {
    yield Buffer.from("begun ");
    await s3.send("DELETE", "/gone").then(({ status }) => resolve(status));
    yield Buffer.from("too late");
  };
  const url = new Bun.S3Client({
    endpoint: second.endpoint,
    bucket: "gone",
    accessKeyId: keys.root.accessKey,
    secretAccessKey: keys.root.secretKey,
  }).presign("late", { method: "PUT" });
  await outcome(keys.root, "HEAD /gone");
  expect([(await fetch(url, { method: "PUT", body: slow() })).status, await removed]).toEqual([404, 204]);
  expect((await s3.send("HEAD", "/gone")).status).toBe(404);
});

test.concurrent("a bucket that gets an object while it is removed stays, with its settings", async () => {
  await bucket("racing", []);
  await s3.send("PUT", "/racing?tagging", xml("Tagging", { TagSet: { Tag: { Key: "kept", Value: "" } } }));
  const removing = s3.send("DELETE", "/racing");
  while (!Buffer.from((await s3.client.read(bucketName("/racing"))).bytes).includes("deletingSinceMs"));
  await s3.client.put("/racing/a", Buffer.from("x"));
  expect([(await removing).status, (await s3.send("GET", "/racing?tagging")).status]).toEqual([409, 200]);
});

test("only a trusted proxy is believed about the client", () => {
  const request = parseRequest("GET", "/", [
    "x-forwarded-for",
    "192.0.2.1, 198.51.100.7:4711, 127.0.0.2",
    "x-forwarded-proto",
    "https",
  ]);
  const from = (address) => originOf(request, { address, isSecure: false }, (one) => one.startsWith("127."));
  expect([from("::ffff:127.0.0.1"), from("::ffff:203.0.113.9")]).toEqual([
    { address: "198.51.100.7", isSecure: true, tlsVersion: "1.0", claimedAddresses: ["192.0.2.1"] },
    {
      address: "203.0.113.9",
      isSecure: false,
      claimedAddresses: ["192.0.2.1", "198.51.100.7", "127.0.0.2"],
      claimsPlainHttp: false,
    },
  ]);
});
