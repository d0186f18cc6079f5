/** Provisioning files with the executable: a server, the command, three machines, a rollback, and MinIO as the reference. */
import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { ROOT_ENV, TestNetwork, WITH_MACHINES } from "../machines.ts";

const ANNA = { accessKey: "anna", secretKey: "secret-of-anna" };
const SECRETS = { ANNA_SECRET: ANNA.secretKey };
const file = (settings = "") => `[buckets.photos]
${settings}
policy.Statement = [{ Effect = "Deny", Principal.AWS = "anna", Action = "s3:*", Resource = "arn:aws:s3:::photos/private" }]
[users.anna]
secret-key-env = "ANNA_SECRET"
write = ["photos"]
`;

async function statusOf(endpoint: string, key: typeof ANNA | undefined, method: string, path: string): Promise<number> {
  const answer = await new S3Caller({ endpoint }).as(key).send(method, path, { signsBody: true, keepalive: false });
  await answer.arrayBuffer();
  return answer.status;
}

async function expectRightsOfAnna(endpoint: string): Promise<void> {
  const paths = ["/photos/a", "/photos/private"];
  expect(await Promise.all(paths.map((path) => statusOf(endpoint, ANNA, "PUT", path)))).toEqual([200, 403]);
}

test("a secure store shows its recovery key even if its file ends the first start", async () => {
  using dir = scratch();
  const words = ["up", "--data", join(dir.path, "data"), "--secure", "--nodes", "1", "--port", "0", "--s3-port", "0", "--json"];
  const up = (text: string) => runCommand(builtBinary(), words, { env: { HOME: dir.path, QDFS_PROVISION_TEXT: text } });
  // The first mistake is found before the store is founded, and the second one only afterwards.
  expect((await up('[buckets.abc]\nquota = "much"')).exit).toBe(Exit.USAGE);
  const { exit, stdout } = await up('[groups.team]\nread = ["missing"]');
  expect([exit, String(stdout)]).toEqual([Exit.USAGE, expect.stringMatching(/"recoveryKey":"\S+"/)]);
});

test("a server is ready only with its file applied, and the command previews, applies and exports one", async () => {
  using dir = scratch();
  const [data, path] = [join(dir.path, "data"), join(dir.path, "store.toml")];
  const refused = await launch(data, [], builtBinary(), { QDFS_PROVISION_TEXT: file() });
  await expect(refused.ready).rejects.toThrow("QDFS_PROVISION_TEXT:5: users.anna.secret-key-env: the variable ANNA_SECRET");
  expect(await refused.exited).toBe(Exit.USAGE);

  writeFileSync(path, file('quota = "1GiB"'));
  await using server = await launch(data, [], builtBinary(), { ...SECRETS, QDFS_PROVISION: path });
  const { supernode } = await server.ready;
  await expectRightsOfAnna(server.endpoint);
  expect(server.log()).not.toContain(ANNA.secretKey);

  const env = { ...SECRETS, HOME: dir.path, QDFS_SUPERNODE: supernode, QDFS_PROVISION: path };
  const run = async (...words: string[]) => {
    const { exit, stdout, stderr } = await runCommand(builtBinary(), words, { env });
    return { exit, stdout: String(stdout), stderr: String(stderr) };
  };
  await run("bucket", "set", "photos", "--quota", "2GiB");
  expect((await run("doctor")).stdout).toContain("buckets.photos.quota");
  expect((await run("provision", "--if-changed")).stdout).toBe("nothing to change\n");
  expect((await run("provision", join(dir.path, "missing.toml"), "--if-changed")).exit).not.toBe(Exit.DONE);
  expect((await run("doctor")).stdout).toContain("qdfs provision --if-changed could not apply all of its provisioning file");
  expect(JSON.parse((await run("provision", "--bucket", "logs", "--json")).stdout)).toEqual({
    buckets: ["logs"],
    accessKey: null,
    access: { gains: [], remaining: [], unchecked: [] },
  });
  expect(JSON.parse((await run("provision", "--dry-run", "--json")).stdout)).toEqual({
    dryRun: true,
    changes: [{ action: "change", kind: "buckets", name: "photos", fields: [{ field: "quota", from: "2GiB", to: "1GiB" }] }],
    needsYes: [],
    access: { gains: [], remaining: [], unchecked: [] },
  });
  for (const source of [path, path]) await run("put", source, "/photos/replaced");
  writeFileSync(path, file('trash = "off"'));
  expect(await run("provision", path)).toMatchObject({ exit: Exit.PRECONDITION, stderr: expect.stringContaining(`${path}:2:`) });
  writeFileSync(path, `${file('trash = "off"')}enabled = false`);
  const disabled = expect.stringContaining("change user anna\n  enabled: ");
  expect(await run("provision", "--if-changed")).toMatchObject({ exit: Exit.PRECONDITION, stdout: disabled });
  expect(await run("provision", path, "--yes")).toMatchObject({ exit: 0, stdout: "change bucket photos\n  trash: on -> off\n" });
  expect((await run("provision", "--export")).stdout).toContain('[buckets.photos]\ntrash = "off"\nquota = "2GiB"\n');
  // A script's unchanged file is no edit, although somebody else has applied another file with --if-changed meanwhile.
  const [open, closed] = ["read", "none"].map((access) => {
    writeFileSync(join(dir.path, access), `[buckets.photos]\npublic = "${access}"`);
    return join(dir.path, access);
  });
  expect((await run("provision", open, "--source", "chart", "--quiet")).stderr).toContain("everybody gains public access");
  await run("provision", closed, "--if-changed");
  expect((await run("provision", open, "--if-changed", "--source", "chart")).stdout).toBe("nothing to change\n");
  // --source alone applies the file of QDFS_PROVISION, and a call for the root key does not empty the source's list of buckets.
  expect(JSON.parse((await run("provision", "--source", "script", "--json")).stdout)).toHaveProperty("changes");
  const key = { QDFS_S3_ACCESS_KEY: "another-root", QDFS_S3_SECRET_KEY: "another-secret" };
  const rooted = await runCommand(builtBinary(), ["provision", "--root-key", "--source=script", "--json"], {
    env: { ...env, ...key },
  });
  expect(JSON.parse(String(rooted.stdout))).not.toHaveProperty("recorded");
  for (const verb of ["secret", "rm"]) expect((await run("user", verb, "anna")).stderr).toContain(`${path} still declares`);
});

