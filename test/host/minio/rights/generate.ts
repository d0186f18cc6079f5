/** Creates random users, groups, service accounts and policies on MinIO. A policy that MinIO rejects is replaced by another. */
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { sealBody } from "../../../../src/frontends/s3/admin/sealed-body.ts";
import { S3Caller } from "../../../support/s3-caller.ts";
import { type Access, send } from "../requests.ts";
import { policyOf, statement } from "../writer.ts";

export interface Statement {
  readonly Effect: string;
  readonly Action?: string | string[];
  readonly NotAction?: string | string[];
  readonly Resource: string | string[];
  readonly Condition?: object;
}

export interface Caller {
  /** Undefined: the requests are not signed. */
  readonly accessKey?: string;
  readonly user?: string;
  /** Temporary credentials. With them, `accessKey` only names the caller. */
  readonly session?: Access;
  /** Limits the caller to these operations in the bucket `plain` and its folder `docs`. */
  readonly only?: RegExp;
  /** The statements of all policies that concern the caller, by where they are attached. */
  readonly policies: Readonly<Record<string, readonly Statement[]>>;
}

/** All callers share one secret key, because sealing a body with another one is expensive. */
export const SECRET = "shared-secret";
const [USERS, GROUPS, SERVICE_ACCOUNTS] = [16, 3, 5];
const ATTEMPTS_MAX = 40;
const USER_NAME = `\${aws:username}`;

const words = (text: string): string[] => text.trim().split(/\s+/);
const COMMON_ACTIONS = words("* GetObject PutObject DeleteObject ListBucket");
const OTHER_ACTIONS = words(`
  Get* Put* List* Delete* *Object GetObject* DeleteObject* *Tagging GetBucket* ?etObject getobject
  GetObjectVersion DeleteObjectVersion ListBucketVersions GetObjectAttributes GetObjectTagging PutObjectTagging
  DeleteObjectTagging GetObjectVersionTagging PutObjectVersionTagging AbortMultipartUpload ListMultipartUploadParts
  ListBucketMultipartUploads GetObjectRetention PutObjectRetention GetObjectLegalHold PutObjectLegalHold
  BypassGovernanceRetention ListAllMyBuckets CreateBucket DeleteBucket HeadBucket GetBucketLocation GetBucketPolicy
  PutBucketPolicy DeleteBucketPolicy PutBucketTagging PutBucketVersioning PutLifecycleConfiguration`);
const COMMON_RESOURCES = ["*", "@ @/*", "@ @/*", "@/*", "@ @/docs/*"];
const OTHER_RESOURCES = words(`@ @* @/ */* */docs/* @/d?cs/* @/*/object @/docs @/docs/ @//docs/* /@/* @/Docs/* @/${USER_NAME}/*`);

/** Each condition comes with an action for which MinIO accepts its key. */
const CONDITIONS: readonly (readonly [action: string, operators: string, key: string, values: readonly unknown[]])[] = [
  [
    "ListBucket",
    "StringLike StringNotLike StringEquals StringNotEquals",
    "s3:prefix",
    ["docs/*", ["", "docs/"], "*", `${USER_NAME}/*`],
  ],
  ["ListBucket", "StringEquals StringNotEquals", "s3:delimiter", ["/", ""]],
  ["ListBucket", "NumericLessThanEquals NumericGreaterThan", "s3:max-keys", ["10", 2]],
  ["ListBucket", "Null", "s3:prefix", [true, "false"]],
  ["*", "IpAddress NotIpAddress", "aws:SourceIp", ["127.0.0.0/8", "127.0.0.1", "192.0.2.0/24"]],
  ["*", "Bool", "aws:SecureTransport", ["true", "false", false]],
  ["*", "DateGreaterThan DateLessThan", "aws:CurrentTime", ["2020-01-01T00:00:00Z"]],
  ["*", "StringLike StringNotLike StringEqualsIgnoreCase", "aws:username", ["user-1*", "USER-10"]],
  ["*", "StringEquals StringNotEquals", "aws:principaltype", ["User", "Anonymous"]],
  ["*", "StringEquals StringNotEquals", "s3:authType", ["REST-HEADER"]],
  ["GetObject", "StringLike StringNotLike", "aws:Referer", ["https://example.com/*", "*"]],
  ["GetObject", "StringEquals StringNotEquals", "s3:ExistingObjectTag/team", ["red", "blue"]],
  ["GetObject", "StringEquals StringNotEquals StringLike", "s3:versionid", ["", "null", "*"]],
  ["DeleteObject", "StringEquals StringNotEquals", "s3:versionid", ["", "null"]],
  ["DeleteObject", "Null", "s3:versionid", ["true", "false"]],
  ["PutObject", "StringLike StringNotLike", "s3:x-amz-copy-source", ["plain/docs/*", "/plain/docs/*"]],
  ["PutObject", "StringEquals StringNotEquals", "s3:RequestObjectTag/team", ["red", "blue"]],
  ["PutObject", "ForAllValues:StringEquals ForAnyValue:StringEquals", "s3:RequestObjectTagKeys", [["team"], ["owner"]]],
  ["PutObject", "Null", "s3:x-amz-server-side-encryption", ["true", "false"]],
];

