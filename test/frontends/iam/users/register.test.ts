/** The register of the users, in real open and secure clusters. */
import { expect, test } from "bun:test";
import { inflateRawSync } from "node:zlib";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { newToken } from "../../../../src/cli/locations/new-token.ts";
import { serveUpS3 } from "../../../../src/cli/serve/up-s3.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { USERS } from "../../../../src/core/base/register-name.ts";
import { USERS_ACCOUNT } from "../../../../src/core/cluster/accounts.ts";
import { policyFindings } from "../../../../src/core/doctor/policies.ts";
import { USERS_KNOWN_MS } from "../../../../src/core/limits.ts";
import { SecurityMode } from "../../../../src/core/wire/generated/messages.ts";
import { S3Keys } from "../../../../src/frontends/iam/keys/s3-keys.ts";
import {
  createS3Key,
  ensureUsersAccount,
  requireKeepsUserSecrets,
  requireUsersAccount,
  usersAccountKey,
  usersProblem,
} from "../../../../src/frontends/iam/users/account.ts";
import { readUsers, UserAdministration } from "../../../../src/frontends/iam/users/administration.ts";
import { addUser, attachPolicies, putPolicy, removePolicy, removeUser } from "../../../../src/frontends/iam/users/changes.ts";
import { UserRegister } from "../../../../src/frontends/iam/users/register.ts";
import { patientClient } from "../../../support/patient-client.ts";
import { ServedS3 } from "../../s3/served.ts";
import { POLICY, runtime, waits } from "./fixtures.ts";

const OPTIONS = { isS3Key: () => false };
const ALL = { prefixes: ["/"], untilMs: 0 };

