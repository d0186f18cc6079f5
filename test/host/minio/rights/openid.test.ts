/** Gives a real MinIO, and then qdfs on its volume, the same OpenID variables and tokens, and compares their decisions. */
import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { CLIENT, TestProvider } from "../../../frontends/iam/oidc/test-provider.ts";
import { startMinio } from "../../../frontends/s3/minio/server.ts";
import { LONG } from "../../../support/long.ts";
import { launch, ROOT_KEY } from "../../../support/qdfs-server.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";
import { type Access, webIdentity } from "../requests.ts";
import { policyOf, statement } from "../writer.ts";
import { compareDecisions, createProbedBuckets, decisionsOf, describe, PRIVATE } from "./decisions.ts";
import type { Difference } from "./exceptions.ts";
import { type Caller, Generator, type Statement } from "./generate.ts";

const SEED = Number(process.env.QDFS_FUZZ_SEED ?? 1);
const newDir = temporaryDirs();
const [NAME, GROUP] = [`\${jwt:preferred_username}`, `\${jwt:groups}`];
const EVERYTHING = statement("Allow", "*", "*");
const RoleArn = `arn:minio:iam:::role/${createHash("sha1").update("pods").digest("base64url")}`;

const POLICIES: Record<string, readonly Statement[]> = {
  folder: [
    statement("Allow", "*", `plain/${NAME}/*`),
    statement("Allow", "ListBucket", "plain", { Condition: { StringLike: { "s3:prefix": [`${NAME}/*`] } } }),
  ],
  bucket: [{ ...EVERYTHING, Resource: [NAME, `${NAME}/*`, "locked/docs/*"].map((name) => `arn:aws:s3:::${name}`) }],
  team: [statement("Allow", "GetObject", `plain/${GROUP}/*`)],
  barred: [EVERYTHING, statement("Deny", "GetObject", `plain/${NAME}/*`)],
  project: [statement("Allow", "*", "plain*", { Condition: { "ForAnyValue:StringEquals": { "jwt:groups": ["/staff"] } } })],
  subject: [
    statement("Allow", "GetObject", `plain/\${jwt:sub}/*`, { Condition: { StringLike: { "jwt:email": ["*@example.com"] } } }),
  ],
  audience: [statement("Allow", "GetObject", "*", { Condition: { StringEquals: { "jwt:aud": ["qdfs"] } } })],
  door: [{ Effect: "Deny", Action: ["sts:AssumeRoleWithWebIdentity"] }],
  onlyReading: [{ Effect: "Deny", NotAction: ["s3:GetObject"], Resource: ["arn:aws:s3:::*"] }],
  userName: [statement("Allow", "GetObject", `plain/\${aws:username}/*`)],
};

/** docs/reference/policies.md lists these differences. None of them lets qdfs allow more than MinIO. */
const EXCEPTIONS = {
  wildcard: "MinIO reads * in a claim as a wildcard",
  slash: "MinIO lets a claim with a slash name a folder",
  several: "MinIO takes the first of several values",
  missing: "MinIO skips a Deny whose variable is missing",
  negated: "MinIO negates ForAnyValue and ForAllValues as a whole, and qdfs requires S3's reading too",
  issuer: "MinIO does not check the issuer",
  latest: "MinIO gives all sessions of a subject the policies of its latest token",
  combined: "a copy needs the right to read tags, which the move cannot announce for a combination of policies",
} as const;

interface Case {
  readonly claims: Record<string, unknown>;
  readonly parameters?: Record<string, string>;
  readonly only?: RegExp;
  readonly exception?: keyof typeof EXCEPTIONS | undefined;
}

const only = /^GetObject$/;
const CASES: Case[] = [
  // The first two callers are also tried in the buckets that are meant for bucket policies.
  { claims: { policy: "readwrite" } },
  { claims: { policy: "unknown, readonly" } },
  { claims: { policy: ["folder", "unknown"], preferred_username: "docs" } },
  ...["plain", "fresh", "", undefined].map((preferred_username) => ({ claims: { policy: "bucket", preferred_username } })),
  ...[["a", "/staff"], ["a"]].map((groups) => ({ claims: { policy: "project", groups } })),
  ...["a@example.com", "a@example.org", undefined].map((email) => ({ claims: { policy: "subject", sub: "docs", email }, only })),
  { claims: { policy: "team", groups: ["docs"] }, only },
  { claims: { policy: "barred", preferred_username: "docs" } },
  { claims: { policy: "userName", preferred_username: "docs" }, only },
  { claims: { policy: "audience", aud: "qdfs" }, only },
  {
    claims: { policy: "readwrite", preferred_username: "docs" },
    parameters: { Policy: JSON.stringify(policyOf(...POLICIES.folder)) },
  },
  { claims: { policy: "readwrite", aud: "pods", preferred_username: "docs" }, parameters: { RoleArn } },
  { claims: { policy: "readonly" }, parameters: { RoleArn }, only },
  ...[
    { aud: "account", azp: "qdfs" },
    { aud: "account" },
    { exp: 1 },
    { sub: undefined },
    { policy: "unknown" },
    { policy: undefined },
  ].map((claims) => ({ claims: { policy: "readonly", ...claims }, only })),
  { claims: { policy: "readonly", iss: "https://other.example.com" }, only, exception: "issuer" },
  { claims: { policy: "folder", preferred_username: "d*" }, only, exception: "wildcard" },
  { claims: { policy: "bucket", preferred_username: "plain/docs" }, only, exception: "slash" },
  { claims: { policy: "team", groups: ["docs", "other"] }, only, exception: "several" },
  { claims: { policy: "barred" }, only, exception: "missing" },
  { claims: { policy: "audience", aud: ["qdfs", "account"] }, only },
  { claims: { policy: "readonly,door" }, only },
  { claims: { policy: "readonly,onlyReading" }, only },
  { claims: { policy: "readonly,writeonly" }, only: /^CopyObject with tags$/, exception: "combined" },
  { claims: { policy: "writeonly", sub: "twice" }, only, exception: "latest" },
  { claims: { policy: "readonly", sub: "twice" }, only },
];

