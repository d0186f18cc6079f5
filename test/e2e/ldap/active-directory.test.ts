/** `qdfs server` with Samba's Active Directory. The user filter does not exclude disabled or expired accounts. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Access, statusOf } from "../../host/minio/requests.ts";
import { until } from "../../support/harness.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { ROOT_KEY, TestNetwork } from "../machines.ts";
import { lastingKey, mc, PROMISED_MS, signIn } from "./people.ts";
import { DOMAIN, startSamba, WITH_SAMBA } from "./samba.ts";

const newDir = temporaryDirs();
const PASSWORD = "Some-Pa55word";
const STAFF = `OU=Staff,${DOMAIN}`;
const NAMES = ["stays", "disabled", "expired", "replaced", "renamed", "ungrouped"];
const [ENABLED, DISABLED] = [512, 514];
/** The year 2020, in steps of 100 ns from the year 1601. */
const LONG_AGO = "132223104000000000";

/** As usual in Active Directory, the DN has a full name with a comma, and not the login name. */
const dnOf = (name: string): string => `CN=Person\\, ${name},${STAFF}`;

function account(name: string): string {
  const password = Buffer.from(`"${PASSWORD}"`, "utf16le").toString("base64");
  return `dn: ${dnOf(name)}\nobjectClass: user\nsAMAccountName: ${name}\nuserAccountControl: ${ENABLED}\nunicodePwd:: ${password}`;
}

function group(name: string, members: readonly string[]): string {
  return [`dn: CN=${name},${STAFF}`, "objectClass: group", ...members.map((dn) => `member: ${dn}`)].join("\n");
}

function modified(dn: string, operation: string, type: string, value: string | number): string {
  return `dn: ${dn}\nchangetype: modify\n${operation}: ${type}\n${type}: ${value}`;
}

test.if(WITH_SAMBA)(
  "people of an Active Directory get the policies of nested groups, and lose them with their accounts",
  async () => {
    await using network = await TestNetwork.create(1);
    const [[machine], home] = [network.machines, newDir()];
    await using samba = await startSamba(machine, newDir());
    const change = (...records: string[]) => samba.change(`${records.join("\n\n")}\n`);
    await change(
      `dn: ${STAFF}\nobjectClass: organizationalUnit`,
      ...[...NAMES, "lookup", "outsider"].map(account),
      group("Team", NAMES.map(dnOf)),
      group("Department", [`CN=Team,${STAFF}`]),
    );
    // A search from the top of the domain also returns references to the other partitions.
    const settings = {
      address: "127.0.0.1",
      "ca-file": samba.certificate,
      "bind-dn": dnOf("lookup"),
      "bind-password": PASSWORD,
      "user-bases": [DOMAIN],
      "user-filter": "(&(objectCategory=person)(sAMAccountName=%s))",
      "group-bases": [DOMAIN],
      "group-filter": "(&(objectClass=group)(member:1.2.840.113556.1.4.1941:=%d))",
    };
    const file = join(home, "ldap.toml");
    const lines = Object.entries(settings).map(([name, value]) => `${name} = ${JSON.stringify(value)}\n`);
    writeFileSync(file, lines.join(""), { mode: 0o600 });
    const start = () => machine.start([join(network.mount, "data"), "--ldap", file, "--address", ":9000"]).ready;
    await start();

    const root = { endpoint: machine.s3, ...ROOT_KEY };
    await mc(home, root, "mb", "m/docs");
    await mc(home, root, "idp", "ldap", "policy", "attach", "m", "readwrite", `--group=cn=department,${STAFF.toLowerCase()}`);
    const signInAs = (name: string, password = PASSWORD) => signIn(machine.s3, name, password);
    expect([await signInAs("stays", "wrong"), await signInAs("stays", ""), await signInAs("outsider")]).toEqual(
      Array(3).fill(undefined),
    );
    const credentials = new Map<string, readonly Access[]>();
    for (const name of NAMES) {
      const session = await signInAs(name.toUpperCase());
      expect(session, name).toBeDefined();
      credentials.set(name, [session, await lastingKey(home, session)]);
    }
    const writes = async (name: string) =>
      (await Promise.all(credentials.get(name).map((one) => statusOf(one, "PUT", "docs/a")))).join();
    for (const name of NAMES) expect(await writes(name), name).toBe("200,200");

    await change(
      modified(dnOf("disabled"), "replace", "userAccountControl", DISABLED),
      modified(dnOf("expired"), "replace", "accountExpires", LONG_AGO),
      modified(`CN=Team,${STAFF}`, "delete", "member", dnOf("ungrouped")),
      `dn: ${dnOf("replaced")}\nchangetype: delete`,
      account("replaced"),
      modified(`CN=Team,${STAFF}`, "add", "member", dnOf("replaced")),
      modified(dnOf("renamed"), "replace", "sAMAccountName", "married"),
      `dn: ${dnOf("renamed")}\nchangetype: modrdn\nnewrdn: CN=Married\ndeleteoldrdn: 1\nnewsuperior: CN=Users,${DOMAIN}`,
    );
    const leavers = ["disabled", "expired", "replaced", "ungrouped"];
    const haveLeft = async () => (await Promise.all(leavers.map(writes))).every((statuses) => /^40\d,40\d$/.test(statuses));
    await until(haveLeft, "the leavers have lost their access", PROMISED_MS);
    for (const name of ["disabled", "expired", "ungrouped"]) expect(await signInAs(name), name).toBeUndefined();
    // The objectGUID tells the successor with the same DN from the former person, and finds the person with a new name and DN.
    expect(await statusOf(await signInAs("replaced"), "PUT", "docs/a")).toBe(200);
    expect(await statusOf(await signInAs("married"), "PUT", "docs/a")).toBe(200);
    expect([await writes("stays"), await writes("renamed"), await haveLeft()]).toEqual(["200,200", "200,200", true]);

    await change(modified(dnOf("disabled"), "replace", "userAccountControl", ENABLED));
    // A start checks the directory at once.
    await machine.stop();
    await start();
    await until(async () => (await writes("disabled")).endsWith(",200"), "the key works again", PROMISED_MS);
    expect(await writes("disabled")).toMatch(/^40\d,200$/);
    expect(await writes("replaced")).toMatch(/^40\d,403$/);
  },
);
