/** Work must grow no faster than the number of users and buckets. These tests count operations, and measure no time. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { examineSettings } from "../../../src/frontends/doctor/examine-settings.ts";
import { storedPolicyWarnings } from "../../../src/frontends/doctor/stored-policy-warnings.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { mergeUsers } from "../../../src/frontends/iam/users/merge.ts";
import { NO_USERS, type Users } from "../../../src/frontends/iam/users/model.ts";
import { usersPolicyWarnings } from "../../../src/frontends/iam/users/policy-warnings.ts";
import { applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { Place } from "../../../src/host/provisioning/parsed-file.ts";
import { changeOfUsers } from "../../../src/host/provisioning/user-changes.ts";
import { runtime } from "../../host/backup/restore/store.ts";
import { declare, SECRETS, startProvisioned } from "./store.ts";

const CONTEXT = { nowMs: 1, random: runtime.random, isS3Key: () => false };
const SECRET = 'secret-key-env = "ANNA_SECRET"';

const tables = (count: number, table: (n: number) => string) => Array.from({ length: count }, (_, n) => table(n)).join("\n");
const person = (n: number) => `
  [users.user${n}]\n${SECRET}\nread = ["home/shared"]\nwrite = ["home/${String.fromCodePoint(0x4e00 + n)}"]
  [groups.group${n}]\nmembers = ["user${n}"]
  [service-accounts.key${n}]\nuser = "user${n}"\n${SECRET}\nenabled = false`;

function provisioned(before: Users, text: string): Users {
  const { entries, source } = declare(text);
  return changeOfUsers(entries, new Place(source), () => true)(before, CONTEXT);
}

/** How many entries of maps `work` looks up, copies or searches. */
function mapSteps(work: () => unknown): number {
  const { get, has, values, [Symbol.iterator]: entries } = Map.prototype;
  let steps = 0;
  const counted = (method) =>
    function (key) {
      steps += method === get || method === has ? 1 : this.size;
      return method.call(this, key);
    };
  Object.assign(Map.prototype, {
    get: counted(get),
    has: counted(has),
    values: counted(values),
    [Symbol.iterator]: counted(entries),
  });
  try {
    work();
  } finally {
    Object.assign(Map.prototype, { get, has, values, [Symbol.iterator]: entries });
  }
  return steps;
}

test("adding, checking and removing ten times the users takes at most fifteen times the steps", () => {
  const [few, many] = [20, 200].map((count) => {
    let all = NO_USERS;
    const adding = mapSteps(() => (all = provisioned(all, tables(count, person))));
    expect([all.users.size, all.policies.size, all.keyLocks.length]).toEqual([count, count + 1, count]);
    const checking = mapSteps(() => usersPolicyWarnings(all));
    const absent = tables(count - 1, (n) => `[users.user${n + 1}]\nabsent = true`);
    const removing = mapSteps(() => (all = provisioned(all, absent)));
    expect([...all.policies.keys(), ...all.serviceAccounts.keys()]).toEqual(["read-home-shared", "write-home", "key0"]);
    expect([...all.groups.values()].flatMap(({ members }) => members)).toEqual(["user0"]);
    return { adding, checking, removing };
  });
  for (const step of Object.keys(few)) expect(many[step] / few[step], step).toBeLessThan(15);
});

test("storing and importing ten times the policies with claims takes at most fifteen times the steps", () => {
  const Statement = [{ Effect: "Allow", Action: "s3:GetObject", Resource: `arn:aws:s3:::home/\${jwt:sub}/*` }];
  const text = JSON.stringify({ Version: "2012-10-17", Statement });
  const [few, many] = [20, 200].map((length) =>
    mapSteps(() => {
      const stored = changes.inBatch(Array.from({ length }, (_, n) => changes.putPolicy(`p${n}`, text)))(NO_USERS, CONTEXT);
      expect(mergeUsers(NO_USERS, stored, CONTEXT).users.policies.size).toBe(length);
    }),
  );
  expect(many / few).toBeLessThan(15);
});

