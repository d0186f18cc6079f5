import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import type { Client } from "../../../src/client/client.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { Clients } from "../../../src/frontends/files-service/clients.ts";

test.each([
  ["the SuperNode is a supernode, and cannot speak for others", "Upgrade all servers"],
  ["ann is a reader", "ann is a reader"],
])("the refusal %j reaches the caller as %j", async (refusal, expected) => {
  const server = { onBehalfOf: () => ({}) } as unknown as Client;
  const clients = new Clients(async () => server, new FakeRuntime(1).timers);
  await expect(clients.use("delegation", () => Promise.reject(new QdfsError("ACCESS_DENIED", refusal)))).rejects.toThrow(
    expected,
  );
});
