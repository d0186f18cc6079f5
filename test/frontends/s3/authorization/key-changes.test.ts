/** What happens to bucket policies and access keys when `qdfs up` gets another key, and when a cluster becomes secure. */
import { expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../../src/cli/serve/up-s3.ts";
import { policyFindings } from "../../../../src/core/doctor/policies.ts";
import { SecurityMode } from "../../../../src/core/wire/generated/messages.ts";
import { S3Keys } from "../../../../src/frontends/iam/keys/s3-keys.ts";
import { lapsedPolicies } from "../../../../src/frontends/iam/policy/authors.ts";
import { LONG } from "../../../support/long.ts";
import { ServedS3 } from "../served.ts";

const runtime = realRuntime("quiet");
const [FIRST, SECOND] = ["first", "team:second!"].map((accessKey) => ({ accessKey, secretKey: `secret of ${accessKey}` }));
const POLICY = JSON.stringify({
  Statement: { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::photos/public/*" },
});

/** A cluster in front of which `qdfs up` can start again and again. A mixed one starts with the gateway of an open cluster. */
async function cluster(mode: "open" | "mixed" | "secure") {
  let admin = "";
  const start = (token) => {
    admin = token;
    return serveUpS3(runtime, token, 0, { key: FIRST });
  };
  const s3 = await (mode === "open" ? ServedS3.start({}) : ServedS3.start({}, start));
  const notices: string[] = [];
  const restart = async (key, hasToken = mode !== "open") => {
    await s3.gateway.drain();
    const address = hasToken ? admin : s3.client.map.supernodes[0];
    s3.gateway = await serveUpS3(runtime, address, 0, {
      key,
      startLog: { notice: (text) => notices.push(text), warning() {} },
    });
  };
  if (mode === "open") await restart(FIRST);
  if (mode === "mixed") {
    await s3.client.removeAccount("s3-of-up");
    await s3.client.setSecurity(SecurityMode.MIXED);
    await restart(FIRST, false);
  }
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos/public/a", "a");
  const anybody = async () => (await fetch(`${s3.gateway.endpoint}/photos/public/a`)).status;
  return { s3, restart, notices, anybody, [Symbol.asyncDispose]: () => s3[Symbol.asyncDispose]() };
}

test.if(LONG).each(["open", "secure"])("a new key of `qdfs up` takes over the policies of the old one (%s)", async (mode) => {
  await using up = await cluster(mode);
  await up.s3.send("PUT", "/photos?policy", POLICY);
  await up.restart(SECOND);
  expect([await up.anybody(), (await up.s3.send("GET", "/photos?policy")).text]).toEqual([200, POLICY]);
  expect(up.notices).toEqual([expect.stringContaining("takes over the bucket policies of photos")]);
});

test.if(LONG)("a policy of an open cluster is reported until its key is added to the secure one, and then holds", async () => {
  await using up = await cluster("mixed");
  const { s3 } = up;
  await s3.send("PUT", "/photos?policy", POLICY);
  await s3.client.setSecurity(SecurityMode.SECURE);
  await up.restart(SECOND);
  const findings = async () => policyFindings({ lapsedPolicies: await lapsedPolicies(s3.client, runtime) });
  expect(await findings()).toMatchObject([
    { severity: "warning", fix: [expect.stringContaining("--policies --access-key first")] },
  ]);
  expect(await up.anybody()).toBe(403);

  const addKey = (policies) =>
    new S3Keys(s3.client, runtime).put({ name: "again", role: "writer", prefixes: ["/"], untilMs: 0, policies }, FIRST);
  await addKey(false);
  expect(await findings()).toHaveLength(1);
  await addKey(true);
  await up.restart(SECOND);
  expect([await up.anybody(), await findings()]).toEqual([200, []]);
});
