import { expect, spyOn, test } from "bun:test";
import { PollSocket } from "../../src/adapters/transport/http/poll-socket.ts";
import { connect as connectInternally } from "../../src/client/connect.ts";
import { connect } from "../../src/library.ts";
import { ServedS3 } from "../frontends/s3/served.ts";

test("a client of the library uses no poll socket, which would keep its program alive", async () => {
  await using s3 = await ServedS3.start();
  // Only the new clients use this form of the address, which tells their calls from those of the servers.
  const options = { addresses: s3.client.map.supernodes.map((one) => one.replace("127.0.0.1", "localhost")), cacheDir: null };
  using noted = spyOn(PollSocket.prototype, "noteAnswer");
  const isUsed = () => noted.mock.calls.some(([, link]) => link.http.startsWith("localhost"));
  await (await connect(options)).close();
  expect(isUsed()).toBe(false);
  await (await connectInternally(options)).close();
  expect(isUsed()).toBe(true);
});
