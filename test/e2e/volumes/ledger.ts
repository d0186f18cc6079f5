/** Puts objects, remembers which puts were acknowledged, and verifies those later. */
import assert from "node:assert/strict";
import { bytesOf } from "../../support/harness.ts";
import type { S3Caller } from "../../support/s3-caller.ts";

const PUT_MS = 20_000;

/** Every fifth object is stored in a chunk file, and the others in the database. */
const contentOf = (number: number): Buffer => bytesOf(number % 5 === 0 ? 300_000 : 1_000, number);

export class Ledger {
  readonly #acknowledged: number[] = [];
  #last = 0;

  async createBucket(s3: S3Caller): Promise<void> {
    assert.equal((await s3.send("PUT", "/photos")).status, 200);
  }

  /** Puts a new object, and returns whether that was acknowledged. */
  async tryPut(s3: S3Caller): Promise<boolean> {
    const number = ++this.#last;
    const options = { body: contentOf(number), signal: AbortSignal.timeout(PUT_MS), keepalive: false };
    const response = await s3.send("PUT", `/photos/${number}`, options).catch(() => undefined);
    if (response?.status === 200) this.#acknowledged.push(number);
    return response?.status === 200;
  }

  async putSome(s3: S3Caller): Promise<void> {
    for (let count = 0; count < 10; count += 1) assert(await this.tryPut(s3), "a put failed");
  }

  /** Reads every acknowledged object, and returns their number. */
  async verify(s3: S3Caller): Promise<number> {
    const lost: string[] = [];
    for (const number of this.#acknowledged) {
      const response = await s3.send("GET", `/photos/${number}`, { keepalive: false });
      if (!contentOf(number).equals(await response.bytes())) lost.push(`${number}: status ${response.status}`);
    }
    assert.deepEqual(lost, [], `acknowledged puts are lost: ${lost.join(", ")}`);
    return this.#acknowledged.length;
  }
}
