/** `sync`, `diff`, `user export` and `mirror` between two real servers: what they carry, and that they name the rest. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect } from "../../../src/client/connect.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { ok } from "../../host/minio/answers.ts";
import { builtBinary, scratch, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";

const stack = new AsyncDisposableStack();
const newDir = () => stack.use(scratch()).path;
let home: Awaited<ReturnType<typeof openSite>>;
let office: typeof home;

async function openSite() {
  const server = stack.use(await launch(newDir()));
  const { supernode } = await server.ready;
  const keys = { AWS_ACCESS_KEY_ID: ROOT_KEY.accessKey, AWS_SECRET_ACCESS_KEY: ROOT_KEY.secretKey };
  const env = { HOME: newDir(), QDFS_SUPERNODE: supernode, ...keys };
  const client = stack.adopt(await connect({ addresses: [supernode], cacheDir: null }), (opened) => opened.close());
  const qdfs = async (...args: string[]) => {
    const { exit, stdout, stderr } = await runCommand(builtBinary(), args, { env });
    if (exit !== 0) throw new Error(stderr);
    return `${stdout}${stderr}`;
  };
  return { ...server, supernode, client, qdfs };
}

beforeAll(async () => {
  if (!LONG) return;
  [home, office] = await Promise.all([openSite(), openSite()]);
  await home.qdfs("cluster", "add", "office", office.supernode);
});
afterAll(() => stack.disposeAsync());

test.if(LONG)(
  "a sync carries headers and tags between clusters, also of unchanged files, and names what a copy lacks",
  async () => {
    const described = { "content-type": "a/b", "content-encoding": "gzip", "x-amz-meta-name": "x" };
    await ok(home, "PUT", "app", { headers: { "x-amz-bucket-object-lock-enabled": "true" } });
    const headers = { ...described, "x-amz-tagging": "a=b", "x-amz-object-lock-legal-hold": "ON" };
    const etag = (await ok(home, "PUT", "app/a", { body: "x".repeat(100_000), headers })).headers.get("etag");
    const [disk, all] = [newDir(), "content types, headers, metadata, tags and locks (such as those of /app/a)"];
    for (const command of [["sync", "-n"], ["sync"], ["sync"], ["diff"]])
      expect(await home.qdfs(...command, "qdfs:/app", disk)).toContain(all);
    expect(await home.qdfs("diff", `${disk}/a`, "qdfs:/app/a")).toContain(`${disk}/a lacks ${all}`);

    await home.qdfs("sync", disk, "office:/bare");
    const { mode, modifiedAtMs } = await office.client.head("/bare/a");
    await home.qdfs("sync", "office:/bare", "qdfs:/app");
    await home.qdfs("sync", "-n", "qdfs:/app", "office:/bare");
    expect(await home.qdfs("diff", "qdfs:/app", "office:/bare")).toContain(`office:/bare lacks ${all}`);
    for (const bucket of ["new", "bare"]) {
      for (const command of ["sync", "sync", "diff"])
        expect(await home.qdfs(command, "qdfs:/app", `office:/${bucket}`)).toContain("lacks locks (");
      expect((await ok(office, "HEAD", `${bucket}/a`)).headers.toJSON()).toMatchObject({
        ...described,
        etag,
        "x-amz-tagging-count": "1",
      });
    }
    await ok(home, "DELETE", "app/a", { query: "tagging" });
    expect(await home.qdfs("sync", "--json", "qdfs:/app", "office:/bare")).toMatch(/"touch".*"lacks":\["locks"\]/s);
    const updated = await office.client.head("/bare/a");
    expect(updated).toMatchObject({ version: 2, mode, modifiedAtMs });
    expect(updated.headers["x-amz-tagging"]).toBeUndefined();
    expect(await home.qdfs("diff", "office:/bare/a", "office:/bare/a")).toBe("");
    await expect(home.qdfs("sync", disk, "s3://bucket")).rejects.toThrow("qdfs:/BUCKET");
  },
);

test.if(LONG)("an export of the users names the keys that it lacks", async () => {
  await home.qdfs("user", "add", "anna");
  expect(await home.qdfs("user", "export", "-")).not.toContain("lacks");
  await home.qdfs("key", "create", "--name", "camera");
  expect(await home.qdfs("user", "export", "-q", "-")).toMatch(/lacks these keys.*: camera\n/);
});

test.if(LONG)("a restore from a mirror keeps versioning suspended, and knows which lifecycle rules were enabled", async () => {
  const Rule = ["Enabled", "Disabled"].map((Status) => ({
    ID: `was ${Status}`,
    Status,
    Filter: { Prefix: Status },
    Expiration: { Days: 9 },
  }));
  await ok(home, "PUT", "logs");
  await ok(home, "PUT", "logs", { query: "lifecycle", body: xml("LifecycleConfiguration", { Rule }) });
  for (const Status of ["Enabled", "Suspended"]) {
    await ok(home, "PUT", "logs", { query: "versioning", body: xml("VersioningConfiguration", { Status }) });
    await ok(home, "PUT", "logs/a", { body: Status });
  }
  const setting = async (site, bucket: string, query: string) => (await ok(site, "GET", bucket, { query })).text();
  for (const [source, site, bucket] of [
    [home, office, "logs"],
    [office, home, "restored"],
  ]) {
    const running = site.qdfs("mirror", `${source.endpoint}/logs`, bucket);
    await until(
      async () => (await site.qdfs("mirror", "status").catch(() => "")).includes("complete as of"),
      "the copy is complete",
    );
    expect(await setting(site, bucket, "versioning")).toContain("Enabled");
    expect(await site.qdfs("mirror", "end", bucket)).toMatch(/did not copy users.*disabled here: "was Enabled"\. /s);
    await running;
    expect(await setting(site, bucket, "versioning")).toContain("Suspended");
    expect(await setting(site, bucket, "lifecycle")).not.toContain("<Status>Enabled");
    expect((await setting(site, bucket, "versions")).match(/<Version>/g)).toHaveLength(2);
  }
  await home.qdfs("bucket", "set", "restored", "--versions", "on");
  await home.qdfs("mirror", "end", "--enable-rules", "restored");
  expect(await setting(home, "restored", "lifecycle")).toBe(await setting(home, "logs", "lifecycle"));
  expect(await setting(home, "restored", "versioning")).toContain("Enabled");
});
