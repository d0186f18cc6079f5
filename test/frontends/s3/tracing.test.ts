/** The ids by which an operator finds an S3 request in the logs. */
import { expect, spyOn, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { Client } from "../../../src/client/client.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { ServedS3 } from "./served.ts";

test("a failed request has the id of the caller's trace, or else the one that the DataNodes log", async () => {
  const { log, lines } = new FakeRuntime();
  await using s3 = await ServedS3.start({ runtime: { ...realRuntime(), log } });
  await s3.send("PUT", "/photos");
  const done = await s3.send("PUT", "/photos/a", "x");
  expect(done.headers.get("x-amz-request-id")).toMatch(/^[0-9a-f]{16}$/);
  expect(lines).toEqual([]);

  const operation = "0123456789abcdef";
  const failing = spyOn(Client.prototype, "put").mockRejectedValue(new QdfsError("QUORUM_UNAVAILABLE", "too few", { operation }));
  const failed = await s3.send("PUT", "/photos/a", "x");
  expect([failed.status, failed.headers.get("x-amz-request-id")]).toEqual([503, operation]);
  expect(failed.text).toContain(`<RequestId>${operation}</RequestId>`);
  expect(lines.at(-1)).toContain(`a request failed method=PUT path=/photos/a status=503 request=${operation} why="too few"`);
  failing.mockRestore();

  const trace = "4bf92f3577b34da6a3ce929d0e0e4736";
  const traced = await s3.send("GET", "/photos/a", "", { traceparent: `00-${trace}-00f067aa0ba902b7-00` });
  expect([traced.text, traced.headers.get("x-amz-request-id")]).toEqual(["x", trace]);
});
