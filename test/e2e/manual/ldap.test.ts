/** Runs the commands of docs/guides/ldap.md against a real OpenLDAP. */
import { expect, test } from "bun:test";
import { freePort } from "../../../src/tools/free-port.ts";
import { sessionIn, tryKey } from "../../frontends/iam/oidc/web-identity.ts";
import { GROUPS, HAS_SLAPD, LOOKUP, passwordOf, Slapd } from "../../support/slapd.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { TypedDocument } from "../typed.ts";

const newDirectory = temporaryDirs();

async function signInAt(endpoint: string) {
  const body = new URLSearchParams({
    Action: "AssumeRoleWithLDAPIdentity",
    LDAPUsername: "anna",
    LDAPPassword: passwordOf("anna"),
  });
  return sessionIn(await (await fetch(endpoint, { method: "POST", body })).text());
}

test.if(HAS_SLAPD)("docs/guides/ldap.md connects a directory, gives rights and keys, and ends sessions", async () => {
  await using stack = new AsyncDisposableStack();
  const slapd = stack.adopt(await Slapd.start(newDirectory()), (one) => one.stop());
  await slapd.addGroup("design", [await slapd.addPerson("anna")]);
  const guide = stack.use(await TypedDocument.open("docs/guides/ldap.md"));
  await guide.run(`cp ${slapd.certificate} ldap-ca.pem; echo ${LOOKUP.password} > ldap-password`);
  await guide.type("settings", { "ldap.example.org:636": `127.0.0.1:${slapd.tlsPort}` });
  await guide.type("test");
  const address = `127.0.0.1:${await freePort()}`;
  const endpoint = `http://${address}`;
  await guide.type("server", { "./data": `./data --address ${address} --no-console --port 7000 --gateways 1` });
  for (const name of ["attach", "provision"]) await guide.type(name);
  const [, accessKey, secretKey] = /KEY_ID=(\S+) AWS_SECRET_ACCESS_KEY=(\S+)/.exec(await guide.type("keys"));
  const session = await signInAt(endpoint);
  const tryBoth = async () => [await tryKey(endpoint, session), await tryKey(endpoint, { accessKey, secretKey })];
  expect(await tryBoth()).toEqual(["ok", "ok"]);
  expect(await guide.type("revoke")).toContain(accessKey);
  expect(await tryBoth()).toEqual(["InvalidToken", "ok"]);
  expect(guide.left).toEqual([]);

  // The chart gives a gateway MinIO's variables in this way.
  const settings = slapd.variables({ SERVER_ADDR: `127.0.0.1:${slapd.tlsPort}`, SERVER_INSECURE: "off" });
  const variables = Object.entries(settings).map(([name, value]) => `${name}='${value}'`);
  const port = await freePort();
  await guide.serve(`${variables.join(" ")} NODE_EXTRA_CA_CERTS=ldap-ca.pem qdfs s3 --port ${port}`);
  expect(await tryKey(endpoint, await signInAt(`http://127.0.0.1:${port}`))).toBe("ok");

  // The failures of the test command, and the commands without the directory's settings.
  const failure = (command: string) => guide.run(command).then((said) => `no failure: ${said}`, String);
  expect(await failure("qdfs user ldap bert --ldap ldap.toml")).toContain('the directory has no person "bert"');
  expect(await failure("grep -v ca-file ldap.toml > other.toml; QDFS_LDAP=other.toml qdfs user ldap")).toMatch(
    /exit 5.*self.signed/s,
  );
  expect(await failure("qdfs user attach readonly --ldap-group design")).toContain("is not a DN");
  expect(await guide.run("qdfs user attach design --ldap-user anna")).toContain("nothing has checked");
  expect(await guide.run(`qdfs user detach design --ldap-group cn=DESIGN,${GROUPS}`)).toContain(
    "ldap=anna still has design directly",
  );
  // A local user of the same name shares nothing with the person.
  await guide.run("qdfs user add anna; qdfs user attach readonly writeonly --user anna; qdfs user detach writeonly --user anna");
  expect(await guide.run("qdfs user ls")).toMatch(/^anna +enabled +readonly +-$.*^ldap=anna +active/ms);
  expect(await failure("qdfs user can anna PutObject reports/a")).toContain("exit 4");
  expect(await guide.run("qdfs user can ldap=anna PutObject reports/a")).toContain("yes");
});
