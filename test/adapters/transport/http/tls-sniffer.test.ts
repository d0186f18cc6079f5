import { expect, test } from "bun:test";
import { TlsSniffer } from "../../../../src/adapters/transport/http/tls-sniffer.ts";
import { freePort } from "../../../../src/tools/free-port.ts";

test("the system cannot give the public port to an inner server", async () => {
  const port = await freePort();
  const serveAt = (hostname: string, at: number) => Bun.serve({ hostname, port: at, fetch: () => new Response() });
  const serve = (host: string) => {
    expect(() => void serveAt(host, port).stop(true)).toThrow("in use");
    return serveAt(host, 0);
  };
  await new TlsSniffer({ host: "127.0.0.1", port, serve }).stop(true);
});
