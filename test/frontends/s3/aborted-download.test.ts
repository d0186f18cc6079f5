import { expect, spyOn, test } from "bun:test";
import { ServerResponse } from "node:http";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { ServedS3 } from "./served.ts";

// A write can fail before the response is marked as destroyed. With a real client, that depends on a race.
test("a failed write of a download logs a warning, unless the client has disconnected", async () => {
  const runtime = realRuntime("quiet");
  await using s3 = await ServedS3.start({ runtime });
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos/large", "x".repeat(200_000));
  for (const [code, warnings] of Object.entries({ ECONNRESET: 0, EPIPE: 0, ENOMEM: 1 })) {
    using warn = spyOn(runtime.log, "warn");
    using write = spyOn(ServerResponse.prototype, "write").mockImplementationOnce(() => {
      throw Object.assign(new Error(code), { code });
    });
    await s3.send("GET", "/photos/large").catch(() => {});
    expect(write).toHaveBeenCalled();
    expect(warn).toHaveBeenCalledTimes(warnings);
  }
});
