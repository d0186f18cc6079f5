import { describe, expect, test } from "bun:test";
import { createHmac } from "node:crypto";
import { formAnswer, parsePostForm, withGuessedType } from "../../../src/frontends/s3-protocol/post-form.ts";
import { parseRequest } from "../../../src/frontends/s3-protocol/request.ts";
import { cut, textOf } from "../s3/streams.ts";

const NOW_MS = Date.UTC(2026, 0, 31);
const CREDENTIAL = "AKEY/20260131/eu-1/s3/aws4_request";
const secrets = (accessKey: string) => (accessKey === "AKEY" ? "a/secret+key" : undefined);
const error = (code: string, message = "") => expect.objectContaining({ code, message: expect.stringContaining(message) });

type Fields = Readonly<Record<string, string>>;

/** As a browser sends it. Fields behind the file do not count. */
function bodyOf(fields: Fields, file: string, fileName = "C:\\photos\\dück.txt"): string {
  const parts = Object.entries(fields).map(([name, value]) => `name="${name}"\r\n\r\n${value}`);
  const all = [
    ...parts,
    `name="file"; filename="${fileName}"\r\nContent-Type: text/plain\r\n\r\n${file}`,
    'name="late"\r\n\r\nx',
  ];
  return `${all.map((part) => `--qaqa\r\nContent-Disposition: form-data; ${part}\r\n`).join("")}--qaqa--\r\n`;
}

function parse(body: string, borders: readonly number[] = [], type = "multipart/form-data; boundary=qaqa") {
  return parsePostForm(
    parseRequest("POST", "/photos", ["Content-Type", type]),
    cut(Buffer.from(body), borders),
    async (verify) => verify(secrets),
    NOW_MS,
  );
}

/** Adds a policy that allows these fields, and signs it. */
function signed(
  fields: Fields,
  conditions: readonly unknown[] = [],
  expiration = "2026-01-31T00:01:00Z",
  bucket: object = { bucket: "photos" },
): Fields {
  const all = {
    "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
    "X-Amz-Credential": CREDENTIAL,
    "X-Amz-Date": "20260131T000000Z",
    ...fields,
  };
  const own = ["X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date"].map((name) => ["starts-with", `$${name}`, ""]);
  const policy = Buffer.from(JSON.stringify({ expiration, conditions: [bucket, ...own, ...conditions] })).toString("base64");
  const hmac = (key: string | Buffer, text: string) => createHmac("sha256", key).update(text).digest();
  const key = ["20260131", "eu-1", "s3", "aws4_request"].reduce<string | Buffer>(hmac, "AWS4a/secret+key");
  return { ...all, Policy: policy, "X-Amz-Signature": hmac(key, policy).toString("hex") };
}

