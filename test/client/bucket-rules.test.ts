import { expect, test } from "bun:test";
import { QdfsError } from "../../src/core/base/errors.ts";
import { codeFrom } from "../support/refusal.ts";
import { testCluster } from "./fakes.ts";

test.each([1, 2, 3])("a token that may not ask for a bucket's rules is told so while dn-%d is down", async (down) => {
  const c = testCluster();
  for (const node of [1, 2, 3].filter((node) => node !== down))
    c.sessions.scripts.set(node, () => new QdfsError("ACCESS_DENIED", "a reader may not do this"));
  const client = await c.client();
  expect(await c.run(codeFrom(client.bucketRules("/photos")))).toBe("ACCESS_DENIED");
});
