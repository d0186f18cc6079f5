/**
 * Sends every operation of the gateway under random policies, as each kind of caller, and compares with AWS's rules:
 *
 * 1. A header or parameter that the operation does not use never turns a refusal into a grant.
 * 2. A request is granted if and only if the caller has all rights that AWS requires for it.
 * 3. No answer reveals bytes, metadata, tags or locks without the right to read them.
 *
 * QDFS_AUTH_SEED=N replays one seed.
 */
import { afterAll, beforeAll, expect, test } from "bun:test";
import * as fc from "fast-check";
import { OPERATIONS } from "../../../../src/frontends/s3/gateway/operations.ts";
import { LONG } from "../../../support/long.ts";
import { EXISTING_TAG, evaluate, FOR_VERSION, INPUTS, NEVER_GRANTED, requiredRights, right, STORED_TEAM } from "./aws-rules.ts";
import { SAMPLES, World } from "./world.ts";

const EVERYTHING = [{ Effect: "Allow", Action: "s3:*", Resource: "*" }];
/** A user may be allowed to change the bucket's policy, which must stay as it is during a round. */
const NO_POLICY_CHANGES = [{ Effect: "Deny", Action: NEVER_GRANTED.map((action) => `s3:${action}`), Resource: "*" }];

/**
 * The kinds of callers. `signIn` gets a random policy for the caller itself, and returns credentials. `allows` gets what that
 * policy and the bucket's policy say about one right. A Deny of the bucket's policy stops every kind.
 */
const CALLERS = {
  "no key": { signIn: () => undefined, allows: ({ ofBucket }) => ofBucket === "Allow" },
  "a key for the bucket": { signIn: ({ keys }) => keys.writer, allows: () => true },
  "a key for another bucket": {
    signIn: ({ keys }) => keys.guest,
    allows: ({ ofBucket, resource }) => ofBucket === "Allow" || resource === "*",
  },
  "a session of a key for the bucket": {
    signIn: (world, policy) => world.session(world.keys.writer, policy),
    allows: ({ ofCaller }) => ofCaller === "Allow",
  },
  "a session of a key for another bucket": {
    signIn: (world, policy) => world.session(world.keys.guest, policy),
    allows: ({ ofCaller, ofBucket, resource }) => ofCaller === "Allow" && (ofBucket === "Allow" || resource === "*"),
  },
  "a user": { isUser: true, signIn: (world, policy) => world.user(policy, NO_POLICY_CHANGES), allows: byUserOrBucket },
  "a member of a group": {
    isUser: true,
    signIn: (world, policy) => world.user(NO_POLICY_CHANGES, policy),
    allows: byUserOrBucket,
  },
  "a service account with a policy": {
    isUser: true,
    signIn: async (world, policy) => world.serviceAccount(await world.user(EVERYTHING, NO_POLICY_CHANGES), policy),
    allows: ({ ofCaller }) => ofCaller === "Allow",
  },
  "a session of a service account of a user without policies": {
    isUser: true,
    signIn: async (world, policy) => world.session(await world.serviceAccount(await world.user()), policy),
    allows: ({ ofCaller, ofBucket }) => ofCaller === "Allow" && ofBucket === "Allow",
  },
};

function byUserOrBucket({ ofCaller, ofBucket }) {
  return ofCaller !== "Deny" && (ofCaller === "Allow" || ofBucket === "Allow");
}

/** What the policy of a user says. An Allow to read or list covers versions, and one to put covers the object's own tags. */
function evaluateForUser(statements, asked, operation) {
  const also = { GetObjectVersion: "GetObject", ListBucketVersions: "ListBucket" }[asked.action];
  const isOwnTag = asked.action === "PutObjectTagging" && OPERATIONS[operation].route.match(/^PUT [^?]+$|uploads$/);
  const other = isOwnTag ? "PutObject" : also;
  return evaluate(statements, asked) ?? (other && evaluate(statements, { ...asked, action: other }));
}

