/** Text that XML does not allow is not stored, and does not make answers unreadable if it was stored before. */
import { afterAll, expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { ServedS3 } from "./served.ts";

const s3 = await ServedS3.start();
afterAll(() => s3[Symbol.asyncDispose]());
await s3.send("PUT", "/photos");

test.each([
  ["cors", "<CORSRule><ID>TEXT</ID><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>"],
  ["lifecycle", "<Rule><ID>TEXT</ID><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>"],
  ["tagging", "<TagSet><Tag><Key>a</Key><Value>TEXT</Value></Tag></TagSet>"],
  ["website", "<IndexDocument><Suffix>TEXT</Suffix></IndexDocument>"],
])("a control character in the %s of a bucket is refused, and the setting stays", async (setting: string, body: string) => {
  const put = (text: string) => s3.send("PUT", `/photos?${setting}`, `<Root>${body.replace("TEXT", text)}</Root>`);
  expect((await put("é&#9;&amp;#1;")).status).toBeLessThan(300);
  for (const text of ["a\x01", "a&#27;", "\uffff"]) expect((await put(text)).text).toContain("control character");
  expect((await s3.send("GET", `/photos?${setting}`)).text).toContain("é&#9;&amp;#1;");
});

test("a control character in a header with tags is refused", async () => {
  expect((await s3.send("PUT", "/photos/a", "a", { "x-amz-tagging": "a=%01" })).xml?.textOf("Code")).toBe("InvalidTag");
});

test("a stored control character is shown as U+FFFD, but a listing keeps the names of objects", async () => {
  const cors = [{ id: "a\x01", origins: ["*"], methods: ["GET"], headers: [], exposed: [] }];
  await new Buckets(s3.client, realRuntime("warn")).change("photos", () => ({ cors }), "test");
  expect((await s3.send("GET", "/photos?cors")).text).toContain("<ID>a\ufffd</ID>");
  expect((await s3.send("GET", "/photos/b%01")).text).not.toContain("&#1;");
  await s3.send("PUT", "/photos/b%01", "b");
  expect((await s3.send("GET", "/photos")).text).toContain("<Key>b&#1;</Key>");
});
