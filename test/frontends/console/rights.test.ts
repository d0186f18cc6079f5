/** Every call of the web console refuses whoever lacks one of its rights, and accepts whoever has exactly those. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { SETTINGS_KNOWN_MS } from "../../../src/core/limits.ts";
import { CALLS } from "../../../src/frontends/console/calls.ts";
import { serveConsole } from "../../../src/frontends/console/serve.ts";
import { S3Keys } from "../../../src/frontends/iam/keys/s3-keys.ts";
import { addServiceAccount, addToGroup, attachPolicies } from "../../../src/frontends/iam/users/changes.ts";
import { storePerson } from "../iam/ldap/stored-person.ts";
import { TestProvider } from "../iam/oidc/test-provider.ts";
import { RIGHTS_CASES, type RightsCase } from "./rights-cases.ts";
import { allow, deny, ROOT_KEY, SharedConsole, secretOf, userWith, Visitor } from "./shared-console.ts";

const CASES = Object.entries(RIGHTS_CASES).flatMap(([name, cases]) => [cases].flat().map((one) => ({ name, ...one })));
const ACTION_LISTS = CASES.flatMap(({ needs }) => (typeof needs === "string" ? [] : [needs]));
const NO_SERVICE_ACCOUNTS = {
  Effect: "Deny",
  Action: ["Create", "Update", "Remove"].map((verb) => `admin:${verb}ServiceAccount`),
};

const without = (action: string) => `without-${action}`;
const only = (actions: readonly string[]) => `only-${Bun.hash(actions.join())}`;

function refusedCallers({ needs }: RightsCase): readonly string[] {
  if (needs === "session") return [];
  if (needs === "provider") return [ROOT_KEY.accessKey, "manager", "key-of-manager"];
  if (needs === "operator") return ["nobody", "all-of-s3", "manager", "key-of-manager"];
  if (needs === "own secret") return [ROOT_KEY.accessKey, "key-of-manager", "fixed-secret"];
  if (needs === "manager") return ["nobody", "all-of-s3", "key-of-manager"];
  if (needs === "service accounts") return ["no-service-accounts", "key-of-manager"];
  return ["nobody", "limited-key", ...needs.map(without)];
}

function acceptedCaller({ needs }: RightsCase): string {
  if (typeof needs !== "string") return only(needs);
  return {
    operator: ROOT_KEY.accessKey,
    manager: "manager",
    "service accounts": "manager",
    "own secret": "nobody",
    session: "nobody",
    provider: "sso",
  }[needs];
}

const provider = new TestProvider();
let served: SharedConsole;
const visitors = new Map<string, Promise<Visitor>>();

async function callAs(accessKey: string, { name, query, body }: (typeof CASES)[number]) {
  const visitor = visitors.get(accessKey) ?? (accessKey === "sso" ? served.signInWith("sso") : served.signIn(accessKey));
  visitors.set(accessKey, visitor);
  return await (await visitor).call(name, query, body);
}

beforeAll(async () => {
  served = await SharedConsole.start("secure", {}, [provider.config()]);
  const { client } = served.s3;
  for (const bucket of ["photos", "empty", "settings"]) await served.buckets.create(bucket, "test");
  for (const key of ["a.txt", "a.txt", "dir/b.txt", "c.png", "gone.txt", "spare-1", "spare-2", "spare-3"])
    await client.put(`/photos/${key}`, Buffer.from("content"));
  await client.remove("/photos/gone.txt");
  const keyOf = (user: string, accessKey: string, policy?: string) =>
    addServiceAccount(user, accessKey, { secretKey: secretOf(accessKey), policy });
  await served.changeUsers(
    userWith("anna", allow(["GetObject"])),
    addToGroup("staff", ["anna"]),
    keyOf("anna", "key-of-anna"),
    storePerson({ loginName: "carl", dn: "uid=carl,dc=org", groups: [] }),
    userWith("nobody"),
    userWith("fixed-secret", { Effect: "Deny", Action: "admin:CreateUser" }),
    userWith("all-of-s3", allow(["*"])),
    keyOf("all-of-s3", "limited-key", JSON.stringify({ Statement: allow(["GetObjectAcl"], ["elsewhere/*"]) })),
    userWith("no-service-accounts", allow(["*"]), NO_SERVICE_ACCOUNTS),
    userWith("manager"),
    attachPolicies({ user: "manager" }, ["consoleAdmin"]),
    keyOf("manager", "key-of-manager"),
    ...[...new Set(ACTION_LISTS.flat())].map((action) => userWith(without(action), allow(["*"]), deny([action]))),
    ...new Map(ACTION_LISTS.map((actions) => [only(actions), userWith(only(actions), allow(actions))])).values(),
  );
});

afterAll(() => provider[Symbol.dispose]());
afterAll(() => served?.[Symbol.asyncDispose]());

test("every call has a case", () => {
  expect([...new Set(CASES.map(({ name }) => name))].sort()).toEqual(["GET status", ...CALLS.keys()].sort());
});

/** The current version of every file and bucket setting, the users and the S3 keys. */
async function storedState() {
  const { client, gateway } = served.s3;
  const files = await Array.fromAsync(client.list("/", { recursive: true }));
  const trash = await Array.fromAsync(client.trash("/"));
  return {
    files: [...files, ...trash].map(({ path, version }) => `${path}@${version}`),
    buckets: await served.buckets.list(),
    users: (await gateway.authority().callers.users(0)).users.serial,
    keys: (await client.accounts()).map(({ name }) => name),
  };
}

