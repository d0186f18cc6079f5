/** A gateway loses its token when its machine is retired. Its clients must then retry elsewhere, and not give up. */
import { expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { ServedS3 } from "./served.ts";

test.if(LONG)("a gateway whose own token is revoked answers 503, and never AccessDenied", async () => {
  await using s3 = await ServedS3.start({}, (admin) => serveUpS3(realRuntime("quiet"), admin, 0));
  await s3.send("PUT", "/photos");
  await s3.send("PUT", "/photos/a", "a");
  const anonymous = (path: string) => fetch(`${s3.gateway.endpoint}${path}`);
  expect((await anonymous("/photos/a")).status).toBe(403);
  await s3.client.removeAccount("gateway-of-up");
  let first = 200;
  await until(async () => {
    first = (await s3.send("GET", "/photos/a")).status;
    return first !== 200;
  }, "the DataNode has learned of the revocation");
  const later = await Promise.all([
    s3.send("PUT", "/photos/b", "b"),
    s3.send("GET", "/photos"),
    s3.send("GET", "/"),
    s3.send("HEAD", "/other/a"),
    anonymous("/other/a"),
    anonymous("/other/"),
  ]);
  expect([first, ...later.map(({ status }) => status)]).toEqual(Array(7).fill(503));
});