/** Whether the request can open a bucket to others, for which a user needs further rights (users.test.ts). */
function mayOpen(operation, inputs) {
  const isPublic = inputs.some(({ headers }) => headers?.["x-amz-acl"] === "public-read");
  return /^(?:Put|Delete)BucketOwnership/.test(operation) || (isPublic && /Acl$/.test(operation));
}

const NAMES = Object.keys(OPERATIONS);
/** Operations with optional inputs get more rounds, because they have more combinations. */
const WEIGHTED = NAMES.flatMap((name) => INPUTS.filter(({ usedBy }) => usedBy.test(name)).map(() => name));

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.close());

/** Statements about the rights and inputs of one request. Unrelated ones would almost never decide anything. */
function policies(bucket, rights, inputs) {
  const arn = `arn:aws:s3:::${bucket}`;
  const needed = rights.map(({ action }) => action);
  const nearby = [...needed, ...needed.flatMap((action) => FOR_VERSION[action] ?? [])];
  const actions = [...nearby, "GetObjectTagging", "GetObjectRetention", "GetObjectLegalHold"];
  const named = (names) => ["s3:ListBucket", ...names.filter((one) => !NEVER_GRANTED.includes(one)).map((one) => `s3:${one}`)];
  const Action = fc.oneof(
    fc.constantFrom(["s3:*"], ["s3:Get*", "s3:List*"], named(needed.slice(0, 1)), named(needed)),
    fc.subarray(named(actions), { minLength: 1 }),
  );
  const values = [[EXISTING_TAG, STORED_TEAM], ...inputs.flatMap(({ context }) => Object.entries(context))];
  const condition = fc
    .tuple(
      fc.constantFrom("StringEquals", "StringEquals", "StringEquals", "StringNotEquals", "StringEqualsIfExists", "Null"),
      fc.constantFrom(...values.filter(([key]) => key !== "s3:versionid")),
      fc.boolean(),
    )
    .map(([operator, [key, value], coin]) => ({
      [operator]: { [coin ? key : key.toUpperCase()]: operator === "Null" ? coin : value },
    }));
  const Condition = fc.oneof(fc.constant({}), condition, condition);
  const statement = (Effect, Resource) => fc.record({ Effect: fc.constant(Effect), Action, Resource, Condition });
  const policy = (...more) => {
    const Resource = fc.constantFrom([arn, `${arn}/*`], [`${arn}*`], [arn, `${arn}/public/*`], ...more);
    const denies = fc.oneof(fc.constant([]), fc.constant([]), fc.tuple(statement("Deny", Resource)));
    return fc.tuple(fc.array(statement("Allow", Resource), { minLength: 1, maxLength: 2 }), denies).map((parts) => parts.flat());
  };
  return fc.record({ ofBucket: policy(), ofCaller: policy(["*"]) });
}

/** `inUrl`: the last input's headers travel as parameters, as in a presigned URL. */
function requestOf(name, inputs, { bucket, object, source, uploadId }, inUrl = false) {
  const [, method, path, selector, isCopy] = /^(\w+) ([^? ]+)(?:\?(\S+))?( from)?$/.exec(OPERATIONS[name].route);
  const parts = [
    { query: selector && { [selector]: selector === "uploadId" ? uploadId : "" } },
    { headers: isCopy && { "x-amz-copy-source": `${bucket}/${source.key}` } },
    SAMPLES[name] ?? {},
    ...inputs.map((input, at) => (inUrl && at === inputs.length - 1 ? { query: input.query ?? input.headers } : input)),
  ];
  const [query, headers] = ["query", "headers"].map((field) => Object.assign({}, ...parts.map((part) => part[field])));
  if (query.versionId) query.versionId = object.versionId;
  const body = SAMPLES[name]?.body?.replace("KEY", object.key);
  return { method, path: path.replace("/key", `/${object.key}`).replace("/bucket", `/${bucket}`), query, headers, body };
}

