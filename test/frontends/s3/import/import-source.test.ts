/** How an import finds the other service and its keys. Nothing leaves this machine. */

import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { importedAttributes } from "../../../../src/frontends/s3/import/attributes.ts";
import { loadAwsProfile } from "../../../../src/frontends/s3-client/aws-profile.ts";
import { parseBucketUrl, serviceAddress } from "../../../../src/frontends/s3-client/bucket-url.ts";
import { Connection } from "../../../../src/frontends/s3-client/connection.ts";
import { LONG } from "../../../support/long.ts";
import { temporaryDirs } from "../../../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();
const parse = (text: string, context = {}) =>
  parseBucketUrl(text, { region: "eu-west-1", isKnownHost: async (name) => name === "minio", ...context });
const [USUAL, CHOSEN] = [{ usualEndpoint: "http://usual:9000" }, { chosenEndpoint: "http://chosen:9000/" }];

test.each([
  ["http://[::1]:9000/photos", {}, "http://[::1]:9000 photos "],
  ["HTTPS://old/photos/a%20b/../c", {}, "https://old photos a b/../c"],
  ["s3://photos", {}, "https://s3.eu-west-1.amazonaws.com photos "],
  ["s3://photos/100%/a?", {}, "https://s3.eu-west-1.amazonaws.com photos 100%/a?"],
  ["s3://photos/2025/", USUAL, "http://usual:9000 photos 2025/"],
  ["s3://www.example.com/2025/", { ...USUAL, ...CHOSEN }, "http://chosen:9000 www.example.com 2025/"],
  ["s3://old.example.com/photos/2025/", USUAL, "https://old.example.com photos 2025/"],
  ["s3://old:9000/photos", USUAL, "https://old:9000 photos "],
  ["s3://usual/photos", USUAL, "https://usual photos "],
  ["s3://minio/photos", {}, "https://minio photos "],
  ["s3://photos/a", { chosenEndpoint: "https://old/storage/v1/" }, "https://old//storage/v1/ photos a"],
  ["https://old//storage/v1//photos/a//b", {}, "https://old//storage/v1/ photos a//b"],
  ["https://old//storage/v1/", { mayLackBucket: true }, "https://old//storage/v1/  "],
  ["https://old/storage/v1//photos", { usualEndpoint: "https://old/storage/v1" }, "https://old storage v1//photos"],
])("%s with %j is %s", async (text, context, meant) => {
  const { endpoint, bucket, prefix } = await parse(text, context);
  expect(`${serviceAddress(endpoint)} ${bucket} ${prefix}`).toBe(meant);
});

test.each([
  ["photos", {}, "not the URL of a bucket"],
  ["http://old:9000/", {}, "not the URL of a bucket"],
  ["http://key:sec/ret@old/photos", {}, "http://…@old/photos"],
  ["http://key:secret@old/photos", {}, "http://…@old/photos is not"],
  ["http://old//photos", {}, "not the URL of a bucket"],
  ["s3://photos", { chosenEndpoint: "http://old/a?b" }, "not an endpoint"],
  ["http://old/photos/a?b", {}, "%3F"],
  ["http://old/photos/100%", {}, "%25"],
  ["http://old/photos", CHOSEN, "s3://BUCKET"],
  ["s3://photos", { chosenEndpoint: "old:9000" }, "not an endpoint"],
  ["s3://photos", { region: "garage" }, "--endpoint-url"],
])("%s with %j is refused", async (text, context, why) => {
  await expect(parse(text, context)).rejects.toMatchObject({ code: "BAD_USAGE", message: expect.stringContaining(why) });
});

test("keys come from the environment or from one profile, and never from a program or a service", () => {
  const HOME = temporaryDir();
  expect(() => loadAwsProfile({ HOME })).toThrow("set AWS_ACCESS_KEY_ID");
  mkdirSync(join(HOME, ".aws"));
  const credentials = "\ufeff[default]\r\naws_access_key_id=a\r\nAWS_SECRET_ACCESS_KEY = b/+=\r\naws_session_token = c==\r\n";
  writeFileSync(join(HOME, ".aws/credentials"), credentials);
  const work = "[profile work]\naws_access_key_id = d\naws_secret_access_key = e\ns3 =\n  endpoint_url = http://old:9000\n";
  writeFileSync(join(HOME, ".aws/config"), `[default]\nregion = garage\n${work}[profile role]\ncredential_process = false\n`);
  const found = (env: object, profile?: string) =>
    Object.values(loadAwsProfile({ HOME, ...env }, profile))
      .slice(0, 5)
      .join();
  const keys = { AWS_ACCESS_KEY_ID: "f", AWS_SECRET_ACCESS_KEY: "g\n" };
  expect(found({})).toBe("a,b/+=,c==,garage,");
  expect(found({ AWS_PROFILE: "work", AWS_DEFAULT_REGION: "there" })).toBe("d,e,,there,http://old:9000");
  expect(found({ ...keys, AWS_SESSION_TOKEN: "", AWS_ENDPOINT_URL: "http://new" })).toBe("f,g,,garage,http://new");
  expect(found({ ...keys, AWS_SESSION_TOKEN: "h" }, "work")).toBe("d,e,,,http://old:9000");
  expect(() => found({ AWS_ACCESS_KEY_ID: "f" })).toThrow("one of them is missing");
  expect(() => found({}, "role")).toThrow('the profile "role"');
});

test("the name of a tier is dropped, and MinIO's own metadata headers are kept", () => {
  const headersOf = (all) => importedAttributes(new Map(Object.entries(all))).headers;
  expect(headersOf({ "x-amz-storage-class": "WARM", "x-minio-meta-a": "b", "x-minio-other": "c" })).toEqual({
    "x-minio-meta-a": "b",
  });
  expect(headersOf({ "x-amz-storage-class": "STANDARD_IA" })).toEqual({ "x-amz-storage-class": "STANDARD_IA" });
});

test.if(LONG)("AWS_CA_BUNDLE names the certificate authorities that are trusted", async () => {
  const HOME = temporaryDir();
  const [cert, key] = [join(HOME, "cert.pem"), join(HOME, "key.pem")];
  const subject = ["-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"];
  await Bun.$`openssl req -x509 -newkey rsa:2048 -nodes ${subject} -out ${cert} -keyout ${key}`.quiet();
  const tls = { cert: Bun.file(cert), key: Bun.file(key) };
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: () => new Response("hello") });
  const get = async (AWS_CA_BUNDLE?: string) => {
    const profile = loadAwsProfile({ HOME, AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b", AWS_CA_BUNDLE });
    return await new Connection({ ...profile, endpoint: server.url, region: "x", runtime: realRuntime("quiet") }).getText(
      "/",
      "",
    );
  };
  await expect(get()).rejects.toThrow("certificate");
  await expect(get(key)).rejects.toThrow("it has no certificate");
  await expect(get(join(HOME, "missing"))).rejects.toThrow("cannot be used");
  expect(await get(cert)).toBe("hello");
});
