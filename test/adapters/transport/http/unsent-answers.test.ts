/** Encrypted chunks have to be in memory while they are sent. */

import { expect, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { chunkTarget } from "../../../../src/adapters/transport/http/bulk-wire.ts";
import { startHttpServer } from "../../../../src/adapters/transport/http/server.ts";
import { UNSENT_ANSWERS_BYTES_MAX } from "../../../../src/adapters/transport/http/unsent-answers.ts";
import { CHUNK_BYTES_MAX } from "../../../../src/core/limits.ts";
import type { BulkHandler } from "../../../../src/core/ports.ts";
import { until } from "../../../support/patience.ts";

/** More than the system takes from a server while the client reads nothing. */
const BODY = new Blob([new Uint8Array(24 * 2 ** 20)]);
const TARGET = chunkTarget("0123456789abcdef-0");

test("clients that read nothing cost a server of encrypted chunks only so much memory, and others wait until it is free", async () => {
  let opened = 0;
  const open = async () => {
    opened += 1;
    return BODY;
  };
  const sealed = { blob: { size: CHUNK_BYTES_MAX, open }, owners: ["/a"], checksum: "xxh3:0", sizeBytes: CHUNK_BYTES_MAX };
  const bulk: BulkHandler = {
    putChunk: () => Promise.reject(new Error("nobody puts")),
    openChunk: async () => sealed,
    reportChunk: async () => {},
  };
  const server = startHttpServer(realRuntime("quiet"), { host: "127.0.0.1", port: 0, bulk, metrics: () => "" });
  const port = Number(server.address.split(":").at(-1));
  const ask = (): Socket => {
    const socket = connect(port, "127.0.0.1", () => socket.write(`GET ${TARGET} HTTP/1.1\r\nhost: dn-1\r\n\r\n`));
    return socket.pause().on("error", () => {});
  };
  const most = UNSENT_ANSWERS_BYTES_MAX / CHUNK_BYTES_MAX;
  const greedy = Array.from({ length: most }, ask);
  await until(() => opened === most);
  const honest = fetch(`http://${server.address}${TARGET}`);
  await Bun.sleep(200); // time for an answer that must not begin
  expect(opened).toBe(most);
  greedy[0]?.destroy();
  expect((await (await honest).bytes()).length).toBe(BODY.size);
  // Answers that were sent take no room.
  for (let turn = 0; turn < 2 * most; turn++) await (await fetch(`http://${server.address}${TARGET}`)).bytes();
  for (const socket of greedy) socket.destroy();
  server.stop();
});