describe("a form", () => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: S3 fills it in
  const fields = signed({ key: "in/${filename}", "Content-Type": "text/plain" }, [
    ["starts-with", "$key", "in/"],
    { "Content-Type": "text/plain" },
  ]);

  test("stands for a put with its fields as headers", async () => {
    const { request, signed, payload } = await parse(bodyOf(fields, "hello"));
    expect([request.method, request.bucket, request.key, signed.accessKey]).toEqual(["PUT", "photos", "in/dück.txt", "AKEY"]);
    expect(request.headers.get("content-type")).toBe("text/plain");
    expect(await textOf(payload.body)).toBe("hello");
    expect(payload.summary().md5).toBe("5d41402abc4b2a76b9719d911017c592");
  });

  test("can have tags, which are XML there", async () => {
    const tag = (name: string, value: string) => `<Tag><Key>${name}</Key><Value>${value}</Value></Tag>`;
    const tagging = `<Tagging><TagSet>${tag("a b", "1")}${tag("c", "d&amp;e")}</TagSet></Tagging>`;
    const { request } = await parse(bodyOf(signed({ key: "a", tagging }, [{ key: "a" }, { tagging }]), "hello"));
    expect(request.headers.get("x-amz-tagging")).toBe("a+b=1&c=d%26e");
  });

  test("that is limited to images must have only images in a list of types", async () => {
    const send = (type: string) =>
      parse(bodyOf(signed({ key: "a", "Content-Type": type }, [{ key: "a" }, ["starts-with", "$Content-Type", "image/"]]), "x"));
    expect((await send("image/png, image/gif")).signed).toMatchObject({ signedAtMs: NOW_MS });
    for (const type of ["image/png,text/html", "image/png;a=b, text/html", "text/html,image/png"])
      await expect(send(type)).rejects.toEqual(error("AccessDenied", "Policy Condition failed"));
  });

  test("cannot become another request by its URL, which is not signed", async () => {
    const url = parseRequest("POST", "/photos?tagging&uploadId=1", ["Content-Type", "multipart/form-data; boundary=qaqa"]);
    const { request } = await parsePostForm(
      url,
      cut(Buffer.from(bodyOf(fields, "hello")), []),
      async (verify) => verify(secrets),
      NOW_MS,
    );
    expect([...request.query]).toEqual([]);
  });

  test("may be unsigned, and is read whole wherever a read ends", async () => {
    const file = "hello\r\n--qaq\r\n";
    const body = bodyOf({ key: "a" }, file);
    for (let border = 0; border < Buffer.byteLength(body); border += 1) {
      const { request, signed, payload } = await parse(body, [border, border + 3]);
      expect([request.key, signed, await textOf(payload.body)]).toEqual(["a", undefined, file]);
    }
  });

  test("may be signed with version 2, as boto3 does by default", async () => {
    const old = {
      key: "a",
      AWSAccessKeyId: "AKEY",
      policy:
        "eyJleHBpcmF0aW9uIjogIjIwMjYtMTItMjNUMTY6MjQ6NDRaIiwgImNvbmRpdGlvbnMiOiBbeyJidWNrZXQiOiAicGhvdG9zIn0sIHsia2V5IjogImEifV19",
      signature: "mDH6dr64I3xGbp/HZbilC2lFKGs=",
    };
    expect((await parse(bodyOf(old, ""))).signed.accessKey).toBe("AKEY");
    await expect(parse(bodyOf({ ...old, signature: "x" }, ""))).rejects.toThrow(error("SignatureDoesNotMatch"));
    await expect(parse(bodyOf({ ...old, signature: "" }, ""))).rejects.toThrow(error("InvalidArgument"));
  });

  test.each([
    ["an unknown key", { ...fields, "X-Amz-Credential": CREDENTIAL.replace("A", "B") }, "InvalidAccessKeyId"],
    ["another signature", { ...fields, "X-Amz-Signature": "0".repeat(64) }, "SignatureDoesNotMatch"],
    ["no signature", { key: "in/a", Policy: fields.Policy ?? "" }, "InvalidArgument"],
    ["another name", { ...fields, key: "out/a" }, "AccessDenied"],
    ["another type", { ...fields, "Content-Type": "text/html" }, "AccessDenied"],
    ["one more field", { ...fields, "x-amz-meta-a": "b" }, "AccessDenied"],
    ["no name", signed({}), "InvalidArgument"],
    ["a policy for any bucket", signed({ key: "a" }, [{ key: "a" }], undefined, {}), "AccessDenied"],
    ["an old policy", signed({ key: "a" }, [{ key: "a" }], "2026-01-30T23:59:59Z"), "AccessDenied"],
    ["a policy that never ends", signed({ key: "a" }, [{ key: "a" }], ""), "InvalidPolicyDocument"],
    ["a policy that ends on 30 February", signed({ key: "a" }, [{ key: "a" }], "2999-02-30T00:00:00Z"), "InvalidPolicyDocument"],
    ["the same as in HTTP", signed({ key: "a" }, [{ key: "a" }], "Sat, 30 Feb 2999 00:00:00 GMT"), "InvalidPolicyDocument"],
    ["a condition that nobody knows", signed({ key: "a" }, [["ends-with", "$key", "a"]]), "InvalidPolicyDocument"],
    ["too many bytes before the file", { key: "a".repeat(21_000) }, "EntityTooLarge"],
  ])("is refused with %s", async (_, given: Fields, code) => {
    await expect(parse(bodyOf(given, "hello"))).rejects.toThrow(error(code));
  });

  test("is refused if it is no form, or has no file", async () => {
    await expect(parse("a=b", [], "application/x-www-form-urlencoded")).rejects.toThrow(error("MalformedPOSTRequest"));
    await expect(parse("--qaqa--\r\n")).rejects.toThrow(error("MalformedPOSTRequest"));
    await expect(parse(bodyOf(fields, "hello").slice(0, 200))).rejects.toThrow(error("IncompleteBody"));
  });

  test("bounds the length of the file by its policy", async () => {
    const bounded = signed({ key: "a" }, [{ key: "a" }, ["content-length-range", 2, 4]]);
    const size = async (file: string) => (await textOf((await parse(bodyOf(bounded, file))).payload.body)).length;
    expect([await size("ab"), await size("abcd")]).toEqual([2, 4]);
    await expect(size("a")).rejects.toThrow(error("EntityTooSmall"));
    await expect(size("abcde")).rejects.toThrow(error("EntityTooLarge"));
  });

  test("says how it wants to be answered", async () => {
    const answer = async (more: Fields) => formAnswer(await parse(bodyOf({ key: "a b", ...more }, "")), '"1-2"', "http://s3");
    expect(await answer({})).toEqual({ status: 204, location: "http://s3/photos/a%20b", body: "" });
    expect((await answer({ success_action_status: "200" })).status).toBe(200);
    expect((await answer({ success_action_status: "201" })).body).toContain("<Key>a b</Key><ETag>&quot;1-2&quot;</ETag>");
    const { status, location } = await answer({ success_action_redirect: "http://localhost/done?x=1" });
    expect([status, location]).toEqual([303, "http://localhost/done?x=1&bucket=photos&key=a+b&etag=%221-2%22"]);
  });
});

test.each([
  ["offer.pdf", "application/pdf"],
  ["cat.JPG", "image/jpeg"],
  ["clip.mp4", "video/mp4"],
  ["notes.txt", "text/plain;charset=utf-8"],
  ["letter.docx", "application/vnd.openxmlformats-officedocument.wordprocessingml.document"],
  ...["html", "htm", "xhtml", "svg", "svgz", "xml", "xsl", "rss", "js", "mjs", "swf", "wasm", "mht", "png.html", "unknown"].map(
    (extension) => [`a.${extension}`, "binary/octet-stream"],
  ),
])("the guessed type of the upload %s is %s", (key, type) => {
  const put = parseRequest("PUT", `/bucket/${key}`, []);
  expect(withGuessedType(put, true).headers.get("content-type")).toBe(type);
});
