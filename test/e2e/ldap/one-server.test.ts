/** A real server with a real OpenLDAP, managed with mc. */
import { expect, test } from "bun:test";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { sessionIn, tryKey } from "../../frontends/iam/oidc/web-identity.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { builtBinary } from "../../support/harness.ts";
import { until } from "../../support/patience.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import type { S3Key } from "../../support/s3-caller.ts";
import { HAS_SLAPD, LOOKUP, passwordOf, Slapd } from "../../support/slapd.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDirectory = temporaryDirs();

async function run(command: string[], env: Record<string, string | undefined>): Promise<{ text: string; code: number }> {
  const child = Bun.spawn(command, { env, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  endWithThisProcess(child);
  const [stdout, stderr, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  return { text: stdout + stderr, code };
}

test.if(HAS_SLAPD)("people get and lose their access over LDAPS and StartTLS, and an outage is reported", async () => {
  await installClients();
  const [root, home, slapd] = [newDirectory(), newDirectory(), await Slapd.start(newDirectory())];
  await using _ = { [Symbol.asyncDispose]: () => slapd.stop() };
  const [anna, bert] = [await slapd.addPerson("anna"), await slapd.addPerson("bert")];
  const staff = await slapd.addGroup("staff", [anna, bert]);
  let [endpoint, logs] = ["", ""];
  const mc = async ({ accessKey, secretKey, token }: S3Key, ...words: string[]): Promise<string> => {
    const MC_HOST_store = endpoint.replace("//", `//${[accessKey, secretKey, token].filter(Boolean).join(":")}@`);
    const { text, code } = await run(["mc", "--json", "idp", "ldap", ...words], {
      PATH: process.env.PATH,
      HOME: home,
      MC_UPDATE: "off",
      MC_HOST_store,
    });
    if (code !== 0) throw new Error(text);
    return text;
  };
  const signIn = async (name: string, password = passwordOf(name)) => {
    const query = new URLSearchParams({ Action: "AssumeRoleWithLDAPIdentity", LDAPUsername: name, LDAPPassword: password });
    return sessionIn(await (await fetch(`${endpoint}/?${query}`, { method: "POST", keepalive: false })).text());
  };
  const outcomes = (...keys: S3Key[]) => Promise.all(keys.map((key) => tryKey(endpoint, key)));
  let held: S3Key[];

  {
    const file = join(home, "ldap.toml");
    writeFileSync(file, slapd.file("ldaps"));
    await using server = await launch(root, ["--ldap", file, "--access-log", join(home, "access.log")]);
    await server.ready;
    ({ endpoint } = server);
    await mc(ROOT_KEY, "policy", "attach", "store", "readwrite", "--group", staff);
    await mc(ROOT_KEY, "policy", "attach", "store", "consoleAdmin", "--user", "bert");
    const [ofAnna, ofBert] = [await signIn("anna"), await signIn("bert")];
    expect(await mc(ofBert, "policy", "entities", "store", "--user", "anna")).toContain(staff);
    await expect(mc(ofAnna, "policy", "attach", "store", "consoleAdmin", "--user", "anna")).rejects.toThrow("Access Denied");
    await expect(mc(ofBert, "policy", "detach", "store", "consoleAdmin", "--user", "bert")).rejects.toThrow("your own right");
    const own = JSON.parse(await mc(ofAnna, "accesskey", "create", "store"));
    const given = JSON.parse(await mc(ROOT_KEY, "accesskey", "create", "store", "bert"));
    await mc(ofAnna, "accesskey", "edit", "store", own.accessKey, "--name", "nightly");
    expect(await mc(ofAnna, "accesskey", "info", "store", own.accessKey)).toContain("nightly");
    const listed = await mc(ofAnna, "accesskey", "ls", "store");
    expect([listed.includes(own.accessKey), listed.includes(given.accessKey)]).toEqual([true, false]);
    await mc(ofAnna, "accesskey", "disable", "store", own.accessKey);
    expect(await outcomes(own)).toEqual(["InvalidAccessKeyId"]);
    await mc(ofAnna, "accesskey", "enable", "store", own.accessKey);
    await expect(mc(own, "accesskey", "create", "store")).rejects.toThrow("Access Denied");
    expect((await signIn(passwordOf("anna"), "anna")).outcome).toStartWith("InvalidParameterValue");
    held = [ofAnna, own, ofBert, given];
    logs += server.log();
  }

  const doctorAt = async (supernode: string) =>
    (await run([builtBinary(), "doctor", "--json"], { HOME: home, QDFS_SUPERNODE: supernode })).text;
  {
    await using withoutLdap = await launch(root, []);
    const { supernode } = await withoutLdap.ready;
    ({ endpoint } = withoutLdap);
    await until(async () => (await doctorAt(supernode)).includes("ldap-missing"));
    expect(await outcomes(...held)).not.toContain("ok");
  }

  await slapd.stop();
  mkdirSync(join(home, "CAs"));
  copyFileSync(slapd.certificate, join(home, "CAs/company.crt"));
  await using server = await launch(root, ["--certs-dir", home], builtBinary(), slapd.variables({ SERVER_STARTTLS: "on" }));
  const { supernode, processes } = await server.ready;
  ({ endpoint } = server);
  const doctor = () => doctorAt(supernode);
  await until(async () => (await doctor()).includes("ldap-problem"));
  expect(await outcomes(...held)).toEqual(["ok", "ok", "ok", "ok"]);
  expect((await signIn("anna")).outcome).toStartWith("ServiceUnavailable");

  await slapd.resume();
  await slapd.remove(anna);
  const hasEnded = () => Bun.sleep(200).then(async () => (await tryKey(endpoint, held[1])) !== "ok");
  await until(hasEnded, "the leaver's key has ended", 90_000);
  expect(await outcomes(...held)).toEqual(["InvalidToken", "InvalidAccessKeyId", "ok", "ok"]);
  expect((await signIn("bert")).outcome).toBe("ldap=bert");
  await until(async () => !(await doctor()).includes("ldap-problem"));
  await mc(ROOT_KEY, "accesskey", "rm", "store", held[3].accessKey);
  expect(await outcomes(held[3])).toEqual(["InvalidAccessKeyId"]);

  const children = processes.filter(({ pid }) => pid !== server.pid);
  expect(children.length).toBeGreaterThan(0);
  for (const { pid } of children) expect(readFileSync(`/proc/${pid}/environ`, "utf8")).not.toContain(LOOKUP.password);
  logs += server.log() + readFileSync(join(home, "access.log"), "utf8");
  expect(logs).toContain("AssumeRoleWithLDAPIdentity");
  expect(logs).not.toContain("password-of");
  expect(await run(["grep", "-rl", "password-of", root], { PATH: process.env.PATH })).toEqual({ text: "", code: 1 });
});
