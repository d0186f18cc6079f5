/** Compression through an S3 gateway, with real files. */
import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { seededRandom } from "../../../src/adapters/runtime/seeded-random.ts";
import { MIB } from "../../../src/core/limits.ts";
import { storedSizeOf } from "../../../src/core/wire/extents.ts";
import { LONG } from "../../support/long.ts";
import { logLines, mixedContent } from "../../support/mixed-content.ts";
import { ServedS3 } from "./served.ts";

const SEED = Number(process.env.SEED ?? 1);

test.each(LONG ? [false, true] : [false])(
  "puts, parts and copies are read back in ranges (encrypted: %p)",
  async (isEncrypted) => {
    await using s3 = await ServedS3.start({}, undefined, { isEncrypted });
    const random = seededRandom(SEED);
    const below = (count: number): number => Math.floor(random.unit() * count);
    const isCompressed = async (key: string): Promise<boolean> => {
      const version = await s3.client.head(`/logs/${key}`);
      return storedSizeOf(version) < version.sizeBytes;
    };
    await s3.client.setCompression({ compress: true });
    // A running gateway would learn of the setting only within seconds.
    await s3.gateway.drain();
    s3.gateway = await s3.serve();
    const caller = s3.as(s3.gateway);
    const send = caller.send.bind(caller);
    await send("PUT", "/logs");
    const small = logLines(random, MIB);
    await send("PUT", "/logs/small", { body: small });

    const large = mixedContent(random, 6 * MIB + below(MIB), 2 * MIB);
    const put = await send("PUT", "/logs/put", { body: large });
    expect(put.headers.get("etag")).toBe(`"${createHash("md5").update(large).digest("hex")}"`);
    await s3.send("PUT", "/logs/copy", "", { "x-amz-copy-source": "logs/put" });
    const [, id] = /<UploadId>(.+)<\/UploadId>/.exec((await s3.send("POST", "/logs/parts?uploads")).text);
    const first = await send("PUT", `/logs/parts?partNumber=1&uploadId=${id}`, { body: large });
    const second = await s3.send("PUT", `/logs/parts?partNumber=2&uploadId=${id}`, "", { "x-amz-copy-source": "logs/small" });
    const etags = [first.headers.get("etag"), /<ETag>(.+)<\/ETag>/.exec(second.text)[1]];
    const parts = etags.map((etag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${etag}</ETag></Part>`);
    await s3.send("POST", `/logs/parts?uploadId=${id}`, `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`);

    await s3.client.setCompression({ compress: false });
    for (const [key, bytes] of Object.entries({ small, put: large, copy: large, parts: Buffer.concat([large, small]) })) {
      expect([key, await isCompressed(key), bytes.equals(await (await send("GET", `/logs/${key}`)).bytes())]).toEqual([
        key,
        true,
        true,
      ]);
      for (const lengthMax of [100, 200_000, 3 * MIB]) {
        const start = below(bytes.length);
        const end = Math.min(bytes.length - 1, start + below(lengthMax));
        const answer = await send("GET", `/logs/${key}`, { headers: { range: `bytes=${start}-${end}` } });
        expect({ key, start, end, isRight: bytes.subarray(start, end + 1).equals(await answer.bytes()) }).toMatchObject({
          isRight: true,
        });
      }
    }
  },
);