/** "invalid": the request was rejected for its form, which says nothing about the caller's rights. */
function verdictOf({ status, code }) {
  if (status === 403 || code === "AccessDenied") return "refused";
  if (status >= 500 && status !== 501) throw new Error(`the gateway failed with ${status} ${code}`);
  return [400, 405, 501].includes(status) && code !== "InvalidPart" ? "invalid" : "granted";
}

/** For each thing that the answer reveals, the rights of which the caller needs one. */
function revealed({ text, headers }, { bucket, object, source }, context) {
  const all = text + JSON.stringify(headers);
  const read = (action, { key }) => [action, FOR_VERSION[action] ?? action].map((one) => right(one, `${bucket}/${key}`, context));
  const inContent = [object, source].flatMap((one) =>
    Object.entries({ bytes: "GetObject", metadata: "GetObject", tag: "GetObjectTagging" })
      .filter(([kind]) => all.includes(`${kind}-${one.marker}`))
      .map(([, action]) => read(action, one)),
  );
  const inHeaders = Object.entries({
    "x-amz-tagging-count": "GetObjectTagging",
    "x-amz-object-lock-mode": "GetObjectRetention",
    "x-amz-object-lock-retain-until-date": "GetObjectRetention",
    "x-amz-object-lock-legal-hold": "GetObjectLegalHold",
  }).flatMap(([header, action]) => (header in headers ? [read(action, object)] : []));
  return [...inContent, ...inHeaders];
}

/** Runs the rounds of one seed in a new bucket. Returns the violations, and the verdicts that each operation got. */
async function explore(seed, { rounds, callersPerRound }) {
  let draws = 0;
  const draw = async (arbitrary) => (await fc.sample(fc.noBias(arbitrary), { seed: seed * 100_003 + ++draws, numRuns: 1 }))[0];
  const bucket = `seed-${seed}`;
  await world.makeBucket(bucket);
  await world.served.honorAcls(bucket);
  const scene = { bucket, source: await world.putObject(bucket, "secret"), object: await world.putObject(bucket, "public") };
  const [violations, verdicts] = [[], new Set()];

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each random choice
  async function round(name, isOpen) {
    const { route } = OPERATIONS[name];
    const used = await draw(fc.subarray(INPUTS.filter(({ usedBy }) => usedBy.test(name))));
    const others = INPUTS.filter(({ usedBy, alsoUsedBy }) => !usedBy.test(name) && !alsoUsedBy?.test(name));
    const unused = await draw(fc.shuffledSubarray(others, { minLength: 3, maxLength: 3 }));
    const isOfObject = route.includes("/key") || name === "DeleteObjects";
    const rightsNow = () => {
      const resource = isOfObject ? `${bucket}/${scene.object.key}` : route.includes("/bucket") ? bucket : "*";
      return requiredRights(name, used, { resource, source: `${bucket}/${scene.source.key}` });
    };
    const everything = (Resource) => [{ Effect: "Allow", Action: ["s3:*"], Resource, Condition: {} }];
    const { ofBucket, ofCaller } = isOpen
      ? { ofBucket: everything([`arn:aws:s3:::${bucket}*`]), ofCaller: everything(["*"]) }
      : await draw(policies(bucket, rightsNow(), [...used, ...unused]));
    if (!isOpen || name === NAMES[0]) await world.putPolicy(bucket, ofBucket);
    const restoreSettings = isOfObject || route.startsWith("GET") ? undefined : await world.saveSettings(bucket);

    // With a policy that allows everything, one caller is enough to show that the request is valid.
    const kinds = isOpen
      ? [route.includes("/bucket") ? "no key" : "a key for the bucket"]
      : await draw(fc.shuffledSubarray(Object.keys(CALLERS), { minLength: callersPerRound, maxLength: callersPerRound }));
    for (const kind of kinds) {
      const caller = CALLERS[kind];
      // A user without the right to list all buckets sees some of them (users.test.ts).
      if (caller.isUser && name === "ListBuckets") continue;
      const key = await caller.signIn(world, ofCaller);
      const has = (asked) => {
        const own = caller.isUser ? evaluateForUser(ofCaller, asked, name) : evaluate(ofCaller, asked);
        const effects = { ofBucket: evaluate(ofBucket, asked), ofCaller: own, resource: asked.resource };
        return !NEVER_GRANTED.includes(asked.action) && effects.ofBucket !== "Deny" && caller.allows(effects);
      };
      // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each random choice
      const attempt = async (inputs, inUrl) => {
        if (route.includes("uploadId")) scene.uploadId ??= await world.beginUpload(bucket, scene.object.key);
        const [request, rights] = [requestOf(name, inputs, scene, inUrl), rightsNow()];
        const answer = await world.send(key, request);
        const report = (property) =>
          violations.push({ property, name, kind, request, answer: `${answer.status} ${answer.code}`, ofBucket, ofCaller });
        for (const anyOf of revealed(answer, scene, {}))
          if (!anyOf.some(has)) report(`3: the answer reveals what needs ${anyOf[0].action}`);
        if (answer.status < 300 && !["GET", "HEAD"].includes(request.method) && verdictOf(answer) === "granted") {
          // A copy has the source's marker, but rights of its own. A later listing would seem to reveal the source.
          if (name === "CopyObject") await world.removeLatestVersion(bucket, scene.object.key);
          if (isOfObject) Object.assign(scene, { object: await world.putObject(bucket, "public"), uploadId: undefined });
          else await restoreSettings?.();
        }
        return { verdict: verdictOf(answer), report, lacking: rights.find((asked) => !has(asked)) };
      };

      const { verdict, report, lacking } = await attempt(used);
      verdicts.add(`${name} ${verdict}`);
      // The request sets `private` on a private object, for which the right to write is enough.
      const isWrite = name === "PutObjectAcl" && lacking && has({ ...lacking, action: "PutObject" });
      if (verdict === "granted" && lacking && !isWrite) report(`2: it is granted without ${lacking.action}`);
      if (verdict !== "granted" && !lacking && !(caller.isUser && mayOpen(name, used)))
        report(`2: it is ${verdict}, although the caller has all rights`);
      for (const input of verdict === "refused" ? unused : []) {
        const again = await attempt([...used, input], await draw(fc.boolean()));
        if (again.verdict === "granted") again.report("1: an input that the operation does not use turns a refusal into a grant");
      }
    }
    await world.removeUsers();
  }

  for (const name of NAMES) await round(name, true);
  for (const name of NAMES) await round(name, false);
  for (let count = 0; count < rounds; count += 1) await round(await draw(fc.constantFrom(...WEIGHTED)), false);
  return { violations, verdicts };
}

