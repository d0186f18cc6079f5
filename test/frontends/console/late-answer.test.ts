/** The page gets the outcome of a call that takes longer than a connection may be silent. */
import { expect, spyOn, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { listenForConsole } from "../../../src/frontends/console/http-server.ts";
import { post } from "../../../src/frontends/console/page/common/server.ts";
import { responseTo } from "../../../src/frontends/console/serve.ts";

/** Calls a server that runs `outcome` only after the response has begun. */
async function slowCall(outcome: () => Response): Promise<unknown> {
  const after = (_: number, run: () => void) => clearTimeout.bind(undefined, setTimeout(run, 1));
  const begun = Promise.withResolvers<void>();
  const answer = () => begun.promise.then(outcome);
  const server = await listenForConsole({
    host: "127.0.0.1",
    port: 0,
    certificate: undefined,
    timers: { after, soon: setImmediate },
    answer,
    responseTo,
  });
  const send = fetch;
  const spy = spyOn(globalThis, "fetch").mockImplementation((url, options) =>
    send(new URL(url, `http://127.0.0.1:${server.port}`), options).finally(begun.resolve),
  );
  try {
    return await post("free-space", {});
  } finally {
    spy.mockRestore();
    await server.stop();
  }
}

test("a late result arrives, also if it was compressed", async () => {
  const headers = { "content-type": "application/json", "content-encoding": "gzip" };
  expect(await slowCall(() => Response.json({ sizeBytes: 7 }))).toEqual({ sizeBytes: 7 });
  expect(await slowCall(() => new Response(Bun.gzipSync("[1]"), { headers }))).toEqual([1]);
});

test("a late refusal is a refusal, although the status was 200", async () => {
  const refuse = () => {
    throw new QdfsError("BAD_USAGE", "no", { field: "name" });
  };
  await expect(slowCall(refuse)).rejects.toMatchObject({ message: "no", field: "name" });
});
