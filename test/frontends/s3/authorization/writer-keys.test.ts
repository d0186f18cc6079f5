/** What a key with the role writer may do without --policies, in an open and in a secure cluster. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { accountRow } from "../../../../src/cli/output/account-rows.ts";
import { S3Keys } from "../../../../src/frontends/iam/keys/s3-keys.ts";
import { createS3Key } from "../../../../src/frontends/iam/users/account.ts";
import type { S3Key } from "../../../support/s3-caller.ts";
import { SharedConsole } from "../../console/shared-console.ts";

const runtime = realRuntime("quiet");
const WRITER = { role: "writer", prefixes: ["/"], untilMs: 0 } as const;
const VERSIONING = "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>";
const PUBLIC = { "x-amz-acl": "public-read" };
const SETTINGS = ["acl", "versioning", "lifecycle", "cors", "tagging", "website", "encryption", "object-lock", "notification"];

describe.each(["open", "secure"] as const)("%s", (kind) => {
  let served: SharedConsole;
  let [camera, full, earlier]: S3Key[] = [];
  const statusOf = async (key: S3Key, method: string, path: string, options = {}) =>
    (await served.s3.as(key).send(method, path, options)).status;

  beforeAll(async () => {
    served = await SharedConsole.start(kind);
    const { client } = served.s3;
    camera = await createS3Key(client, runtime, { ...WRITER, name: "camera" });
    full = await createS3Key(client, runtime, { ...WRITER, name: "full", policies: true });
    earlier = await new S3Keys(client, runtime).create({ ...WRITER, name: "earlier" }); // as a restore does
    await served.buckets.create("photos", "test");
    await served.s3.honorAcls("photos");
    await client.put("/photos/a", Buffer.from("private"));
  });
  afterAll(() => served[Symbol.asyncDispose]());

  test("a new key changes no setting, policy or ACL", async () => {
    const requests = [
      ...SETTINGS.map((name) => ["PUT", `/photos?${name}`]),
      ...["lifecycle", "cors", "tagging", "policy", "publicAccessBlock", "ownershipControls"].map((name) => [
        "DELETE",
        `/photos?${name}`,
      ]),
    ];
    for (const [method, path] of requests) expect([path, await statusOf(camera, method, path)]).toEqual([path, 403]);
    for (const path of ["/photos/a?acl", "/photos/b"]) expect(await statusOf(camera, "PUT", path, { headers: PUBLIC })).toBe(403);
    expect(await statusOf(camera, "PUT", "/minio/admin/v3/set-bucket-quota?bucket=photos", { body: '{"size":1}' })).toBe(403);
  });

  test("it writes objects, creates buckets, and deletes only those without settings", async () => {
    for (const path of ["/photos/c", "/own", "/ruled"]) expect(await statusOf(camera, "PUT", path)).toBe(200);
    expect(await statusOf(camera, "PUT", "/own/a", { headers: PUBLIC })).toBe(200); // a new bucket ignores that ACL
    expect(await statusOf(camera, "DELETE", "/own/a")).toBe(204);
    await served.buckets.change("ruled", () => ({ quotaBytes: 1 }), "test");
    expect([await statusOf(camera, "DELETE", "/own"), await statusOf(camera, "DELETE", "/ruled")]).toEqual([204, 403]);
  });

  test("keys with --policies and earlier keys change settings, and the list shows that", async () => {
    for (const key of [full, earlier]) expect(await statusOf(key, "PUT", "/photos?versioning", { body: VERSIONING })).toBe(200);
    const rows = (await new S3Keys(served.s3.client, runtime).list()).map(accountRow);
    const settings = ["camera", "full", "earlier"].map((name) => rows.find((row) => row.name === name)?.settings);
    expect(settings).toStrictEqual([undefined, true, true]);
  });
});
