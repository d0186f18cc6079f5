/** Replays what is peculiar to the requests of each client in the matrix, so that `npm test` needs none of the clients. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { RequestSigner } from "aws4";
import { ServedS3 } from "../served.ts";
import { CLIENTS, REPLAYS } from "./all-clients.ts";
import type { Replay } from "./replay.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start({ region: "eu-central-1" });
});
afterAll(() => s3[Symbol.asyncDispose]());

/** Returns the status, and the headers and body of the answer. `fetch` would hide how header names are spelled. */
async function send(bucket: string, { method, target, headers, body = "", region = "us-east-1", isPresigned }: Replay) {
  const { endpoint, accessKey: accessKeyId, secretKey: secretAccessKey } = s3.gateway;
  const hash = isPresigned ? {} : { "x-amz-content-sha256": Bun.SHA256.hash(body, "hex") };
  const [host, path] = [new URL(endpoint).host, `/${bucket}${target}`];
  const options = { service: "s3", method, host, path, headers: { ...hash, ...headers }, signQuery: isPresigned };
  const signer = new RequestSigner(options, { accessKeyId, secretAccessKey });
  signer.region = region; // the constructor would replace an empty region
  const signed = signer.sign();
  const length = { "content-length": Buffer.byteLength(body) };
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request(`${endpoint}${signed.path}`, { method, headers: { ...signed.headers, ...length }, agent: false }, resolve)
      .on("error", reject)
      .end(body);
  });
  const head = answer.rawHeaders.map((word, index) => (index % 2 === 0 ? `${word}: ` : `${word}\r\n`)).join("");
  return { status: answer.statusCode, answer: `${head}\r\n${await text(answer)}` };
}

for (const [index, replay] of REPLAYS.entries()) {
  test(`${replay.client} ${replay.does}`, async () => {
    expect(CLIENTS.map(({ id }) => id)).toContain(replay.client);
    const bucket = `replay-${index}`;
    await s3.send("PUT", `/${bucket}`);
    await s3.send("PUT", `/${bucket}/object`, "0123456789");
    const headers = Object.entries(replay.headers ?? {}).map(([name, value]) => [
      name.toLowerCase(),
      value.replace("BUCKET", bucket),
    ]);
    const { status, answer } = await send(bucket, { ...replay, headers: Object.fromEntries(headers) });
    expect(status, answer).toBe(replay.status ?? 200);
    if (replay.answer !== undefined) expect(answer).toContain(replay.answer);
    if (replay.stored !== undefined)
      expect((await s3.send("GET", `/${bucket}${replay.target.split("?")[0]}`)).text).toBe(replay.stored);
  });
}
