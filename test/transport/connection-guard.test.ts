/** What the guard of an HTTP port knows of connections. */
import { expect, test } from "bun:test";
import { connect } from "node:net";
import { acceptedAt } from "../../src/transport/descriptors.ts";

test.if(process.platform === "linux")(
  "connections are found under the address and port that the server sees, and can be ended",
  async () => {
    using server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: (request, self) => Response.json(self.requestIP(request)),
    });
    const socket = connect({ host: "127.0.0.1", port: server.port });
    socket.write("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
    const answer = await new Promise<string>((resolve) => socket.once("data", (bytes) => resolve(String(bytes))));
    const { address, port } = JSON.parse(answer.slice(answer.indexOf("{")));
    const accepted = acceptedAt(server.port, 1024);
    expect(accepted).toMatchObject([{ address, port }]);
    accepted[0].end();
    await new Promise((resolve) => socket.once("close", resolve));
  },
);