const OPERATIONS_BY_ACTION: Readonly<Record<string, RegExp>> = {
  "*": /^(GetObject|HeadBucket)$/,
  ListBucket: /^(ListObject|HeadBucket)/,
  GetObject: /^(GetObject( with .*| of .*)?|HeadObject|PutObject with tags|CopyObject.*)$/,
  DeleteObject: /^DeleteObjects?\b/,
  PutObject: /^(PutObject( with tags)?$|GetObject with tags|CopyObject|CreateMultipart|UploadPart)/,
};

const EVERYTHING = statement("Allow", "*", "*");
/** The first users have these policies under every seed. */
const FIXED: readonly (readonly Statement[])[] = [
  [EVERYTHING],
  [statement("Allow", "*", "plain/*")],
  words("ListBucket GetObject PutObject DeleteObject").map((action) => statement("Allow", action, "*")),
  [{ Effect: "Allow", NotAction: ["s3:DeleteObject", "s3:GetObject", "s3:PutBucketPolicy"], Resource: "arn:aws:s3:::*" }],
];

export class Generator {
  readonly #root: Access;
  readonly #seed: number;
  readonly #random: ReturnType<typeof seededRandom>;
  #newUser: Buffer | undefined;

  constructor(root: Access, seed: number) {
    this.#root = root;
    this.#seed = seed;
    this.#random = seededRandom(seed);
  }

