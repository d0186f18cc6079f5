import { expect, test } from "bun:test";
import { allow, deny, SharedConsole, userWith } from "./shared-console.ts";

test("tags and legal holds change only the shown version, within the rules of S3 and the conditions of policies", async () => {
  await using served = await SharedConsole.start("open");
  const noRelease = deny(["PutObjectLegalHold"], ["*"], { StringEquals: { "s3:object-lock-legal-hold": "OFF" } });
  const noPublishing = deny(["PutObjectTagging"], ["*"], { StringEquals: { "s3:RequestObjectTag/public": "yes" } });
  await Promise.all([
    served.buckets.create("plain", "test"),
    served.buckets.create("vault", "test", true),
    served.changeUsers(userWith("anna", allow(["*"]), noRelease, noPublishing)),
  ]);
  for (const path of ["/plain/a", "/vault/a", "/vault/a"]) await served.s3.send("PUT", path, "a");
  const anna = await served.signIn("anna");
  const file = { path: "/vault/a", current: "2" };
  const tag = async (tags: object, query = {}) =>
    (await anna.call("POST tags", { ...file, ...query }, Object.entries(tags))).code;
  const hold = async (status: string, query = {}) => (await anna.call("POST legal-hold", { ...file, status, ...query })).code;

  expect([await tag({ team: "red" }), await hold("ON")]).toEqual(["OK", "OK"]);
  expect([await tag({ public: "yes" }), await hold("OFF")]).toEqual(["ACCESS_DENIED", "ACCESS_DENIED"]);
  expect([await tag({ "": "no key" }), await hold("maybe")]).toEqual(["BAD_USAGE", "BAD_USAGE"]);
  expect(await tag({ team: "blue" }, { current: "1" })).toBe("VERSION_DIFFERS");
  expect(await hold("ON", { path: "/plain/a", current: "1" })).toBe("BAD_USAGE");
  const shown = { version: 2, tags: [["team", "red"]], hasLegalHold: true, mayTag: true, mayHold: false };
  expect((await anna.call("GET file", file)).json).toMatchObject(shown);
  await tag({});
  expect((await served.s3.send("GET", "/vault/a?tagging")).text).not.toContain("team");
});