test("a caller without a session, or without one of the rights, is refused and changes nothing", async () => {
  const before = await storedState();
  const wrong: string[] = [];
  for (const one of CASES) {
    const stranger = await new Visitor(served.link).call(one.name, one.query, one.body);
    if (stranger.json?.details?.needsKey !== true) wrong.push(`${one.name} without a session: ${stranger.text}`);
    for (const caller of refusedCallers(one)) {
      const { code, json, text } = await callAs(caller, one);
      if (code !== "ACCESS_DENIED" || json.details.needsKey) wrong.push(`${one.name} as ${caller}: ${text}`);
    }
  }
  expect(wrong).toEqual([]);
  expect(await storedState()).toEqual(before);
});

test("a caller with exactly the rights is not refused, and a user learns nothing about DataNodes", async () => {
  const wrong: string[] = [];
  const [node] = served.s3.client.map.nodes;
  const ofCluster = [`"${node?.id}"`, `${node?.http}`, '"partition"'];
  const check = async (one: (typeof CASES)[number]) => {
    const { code, text } = await callAs(acceptedCaller(one), one);
    // Changes run at the same time, so one may fail because of another. Reads come first, and must succeed.
    const isAccepted = one.name.startsWith("GET") ? code === "OK" : !["ACCESS_DENIED", "BUG", undefined].includes(code);
    const leaks = one.needs !== "operator" && ofCluster.some((word) => text.includes(word));
    if (!isAccepted || leaks) wrong.push(`${one.name}: ${text}`);
  };
  for (const one of CASES.filter(({ name }) => name.startsWith("GET"))) await check(one);
  await Promise.all(CASES.filter(({ name }) => !name.startsWith("GET")).map(check));
  expect(wrong).toEqual([]);
});

test("a token for a part of a bucket, which cannot read its settings, can open, replace and delete files", async () => {
  const account = { name: "partial", role: "writer", prefixes: ["/photos/part"], untilMs: 0 } as const;
  const { token } = await newToken(served.s3.client, [served.address], account);
  const { link, drain } = await serveConsole({ runtime: served.runtime, addresses: [token], port: 0 });
  try {
    const cookie = (await fetch(link, { redirect: "manual" })).headers.get("set-cookie")?.split(";")[0];
    const [visitor, file] = [new Visitor(new URL(link).origin, cookie), { path: "/photos/part/a" }];
    expect((await visitor.call("PUT content", file, "a")).code).toBe("OK");
    expect((await visitor.call("GET file", file)).json).toMatchObject({ sizeBytes: 1 });
    await visitor.call("PUT content", file, "a".repeat(2 ** 20));
    expect((await visitor.call("GET content", file)).headers.get("content-length")).toBe(`${2 ** 20}`);
    for (const route of ["/healthz", "/readyz", "/metrics"]) expect((await fetch(visitor.link + route)).status).toBe(200);
    expect((await visitor.call("GET at-stake", file)).json).toEqual({ version: 2, isLostForGood: true });
    expect((await visitor.call("GET keeping", { path: "/photos/part" })).json).toMatchObject({ keeps: "unknown" });
    expect((await visitor.call("POST remove", file)).json).toMatchObject({ isInTrash: true });

    await served.buckets.changeEverywhere("photos", () => ({ keep: { forMs: 3_600_000, sinceMs: 1, isOwn: true } }), "");
    const purged = await visitor.call("POST purge-files", {}, [{ ...file, version: 2 }]);
    await served.buckets.change("photos", () => ({ keep: undefined }), "");
    expect(JSON.stringify(purged.json)).toContain("cannot move its window");
  } finally {
    await drain();
  }
});

test("making a folder public does not extend what an expiring key has allowed", async () => {
  await served.buckets.create("lent", "test");
  const wanted = { name: "brief", role: "writer", prefixes: ["/lent"], untilMs: Date.now() + 3_600_000, policies: true } as const;
  const key = await new S3Keys(served.s3.client, served.runtime).create(wanted);
  await Bun.sleep(SETTINGS_KNOWN_MS);
  const body = JSON.stringify({ Statement: { ...allow(["PutObject"], ["lent/*"]), Principal: "*" } });
  const stored = await served.s3.as(key).send("PUT", "/lent?policy", { body, signsBody: true });
  expect(stored.status).toBe(204);
  const root = await served.signIn(ROOT_KEY.accessKey);
  expect((await root.call("POST public", { path: "/lent/a/", public: "on" })).text).toContain("Review and save");
});
