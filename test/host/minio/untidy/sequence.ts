/** A seeded sequence of actions on one bucket. Its steps do not depend on any reply, so a seed can be replayed alone. */
import { expect } from "bun:test";
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import type { Random } from "../../../../src/core/ports.ts";
import { parseXml } from "../../../../src/frontends/s3-protocol/parse-xml.ts";
import type { Facts } from "../../../frontends/s3/minio/peer.ts";
import { ROOT_KEY } from "../../../support/qdfs-server.ts";
import { ok } from "../answers.ts";
import type { Access } from "../requests.ts";
import { policyOf, statement } from "../writer.ts";
import { ACTIONS, factsOf, type Subject } from "./actions.ts";
import { HABITS, type Habit, TIDY } from "./habits.ts";
import { exchange, type Message, type Pair } from "./wire.ts";

export const USER = { accessKey: "application", secretKey: "application-secret" };
export const USER_POLICY = policyOf(statement("Allow", "*", "*"), statement("Deny", "*", "*/private/*"));
const CALLERS = { root: ROOT_KEY, user: USER, presigned: { ...USER, presigns: true }, anonymous: {} };
const PRIVATE = "private/a.txt";
const KEYS = ["public/a.txt", "public/é (1)~.txt", "public/sub/a+b=c&d@[e]", "public/100%", "app/a b", PRIVATE];
const TEXT = { "content-type": "text/plain" };

export interface Step {
  readonly caller: string;
  readonly action: string;
  readonly habit: Habit;
  readonly subject: Subject;
}

export class Sequence {
  readonly bucket: string;
  readonly #seed: number;
  readonly #random: Random;

  constructor(seed: number) {
    this.bucket = `seed-${seed}`;
    this.#seed = seed;
    this.#random = seededRandom(seed);
  }

  /** Anybody may read below `public/`. Depending on the seed, anybody may also write there and list, and versioning is on. */
  async createBucket(root: Access): Promise<void> {
    const { bucket } = this;
    const allow = (action: string, resource = `${bucket}/public/*`) => statement("Allow", action, resource, { Principal: "*" });
    const more = this.#seed % 2 === 1 ? [allow("PutObject"), allow("DeleteObject"), allow("ListBucket", bucket)] : [];
    await ok(root, "PUT", bucket);
    await ok(root, "PUT", bucket, { query: "policy", body: JSON.stringify(policyOf(allow("GetObject"), ...more)) });
    const body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
    if (this.#seed % 3 === 0) await ok(root, "PUT", bucket, { query: "versioning", body });
    // With versioning, MinIO goes on listing a folder whose objects have all been deleted. So this one never becomes empty.
    for (const key of [...KEYS, "public/sub/kept"]) await ok(root, "PUT", `${bucket}/${key}`, { body: key, headers: TEXT });
  }

  /** Every habit in every action in which it occurs, in a random order, by random callers and on random keys. */
  steps(): Step[] {
    const all = HABITS.flatMap((habit) =>
      Object.keys(ACTIONS)
        .filter((action) => habit.actions.test(action))
        .flatMap((action) => this.#stepsOf(habit, action)),
    );
    return all
      .map((step) => ({ step, rank: this.#random.unit() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ step }) => step);
  }

  #stepsOf(habit: Habit, action: string): Step[] {
    const key = this.#pick(KEYS);
    const source = this.#pick(KEYS.filter((other) => other !== key));
    const content = this.#random.hex(8 + Math.floor(this.#random.unit() * 100));
    // A client that signs in the Authorization header cannot send another one.
    const signers = habit.name.includes("authorization") ? ["presigned"] : ["root", "user", "presigned"];
    const caller = this.#pick([...signers, "anonymous"]);
    const step = { caller, action, habit, subject: { bucket: this.bucket, key, source, content } };
    if (habit.rename === undefined || caller === "root") return [step];
    // Another spelling of a name must not get past a policy.
    const guarded =
      "source" in habit.rename(step.subject) ? { key: KEYS[0], source: PRIVATE } : { key: PRIVATE, source: KEYS[0] };
    return [step, { ...step, subject: { ...step.subject, ...guarded } }];
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[Math.floor(this.#random.unit() * choices.length)];
  }
}

export async function perform({ endpoint }: Access, { caller, action, habit, subject }: Step): Promise<Facts> {
  const send = (tidy: Message) => {
    const message = { ...tidy, ...habit.change?.(tidy) };
    const { headers = [], body } = message;
    const needsMd5 = action === "deleteMany" && !headers.some(([name]) => name === "content-md5");
    const md5: Pair[] = needsMd5 ? [["content-md5", Bun.MD5.hash(body, "base64")]] : [];
    return exchange({ endpoint, ...CALLERS[caller] }, { ...message, headers: [...headers, ...md5] });
  };
  return factsOf(await ACTIONS[action](send, { ...subject, ...habit.rename?.(subject) }), action === "get" || action === "head");
}

function tidily(server: Access, action: string, bucket: string, key: string, caller = "root"): Promise<Facts> {
  return perform(server, { caller, action, habit: TIDY, subject: { bucket, key, source: "", content: "restored" } });
}

export async function sizesIn(root: Access, bucket: string): Promise<Map<string, string>> {
  const objects = parseXml((await ok(root, "GET", bucket)).text()).all("Contents");
  return new Map(objects.map((node) => [node.textOf("Key"), node.textOf("Size")]));
}

/** The content, metadata and tags of an object, and whether it is public. */
export async function stateOf(root: Access, bucket: string, key: string): Promise<Facts> {
  const [object, tags, open] = await Promise.all([
    tidily(root, "get", bucket, key),
    tidily(root, "getTags", bucket, key),
    tidily(root, "head", bucket, key, "anonymous"),
  ]);
  return object.set("tags", tags.get("entries") ?? "").set("public", String(open.get("outcome") === "200"));
}

/** Makes an object the same on both servers again, so that the sequence can go on after a difference. */
export async function reset(root: Access, bucket: string, key: string): Promise<void> {
  const action = KEYS.includes(key) ? "put" : "delete";
  if (action === "delete" && !(await sizesIn(root, bucket)).has(key)) return;
  expect((await tidily(root, action, bucket, key)).get("outcome"), `${action} ${key}`).toStartWith("20");
}
