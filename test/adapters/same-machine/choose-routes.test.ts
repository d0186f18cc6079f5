/** Which transfers of a DataNode bypass the socket. The server only notes what it is asked, and names a file if it may. */
import { expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { dataNodeConnections } from "../../../src/adapters/same-machine/choose-routes.ts";
import { ACCEPT_CACHED_HEADER, chunkTarget, FILE_STATUS, SHARED_HEADER } from "../../../src/adapters/transport/http/bulk-wire.ts";
import { openLink } from "../../../src/adapters/transport/links.ts";
import { newBytes } from "../../../src/core/base/memory/buffer-pool.ts";
import { KIB } from "../../../src/core/limits.ts";

const CHUNK = "0123456789abcdef-0";
const SHARD = `${CHUNK}-${"a".repeat(32)}-${"b".repeat(16)}`;

function readCached(_path: string, _start: number, target: Uint8Array): boolean {
  new TextEncoder().encodeInto("memory", target);
  return true;
}

test.if(process.platform === "linux").each([
  ["a shard on the same machine", SHARD, "127.0.0.1:1", "/disk1", "memory", "memory"],
  ["a shard that it holds itself", SHARD, "", "/disk10", "memory", "memory"],
  ["a shard of another container with the same directory", SHARD, "127.0.0.1:1", "/disk10", "memory", "socket"],
  ["a shard on another machine", SHARD, "other.invalid:1", "/disk1", "socket", "socket"],
  ["a whole chunk", CHUNK, "127.0.0.1:1", "/disk1", "socket", "socket"],
])("a DataNode chooses the route for %s", async (_, name, ownHttp, dataDir, putRoute, getRoute) => {
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      await request.bytes();
      if (request.headers.has(ACCEPT_CACHED_HEADER))
        return new Response(`6 0 /disk10/chunks/01/${name}`, { status: FILE_STATUS });
      return new Response(request.headers.has(SHARED_HEADER) ? "memory" : "socket");
    },
  });
  const http = `127.0.0.1:${server.port}`;
  const connections = dataNodeConnections({ http: ownHttp || http, dataDir }, realRuntime("quiet").timers, readCached);
  const routeOf = async (body?: Uint8Array): Promise<string> => {
    const request = { target: chunkTarget(name), headers: "", body };
    const reply = await connections.send(openLink(http), request, (_, size) => newBytes(size), new AbortController().signal);
    return Buffer.from(reply.body).toString();
  };
  const routes = [await routeOf(newBytes(128 * KIB)), await routeOf()];
  connections.close();
  expect(routes).toEqual([putRoute, getRoute]);
});