test("in an open cluster, racing managers lose nothing", async () => {
  await using s3 = await ServedS3.start();
  const manager = () => new UserRegister(s3.client, runtime, undefined);
  expect((await manager().read()).users.serial).toBe(0);
  await expect(manager().change(removeUser("anna"), OPTIONS)).rejects.toMatchObject({ refusal: "NoSuchUser" });

  waits.length = 0;
  const names = ["anna", "bert", "carl", "dora", "anna"];
  const added = await Promise.allSettled(names.map((name, at) => manager().change(addUser(name, `secret-${at}`), OPTIONS)));
  expect(added.flatMap((one) => (one.status === "rejected" ? one.reason.refusal : []))).toEqual(["NameInUse"]);
  expect(waits).toEqual(Array(4).fill(USERS_KNOWN_MS));
  const first = await manager().read();
  expect([first.users.serial, [...first.users.users.keys()].sort()]).toEqual([4, ["anna", "bert", "carl", "dora"]]);
  expect(first.users.users.get("anna").secretKey).toBe(added[0].status === "fulfilled" ? "secret-0" : "secret-4");
  expect(await manager().read(first)).toBe(first);

  await manager().change(putPolicy("photos", POLICY), OPTIONS);
  const rivals = [attachPolicies({ user: "anna" }, ["photos"]), removePolicy("photos")];
  const raced = await Promise.allSettled(rivals.map((change) => manager().change(change, OPTIONS)));
  expect(raced.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
  const { users } = await manager().read(first);
  expect([users.serial, users.users.get("anna").policies.length]).toEqual([6, users.policies.size]);
});

test("a value of the wrong type is refused, and leaves the users readable", async () => {
  await using s3 = await ServedS3.start();
  const users = new UserAdministration(s3.client, runtime);
  await users.add("anna");
  const before = await users.export();
  const calls = [
    () => users.setEnabled("anna", "false"),
    () => users.setEnabled("anna"),
    () => users.changeGroup("staff", { add: ["anna"], isEnabled: 0 }),
    () => users.addServiceAccount("anna", { expiresAtMs: new Date(4e12) }),
    () => users.addServiceAccount("anna", { name: 5 }),
    () => users.add("bert", { secretKey: 123456789012 }),
  ];
  for (const call of calls) await expect(call()).rejects.toMatchObject({ code: "BAD_USAGE" });
  expect(await users.export()).toEqual(before);
});

test("in a secure cluster, only admins and the account of the users reach the register, and its secrets are sealed", async () => {
  let admin = "";
  await using s3 = await ServedS3.start({}, (token) => {
    admin = token;
    return serveUpS3(realRuntime("quiet"), token, 0);
  });
  const as = async (name: string, role: string) =>
    await patientClient({ addresses: [(await newToken(s3.client, [admin], { ...ALL, name, role })).token] });
  const [gateway, writer] = [await as("gw", "gateway"), await as("walt", "writer")];
  try {
    const key = await usersAccountKey(s3.client);
    expect((await s3.client.usersSigningKeys()).map(({ owner }) => owner)).toEqual([USERS_ACCOUNT]);
    await expect(s3.client.signingKeys()).rejects.toMatchObject({ code: "ACCESS_DENIED" });
    await new UserRegister(gateway.onBehalfOf(USERS_ACCOUNT), runtime, key).change(addUser("anna", "annas-secret"), OPTIONS);
    expect((await new UserRegister(s3.client, runtime, key).read()).users.users.get("anna").secretKey).toBe("annas-secret");
    expect(inflateRawSync((await s3.client.read(USERS)).bytes).toString()).not.toContain("annas-secret");

    for (const client of [gateway, gateway.onBehalfOf("s3-of-up"), writer]) {
      await expect(client.read(USERS)).rejects.toMatchObject({ code: "ACCESS_DENIED" });
      await expect(client.put(USERS, Buffer.from("x"))).rejects.toMatchObject({ code: "ACCESS_DENIED" });
    }
    await expect(s3.client.remove(USERS)).rejects.toThrow("only a put");
    const keys = new S3Keys(s3.client, runtime);
    await expect(
      keys.put({ ...ALL, name: USERS_ACCOUNT, role: "writer" }, { ...key, secretKey: "another-secret" }),
    ).rejects.toThrow("gateways act for users");

    // Revoking the account ends all users, and two admins who create it again agree on one key.
    await s3.client.removeAccount(USERS_ACCOUNT);
    const [next, same] = await Promise.all([1, 2].map(() => requireUsersAccount(s3.client, runtime)));
    expect([next.accessKey === key.accessKey, same]).toEqual([false, next]);
    const register = new UserRegister(s3.client, runtime, next);
    const { users, unadopted } = await register.read();
    expect([users.users.size, unadopted.origin, unadopted.users.users.get("anna").needsSecret]).toEqual([0, "other-key", true]);
    await expect(register.change(addUser("bert", "berts-secret"), OPTIONS)).rejects.toMatchObject({ refusal: "NotAdopted" });
  } finally {
    await Promise.all([gateway.close(), writer.close()]);
  }
});

test("users from the open time are in force only after exactly they were confirmed, and their clear secrets are gone", async () => {
  await using s3 = await ServedS3.start({}, (token) => serveUpS3(realRuntime("quiet"), token, 0));
  const users = new UserAdministration(s3.client, runtime);
  const asIfOpen = new UserRegister(s3.client, runtime, undefined);
  const diagnosis = async () => policyFindings({ usersProblem: await usersProblem(s3.client, runtime) }).map(({ kind }) => kind);
  expect(await requireKeepsUserSecrets(s3.client, runtime, USERS_ACCOUNT).catch(String)).toBeUndefined();
  await asIfOpen.change(addUser("anna", "annas-secret"), OPTIONS);
  expect(await diagnosis()).toEqual(["users-not-adopted"]);
  const reviewed = await users.unadopted();
  await asIfOpen.change(addUser("intruder", "planted-secret"), OPTIONS);
  await expect(users.list()).rejects.toThrow("qdfs user adopt");
  await expect(users.adopt(reviewed.code)).rejects.toThrow("have changed since");
  await users.adopt((await users.unadopted()).code, { without: ["intruder"] });
  const secrets = async () =>
    JSON.parse(Buffer.from(await users.export()).toString()).users.map((one) => [one.name, one.secretKey]);
  expect([await secrets(), await users.unadopted()]).toEqual([[["anna", "annas-secret"]], undefined]);
  expect(await diagnosis()).toEqual([]);
  await expect(requireKeepsUserSecrets(s3.client, runtime, USERS_ACCOUNT)).rejects.toThrow("destroy the secret keys");
  await requireKeepsUserSecrets(s3.client, runtime, "s3-of-up");
  expect(await s3.client.versions(USERS)).toHaveLength(1);
  await expect(users.discardUnadopted()).rejects.toThrow("no users are waiting");
  await expect(users.add("s3-of-up")).rejects.toThrow("already an S3 key");
  await expect(createS3Key(s3.client, runtime, { ...ALL, name: "anna", role: "reader" })).rejects.toThrow("is called anna");

  for (const keepSecrets of [true, false]) {
    const old = await usersAccountKey(s3.client);
    await users.carryOverNewKeys(async () => void (await s3.client.removeAccount(USERS_ACCOUNT)), keepSecrets);
    expect(await secrets()).toEqual([["anna", keepSecrets ? "annas-secret" : ""]]);
    expect((await usersAccountKey(s3.client)).accessKey).not.toBe(old.accessKey);
  }
  const { secretKey } = (await readUsers(s3.client, runtime)).users.get("anna");
  expect(secretKey).toMatch(/^[0-9a-f]{40}$/);

  await s3.client.put(USERS, Buffer.from("garbage"));
  await expect(users.list()).rejects.toMatchObject({ code: "CORRUPT" });
  expect(await diagnosis()).toEqual(["users-unreadable"]);
  await users.discardUnadopted();
  expect((await users.list()).users).toEqual([]);

  await users.add("bert", { secretKey: "berts-secret" });
  await s3.client.setSecurity(SecurityMode.MIXED);
  await users.carryOverToOpen(async () => void (await s3.client.setSecurity(SecurityMode.OPEN)));
  expect((await asIfOpen.read()).users.users.get("bert").secretKey).toBe("berts-secret");
});

test("a failure to create the account of the users is reported, unless another admin has just created it", async () => {
  const ensureWith = (code) => {
    const addAccount = () => Promise.reject(new QdfsError(code, "injected"));
    return ensureUsersAccount({ accounts: async () => [], addAccount }, runtime);
  };
  await expect(ensureWith("CLUSTER_UNREACHABLE")).rejects.toMatchObject({ code: "CLUSTER_UNREACHABLE" });
  expect(await ensureWith("ALREADY_EXISTS")).toBe(true);
});
