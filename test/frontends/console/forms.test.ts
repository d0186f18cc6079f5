/** The forms refuse what cannot work, with the right reason, and still take the unusual values that do work. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { parseGatewayUrl } from "../../../src/core/base/web-address.ts";
import { defaultSettings } from "../../../src/core/bucket-settings/settings.ts";
import { unmatchedRuleWarnings } from "../../../src/frontends/buckets/unmatched-rules.ts";
import { attachGrant } from "../../../src/frontends/console/access/grant-changes.ts";
import * as changes from "../../../src/frontends/iam/users/changes.ts";
import { allow, ROOT_KEY, SharedConsole, userWith, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let root: Visitor;

const MANAGING = JSON.stringify({ Statement: { Effect: "Allow", Action: "admin:*" } });

beforeAll(async () => {
  served = await SharedConsole.start("open");
  for (const bucket of ["team", "logs", "site"]) await served.buckets.create(bucket, "test");
  for (const path of [
    "/team/report.pdf",
    "/team/plan.pdf",
    "/team/both",
    "/team/both/x",
    "/team//odd/x",
    "/logs/logs/a",
    "/logs/a*b",
  ])
    await served.s3.client.put(path, Buffer.from("x"));
  await served.changeUsers(
    userWith("anna", allow(["PutObject"], ["team/inbox/*"])),
    attachGrant({ user: "anna" }, { path: "/team/old/*.txt/", level: "read" }),
    attachGrant({ user: "anna" }, { path: "/team/plan.pdf/", level: "read" }),
    userWith("chief"),
    changes.putPolicy("managing", MANAGING),
    changes.addToGroup("admins", ["chief"]),
    changes.attachPolicies({ group: "admins" }, ["managing"]),
    changes.addToGroup("former", []),
    changes.setGroupEnabled("former", false),
  );
  root = await served.signIn(ROOT_KEY.accessKey);
});

afterAll(() => served?.[Symbol.asyncDispose]());

async function refusal(call: string, query: Record<string, string>, fields = {}, who = root): Promise<string> {
  const { code, json } = await who.call(call, query, call.startsWith("GET") ? undefined : fields);
  return code === "OK" ? "accepted" : `${json.details?.field}: ${json.message}`;
}

test("Check access takes every spelling of a path, and names a missing bucket", async () => {
  const question = { accessKey: "anna", action: "PutObject" };
  for (const start of ["", "/", "s3://", "arn:aws:s3:::", " qdfs:/"])
    expect((await root.call("GET can", { ...question, resource: `${start}team/inbox/x` })).json.isAllowed).toBe(true);
  expect((await root.call("GET can", { ...question, resource: "taem/x" })).json.reason).toContain('no bucket called "taem"');
  expect(await refusal("GET can", { ...question, resource: "https://nas/team/x" })).toMatch(/^resource: .*server's address/);
});

test("a folder is shared only if it can be one, or if it exists", async () => {
  const give = (path: string) => refusal("POST grant", { kind: "user", name: "anna" }, { path, level: "read" });
  expect(await give("team/report.pdf")).toMatch(/^path: .*This is a file/);
  expect(await give("team/hr/*.txt")).toMatch(/^path: .*Wildcards/);
  expect(await give("team//hr")).toMatch(/^path: .*Two slashes/);
  for (const path of ["team/both", "team//odd", " s3://team/later/* "]) expect(await give(path)).toBe("accepted");
  const { grants } = (await root.call("GET grants")).json.find(({ name }) => name === "anna");
  expect(Object.fromEntries(grants.map(({ path, obstacle = "" }) => [path, obstacle]))).toEqual({
    "/team/both/": "",
    "/team//odd/": "",
    "/team/later/": "",
    "/team/plan.pdf/": "no folder has exactly this name",
    "/team/old/*.txt/": "no folder has exactly this name",
  });
});

test("the refusal of a folder does not tell a user about a file that it may not read", async () => {
  const anna = await served.signIn("anna");
  const limit = (path: string) => refusal("POST create-service-account", { user: "anna" }, { path }, anna);
  expect(await limit("team/report.pdf")).toBe(await limit("team/missing.pdf"));
});

test("a lifecycle rule gets a prefix that can match", async () => {
  const save = async (prefix: string) => {
    const said = await refusal("POST lifecycle-rule", { name: "logs" }, { id: prefix, prefix, expireDays: "900" });
    return said === "accepted" ? (await served.buckets.requireCurrent("logs")).lifecycle.at(-1)?.prefix : said;
  };
  const stored = {
    "tmp/*": "tmp/",
    "old/ ": "old/",
    "s3://logs/x/": "x/",
    "/logs/logs/new/": "logs/new/",
    "logs/": "logs/",
    "a*": "a*",
  };
  for (const [typed, prefix] of Object.entries(stored)) expect(await save(typed)).toBe(prefix);
  for (const typed of ["logs/tmp/", "/tmp/", "s3://team/x", "*.log", "*", "a//b"])
    expect(await save(typed)).toMatch(/^prefix: This prefix would match nothing/);
  await served.buckets.change(
    "logs",
    ({ lifecycle }) => ({ lifecycle: [...lifecycle, { ...lifecycle[0], id: "s3", prefix: "tmp/*" }] }),
    "",
  );
  const { json: shown } = await root.call("GET lifecycle", { name: "logs" });
  expect(shown.filter(({ warnings }) => warnings).map(({ title }) => title)).toEqual(["/logs/logs/new/", "s3"]);
});

test("a CORS origin is stored as browsers send it, and one from S3 that never matches is pointed out", async () => {
  const save = (origins: string) => refusal("POST cors-rule", { name: "site" }, { origins, methods: "PUT" });
  expect(await save("shop.example.com")).toMatch(/^origins: .*https:\/\//);
  expect(await save("https://Up.Example.com:443/, https://bücher.example, *.example.org")).toBe("accepted");
  for (const origin of ["https://up.example.com", "https://xn--bcher-kva.example", "http://a.example.org"]) {
    const headers = { origin, "access-control-request-method": "PUT" };
    expect((await fetch(`${served.s3.gateway.endpoint}/site/a`, { method: "OPTIONS", headers })).status).toBe(200);
  }
  const rule = "<CORSRule><AllowedOrigin>shop.example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>";
  await served.s3.send("PUT", "/team?cors", `<CORSConfiguration>${rule}</CORSConfiguration>`);
  expect((await root.call("GET cors", { name: "team" })).json[0].warnings).toEqual([expect.stringContaining("never matches")]);
});

test("provisioning hears of the same rules", () => {
  const lifecycle = ["tmp/*", "site/tmp/", "tmp/ ", "tmp/", ""].map((prefix) => ({ id: "a", prefix, tags: {} }));
  const cors = [{ origins: ["https://Up.Example.com:443", "*", "http://localhost:*"], methods: [], headers: [], exposed: [] }];
  expect(unmatchedRuleWarnings("site", { ...defaultSettings(0), lifecycle, cors })).toHaveLength(4);
});

test("a quota of 0 is refused, and none removes the quota", async () => {
  const set = (quota: string) => refusal("POST change-bucket", { name: "site", quota });
  expect(await set("1 GiB")).toBe("accepted");
  for (const zero of ["0", "0 GiB"]) expect(await set(zero)).toMatch(/^quota: .*refuse every upload/);
  expect(await set("None")).toBe("accepted");
  expect((await served.buckets.requireCurrent("site")).quotaBytes).toBeUndefined();
});

test("a manager cannot lock itself out in any way, but can change what it does not depend on", async () => {
  const chief = await served.signIn("chief");
  const seen = String((await root.call("GET users")).json.policies.find(({ name }) => name === "managing").updatedAtMs);
  const text = JSON.stringify({ Statement: allow(["GetObject"]) });
  for (const [call, query, fields] of [
    ["change-group", { name: "admins" }, { status: "off" }],
    ["change-group", { name: "admins" }, { "remove-user": "chief" }],
    ["change-group", { name: "admins" }, { "remove-policy": "managing" }],
    ["change-user", { name: "chief" }, { "add-group": "former" }],
    ["change-user", { name: "chief" }, { status: "off" }],
    ["change-policy", { name: "managing", seen }, { text }],
    ["remove-user", { name: "chief" }, {}],
  ] as const)
    expect(await refusal(`POST ${call}`, query, fields, chief)).toContain("your own right to manage users");
  expect(await refusal("POST change-user", { name: "chief" }, { "add-policy": "managing" }, chief)).toBe("accepted");
  expect(await refusal("POST change-user", { name: "chief" }, { "remove-group": "admins" }, chief)).toBe("accepted");
});

test("names and addresses are refused for the rule that they break", async () => {
  const buckets = { "192.168.1.1": "IP address", "a..b": "two dots", "-abc": "begins and ends", My: "lower-case" };
  for (const [name, reason] of Object.entries(buckets)) expect(await refusal("POST create-bucket", { name })).toContain(reason);
  for (const [name, reason] of Object.entries({ "my key": "without spaces", "dn-1": "stand for servers" }))
    expect(await refusal("POST create-key", { name, role: "writer" })).toContain(reason);
  const urls = {
    "localhost:9000": "begin with http://",
    "http://a/bucket": "write http://a,",
    "http://a:b@c": "key",
    "http://a:x": "port",
  };
  for (const [url, reason] of Object.entries(urls)) expect(() => parseGatewayUrl(url)).toThrow(reason);
  expect(parseGatewayUrl(" HTTPS://S3.example.com:443/ ")).toBe("https://s3.example.com");
});
