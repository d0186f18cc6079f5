/** What the console says about access after random policies and actions, compared with the answers to real S3 requests. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import * as fc from "fast-check";
import { ABILITIES, type Ability, exceedsReading, NO_REACH, type Reach, reachIn } from "../../../src/core/views/reach.ts";
import type { GranteeAccess, ReachRow } from "../../../src/frontends/console/models/grant-model.ts";
import { audienceOf, bucketAccess } from "../../../src/frontends/iam/bucket-access.ts";
import { ALL_TOKENS } from "../../../src/frontends/iam/provider-roles.ts";
import { accessChanges } from "../../../src/frontends/iam/reach/audience.ts";
import { publicWrites } from "../../../src/frontends/iam/reach/public.ts";
import { LONG } from "../../support/long.ts";
import type { S3Key } from "../../support/s3-caller.ts";
import { has, lacks, OVERAGE, stored, storedEarlier } from "../iam/oidc/policies.ts";
import { TestProvider } from "../iam/oidc/test-provider.ts";
import { assume } from "../iam/oidc/web-identity.ts";
import { allow, ROOT_KEY, SharedConsole, secretOf, userWith, type Visitor } from "./shared-console.ts";

/** Each combination of the patterns below has a file, so that "some" can be checked as strictly as "all" and "none". */
const ENDINGS = ["x", "x.jpg", "in/x", "in/x.jpg"];
const KEYS = ["x", "x.jpg", ...["a/", "b/"].flatMap((folder) => ENDINGS.map((ending) => folder + ending))];
const FOLDERS = ["", "a/", "a/in/", "b/"];
const ADDRESSES = ["192.0.2.1", "198.51.100.1"];
const EVERYBODY = "*";

const RULE = fc.record({
  Effect: fc.constantFrom("Allow", "Allow", "Deny"),
  actions: fc.subarray(["GetObject", "ListBucket", "PutObject", "DeleteObject"], { minLength: 1 }),
  pattern: fc.constantFrom("*", "a/*", "a/in/*", "b/*", "*.jpg"),
  isConditional: fc.constantFrom(false, false, true),
  holder: fc.constantFrom("everybody", "everybody", "named", "user"),
});
const STEP = fc.record({
  choice: fc.constantFrom("publish", "publish", "unpublish", "only reading", "private", "read", "write"),
  folder: fc.constantFrom(...FOLDERS),
});
type Sample<Kind> = Kind extends fc.Arbitrary<infer Value> ? Value : never;

const SCENES = (
  await fc.sample(
    fc.record({
      rules: fc.array(RULE, { minLength: 2, maxLength: 6 }),
      steps: fc.array(STEP, { minLength: 1, maxLength: 3 }),
    }),
    {
      seed: 1,
      numRuns: 30,
      plugins: [fc.unbiased()],
    },
  )
).map((scene, index) => ({ ...scene, bucket: `bucket-${index}`, user: `user-${index}` }));
type Scene = (typeof SCENES)[number];

function statementsOf({ rules, bucket }: Scene, wanted: string, Principal?: unknown): readonly object[] {
  return rules
    .filter(({ holder }) => holder === wanted)
    .flatMap(({ Effect, actions, pattern, isConditional }) =>
      actions.map((action) => {
        const address = isConditional ? { IpAddress: { "aws:SourceIp": ADDRESSES[0] } } : undefined;
        if (action !== "ListBucket") return { ...allow([action], [`${bucket}/${pattern}`], address), Effect, Principal };
        const condition = pattern.startsWith("*") ? address : { ...address, StringLike: { "s3:prefix": pattern } };
        return { ...allow([action], [bucket], condition), Effect, Principal };
      }),
    );
}

/** Every token gets the policy `all`, and members of the group `a` also get `granted`. */
const CLAIM_RULE = fc.record({
  Effect: fc.constantFrom("Allow", "Allow", "Deny"),
  actions: fc.subarray(["GetObject", "PutObject", "DeleteObject"], { minLength: 1 }),
  folder: fc.constantFrom("", "", "a/", "b/", "variable"),
  claim: fc.constantFrom("groups", "org.teams"),
  demand: fc.constantFrom("nothing", "has", "lacks"),
  policy: fc.constantFrom("all", "all", "granted"),
});
const VALUES = fc.constantFrom(undefined, "withheld", ["a"], ["b"], ["a", "b"]);
const SESSION = fc.record({ groups: VALUES, "org.teams": VALUES, readsOnly: fc.constantFrom(false, false, true) });
const SESSION_SCENES = (
  await fc.sample(
    fc.record({
      rules: fc.array(CLAIM_RULE, { minLength: 3, maxLength: 6 }),
      sessions: fc.array(SESSION, { minLength: 4, maxLength: 4 }),
      isEarlier: fc.constantFrom(false, false, true),
    }),
    { seed: 1, numRuns: 20, plugins: [fc.unbiased()] },
  )
).map((scene, index) => ({ ...scene, bucket: `sessions-${index}` }));
type SessionScene = (typeof SESSION_SCENES)[number];

