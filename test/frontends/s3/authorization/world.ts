/** A cluster with a gateway that is called directly, and whose one-second waits for other gateways take no time. */
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { newToken } from "../../../../src/cli/locations/new-token.ts";
import { serveUpS3 } from "../../../../src/cli/serve/up-s3.ts";
import { bucketName } from "../../../../src/core/base/register-name.ts";
import { SETTINGS_KNOWN_MS } from "../../../../src/core/limits.ts";
import { keysOfAccounts } from "../../../../src/frontends/iam/access-keys.ts";
import { S3Keys } from "../../../../src/frontends/iam/keys/s3-keys.ts";
import * as changes from "../../../../src/frontends/iam/users/changes.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";
import { Gateway } from "../../../../src/frontends/s3/gateway/gateway.ts";
import { openKeys } from "../../../../src/frontends/s3/gateway/open-keys.ts";
import { parseXml } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import { xml } from "../../../../src/frontends/s3-protocol/xml.ts";
import { patientClient } from "../../../support/patient-client.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { ServedS3 } from "../served.ts";
import { ETAG, FAR, STORED_TEAM } from "./aws-rules.ts";

/** Nothing connects to it. It only gives the requests their host. */
const ENDPOINT = "http://s3.test";
const TAGGING = xml("Tagging", { TagSet: { Tag: { Key: "team", Value: "new" } } });
const PRIVATE = { headers: { "x-amz-acl": "private" } };