  async addCallers(buckets: readonly string[]): Promise<Caller[]> {
    const users = [];
    for (let index = 0; index < USERS; index += 1) {
      const user = `user-${String(index).padStart(2, "0")}`;
      const status = index === USERS - 1 ? "disabled" : "enabled";
      await this.#addUser(user);
      const own = await this.#attach(user, false, () => FIXED[index] ?? this.statements(buckets));
      users.push({ accessKey: user, user, policies: { [`${status} user`]: own } });
    }
    for (let index = 0; index < GROUPS; index += 1) {
      const [group, status] = [`group-${index}`, index === 0 ? "disabled" : "enabled"];
      const members = this.#some(3, () => this.#oneOf(users.slice(FIXED.length)));
      await this.#require("update-group-members", JSON.stringify({ group, members: members.map(({ user }) => user) }));
      const statements = await this.#attach(group, true, () => this.statements(buckets));
      await this.#require(`set-group-status?group=${group}&status=${status}`);
      for (const { policies } of members) policies[`${status} ${group}`] = statements;
    }
    const keys: Caller[] = [];
    for (let index = 0; index < SERVICE_ACCOUNTS; index += 1) {
      const accessKey = `key-${index}`;
      const { user, policies } = index === 0 ? { user: this.#root.accessKey, policies: {} } : this.#oneOf(users);
      const account = (policy?: object) => this.#sealed({ accessKey, secretKey: SECRET, targetUser: user, policy });
      const add = async (text: string) => (await this.#admin("add-service-account", await account(JSON.parse(text)))).ok;
      const limit = index % 4 === 3 ? undefined : await this.#firstAccepted(() => this.statements(buckets), add);
      if (limit === undefined) await this.#require("add-service-account", await account());
      keys.push({ accessKey, user, policies: { ...policies, ...(limit && { key: limit }) } });
    }
    await this.#require(`set-user-status?accessKey=${users.at(-1).user}&status=disabled`);
    return [...users, ...keys];
  }

  /** Adds a user for each condition, which is in an Allow or in a Deny. Random policies would reach only a few of them. */
  async addUsersWithConditions(): Promise<Caller[]> {
    const callers: Caller[] = [];
    for (const [action, operators, key, values] of CONDITIONS)
      for (const Condition of words(operators).flatMap((operator) => values.map((value) => ({ [operator]: { [key]: value } })))) {
        const user = `conditional-${String(callers.length).padStart(3, "0")}`;
        const others = words("GetObject PutObject GetObjectTagging").filter((other) => action !== "*" && other !== action);
        const statements =
          (callers.length + this.#seed) % 2 === 0
            ? [...others.map((other) => statement("Allow", other, "*")), statement("Allow", action, "*", { Condition })]
            : [EVERYTHING, statement("Deny", action, "*", { Condition })];
        await this.#addUser(user);
        await this.#attach(user, false, () => statements);
        callers.push({ accessKey: user, user, only: OPERATIONS_BY_ACTION[action], policies: { user: statements } });
      }
    return callers;
  }

  addPolicy(name: string, make: () => readonly Statement[]): Promise<readonly Statement[]> {
    return this.#firstAccepted(make, async (body) => (await this.#admin(`add-canned-policy?name=${name}`, body)).ok);
  }

  addBucketPolicy(bucket: string): Promise<readonly Statement[]> {
    return this.#firstAccepted(
      () => this.statements([bucket]).map((one) => ({ ...one, Principal: this.#oneOf(["*", { AWS: ["*"] }]) })),
      async (body) => (await send(this.#root, "PUT", bucket, { query: "policy", body })).status < 300,
    );
  }

  /** A Deny shows its effect only beside a wide Allow. */
  statements(buckets: readonly string[]): Statement[] {
    const some = (effect: string) => this.#some(2, () => this.#statement(effect, this.#oneOf(buckets)));
    const wide = statement("Allow", "*", `${this.#oneOf(buckets)}*`);
    if (this.#chance(0.35)) return [wide, ...some("Deny")];
    return [...some("Allow"), ...(this.#chance(0.25) ? some("Deny") : [])];
  }

  #statement(Effect: string, bucket: string): Statement {
    const spelled = (list: string[]) => (list.length === 1 && this.#chance(0.5) ? list[0] : list);
    const resources = words(this.#oneOf(this.#chance(0.7) ? COMMON_RESOURCES : OTHER_RESOURCES));
    const Resource = spelled(
      resources.map((name) => (name === "*" && this.#chance(0.5) ? name : `arn:aws:s3:::${name.replace("@", bucket)}`)),
    );
    if (this.#chance(0.35)) {
      const [action, operators, key, values] = this.#oneOf(CONDITIONS);
      const Condition = { [this.#oneOf(words(operators))]: { [key]: this.#oneOf(values) } };
      return { Effect, Action: spelled([`s3:${action}`]), Resource, Condition };
    }
    const actions = this.#some(4, () => `s3:${this.#oneOf(this.#chance(0.45) ? COMMON_ACTIONS : OTHER_ACTIONS)}`);
    return { Effect, [this.#chance(0.2) ? "NotAction" : "Action"]: spelled(actions), Resource };
  }

  async #addUser(name: string): Promise<void> {
    this.#newUser ??= await this.#sealed({ secretKey: SECRET, status: "enabled" });
    await this.#require(`add-user?accessKey=${name}`, this.#newUser);
  }

  async #attach(name: string, isGroup: boolean, make: () => readonly Statement[]): Promise<readonly Statement[]> {
    const statements = await this.addPolicy(`of-${name}`, make);
    await this.#require(`set-user-or-group-policy?policyName=of-${name}&userOrGroup=${name}&isGroup=${isGroup}`);
    return statements;
  }

  async #firstAccepted(make: () => readonly Statement[], store: (text: string) => Promise<boolean>) {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const statements = make();
      if (await store(JSON.stringify(policyOf(...statements)))) return statements;
    }
    throw new Error(`MinIO rejects every policy, such as ${JSON.stringify(make())}`);
  }

  #admin(call: string, body: string | Buffer = ""): Promise<Response> {
    const headers = { "Content-Type": "application/octet-stream" };
    return new S3Caller(this.#root).send("PUT", `/minio/admin/v3/${call}`, { headers, body, signsBody: true });
  }

  async #require(call: string, body?: string | Buffer): Promise<void> {
    const answer = await this.#admin(call, body);
    if (!answer.ok) throw new Error(`${call}: ${await answer.text()}`);
  }

  #sealed(value: object): Promise<Buffer> {
    return sealBody(Buffer.from(JSON.stringify(value)), this.#root.secretKey, this.#random);
  }

  #chance(probability: number): boolean {
    return this.#random.unit() < probability;
  }

  #oneOf<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random.unit() * items.length)];
  }

  #some<Item>(countMax: number, make: () => Item): Item[] {
    return [...new Set(Array.from({ length: 1 + Math.floor(this.#random.unit() * countMax) }, make))];
  }
}
