/** A DataNode that has missed a new account asks the SuperNode before it refuses the key. */
import { expect, spyOn, test } from "bun:test";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../src/cli/serve/up-s3.ts";
import { Heartbeats } from "../../src/datanode/membership/heartbeats.ts";
import { S3Keys } from "../../src/frontends/iam/keys/s3-keys.ts";
import { DialedNodes } from "../../src/supernode/membership/nodes.ts";
import { ServedS3 } from "../frontends/s3/served.ts";

test("a new key works although the DataNode was not told of it, and a revoked one is refused", async () => {
  const runtime = realRuntime("quiet");
  await using s3 = await ServedS3.start({}, (admin) => serveUpS3(runtime, admin, 0));
  await s3.send("PUT", "/photos");
  const keys = new S3Keys(s3.client, runtime);
  using heartbeats = spyOn(Heartbeats.prototype, "send").mockResolvedValue();
  using tell = spyOn(DialedNodes.prototype, "tell").mockResolvedValue();
  const anna = s3.as(await keys.create({ name: "anna", role: "writer", prefixes: ["/"], untilMs: 0 }));
  expect((await anna.send("PUT", "/photos/a", { body: "a" })).status).toBe(200);
  for (const spy of [heartbeats, tell]) spy.mockRestore();
  await keys.revoke("anna");
  await Bun.sleep(1_100); // a gateway reads the keys once a second
  expect((await anna.send("PUT", "/photos/a", { body: "b" })).status).toBe(403);
});