test("a batch has the result of its single changes, and never alters its input", () => {
  const before = provisioned(NO_USERS, tables(3, person));
  const copy = structuredClone(before);
  const steps = [
    changes.setPolicies({ user: "user0" }, []),
    changes.removePolicy("write-home"),
    changes.updateServiceAccount("key0", { expiresAtMs: 9 }),
    changes.removeServiceAccount("key1"),
  ];
  expect(changes.inBatch(steps)(before, CONTEXT)).toEqual(changes.inOrder(...steps)(before, CONTEXT));
  expect(() => changes.inBatch([...steps, changes.removePolicy("read-home-shared")])(before, CONTEXT)).toThrow("user1, user2");
  expect(changes.inBatch([changes.setUserEnabled("user0", true)])(before, CONTEXT)).toBe(before);
  expect(
    changes
      .inBatch([changes.setUserEnabled("user0", false)])(before, CONTEXT)
      .users.get("user0").isEnabled,
  ).toBe(false);
  expect(before).toEqual(copy);
});

describe("in a store with many buckets and users", () => {
  let store: Awaited<ReturnType<typeof startProvisioned>>;
  beforeAll(async () => {
    store = await startProvisioned();
    const users = tables(70, (n) => `[users.user${n}]\n${SECRET}\nread = ["app9/${n}"]`);
    await store.apply(`[buckets.app1-b]\n${tables(12, (n) => `[buckets.app${n}]`)}\n${users}`);
  });
  afterAll(() => store[Symbol.asyncDispose]());

  test("a page of buckets reads only its own settings", async () => {
    using reads = spyOn(Buckets.prototype, "readSettings");
    const names: string[] = [];
    for (let token = ""; token !== undefined;) {
      reads.mockClear();
      const { xml } = await store.ok("GET", `/?max-buckets=2&continuation-token=${token}`);
      expect(reads.mock.calls.length).toBeLessThanOrEqual(3);
      names.push(...xml.first("Buckets").children.map((bucket) => bucket.textOf("Name")));
      token = xml.textOf("ContinuationToken");
    }
    expect(names).toEqual((await store.buckets.list()).map(({ name }) => name).sort());
  });

  test("a user finds its bucket behind those of others, and an empty page is no refusal", async () => {
    const key = { accessKey: "user0", secretKey: SECRETS.ANNA_SECRET };
    const page = await store.s3.as(key).send("GET", "/?max-buckets=1");
    expect((await page.text()).match(/<Name>\w+|<ContinuationToken/g)).toEqual(["<Name>app9"]);
    expect(await store.status(key, "GET", "/?prefix=app1")).toBe(200);
  });

  test("the checks of the doctor share one listing", async () => {
    const examined = await store.client.examine(0);
    using listings = spyOn(store.target.client, "list");
    await examineSettings(store.target.client, runtime, examined);
    expect(listings).toHaveBeenCalledTimes(1);
  });

  test("the check of policies lets other requests run", async () => {
    const timers = { ...runtime.timers };
    using pauses = spyOn(timers, "soon");
    await storedPolicyWarnings(store.client, { ...runtime, timers });
    expect(pauses.mock.calls.length).toBeGreaterThanOrEqual(2);
  });

  test("all losses are reported, but only the first ones search the file for their lines", async () => {
    await Promise.all(Array.from({ length: 12 }, (_, n) => store.client.put(`/app${n}/file`, Buffer.from("content"))));
    await Promise.all(Array.from({ length: 12 }, (_, n) => store.client.remove(`/app${n}/file`)));
    const declaration = declare(tables(12, (n) => `[buckets.app${n}]\ntrash = false`));
    using searches = spyOn(declaration.source, "locationOf");
    const { losses } = await applyDeclaration(store.target, declaration, { dryRun: true });
    expect([losses.length, searches.mock.calls.length]).toEqual([12, 10]);
    expect(losses[11].message).toMatch(/^store.toml: buckets.app\d+.trash: this deletes/);
  });
});
