import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { acceptsConnection } from "../../../src/adapters/transport/tcp.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { HANG_MS } from "../../support/patience.ts";

test("a stalled process accepts connections, and one that has ended does not", async () => {
  const { timers } = new FakeRuntime();
  const serve = 'console.log(String(Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } }).port))';
  await using child = Bun.spawn([process.execPath, "-e", `${serve}; Bun.sleepSync(600_000)`]);
  endWithThisProcess(child);
  const { value } = await child.stdout.getReader().read();
  const address = `127.0.0.1:${new TextDecoder().decode(value).trim()}`;
  expect(await acceptsConnection(address, timers, HANG_MS)).toBe(true);
  child.kill("SIGKILL");
  await child.exited;
  expect(await acceptsConnection(address, timers, HANG_MS)).toBe(false);
});