for (const set of ["", "ForAnyValue:", "ForAllValues:"])
  for (const relation of ["Equals", "NotEquals", "Like", "NotLike"])
    for (const effect of ["Allow", "Deny"]) {
      const policy = `${effect}-${set.slice(0, -1)}${relation}`;
      const conditional = statement(effect, "GetObject", "*", {
        Condition: { [`${set}String${relation}`]: { "jwt:groups": ["a"] } },
      });
      POLICIES[policy] = effect === "Deny" ? [EVERYTHING, conditional] : [conditional];
      const exception = set !== "" && relation.startsWith("Not") ? "negated" : undefined;
      for (const groups of [undefined, ["a"], ["b"], ["a", "b"]]) CASES.push({ claims: { policy, groups }, only, exception });
    }

/** A caller whose token is refused has no credentials, so all of its requests fail. */
async function signIn(root: Access, one: Case, WebIdentityToken: string, index: number): Promise<Caller & Case> {
  const names = one.parameters === undefined ? String(one.claims.policy).split(",") : ["folder"];
  const policies = Object.fromEntries(names.map((name) => [name, POLICIES[name]]));
  const session = await webIdentity(root, { WebIdentityToken, ...one.parameters });
  return { ...one, accessKey: `token-${index}`, session, policies: { ...policies, [JSON.stringify(one.claims)]: [] } };
}

test.if(LONG)(
  `the same variables, tokens and policies give the same decisions as on MinIO (QDFS_FUZZ_SEED=${SEED})`,
  async () => {
    using provider = new TestProvider("RS256");
    provider.person = { exp: Math.floor(Date.now() / 1_000) + 3_600 };
    const variables = {
      MINIO_IDENTITY_OPENID_CONFIG_URL: provider.configUrl,
      MINIO_IDENTITY_OPENID_CLIENT_ID: CLIENT.clientId,
      MINIO_IDENTITY_OPENID_CLIENT_SECRET: CLIENT.clientSecret,
      MINIO_IDENTITY_OPENID_CONFIG_URL_PODS: provider.configUrl,
      MINIO_IDENTITY_OPENID_CLIENT_ID_PODS: "pods",
      MINIO_IDENTITY_OPENID_ROLE_POLICY_PODS: "folder",
    };
    const directory = newDir();
    await using minio = await startMinio(directory, { ...ROOT_KEY, variables });
    await createProbedBuckets(minio);
    const generator = new Generator(minio, SEED);
    for (const [name, statements] of Object.entries(POLICIES)) await generator.addPolicy(name, () => statements);
    for (const policy of ["random-1", "random-2", "random-3", "random-4"]) {
      POLICIES[policy] = await generator.addPolicy(policy, () => generator.statements(PRIVATE));
      CASES.push({ claims: { policy } });
    }
    const tokens = await Promise.all(CASES.map(({ claims }, index) => provider.token({ sub: `person-${index}`, ...claims })));
    const decisionsAt = async (root: Access) => {
      const callers: Caller[] = [];
      for (const [index, one] of CASES.entries()) callers.push(await signIn(root, one, tokens[index], index));
      return await decisionsOf(root, callers);
    };
    const before = await decisionsAt(minio);
    await minio[Symbol.asyncDispose]();

    await using qdfs = await launch(join(directory, "drive"), [], undefined, variables);
    await qdfs.ready;
    const after = await decisionsAt(qdfs);
    const warnings = (qdfs.log().match(/^\{"warning":.*/gm) ?? []).map((line) => JSON.parse(line).warning);
    const isAnnounced = ({ caller, refusal }: Difference): boolean => {
      const action = /s3:\w+/.exec(refusal)?.[0];
      const concerned = warnings.filter(({ narrowed }) => narrowed?.policy in caller.policies);
      return (
        caller.only === undefined && concerned.some(({ narrowed }) => action === undefined || narrowed.actions.includes(action))
      );
    };
    const exceptionOf = ({ caller }: Difference) => (caller as Caller & Case).exception;
    const { differences, allowedByBoth } = compareDecisions(before, after, new Map());
    const unexplained = differences.filter((one) => one.allowedBy === "qdfs" || !(exceptionOf(one) || isAnnounced(one)));
    expect(unexplained.length, describe(unexplained)).toBe(0);
    expect(new Set(differences.flatMap((one) => exceptionOf(one) ?? []))).toEqual(new Set(Object.keys(EXCEPTIONS)));
    expect(allowedByBoth).toBeGreaterThan(after.size / 5);
  },
);