let provider: TestProvider;
let served: SharedConsole;
let root: Visitor;

beforeAll(async () => {
  if (!LONG) return;
  provider = new TestProvider();
  const grants = [{ claim: "groups", value: "a", policy: "granted" }];
  served = await SharedConsole.start("secure", {}, [provider.config({ policyClaim: undefined, rolePolicies: ["all"], grants })]);
  await served.changeUsers(...SCENES.map((scene) => userWith(scene.user, ...statementsOf(scene, "user"))));
  root = await served.signIn(ROOT_KEY.accessKey);
});

afterAll(async () => {
  provider?.[Symbol.dispose]();
  await served?.[Symbol.asyncDispose]();
});

async function must(...call: Parameters<Visitor["call"]>) {
  const { code, text, json } = await root.call(...call);
  expect(code, text).toBe("OK");
  return json;
}

/** The name of a user, EVERYBODY, or temporary credentials. */
type Who = string | S3Key;

async function isAccepted(who: Who, address: string, method: string, path: string): Promise<boolean> {
  const { endpoint } = served.s3.gateway;
  const key = typeof who === "string" ? { accessKey: who, secretKey: secretOf(who) } : who;
  const signed = served.s3.as(who === EVERYBODY ? undefined : key).sign(method, path, { signsBody: true });
  const response = await fetch(endpoint + path, { method, headers: { ...signed, "x-forwarded-for": address } });
  const text = await response.text();
  if (!response.ok) expect(text).toContain("AccessDenied");
  return response.ok;
}

/** For each key, what S3 has accepted from each of the addresses. */
type Outcomes = ReadonlyMap<string, readonly Readonly<Record<Ability, boolean>>[]>;

async function tryEverything(bucket: string, who: Who, addresses = ADDRESSES): Promise<Outcomes> {
  const outcomes = new Map(KEYS.map((key) => [key, [] as Record<Ability, boolean>[]]));
  for (const address of addresses) {
    const listed: string[] = [];
    for (const prefix of FOLDERS)
      if (await isAccepted(who, address, "GET", `/${bucket}?prefix=${encodeURIComponent(prefix)}`)) listed.push(prefix);
    const tryKey = async (key: string): Promise<void> => {
      const may = (method: string) => isAccepted(who, address, method, `/${bucket}/${key}`);
      const one = {
        list: listed.some((prefix) => key.startsWith(prefix)),
        read: await may("GET"),
        delete: await may("DELETE"),
        write: await may("PUT"),
      };
      if (one.delete && !one.write) await served.s3.client.put(`/${bucket}/${key}`, Buffer.from("x"));
      outcomes.get(key)?.push(one);
    };
    await Promise.all(KEYS.map(tryKey));
  }
  return outcomes;
}

function observed(outcomes: Outcomes, folder: string): Reach {
  const all = [...outcomes].flatMap(([key, tried]) => (key.startsWith(folder) ? tried : []));
  const extentOf = (ability: Ability) =>
    all.every((one) => one[ability]) ? "all" : all.some((one) => one[ability]) ? "some" : "none";
  return Object.fromEntries(ABILITIES.map((ability) => [ability, extentOf(ability)])) as Reach;
}

/** The console does not notice that the conditions of two statements cancel out, or that a Deny leaves related actions. */
function expectTrue({ rules }: Scene, said: Reach, real: Reach, what: string): void {
  for (const ability of ABILITIES) {
    const mayBeCautious = rules.some(({ Effect, isConditional }) => Effect === "Deny" && (isConditional || ability === "write"));
    if (said[ability] !== "some" || !mayBeCautious) expect(said[ability], `${ability}: ${what}`).toBe(real[ability]);
  }
}

async function act({ bucket: name, user }: Scene, { choice, folder }: Sample<typeof STEP>): Promise<void> {
  const path = `/${name}/${folder}`;
  if (choice === "read" || choice === "write") await must("POST grant", { kind: "user", name: user }, { path, level: choice });
  else if (choice === "private") await must("POST change-bucket", { name, public: "none" });
  else if (choice === "only reading") await must("POST change-bucket", { name, public: "read", exclusive: "" });
  else await must("POST public", { path, public: "on" });
  if (choice === "unpublish") await must("POST public", { path, public: "off" });
}