test.if(WITH_MACHINES)("three machines that start at once apply the file once", async () => {
  await using network = await TestNetwork.create(3);
  const env = { ...ROOT_ENV, ...SECRETS, QDFS_PROVISION_TEXT: file() };
  const runs = network.machines.map((machine) => machine.start(network.list(3), env));
  await Promise.all(runs.map(({ ready }, index) => ready.then(() => expectRightsOfAnna(network.machines[index].s3))));
  expect(runs.filter(({ log }) => log().includes("applied 2 changes"))).toHaveLength(1);

  const [first, , last] = network.machines;
  await first.ok(["user", "disable", "anna"]);
  await last.stop();
  await last.start(network.list(3), { ...env, QDFS_PROVISION_TEXT: file("quota = true") }).ready;
  expect(await statusOf(last.s3, ANNA, "PUT", "/photos/a")).toBe(403);
  expect(String((await first.run(["doctor"])).stdout)).toContain(`${last.name} could not apply all of its provisioning file`);
});

test.if(LONG)("a provisioning file gives the same rights as the same set-up by mc on MinIO", async () => {
  await installClients();
  using dir = scratch();
  const statement = (Effect: string, Action: string[], ...names: string[]) => ({
    Effect,
    Action: Action.map((name) => `s3:${name}`),
    Resource: names.map((name) => `arn:aws:s3:::${name}`),
  });
  const document = (...Statement: object[]) => ({ Version: "2012-10-17", Statement });
  const documents = {
    // These two are what people write by hand for `write` and `read`.
    "photos-rw": document(
      statement("Allow", ["GetObject", "PutObject", "DeleteObject", "GetObjectTagging"], "photos/*"),
      statement("Allow", ["ListBucket", "GetBucketLocation", "ListBucketMultipartUploads"], "photos"),
    ),
    "logs-ro": document(
      statement("Allow", ["GetObject", "GetObjectTagging"], "logs/*"),
      statement("Allow", ["ListBucket", "GetBucketLocation"], "logs"),
    ),
    "no-deletes": document(statement("Deny", ["DeleteObject"], "*")),
    "only-site": document(statement("Allow", ["GetObject", "PutObject"], "site/*")),
    site: document({ ...statement("Allow", ["GetObject"], "site/*"), Principal: { AWS: ["*"] } }),
  };
  const keys = ["gallery", "auditor", "careful", "reader", "disabled", "nobody", "deploy"];
  const secret = (name: string) => ({ "secret-key-env": `SECRET_${name}` });
  const declared = {
    buckets: { photos: { versions: "on" }, logs: {}, site: { public: "read" } },
    policies: { "no-deletes": { policy: documents["no-deletes"] } },
    users: {
      gallery: { ...secret("gallery"), write: ["photos"] },
      auditor: secret("auditor"),
      careful: { ...secret("careful"), policies: ["readwrite", "no-deletes"] },
      reader: { ...secret("reader"), policies: ["readonly"] },
      disabled: { ...secret("disabled"), policies: ["readwrite"], enabled: false },
      nobody: secret("nobody"),
    },
    groups: { audit: { members: ["auditor"], read: ["logs"] } },
    "service-accounts": { deploy: { ...secret("deploy"), user: "careful", policy: documents["only-site"] } },
  };
  const script = `
    mc mb s/photos s/logs s/site; mc version enable s/photos; mc anonymous set-json site.json s/site
    for name in photos-rw logs-ro no-deletes; do mc admin policy create s $name $name.json; done
    for name in ${keys.slice(0, -1).join(" ")}; do mc admin user add s $name $name-secret; done
    mc admin policy attach s photos-rw --user gallery; mc admin policy attach s readwrite no-deletes --user careful
    mc admin policy attach s readonly --user reader; mc admin policy attach s readwrite --user disabled
    mc admin user disable s disabled; mc admin group add s audit auditor; mc admin policy attach s logs-ro --group audit
    mc admin user svcacct add s careful --access-key deploy --secret-key deploy-secret --policy only-site.json`;

  mkdirSync(join(dir.path, "minio"));
  await using minio = await startMinio(join(dir.path, "minio"));
  const secrets = Object.fromEntries(keys.map((name) => [`SECRET_${name}`, `${name}-secret`]));
  await using ours = await launch(join(dir.path, "data"), [], builtBinary(), {
    ...secrets,
    QDFS_PROVISION_TEXT: JSON.stringify(declared),
  });
  for (const [name, text] of Object.entries(documents)) writeFileSync(join(dir.path, `${name}.json`), JSON.stringify(text));
  const env = {
    PATH: process.env.PATH,
    HOME: dir.path,
    MC_HOST_s: minio.endpoint.replace("//", `//${minio.accessKey}:${minio.secretKey}@`),
  };
  const setUp = Bun.spawn(["bash", "-ec", script], { cwd: dir.path, env, stdout: "ignore" });
  expect(await setUp.exited).toBe(0);
  await ours.ready;

  const requests = [
    "GET ",
    "GET ?location",
    "GET ?uploads",
    "GET ?versioning",
    "GET /a",
    "GET /a?tagging",
    "PUT /b",
    "DELETE /b",
  ];
  const allowedOn = async (server: typeof ANNA & { endpoint: string }): Promise<string[]> => {
    const allowed: string[] = [];
    for (const bucket of Object.keys(declared.buckets)) {
      expect(await statusOf(server.endpoint, server, "PUT", `/${bucket}/a`)).toBe(200);
      for (const name of [...keys, undefined])
        for (const [method, rest] of requests.map((request) => request.split(" "))) {
          const key = name === undefined ? undefined : { accessKey: name, secretKey: `${name}-secret` };
          const status = await statusOf(server.endpoint, key, method, `/${bucket}${rest}`);
          if (status !== 403) allowed.push(`${name} ${method} /${bucket}${rest} ${status}`);
        }
    }
    return allowed;
  };
  const reference = await allowedOn(minio);
  expect(reference).toEqual(
    expect.arrayContaining(["gallery DELETE /photos/b 204", "auditor GET /logs 200", "deploy PUT /site/b 200"]),
  );
  // MinIO serves a public object only without a signature. As in Amazon S3, qdfs also serves it to any valid key.
  const signedPublicReads = ["gallery", "auditor", "nobody"].map((name) => `${name} GET /site/a 200`);
  expect((await allowedOn(ours)).sort()).toEqual([...reference, ...signedPublicReads].sort());
});
