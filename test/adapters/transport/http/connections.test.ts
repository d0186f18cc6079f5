import { afterEach, describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { createServer, type Socket } from "node:net";
import { ConnectionLost, HttpConnections } from "../../../../src/adapters/transport/http/connections.ts";
import { openLink } from "../../../../src/adapters/transport/links.ts";
import { connectTcp } from "../../../../src/adapters/transport/tcp.ts";
import { codeFrom } from "../../../support/refusal.ts";

const never = new AbortController().signal;
const fresh = (_status: number, sizeBytes: number): Uint8Array => new Uint8Array(sizeBytes);
const ok = (body: string, more = "") => `HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n${more}\r\n${body}`;

let close: (() => void) | undefined;
afterEach(() => close?.());

/** A server that answers each request as told. `connections` counts its connections. */
async function serving(answer: (socket: Socket, request: string, connection: number) => void) {
  let connections = 0;
  const sockets: Socket[] = [];
  const tcp = createServer((socket) => {
    const connection = connections++;
    sockets.push(socket);
    socket.on("error", () => {});
    socket.on("data", (bytes) => answer(socket, bytes.toString(), connection));
  }).listen(0, "127.0.0.1");
  await new Promise((resolve) => tcp.once("listening", resolve));
  close = () => {
    for (const socket of sockets) socket.destroy();
    tcp.close();
  };
  const address = tcp.address();
  const port = typeof address === "object" ? address?.port : 0;
  return { link: openLink(`127.0.0.1:${port}`), connections: () => connections };
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

describe("a GET into the caller's memory", () => {
  test("fills the given buffer, and keeps the connection for the next request", async () => {
    const { link, connections } = await serving((socket, request) => socket.write(ok(request.split(" ")[1] ?? "")));
    const client = new HttpConnections();
    const room = new Uint8Array(4);
    const reply = await client.send(link, { target: "/one", headers: "" }, () => room, never);
    expect(reply.body).toBe(room);
    expect(textOf(room)).toBe("/one");
    expect(textOf((await client.send(link, { target: "/three", headers: "" }, fresh, never)).body)).toBe("/three");
    expect(connections()).toBe(1);
    client.close();
  });

  test("accepts a header and a body in pieces of any size", async () => {
    const { link } = await serving(async (socket) => {
      for (const letter of ok("in pieces")) {
        socket.write(letter);
        await Bun.sleep(1);
      }
    });
    expect(textOf((await new HttpConnections().send(link, { target: "/", headers: "" }, fresh, never)).body)).toBe("in pieces");
  });

  test("asks again on a new connection when the kept one was closed meanwhile", async () => {
    const { link, connections } = await serving((socket, _, connection) => {
      if (connection > 0) socket.write(ok("second"));
      else if (socket.bytesRead < 60) socket.write(ok("first"));
      else socket.destroy();
    });
    const client = new HttpConnections();
    expect(textOf((await client.send(link, { target: "/", headers: "" }, fresh, never)).body)).toBe("first");
    expect(textOf((await client.send(link, { target: "/", headers: "" }, fresh, never)).body)).toBe("second");
    expect(connections()).toBe(2);
    client.close();
  });

  test("asks on a new connection when the server has closed the kept one for being idle", async () => {
    const sockets: Socket[] = [];
    const { link, connections } = await serving((socket) => sockets.push(socket) && socket.write(ok("answer")));
    const client = new HttpConnections();
    await client.send(link, { target: "/", headers: "" }, fresh, never);
    await new Promise((resolve) => sockets[0]?.once("close", resolve).end()); // the client has closed its end, too
    expect(textOf((await client.send(link, { target: "/", headers: "" }, fresh, never)).body)).toBe("answer");
    expect(connections()).toBe(2);
    client.close();
  });

  test("does not keep a connection that the server closes, or that sends more than was requested", async () => {
    const { link, connections } = await serving((socket) => socket.write(ok("last", "Connection: close\r\n")));
    const client = new HttpConnections();
    for (let count = 1; count <= 2; count += 1) {
      await client.send(link, { target: "/", headers: "" }, fresh, never);
      expect(connections()).toBe(count);
    }
    const chatty = await serving((socket) => socket.write(`${ok("body")}and more`));
    expect(await codeFrom(client.send(chatty.link, { target: "/", headers: "" }, fresh, never))).toBe("CORRUPT");
  });

  test.each([
    ["a body of unknown length", "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n"],
    ["no status line", "220 smtp.example.org\r\n\r\n"],
    ["a head that is too long", `HTTP/1.1 200 OK\r\n${"x: y\r\n".repeat(4000)}`],
  ])("refuses %s", async (what, said) => {
    const { link } = await serving((socket) => socket.write(said));
    const failure = new HttpConnections().send(link, { target: "/", headers: "" }, fresh, never);
    expect(await codeFrom(failure)).toBe("CORRUPT");
    await failure.catch((error) => expect(String(error)).toContain(what));
  });

  test("ends when it is cancelled, and writes nothing after that", async () => {
    let socket: Socket | undefined;
    const { link } = await serving((asking) => {
      socket = asking;
      asking.write("HTTP/1.1 200 OK\r\ncontent-length: 6\r\n\r\nabc");
    });
    const abort = new AbortController();
    const room = new Uint8Array(6);
    const getting = new HttpConnections().send(link, { target: "/", headers: "" }, () => room, abort.signal);
    while (room[2] !== 99) await Bun.sleep(1);
    abort.abort(new Error("not wanted"));
    expect(getting).rejects.toThrow("not wanted");
    await getting.catch(() => {});
    socket?.write("def");
    await Bun.sleep(30);
    expect(textOf(room)).toBe("abc\0\0\0");
  });

  test("reports a refused connection by the system's code", async () => {
    const { link } = await serving(() => {});
    close?.();
    await Bun.sleep(10);
    const failure = await new HttpConnections().send(link, { target: "/", headers: "" }, fresh, never).catch((error) => error);
    expect(failure).toBeInstanceOf(ConnectionLost);
    expect(failure.code).toBe("ECONNREFUSED");
  });
});

describe("a large body", () => {
  const content = randomBytes(16 << 20);
  const request = { target: "/", headers: "" };
  const headFor = (sizeBytes: number) => `HTTP/1.1 200 OK\r\ncontent-length: ${sizeBytes}\r\n\r\n`;

  test.skipIf(process.platform !== "linux")("is partly read straight from the socket, in order and without waiting", async () => {
    const { link } = await serving((socket) => socket.end(content));
    const room = Buffer.alloc(content.length + 1);
    let [filled, directBytes] = [0, 0];
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const socket = await connectTcp("127.0.0.1", Number(link.http.split(":")[1]), {
      received: (bytes) => {
        room.set(bytes, filled);
        filled += bytes.length;
      },
      readable: (read) => {
        // The server has the same thread, so a read that waited would never end.
        for (let count = 1; count > 0; filled += count) {
          count = read(room.subarray(filled));
          directBytes += count;
        }
      },
      closed: resolve,
      failed: reject,
    });
    socket.write("go");
    await promise;
    expect(room.subarray(0, filled).equals(content)).toBe(true);
    expect(directBytes).toBeGreaterThan(0);
  });

  test("arrives whole, and leaves the connection ready for the next request", async () => {
    const { link, connections } = await serving((socket) => {
      socket.write(headFor(content.length));
      socket.write(content);
    });
    const client = new HttpConnections();
    for (const _ of [1, 2]) expect(content.equals((await client.send(link, request, fresh, never)).body)).toBe(true);
    expect(connections()).toBe(1);
    client.close();
  });

  test.each(["end", "resetAndDestroy"] as const)("that is cut off by %s is a lost connection", async (cut) => {
    const { link } = await serving((socket) => {
      socket.write(headFor(content.length + 1));
      socket.write(content, () => socket[cut]());
    });
    expect(await new HttpConnections().send(link, request, fresh, never).catch((error) => error)).toBeInstanceOf(ConnectionLost);
  });
});

describe("a PUT from the caller's memory", () => {
  const request = { target: "/", headers: "", body: Buffer.alloc(24 << 20, "x") };

  test("sends a body that the socket takes only in parts, and keeps the connection", async () => {
    let sizeBytes = 0;
    const { link, connections } = await serving((socket, text) => {
      sizeBytes += text.startsWith("PUT") ? text.length - text.indexOf("\r\n\r\n") - 4 : text.length;
      if (sizeBytes % request.body.length === 0 && text.endsWith("x")) socket.write(ok(String(sizeBytes)));
    });
    const client = new HttpConnections();
    for (const count of [1, 2])
      expect(textOf((await client.send(link, request, fresh, never)).body)).toBe(String(count * request.body.length));
    expect(connections()).toBe(1);
    client.close();
  });

  test("takes a refusal that comes before the body is sent, and does not use that connection again", async () => {
    const { link, connections } = await serving((socket) => {
      socket.pause();
      socket.write("HTTP/1.1 507 Full\r\nContent-Length: 0\r\n\r\n");
    });
    const client = new HttpConnections();
    for (const _ of [1, 2]) expect((await client.send(link, request, fresh, never)).status).toBe(507);
    expect(connections()).toBe(2);
  });
});