async function checkFolders(scene: Scene, stranger: Outcomes, member: Outcomes): Promise<void> {
  const { bucket, user } = scene;
  const regions = await must("GET public-regions", { path: `/${bucket}` });
  expectTrue(scene, (await must("GET bucket", { name: bucket })).everybody, observed(stranger, ""), "the bucket's page");
  for (const folder of FOLDERS) {
    const path = `/${bucket}/${folder}`;
    const rows: ReachRow[] = await must("GET reach", { path });
    const { reach } = await must("GET public-access", { path });
    expectTrue(scene, reach, observed(stranger, folder), `everybody in ${path}`);
    expect([rows[0]?.reach, reachIn(regions, path)]).toEqual([reach, reach]);
    expectTrue(scene, rows.find(({ name }) => name === user)?.reach ?? reach, observed(member, folder), `the user in ${path}`);
  }
}

async function checkChoice(
  { bucket, user }: Scene,
  { choice, folder }: Sample<typeof STEP>,
  stranger: Outcomes,
  member: Outcomes,
) {
  if (choice === "private") expect(observed(stranger, "")).toEqual(NO_REACH);
  if (choice === "only reading") expect(exceedsReading(observed(stranger, ""))).toBe(false);
  if (choice === "only reading" || choice === "publish") {
    const { obstacle } = await must("GET public-access", { path: `/${bucket}/${folder}` });
    expect(obstacle).toBe(observed(stranger, folder).read === "all" ? undefined : "a Deny in the bucket's policy limits it");
  }
  const grantees: GranteeAccess[] = await must("GET grants");
  for (const { path, level, obstacle = "" } of grantees.find(({ name }) => name === user)?.grants ?? []) {
    const real = observed(member, path.slice(bucket.length + 2));
    const isTrue = (level === "write" ? Object.values(real) : [real.read, real.list]).every((extent) => extent === "all");
    expect(obstacle).toMatch(isTrue ? /^$/ : /^a Deny/);
  }
}

async function checkMove({ bucket, rules }: Scene, callers: Readonly<Record<string, Outcomes>>): Promise<void> {
  const changes = await accessChanges(await audienceOf(served.s3.client, served.runtime), {
    from: `/${bucket}/a/`,
    to: `/${bucket}/b/`,
  });
  for (const [who, outcomes] of Object.entries(callers)) {
    const { gains = NO_REACH, losses = NO_REACH, hasOtherConditions } = changes.find(({ name }) => name === who) ?? {};
    for (const ability of ABILITIES) {
      const isOnlyIn = (one: string, other: string): boolean =>
        ENDINGS.some((end) =>
          outcomes.get(one + end)?.some((may, at) => may[ability] && !outcomes.get(other + end)?.[at]?.[ability]),
        );
      for (const [said, isReal] of [
        [gains, isOnlyIn("b/", "a/")],
        [losses, isOnlyIn("a/", "b/")],
      ] as const) {
        if (isReal) expect(said[ability] !== "none" || hasOtherConditions, `${ability} of ${who}`).toBe(true);
        else if (rules.every(({ Effect }) => Effect === "Allow")) expect(said[ability]).toBe("none");
      }
    }
  }
}

test.if(LONG).each(SCENES)("the console, the doctor and the warning of a move agree with S3 about $bucket", async (scene) => {
  const { bucket, user, steps } = scene;
  await served.buckets.create(bucket, "test");
  await Promise.all(KEYS.map((key) => served.s3.client.put(`/${bucket}/${key}`, Buffer.from("x"))));
  const Statement = [...statementsOf(scene, "everybody", EVERYBODY), ...statementsOf(scene, "named", { AWS: user })];
  if (Statement.length > 0)
    await must("POST bucket-policy", { name: bucket }, { text: JSON.stringify({ Version: "2012-10-17", Statement }) });
  for (const step of [undefined, ...steps]) {
    if (step !== undefined) await act(scene, step);
    const [stranger, member] = [await tryEverything(bucket, EVERYBODY), await tryEverything(bucket, user)];
    await checkFolders(scene, stranger, member);
    if (step !== undefined) await checkChoice(scene, step, stranger, member);
    await checkMove(scene, { [EVERYBODY]: stranger, [user]: member });
    const warned = (await publicWrites(served.s3.client, served.runtime)).find((one) => one.bucket === bucket);
    const real = observed(stranger, "");
    expectTrue(scene, warned?.reach ?? { ...real, write: "none", delete: "none" }, real, "the doctor");
  }
});

const ACTION_OF = { read: "GetObject", write: "PutObject", delete: "DeleteObject" } as const;

