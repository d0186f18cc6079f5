/** Administrators find those who have signed in through a provider, and nobody else does. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { newToken } from "../../../../src/cli/locations/new-token.ts";
import { sameClusterFlags } from "../../../../src/cli/locations/same-cluster.ts";
import { printRevoked, printSignIns } from "../../../../src/cli/output/sign-in-rows.ts";
import { SIGN_INS } from "../../../../src/core/base/register-name.ts";
import { readUsers, UserAdministration } from "../../../../src/frontends/iam/users/administration.ts";
import { storedSignIns } from "../../../../src/frontends/iam/users/recent-sign-ins.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { patientClient } from "../../../support/patient-client.ts";
import { ROOT_KEY, SharedConsole } from "../../console/shared-console.ts";
import { runtime } from "../users/fixtures.ts";
import { TestProvider } from "./test-provider.ts";
import { assume } from "./web-identity.ts";

const ODD_NAME = "eve\n    qdfs user revoke sso\u001b[2J";
const PEOPLE = [
  { sub: "ada-id", preferred_username: "Ada", email: "ada@example.com", name: "Ada Lovelace" },
  { sub: "it's $(ada)", preferred_username: "ada" },
  { sub: "impostor", preferred_username: "ada@example.com", email: "ADA@example.com", email_verified: false },
  { sub: "eve-id", preferred_username: ODD_NAME },
  { sub: "system:serviceaccount:db:backup", preferred_username: { not: "text" } },
];

async function printed(print): Promise<string> {
  const lines = [];
  const add = (text) => void lines.push(text);
  await print({ flush() {}, row: (_row, text) => text && add(text), text: add, notice: add, warning: add });
  return lines.join("\n");
}

describe.each(LONG ? ["open", "secure"] : ["secure"])("in a cluster that is %s", (kind) => {
  const provider = new TestProvider();
  let served: SharedConsole;
  let users: UserAdministration;
  const signIn = (claims) => assume(served.s3.gateway.endpoint, provider.token(claims));
  const find = async (subject) => (await users.signIns()).people.find((one) => one.subject === subject);

  beforeAll(async () => {
    served = await SharedConsole.start(kind, {}, [provider.config(), provider.config({ name: "other", clientId: "other" })]);
    users = new UserAdministration(served.s3.client, runtime);
    await signIn({ sub: "refused", policy: "unknown" });
    await served.signInWith("sso");
    for (const claims of [...PEOPLE, { sub: "other-id", aud: "other", preferred_username: "ada" }]) await signIn(claims);
    await until(async () => (await find("other-id")) !== undefined);
  });
  afterAll(async () => {
    provider[Symbol.dispose]();
    await served?.[Symbol.asyncDispose]();
  });

  test("the sign-ins of the console and of STS are listed, and refused ones are not", async () => {
    const { providers, people } = await users.signIns();
    expect(providers.map(({ name, issuer }) => `${name} ${issuer}`)).toEqual([`other ${provider.url}`, `sso ${provider.url}`]);
    expect(people.map(({ subject }) => subject).sort()).toEqual(["alice-id", "other-id", ...PEOPLE.map(({ sub }) => sub)].sort());
    const text = await printed((output) => printSignIns(output, { providers, people }));
    expect(text).toMatch(/sso=ada-id +Ada, ada@example.com, Ada Lovelace/);
    expect(text).toMatch(/sso=impostor +ada@example.com \(unverified\)/);
  });

  test("a name finds everybody of that provider who has it, and an unverified address finds nobody", async () => {
    const called = async (typed) => (await users.lookUp(typed)).namesakes.map(({ subject }) => subject).sort();
    expect(await called("sso=ADA")).toEqual(["ada-id", "it's $(ada)"]);
    for (const text of ["ada@example.com", "ada%40example.com", "Ada Lovelace"])
      expect(await called(`sso=${text}`)).toEqual(["ada-id"]);
    expect([await called("other=ada"), await called("sso=ada-id"), await called("sso=ad")]).toEqual([["other-id"], [], []]);
    expect((await users.lookUp("sso=system:serviceaccount:db:backup")).person.loginName).toBeUndefined();
  });

  test("names stay text, and the suggested commands name subjects", async () => {
    const commands = async (typed, flags = {}) => {
      const found = await users.lookUp(typed);
      const text = await printed((output) => printRevoked(output, "sso=x", found, sameClusterFlags(flags)));
      expect(text).not.toContain("\u001b");
      return text.match(/(?<=^ +)qdfs .*/gm).sort();
    };
    expect(await commands(`sso=${ODD_NAME}`)).toEqual(["qdfs user revoke sso=eve-id"]);
    for (const [flags, shown] of [
      [{ cluster: "prod" }, "-c prod"],
      [{ supernode: "a:1,b:2" }, "--supernode a:1,b:2"],
      [{ supernode: "qdfs1-secret@a:1" }, "--supernode-file TOKEN_FILE"],
      [{ supernode: "qdfs1-secret@a:1", supernodeFile: "token" }, "--supernode-file token"],
    ])
      expect(await commands(`sso=${ODD_NAME}`, flags)).toEqual([`qdfs user revoke sso=eve-id ${shown}`]);
    expect(await commands("sso=ada")).toEqual(["qdfs user revoke sso=ada-id", "qdfs user revoke sso=it%27s%20%24%28ada%29"]);
  });

  test("the console lists and revokes a person, who counts as revoked until the next sign-in", async () => {
    const [root, alice] = [await served.signIn(ROOT_KEY.accessKey), await served.signInWith("sso")];
    expect((await alice.call("GET people")).code).toBe("ACCESS_DENIED");
    expect((await root.call("POST revoke-sessions", { name: "sso=alice-id" })).code).toBe("OK");
    expect((await alice.call("GET session")).code).toBe("ACCESS_DENIED");
    const revoked = (await root.call("GET people")).json.people.filter(({ revokedAtMs }) => revokedAtMs);
    expect(revoked).toMatchObject([{ name: "sso=alice-id", loginName: "alice" }]);
    await signIn({ iat: Math.ceil(Date.now() / 1_000) + 1 });
    await until(async () => (await find("alice-id")).revokedAtMs === undefined);
  });

  // A skipped test would count as one that could not run.
  if (kind === "secure")
    test("no other token reads or replaces the record, and its bytes are sealed", async () => {
      const { client } = served.s3;
      for (const role of ["reader", "writer", "gateway"]) {
        const { token } = await newToken(client, [served.address], { name: `a-${role}`, role, prefixes: ["/"], untilMs: 0 });
        const other = await patientClient({ addresses: [token] });
        const outcomes = await Promise.allSettled([other.read(SIGN_INS), other.put(SIGN_INS, Buffer.from("x"))]);
        await other.close();
        expect(outcomes.map(({ reason }) => reason?.code)).toEqual(["ACCESS_DENIED", "ACCESS_DENIED"]);
      }
      expect((await storedSignIns(client, undefined, runtime.random).read()).value).toEqual([]);
    });

  test("a damaged record begins again, without a change of the users or earlier versions", async () => {
    const { client } = served.s3;
    const state = async () => (await readUsers(client, runtime)).serial;
    const before = await state();
    await client.put(SIGN_INS, Buffer.from("nonsense"));
    expect((await users.signIns()).people).toEqual([]);
    expect((await signIn({ sub: "late" })).outcome).toBe("sso=late");
    await until(async () => (await find("late")) !== undefined);
    expect(await state()).toBe(before);
    expect(await client.versions(SIGN_INS)).toHaveLength(1);
  });
});
