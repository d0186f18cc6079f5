/** What the gateway does with connections: timeouts, requests that are not valid HTTP, and shutdown. */
import { expect, test } from "bun:test";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";
import { S3Client } from "bun";
import { connectionLimits, S3_HEADERS_MAX, superviseConnections } from "../../../src/frontends/s3/connections.ts";
import { until } from "../../support/patience.ts";
import { ServedS3 } from "./served.ts";

/** Sends the text. `received` grows until `closed` resolves. */
function open(port, text) {
  const socket = connect(port, "127.0.0.1").on("error", () => {});
  const connection = { socket, received: "", closed: new Promise((resolve) => socket.once("close", resolve)) };
  socket.on("data", (bytes) => (connection.received += bytes)).write(text);
  return connection;
}

async function answerTo(text) {
  const server = createServer(connectionLimits(500), (_, response) => response.end("served"));
  superviseConnections(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const connection = open(server.address().port, text);
  await connection.closed;
  server.close();
  return connection.received;
}

test.concurrent.each(["", "GET / HTTP/1.1\r\nhost: a\r\n"])(
  "a connection that sends %j and then nothing is closed",
  async (text) => {
    expect(await answerTo(text)).toBe("");
  },
);

const withHeaders = (count) => `GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n${"x-amz-meta-a: 1\r\n".repeat(count - 2)}\r\n`;

test("too many headers get an S3 error that names the true limit", async () => {
  expect(await answerTo(withHeaders(S3_HEADERS_MAX))).toEndWith("served");
  expect(await answerTo(withHeaders(S3_HEADERS_MAX + 1))).toMatch(/^HTTP\/1.1 400 .*RequestHeaderSectionTooLarge.*198 headers/s);
  expect(await answerTo("GET / HTTP/1.1\r\nhost\0: a\r\n\r\n")).toMatch(/^HTTP\/1.1 400 .*<Code>BadRequest/s);
});

test("a client that closes its sending side gets its answer, and an upload that it has cut short is not stored", async () => {
  await using s3 = await ServedS3.start();
  await s3.send("PUT", "/data");
  const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = s3.gateway;
  const client = new S3Client({ endpoint, accessKeyId, secretAccessKey, bucket: "data" });
  const send = async (method, rest) => {
    const { host, port, pathname, search } = new URL(client.presign("a", { method }));
    const connection = open(Number(port), `${method} ${pathname}${search} HTTP/1.1\r\nhost: ${host}\r\n${rest}`);
    connection.socket.end();
    await connection.closed;
    return connection.received;
  };
  expect(await send("PUT", "content-length: 2\r\n\r\nab")).toStartWith("HTTP/1.1 200");
  expect(await send("PUT", "content-length: 3\r\n\r\nxy")).toStartWith("HTTP/1.1 400");
  expect(await send("GET", "\r\n")).toMatch(/^HTTP\/1.1 200 .*\r\nab$/s);
});

test("a gateway that shuts down finishes an upload in progress, and tells its client to close the connection", async () => {
  await using s3 = await ServedS3.start();
  await s3.send("PUT", "/data");
  const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = s3.gateway;
  const url = new URL(new S3Client({ endpoint, accessKeyId, secretAccessKey, bucket: "data" }).presign("a", { method: "PUT" }));
  const head = `PUT ${url.pathname}${url.search} HTTP/1.1\r\nhost: ${url.host}\r\ncontent-length: 2\r\nexpect: 100-continue\r\n\r\n`;
  const upload = open(Number(url.port), head);
  await until(() => upload.received.includes("100 Continue"));
  const drained = s3.gateway.drain();
  upload.socket.write("ab");
  await Promise.all([upload.closed, drained]);
  expect(upload.received).toMatch(/HTTP\/1.1 200 .*connection: close/is);
  s3.gateway = await s3.serve();
  expect((await s3.send("GET", "/data/a")).text).toBe("ab");
});
