/** The web console's API for the people of a real OpenLDAP. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { FAILURES_PER_KEY } from "../../../src/frontends/iam/sign-in-limit.ts";
import { putPolicy } from "../../../src/frontends/iam/users/changes.ts";
import { attachLdapPolicies } from "../../../src/frontends/iam/users/ldap-mappings.ts";
import { GROUPS, HAS_SLAPD, PEOPLE, passwordOf, Slapd } from "../../support/slapd.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { tryKey } from "../iam/oidc/web-identity.ts";
import { allow, ROOT_KEY, SharedConsole, userWith, Visitor } from "./shared-console.ts";

const newDirectory = temporaryDirs();
const DESIGN = `cn=design,${GROUPS}`;
const HOME = `$\{ldap:username}`;

describe.if(HAS_SLAPD)("the web console with a directory", () => {
  let slapd: Slapd;
  let served: SharedConsole;
  let root: Visitor;
  const signIn = (name: string) => served.signIn(name, passwordOf(name));
  const bucketsOf = async (visitor: Visitor) => (await visitor.call("GET buckets")).json.map(({ name }) => name);
  const can = async (accessKey: string, resource: string) =>
    (await root.call("GET can", { accessKey, action: "GetObject", resource })).json;

  beforeAll(async () => {
    slapd = await Slapd.start(newDirectory());
    const members: string[] = [];
    for (const name of ["anna", "bert", "dora", "emil"]) members.push(await slapd.addPerson(name));
    await slapd.addPerson("guest");
    await slapd.addGroup("design", members);
    served = await SharedConsole.start("secure", {}, [], { ldap: slapd.config() });
    for (const bucket of ["design", "finance", "home"]) await served.buckets.create(bucket, "test");
    root = await served.signIn(ROOT_KEY.accessKey);
    // The first change creates the account of the users.
    await root.call("POST create-group", { name: "locals" });
    const Statement = [
      allow(["*"], ["design", "design/*"]),
      allow(["*"], [`home/${HOME}/*`]),
      allow(["ListBucket"], ["home"], { StringLike: { "s3:prefix": `${HOME}/*` } }),
    ];
    await served.changeUsers(
      userWith("bert", allow(["*"], ["finance", "finance/*"])),
      putPolicy("design", JSON.stringify({ Version: "2012-10-17", Statement })),
      attachLdapPolicies({ kind: "group", dn: DESIGN }, ["design"]),
    );
  });
  afterAll(() => served?.[Symbol.asyncDispose]());
  afterAll(() => slapd?.stop());

  test("the secret decides whether a name is that of a local user or of a person", async () => {
    const [local, person] = [await served.signIn("bert"), await signIn("bert")];
    expect(await bucketsOf(local)).toEqual(["finance"]);
    expect(await bucketsOf(person)).not.toContain("finance");
    expect((await person.call("GET session")).json).toMatchObject({
      user: "ldap=bert",
      displayName: "bert",
      isOfDirectory: true,
      isManager: false,
      mayChangeOwnSecret: false,
    });
    expect((await person.call("GET service-accounts", { user: "bert" })).code).toBe("ACCESS_DENIED");
    expect((await local.call("GET service-accounts", { user: "ldap=bert" })).code).toBe("ACCESS_DENIED");
  });

  test("strangers get one answer for every name, and only a few tries", async () => {
    const attempt = (name: string, password: string) =>
      new Visitor(served.link).trySignIn(name, password, { "x-forwarded-for": "192.0.2.1" });
    const answers = new Set<string>();
    for (const name of ["anna", "bert", "nobody", ROOT_KEY.accessKey])
      for (const password of ["", "wrong"]) answers.add((await attempt(name, password)).text);
    expect([...answers].map((text) => JSON.parse(text).message)).toEqual(["The name or the password is wrong."]);
    for (let count = 2; count < FAILURES_PER_KEY; count++) await attempt("anna", "wrong");
    expect((await attempt("ANNA", passwordOf("anna"))).code).toBe("OVERLOADED");
    expect((await attempt("guest", passwordOf("guest"))).json.message).toContain("No policy is attached to guest");
  });

  test("a person finds their folder and shares a file, and a revocation ends that but not their key", async () => {
    const anna = await served.signIn("ANNA", passwordOf("anna"));
    expect((await anna.call("GET own-folders", { path: "/home" })).json).toEqual(["/home/anna/"]);
    await served.s3.client.put("/design/a.txt", Buffer.from("content"));
    const { endpoint } = served.s3.gateway;
    const link = await anna.call("POST link", { path: "/design/a.txt" }, String(new URLSearchParams({ endpoint, ttl: "1h" })));
    expect(await (await fetch(link.json.url)).text()).toBe("content");
    const key = (await anna.call("POST create-service-account", { user: "ldap=anna" })).json;
    expect((await anna.call("GET key-access", { accessKey: key.accessKey })).json.folder).toBe("/design/");

    expect((await root.call("POST revoke-sessions", { name: "ldap=anna" })).code).toBe("OK");
    expect((await anna.call("GET session")).json.details.needsKey).toBe(true);
    expect((await fetch(link.json.url)).ok).toBe(false);
    expect(await tryKey(endpoint, key)).toBe("ok");
  });

  test("signing out ends a copy of the cookie", async () => {
    const anna = await signIn("anna");
    await anna.call("POST sign-out");
    expect((await anna.call("GET session")).code).toBe("ACCESS_DENIED");
  });

  test("a manager explains, and gives a key to, somebody who has never signed in", async () => {
    expect(await can("ldap=DORA", "home/dora/a")).toMatchObject({ isAllowed: true, reason: expect.stringContaining(DESIGN) });
    expect((await can("ldap=dora", "home/anna/a")).isAllowed).toBe(false);
    expect((await can("ldap=guest", "design/a")).reason).toContain("cannot sign in");
    expect((await can("dora", "design/a")).message).toContain("write ldap=dora");
    const key = (await root.call("POST create-service-account", { user: "ldap=dora" })).json;
    expect(await tryKey(served.s3.gateway.endpoint, key)).toBe("ok");
    expect((await root.call("GET person", { name: "dora" })).json).toMatchObject({ keyCount: 1, groups: [DESIGN] });
  });

  test("the list of who can reach a folder has the groups of the directory", async () => {
    const reachOf = async (path: string) =>
      (await root.call("GET reach", { path })).json.find(({ match }) => match?.value === DESIGN)?.reach.read;
    expect([await reachOf("/design"), await reachOf("/finance")]).toEqual(["all", undefined]);
    expect(await reachOf("/home/emil")).toBeDefined();
  });

  test("a person can be a manager, and cannot end that right by mistake", async () => {
    const mapping = { kind: "user", holder: "emil", policy: "consoleAdmin" };
    expect((await root.call("POST directory-attach", {}, { ...mapping, holder: "emill" })).json.details.field).toBe("holder");
    expect((await root.call("POST directory-attach", {}, mapping)).json.dn).toBe(`uid=emil,${PEOPLE}`);
    const emil = await signIn("emil");
    expect((await emil.call("POST directory-attach", {}, { ...mapping, holder: "guest", policy: "readonly" })).code).toBe("OK");
    expect((await emil.call("POST directory-detach", {}, mapping)).code).toBe("WRONG_STATE");
  });

  test("while the directory is down, keys sign in, sessions go on, and a DN can lose its policy", async () => {
    const anna = await signIn("anna");
    await slapd.stop();
    const refusal = await new Visitor(served.link).trySignIn("dora", passwordOf("dora"));
    expect([refusal.status, refusal.text.includes("dc=")]).toEqual([503, false]);
    expect(await bucketsOf(await served.signIn("bert"))).toEqual(["finance"]);
    expect(await bucketsOf(anna)).toContain("design");
    const mapping = { kind: "group", holder: DESIGN.toUpperCase(), policy: "design" };
    expect((await root.call("POST directory-detach", {}, { ...mapping, holder: `cn=desing,${GROUPS}` })).code).toBe("NOT_FOUND");
    expect((await root.call("POST directory-detach", {}, mapping)).code).toBe("OK");
    expect((await anna.call("GET files", { path: "/design" })).code).toBe("ACCESS_DENIED");
  });
});
