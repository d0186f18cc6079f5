import { afterAll, beforeAll, expect, test } from "bun:test";
import * as v from "valibot";
import { json, StoredValue } from "../../../src/frontends/buckets/stored-value.ts";
import { ServedS3 } from "../s3/served.ts";

let s3: ServedS3;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterAll(() => s3[Symbol.asyncDispose]());

const counter = (path) => new StoredValue(s3.client, path, json(v.looseObject({ count: v.number() }), "the counter"));
const increment = (before) => ({ ...before, count: (before?.count ?? 0) + 1 });

test("concurrent updates lose nothing, also when they create the register", async () => {
  const results = await Promise.all(Array.from({ length: 6 }, () => counter("/raced").update(increment)));
  expect(results.map(({ count }) => count).sort()).toEqual([1, 2, 3, 4, 5, 6]);
  expect((await counter("/raced").read()).value).toEqual({ count: 6 });
});

test("an update keeps unknown fields, and one that changes nothing writes nothing", async () => {
  await s3.client.put("/newer", Buffer.from('{"count":1,"later":true}'));
  await counter("/newer").update(increment, { by: "ada" });
  await counter("/newer").update((before) => before);
  expect(await counter("/newer").read()).toMatchObject({ value: { count: 2, later: true }, version: { version: 2, by: "ada" } });
});

test.each(["{", '{"count":"one"}'])("the unreadable value %s is reported, and not overwritten", async (text) => {
  await s3.client.put("/damaged", Buffer.from(text));
  await expect(counter("/damaged").update(increment)).rejects.toMatchObject({ code: "CORRUPT" });
  expect(Buffer.from((await s3.client.read("/damaged")).bytes).toString()).toBe(text);
});