const SHORT = { rounds: 5, callersPerRound: 1 };
const THOROUGH = { rounds: 300, callersPerRound: Object.keys(CALLERS).length };
const replayed = process.env.QDFS_AUTH_SEED;
const seeds = replayed ? [Number(replayed)] : Array.from({ length: LONG ? 6 : 1 }, (_, at) => at + 1);

test.each(seeds)("random policies and sessions grant what AWS grants, and reveal nothing more (seed %d)", async (seed) => {
  const { violations, verdicts } = await explore(seed, seed === 1 ? SHORT : THOROUGH);
  const summary = [...new Set(violations.map(({ property, name }) => `${name}, property ${property}`))];
  const replay = `QDFS_AUTH_SEED=${seed} bun test --timeout 600000 ${import.meta.path}`;
  expect(summary, `Replay with ${replay}\nThe first violation: ${JSON.stringify(violations[0])}`).toEqual([]);

  const grantable = (name) =>
    requiredRights(name, [], { resource: "", source: "" }).every((one) => !NEVER_GRANTED.includes(one.action));
  expect(NAMES.filter((name) => !verdicts.has(`${name} ${grantable(name) ? "granted" : "refused"}`))).toEqual([]);
  expect(NAMES.filter((name) => verdicts.has(`${name} refused`)).length).toBeGreaterThan(NAMES.length / 4);
});