function claimStatementsOf({ rules, bucket }: SessionScene, wanted: string): readonly object[] {
  const statements = rules
    .filter(({ policy }) => policy === wanted)
    .map(({ Effect, actions, folder, claim, demand }) => {
      const resource = `${bucket}/${folder === "variable" ? `\${jwt:${claim}}/` : folder}*`;
      return { ...allow(actions, [resource], { has, lacks }[demand]?.(claim, "a")), Effect };
    });
  return [allow(["GetObject"], ["elsewhere/*"]), ...statements];
}

/** What docs/reference/policies.md says about a request of this session. */
function isAllowedByManual({ rules, isEarlier }: SessionScene, session: Sample<typeof SESSION>, action: string, key: string) {
  const applies = ({ Effect, actions, folder, claim, demand, policy }: Sample<typeof CLAIM_RULE>): boolean => {
    // Neither claim is a standard one, so both are unknown to a policy that 0.5.0 has stored (see earlier-releases.md).
    const [isDeny, values = []] = [Effect === "Deny", isEarlier ? "withheld" : session[claim]];
    const meets = (some, isWanted: boolean): boolean => (some === "withheld" ? isDeny : some.includes("a") === isWanted);
    const isMissing = values === "withheld" || values.length !== 1;
    const isInOwnFolder = isMissing ? isDeny && key.includes("/") : key.startsWith(`${values[0]}/`);
    return (
      actions.includes(action) &&
      (policy === "all" || meets(session.groups ?? [], true)) &&
      (folder === "variable" ? isInOwnFolder : key.startsWith(folder)) &&
      (demand === "nothing" || meets(values, demand === "has"))
    );
  };
  const isAllowed = rules.some((rule) => rule.Effect === "Allow" && applies(rule));
  const isDenied = rules.some((rule) => rule.Effect === "Deny" && applies(rule));
  return isAllowed && !isDenied && (action === "GetObject" || !session.readsOnly);
}

async function credentialsOf({ groups, "org.teams": teams, readsOnly }: Sample<typeof SESSION>): Promise<Who> {
  const withheld = [...(groups === "withheld" ? ["groups"] : []), ...(teams === "withheld" ? ["org"] : [])];
  const token = provider.token({
    ...(groups !== "withheld" && { groups }),
    ...(teams !== "withheld" && { org: { teams } }),
    ...(withheld.length > 0 && { ...OVERAGE, _claim_names: Object.fromEntries(withheld.map((name) => [name, "src1"])) }),
  });
  const more = readsOnly ? { Policy: JSON.stringify({ Statement: allow(["GetObject"], ["*"]) }) } : {};
  const session = await assume(served.s3.gateway.endpoint, token, more);
  expect(session.outcome).toBe("sso=alice-id");
  return session;
}

test.if(LONG).each(SESSION_SCENES)(
  "bucket access, the console and the manual agree with S3 about the sessions in $bucket",
  async (scene) => {
    const { bucket, sessions, isEarlier } = scene;
    await served.buckets.create(bucket, "test");
    await Promise.all(KEYS.map((key) => served.s3.client.put(`/${bucket}/${key}`, Buffer.from("x"))));
    const store = isEarlier ? storedEarlier : stored;
    await served.changeUsers(...["all", "granted"].map((name) => store(name, ...claimStatementsOf(scene, name))));
    for (const session of sessions) {
      const outcomes = await tryEverything(bucket, await credentialsOf(session), ADDRESSES.slice(0, 1));
      const isMember = Array.isArray(session.groups) && session.groups.includes("a");
      const isOwn = ({ kind, selection }): boolean => kind === "provider" && (selection === ALL_TOKENS) !== isMember;
      const listed = (await bucketAccess(served.s3.client, served.runtime, bucket)).rows.filter(isOwn);
      const rows: ReachRow[] = await must("GET reach", { path: `/${bucket}/` });
      const said = (rows.find(isOwn) ?? rows.find(({ selection }) => selection === ALL_TOKENS))?.reach ?? NO_REACH;
      for (const [ability, action] of Object.entries(ACTION_OF)) {
        const what = `${action} by ${JSON.stringify(session)}`;
        const accepted = KEYS.filter((key) => outcomes.get(key)[0][ability]);
        expect(accepted, what).toEqual(KEYS.filter((key) => isAllowedByManual(scene, session, action, key)));
        if (accepted.length > 0)
          expect(
            listed.flatMap(({ actions }) => actions),
            what,
          ).toContain(action);
        if (said[ability] === "none") expect(accepted, what).toEqual([]);
        // A session policy, or the Deny of a grant that a withheld claim may match, takes more away.
        if (said[ability] === "all" && !session.readsOnly && session.groups !== "withheld") expect(accepted, what).toEqual(KEYS);
      }
    }
  },
);
