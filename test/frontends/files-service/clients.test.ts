import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import type { Client } from "../../../src/client/client.ts";
import { codeOf, QdfsError } from "../../../src/core/base/errors.ts";
import { CHUNK_MEMORY_WAIT_MS } from "../../../src/core/limits.ts";
import { Clients, CREDENTIALS_MAX } from "../../../src/frontends/files-service/clients.ts";

const { signal } = new AbortController();

test("a further credential waits for its turn, for a limited time, and no slot is lost", async () => {
  const runtime = new FakeRuntime(1);
  const server = { onBehalfOf: () => ({ close: () => {} }) } as unknown as Client;
  const clients = new Clients(async () => server, runtime.timers);
  const call = (name: string, until = signal) => clients.use(name, until, async () => "served").catch(codeOf);
  for (const round of ["a", "b"]) {
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    const busy = Array.from({ length: CREDENTIALS_MAX }, (_, at) => clients.use(`${round}${at}`, signal, () => ended));
    const impatient = new AbortController();
    const refused = [call("late"), call("cancelled", impatient.signal)];
    expect(await call(`${round}0`)).toBe("served");
    impatient.abort(new QdfsError("INTERRUPTED", "cancelled"));
    runtime.advance(CHUNK_MEMORY_WAIT_MS);
    expect(await Promise.all(refused)).toEqual(["OVERLOADED", "INTERRUPTED"]);
    const waiting = [call("twice"), call("twice")];
    await call(`${round}0`);
    end();
    expect(await Promise.all(waiting)).toEqual(["served", "served"]);
    await Promise.all(busy);
  }
});