/** What an operation needs besides its route to be a valid request. */
export const SAMPLES = {
  CompleteMultipartUpload: { body: xml("CompleteMultipartUpload", { Part: { PartNumber: 1, ETag: ETAG } }) },
  DeleteObjects: { body: xml("Delete", { Object: { Key: "KEY" } }) },
  GetObjectAttributes: { headers: { "x-amz-object-attributes": "ETag" } },
  ListenBucketNotification: { query: { events: "s3:ObjectCreated:*" } },
  ListObjectsV2: { query: { "list-type": "2" } },
  PutBucketAcl: PRIVATE,
  PutBucketCors: { body: xml("CORSConfiguration", { CORSRule: { AllowedOrigin: "*", AllowedMethod: "GET" } }) },
  PutBucketEncryption: {
    body: xml("ServerSideEncryptionConfiguration", { Rule: { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256" } } }),
  },
  PutBucketLifecycleConfiguration: {
    body: xml("LifecycleConfiguration", { Rule: { Status: "Enabled", Filter: { Prefix: "none/" }, Expiration: { Days: 9 } } }),
  },
  PutBucketNotificationConfiguration: { body: xml("NotificationConfiguration", {}) },
  PutBucketOwnershipControls: { body: xml("OwnershipControls", { Rule: { ObjectOwnership: "ObjectWriter" } }) },
  PutBucketTagging: { body: TAGGING },
  PutBucketVersioning: { body: xml("VersioningConfiguration", { Status: "Enabled" }) },
  PutBucketWebsite: { body: xml("WebsiteConfiguration", { IndexDocument: { Suffix: "index.html" } }) },
  PutObjectAcl: PRIVATE,
  PutObjectLegalHold: { body: xml("LegalHold", { Status: "OFF" }) },
  PutObjectLockConfiguration: { body: xml("ObjectLockConfiguration", { ObjectLockEnabled: "Enabled" }) },
  PutObjectRetention: { body: xml("Retention", { Mode: "GOVERNANCE", RetainUntilDate: FAR }) },
  PutObjectTagging: { body: TAGGING },
  UploadPart: { query: { partNumber: "1" } },
  UploadPartCopy: { query: { partNumber: "1" } },
};

export class World {
  /** `root` may change policies, `writer` may write all buckets, and `guest` has no rights in the buckets of the tests. */
  keys = {};
  served;
  #gateway;
  #client;
  #skippedMs = 0;
  #objects = 0;
  #users = 0;
  #removedUsers = 0;

  /** An open cluster has only the key `root`. */
  static async start({ isSecure = true, providers = [], ...ofGateway } = {}) {
    const [world, real] = [new World(), realRuntime("quiet")];
    let admin = "";
    const serve = (token) => {
      admin = token;
      return serveUpS3(real, token, 0);
    };
    world.served = await ServedS3.start({}, isSecure ? serve : undefined, { isEncrypted: true });
    const { client, gateway } = world.served;
    world.keys.root = gateway;
    for (const [name, prefixes] of Object.entries(isSecure ? { writer: ["/"], guest: ["/elsewhere"] } : {}))
      world.keys[name] = await new S3Keys(client, real).create({ name, role: "writer", prefixes, untilMs: 0 });
    const account = { name: "direct", role: "gateway", prefixes: ["/"], untilMs: 0 };
    const token = isSecure ? (await newToken(client, [admin], account)).token : undefined;
    world.#client = isSecure ? await patientClient({ addresses: [token] }) : client;
    const clock = { wallMs: () => real.clock.wallMs(), monotonicMs: () => real.clock.monotonicMs() + world.#skippedMs };
    const after = (ms, work) => {
      if (ms === SETTINGS_KNOWN_MS) world.#expireCaches();
      return real.timers.after(ms === SETTINGS_KNOWN_MS ? 0 : ms, work);
    };
    const runtime = { ...real, clock, timers: Object.assign(Object.create(real.timers), { after }) };
    const keys = isSecure ? await keysOfAccounts(world.#client, real) : (await openKeys(client, real, undefined)).keys;
    world.#gateway = new Gateway({
      client: world.#client,
      runtime,
      keys,
      region: "us-east-1",
      targets: new Set(),
      providers,
      ...ofGateway,
    });
    return world;
  }

  #expireCaches() {
    this.#skippedMs += SETTINGS_KNOWN_MS + 1;
  }

  /** `key`: undefined sends the request without a signature. `peer`: further fields of the connection. */
  async answer(key, { method, path, query = {}, headers = {}, body = "", service = "s3", presignedAt, peer }) {
    const signing = presignedAt && { "X-Amz-Date": presignedAt.toISOString().replace(/[-:]|\.\d+/g, "") };
    const search = String(new URLSearchParams({ ...query, ...signing }));
    const target = search === "" ? path : `${path}?${search}`;
    const caller = new S3Caller({ endpoint: ENDPOINT }).as(key);
    const options = { service, headers: { Host: new URL(ENDPOINT).host, ...headers }, body, signsBody: true };
    const sent =
      key === undefined || presignedAt === undefined
        ? { path: target, headers: caller.sign(method, target, options) }
        : { path: caller.presign(method, target, options).slice(ENDPOINT.length), headers: options.headers };
    return await this.#gateway.answer({
      method,
      target: sent.path,
      address: "127.0.0.1",
      rawHeaders: Object.entries(sent.headers).flat().map(String),
      body: (async function* () {
        yield Buffer.from(body);
      })(),
      ...peer,
    });
  }

  async send(key, request) {
    const answer = await this.answer(key, request);
    const text = await textOf(answer);
    return { status: answer.status, headers: answer.headers, text, code: /<Code>(\w+)/.exec(text)?.[1] };
  }

  async must(key, request) {
    const answer = await this.send(key, request);
    if (answer.status >= 300) throw new Error(`${request.method} ${request.path} failed: ${answer.text}`);
    return answer;
  }

  async makeBucket(bucket) {
    await this.must(this.keys.root, {
      method: "PUT",
      path: `/${bucket}`,
      headers: { "x-amz-bucket-object-lock-enabled": "true" },
    });
  }

  async putPolicy(bucket, statements) {
    const body = JSON.stringify({ Version: "2012-10-17", Statement: statements.map((one) => ({ ...one, Principal: "*" })) });
    await this.must(this.keys.root, { method: "PUT", path: `/${bucket}`, query: { policy: "" }, body });
  }

  /** Returns a function that undoes all later changes of the bucket's settings. */
  async saveSettings(bucket) {
    const { client } = this.served;
    const { bytes } = await client.read(bucketName(`/${bucket}`));
    return async () => {
      await client.put(bucketName(`/${bucket}`), bytes);
      this.#expireCaches();
    };
  }

  /** A new object, stored past the gateway. Its bytes, metadata and tags contain its `marker`. Its retention has ended. */
  async putObject(bucket, folder) {
    this.#objects += 1;
    const [key, marker] = [`${folder}/${this.#objects}`, `no${this.#objects}x`];
    const headers = {
      etag: ETAG,
      "x-amz-tagging": `team=${STORED_TEAM}&note=tag-${marker}`,
      "x-amz-object-lock-mode": "GOVERNANCE",
      "x-amz-object-lock-retain-until-date": "2001-01-01T00:00:00.000Z",
      "x-amz-object-lock-legal-hold": "OFF",
    };
    const [{ client }, path] = [this.served, `/${bucket}/${key}`];
    await client.put(path, Buffer.from(`bytes-${marker}`), { headers: () => headers, metadata: { note: `metadata-${marker}` } });
    const [{ version, operation }] = await client.versions(path);
    return { key, marker, versionId: `${version}-${operation.random}` };
  }

  async removeLatestVersion(bucket, key) {
    const [{ client }, path] = [this.served, `/${bucket}/${key}`];
    const [{ version, operation }] = await client.versions(path);
    await client.removeVersion(path, { version, random: operation.random }, { bypass: true });
  }

  async beginUpload(bucket, key) {
    return (await this.served.client.uploads.begin(`/${bucket}/${key}`, { contentType: "", metadata: {}, headers: {} }, "")).id;
  }

  get callers() {
    return this.#gateway.callers;
  }

  changeUsers(...steps) {
    return this.callers.register.change(changes.inOrder(...steps), { isS3Key: () => false });
  }

  /** A new user. `own` and `ofGroup` are the statements of its policy and of the policy of its group. */
  async user(own = undefined, ofGroup = undefined) {
    const key = this.#newKey();
    const [user, group] = [key.accessKey, `group-of-${key.accessKey}`];
    const attach = (holder, name, statements) =>
      statements ? [changes.putPolicy(name, documentOf(statements)), changes.attachPolicies(holder, [name])] : [];
    await this.changeUsers(
      changes.addUser(user, key.secretKey),
      changes.addToGroup(group, [user]),
      ...attach({ user }, `of-${user}`, own),
      ...attach({ group }, `of-${group}`, ofGroup),
    );
    return key;
  }

  /** Each change rewrites all users, so a long test stays fast only if it removes those that it no longer needs. */
  async removeUsers() {
    if (this.#users === this.#removedUsers) return;
    this.#removedUsers = this.#users;
    await this.changeUsers(({ serial }) => ({ ...NO_USERS, serial }));
  }

  async serviceAccount(user, statements = undefined) {
    const key = this.#newKey();
    const settings = { secretKey: key.secretKey, policy: statements && documentOf(statements) };
    await this.changeUsers(changes.addServiceAccount(user.accessKey, key.accessKey, settings));
    return key;
  }

  #newKey() {
    this.#users += 1;
    return { accessKey: `user-${this.#users}`, secretKey: `secret-of-${this.#users}` };
  }

  sts(key, parameters) {
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    return this.must(key, { method: "POST", path: "/", service: "sts", headers, body: String(new URLSearchParams(parameters)) });
  }

  async session(key, Statement, RoleSessionName = "test") {
    const Policy = JSON.stringify({ Version: "2012-10-17", Statement });
    const { text } = await this.sts(key, { Action: "AssumeRole", RoleSessionName, Policy });
    const made = parseXml(text).first("AssumeRoleResult").first("Credentials");
    return {
      accessKey: made.textOf("AccessKeyId"),
      secretKey: made.textOf("SecretAccessKey"),
      token: made.textOf("SessionToken"),
    };
  }

  async close() {
    if (this.#client !== this.served.client) await this.#client.close();
    await this.served[Symbol.asyncDispose]();
  }
}

function documentOf(Statement) {
  return JSON.stringify({ Version: "2012-10-17", Statement });
}

/** A stream without a length, such as one of events, may never end. It is closed unread. */
async function textOf({ body = "", headers }) {
  if (typeof body === "string") return body;
  let text = "";
  if (headers["content-length"] === undefined) await body[Symbol.asyncIterator]().return?.();
  else for await (const piece of body) text += Buffer.from(piece).toString();
  return text;
}
