/** A real MinIO with OpenLDAP moves to qdfs, in place and through its export. The store is then backed up and restored. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { type Access, keyOf, statusOf } from "../../host/minio/requests.ts";
import { policyOf, statement } from "../../host/minio/writer.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { HAS_SLAPD, PEOPLE, passwordOf, Slapd } from "../../support/slapd.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { lastingKey, mc, PROMISED_MS, signIn } from "./people.ts";

const newDir = temporaryDirs();
const POLICIES = {
  staff: [statement("Allow", "PutObject", "docs/shared/*"), statement("Allow", "PutObject", `docs/\${ldap:username}/*`)],
  temps: [statement("Deny", "PutObject", "docs/shared/*")],
  boss: [statement("Allow", "PutObject", "docs/*")],
};
/** The folders into which each can write. */
const RIGHTS = { anna: "shared,anna", bert: "bert", boss: "shared,anna,bert", leaver: "shared", local: "" };

async function foldersOf(access: Access | undefined): Promise<string> {
  const folders = ["shared", "anna", "bert"];
  const statuses = await Promise.all(folders.map((folder) => access && statusOf(access, "PUT", `docs/${folder}/a`)));
  return folders.filter((_, index) => statuses[index] === 200).join();
}

test.if(HAS_SLAPD)("mappings and keys survive a move, an export and a restore, and those who have left get nothing", async () => {
  await using stack = new AsyncDisposableStack();
  const [slapd, home] = [await Slapd.start(newDir()), newDir()];
  stack.defer(() => slapd.stop());
  const [anna, bert, leaver] = await Promise.all(["anna", "bert", "leaver"].map((name) => slapd.addPerson(name)));
  await slapd.addPerson("boss", { cn: "Öberg, Eva" }, `cn=Öberg\\, Eva,${PEOPLE}`);
  const [staff, temps] = [await slapd.addGroup("staff", [anna, bert, leaver]), await slapd.addGroup("temps", [bert])];
  const [volume, zip, variables] = [join(home, "drive"), join(home, "iam.zip"), slapd.variables()];
  const qdfs = async (...args: string[]) => {
    const env = { HOME: home, MINIO_ROOT_USER: ROOT_KEY.accessKey, ...variables };
    const { exit, stdout, stderr } = await runCommand(builtBinary(), args, { env });
    expect(exit, stderr).toBe(0);
    return `${stdout}${stderr}`;
  };

  const keys: Record<string, Access> = {};
  const rightsAt = async ({ endpoint }: Access) => {
    const found = Object.entries(keys).map(async ([name, key]) => [name, await foldersOf({ ...key, endpoint })]);
    return Object.fromEntries(await Promise.all(found));
  };
  const expectRights = async (server: Access, expected: typeof RIGHTS) => {
    const works = async () => (await foldersOf({ ...keys.bert, endpoint: server.endpoint })) !== "";
    await until(works, "the directory has confirmed the people", PROMISED_MS);
    expect(await rightsAt(server)).toEqual(expected);
    for (const name of ["bert", "boss"])
      expect(await foldersOf(await signIn(server.endpoint, name, passwordOf(name)))).toBe(expected[name]);
  };
  {
    await using minio = await startMinio(home, ROOT_KEY);
    await mc(home, minio, "admin", "user", "add", "m", "local", "local-secret");
    await mc(home, minio, "admin", "policy", "attach", "m", "readwrite", "--user=local");
    keys.local = keyOf(minio, "local");
  }
  {
    await using minio = await startMinio(home, { ...ROOT_KEY, variables });
    await mc(home, minio, "mb", "m/docs");
    for (const [name, holder] of Object.entries({ staff: `--group=${staff}`, temps: `--group=${temps}`, boss: "--user=boss" })) {
      writeFileSync(join(home, "policy.json"), JSON.stringify(policyOf(...POLICIES[name])));
      await mc(home, minio, "admin", "policy", "create", "m", name, join(home, "policy.json"));
      await mc(home, minio, "idp", "ldap", "policy", "attach", "m", name, holder);
    }
    for (const name of ["anna", "bert", "boss", "leaver"]) keys[name] = await lastingKey(home, minio, name);
    await expectRights(minio, RIGHTS);
    await mc(home, minio, "admin", "cluster", "iam", "export", "m", "--output", zip);
  }
  await slapd.remove(leaver);

  const forecast = await qdfs("import", "--dry-run", volume);
  expect(forecast).toContain("4 service accounts (LDAP has 4 of these service accounts, and 1 user and 2 groups with policies)");
  const backup = ["--backup-key", join(home, "backup.key")];
  {
    await using server = await launch(volume, [], builtBinary(), variables);
    const { supernode } = await server.ready;
    await expectRights(server, { ...RIGHTS, leaver: "" });
    await qdfs("backup", "--to", join(home, "backup"), ...backup, "--init", "--supernode", supernode);
  }
  // A successor with the same name and DN is in the same group.
  await slapd.remove(anna);
  await slapd.addPerson("anna");
  await using restored = await launch(newDir(), [], builtBinary(), variables);
  await using imported = await launch(newDir(), [], builtBinary(), variables);
  await qdfs("restore-backup", "--from", join(home, "backup"), ...backup, "--supernode", (await restored.ready).supernode);
  const said = await qdfs("user", "import", zip, "--supernode", (await imported.ready).supernode);
  expect(said).toContain("3 LDAP mappings and 4 service accounts");
  await mc(home, imported, "mb", "m/docs");
  await expectRights(restored, { ...RIGHTS, leaver: "", anna: "" });
  // MinIO records no ID of an entry, so its export gives the key to whoever has the DN at the import.
  await expectRights(imported, { ...RIGHTS, leaver: "" });
});
