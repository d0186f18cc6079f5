/** Sessions and revocations when a cluster is secured, or gets new keys. */
import { expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { UserAdministration } from "../../../../src/frontends/iam/users/administration.ts";
import { addUser } from "../../../../src/frontends/iam/users/changes.ts";
import { UserRegister } from "../../../../src/frontends/iam/users/register.ts";
import { revokeSessions } from "../../../../src/frontends/iam/users/sign-ins.ts";
import { LONG } from "../../../support/long.ts";
import { until } from "../../../support/patience.ts";
import { World } from "../../s3/authorization/world.ts";
import { TestProvider } from "./test-provider.ts";
import { sessionIn } from "./web-identity.ts";

test.if(LONG)("new keys and the adoption of an open cluster's users end all sessions, and keep revoked tokens out", async () => {
  using remote = new TestProvider();
  const world = await World.start({ providers: [remote.config()] });
  await using _ = { [Symbol.asyncDispose]: () => world.close() };
  const [{ client }, runtime] = [world.served, realRuntime("quiet")];
  const users = new UserAdministration(client, runtime);
  const [alice, bob] = [await remote.token(), await remote.token({ sub: "bob" })];
  const assume = async (WebIdentityToken: string) => {
    const query = { Action: "AssumeRoleWithWebIdentity", WebIdentityToken };
    return sessionIn((await world.send(undefined, { method: "POST", path: "/", query })).text);
  };
  const list = async (key) => (await world.send(key, { method: "GET", path: "/" })).code ?? "ok";
  const across = async (change: () => Promise<unknown>) => {
    const session = await assume(alice);
    expect(await list(session)).toBe("ok");
    await change();
    await until(async () => (await list(session)) === "InvalidToken" && (await list(await assume(alice))) === "ok");
    expect([await list(session), (await assume(bob)).outcome]).toEqual(["InvalidToken", expect.stringContaining("were revoked")]);
  };
  const rotate = () => users.carryOverNewKeys(async () => {}, true);
  await assume(bob);
  await world.changeUsers(revokeSessions("sso=bob"));
  await across(rotate);
  await world.changeUsers(addUser("anna", "long-enough"));
  await across(rotate);
  await across(async () => {
    const stored = await world.callers.register.read();
    await new UserRegister(client, runtime, undefined).replace(stored.version, stored.users);
    await users.adopt((await users.unadopted()).code);
  });
});
