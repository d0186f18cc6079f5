/** Which service a profile selects. Only the comparison with the AWS CLI sends requests, and only to its own services. */
import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { loadAwsProfile } from "../../../src/frontends/s3-client/aws-profile.ts";
import { serviceAddress } from "../../../src/frontends/s3-client/bucket-url.ts";
import { locateBucket } from "../../../src/frontends/s3-client/locate-bucket.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { installClients } from "../s3/clients/install.ts";
import { rentedService } from "./rented-service.ts";

const temporaryDir = temporaryDirs();
const keysOf = (id = "key") => `aws_access_key_id = ${id}\naws_secret_access_key = secret\n`;
const AMAZON_KEYS = `[default]\n${keysOf(`AKIA${"A".repeat(16)}`)}`;
const SERVICES = "services = mine\n[services mine]\nsts =\n  endpoint_url = http://sts\ns3 =\n  endpoint_url = http://new\n";
const AMAZON = "https://s3.us-east-1.amazonaws.com";

function environment({ config = "", credentials = `[default]\n${keysOf()}`, env = {} }) {
  const HOME = temporaryDir();
  mkdirSync(join(HOME, ".aws"));
  writeFileSync(join(HOME, ".aws/config"), `[default]\n${config}`);
  writeFileSync(join(HOME, ".aws/credentials"), credentials);
  return { HOME, ...env };
}

async function locate({ url = "s3://photos", flags = {}, ...files }) {
  const warnings = [];
  const options = {
    env: environment(files),
    onWarning: (text) => warnings.push(text),
    isKnownHost: async (name) => name === "minio",
  };
  const found = await locateBucket(url, flags, options);
  return { ...found, place: `${serviceAddress(found.endpoint)} ${found.region}`, warnings };
}

test.each([
  ["a services section", { config: `region = auto\n${SERVICES}` }, "http://new auto"],
  ["a services section, with a key that is not Amazon's", { config: SERVICES }, "http://new us-east-1"],
  ["an endpoint beside the keys", { credentials: `[default]\n${keysOf()}endpoint_url = http://new\n` }, "http://new us-east-1"],
  ["an endpoint with a path", { config: "endpoint_url = http://new/storage/v1/s3\n" }, "http://new//storage/v1/s3/ us-east-1"],
  ["a variable before the profile", { config: SERVICES, env: { AWS_ENDPOINT_URL: "http://env" } }, "http://env us-east-1"],
  ["the flag before all", { config: SERVICES, flags: { endpointUrl: "http://flag" } }, "http://flag us-east-1"],
  ["a whole URL", { config: SERVICES, url: "http://host/photos" }, "http://host us-east-1"],
  ["Amazon", { config: "region = eu-west-1\n", credentials: AMAZON_KEYS }, "https://s3.eu-west-1.amazonaws.com eu-west-1"],
  [
    "the plugin for endpoints",
    { config: "s3 =\n  endpoint_url = http://new\n[plugins]\nendpoint = awscli_plugin_endpoint\n" },
    "http://new us-east-1",
  ],
  [
    "AWS_DEFAULT_PROFILE",
    { config: "[profile b]\nendpoint_url = http://new\n", credentials: `[b]\n${keysOf()}`, env: { AWS_DEFAULT_PROFILE: "b" } },
    "http://new us-east-1",
  ],
  ["a services section before the profile", { config: `endpoint_url = http://old\n${SERVICES}` }, "http://new us-east-1"],
  ["a services section, with Amazon's key", { config: SERVICES, credentials: AMAZON_KEYS }, "http://new us-east-1"],
  ["a lone indented endpoint", { config: "s3 =\n  endpoint_url = http://new\n  region = x\n" }, "http://new x"],
  ["S3's endpoint", { config: "endpoint_url = http://new\nsts =\n  endpoint_url = http://old\n" }, "http://new us-east-1"],
  [
    "an ignored endpoint",
    { config: "endpoint_url = http://old\nignore_configured_endpoint_urls = True\n" },
    `${AMAZON} us-east-1`,
  ],
  ["FIPS", { config: "use_fips_endpoint = true\n" }, "https://s3-fips.us-east-1.amazonaws.com us-east-1"],
  [
    "AWS_DEFAULT_PROFILE beside a default profile",
    { config: `[profile b]\nendpoint_url = http://new\n${keysOf()}`, env: { AWS_DEFAULT_PROFILE: "b" } },
    "http://new us-east-1",
  ],
  [
    "a region beside unused keys",
    { credentials: "[default]\nregion = eu-west-1\n", env: { AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b" } },
    "https://s3.eu-west-1.amazonaws.com eu-west-1",
  ],
])("%s is followed without a warning", async (_, given, place) => {
  expect(await locate(given)).toMatchObject({ place, warnings: [] });
});

test.each([
  [{ config: SERVICES, url: "s3://my.minio/photos" }, "https://my.minio", "not for a bucket at http://new"],
  [{ config: "services = lost\n" }, AMAZON, "[services lost]"],
  [{ config: "s3 =\n  addressing_style = host\n" }, AMAZON, '"host" is ignored'],
])("%j gets a warning", async (given, endpoint, warning) => {
  expect(await locate(given)).toMatchObject({ place: `${endpoint} us-east-1`, warnings: [expect.stringContaining(warning)] });
});

test("the addressing style counts only below s3, and QDFS_CHECK_ETAGS is on or off", async () => {
  const styleIn = async (config) => (await locate({ config })).addressingStyle;
  expect(await styleIn("s3 =\r\n\tmax_queue_size = 1\r\n\r\n\taddressing_style = virtual\r\n")).toBe("virtual");
  expect(await styleIn("s3 =\naddressing_style = virtual\n")).toBeUndefined();
  expect(await styleIn("s3 =\n  addressing_style = auto\n")).toBeUndefined();
  const checks = async (QDFS_CHECK_ETAGS) => (await locate({ env: { QDFS_CHECK_ETAGS } })).checksEtags;
  expect([await checks(""), await checks("Off")]).toEqual([true, false]);
  await expect(checks("maybe")).rejects.toThrow("on or off");
});

test.each([
  ["endpoint_url = http://own\n", "s3://photos", false],
  ["endpoint_url = http://own\n", "http://own/photos", false],
  ["endpoint_url = http://own\n", "http://other/photos", true],
  ["", "http://other/photos", true],
])("with %j, the path is preferred for %s: %p", async (config, url, prefersPath) => {
  expect(await locate({ config, url })).toMatchObject({ prefersPath });
});

test
  .if(LONG)
  .each([
    (a, b) => ({ config: `endpoint_url = ${a}\n${SERVICES.replace("http://new", b)}` }),
    (a, b) => ({ config: `endpoint_url = ${b}\ns3 =\n  endpoint_url = ${a}\n` }),
    (a, b) => ({ config: `endpoint_url = ${a}\n`, credentials: `[default]\n${keysOf()}endpoint_url = ${b}\n` }),
    (a, b) => ({ config: SERVICES.replace("http://new", a), env: { AWS_ENDPOINT_URL: b } }),
  ])("the AWS CLI uses the same endpoint as qdfs (%#)", async (filesFor) => {
  await installClients();
  using a = await rentedService();
  using b = await rentedService();
  const env = environment(filesFor(a.origin, b.origin));
  const files = {
    AWS_CONFIG_FILE: join(env.HOME, ".aws/config"),
    AWS_SHARED_CREDENTIALS_FILE: join(env.HOME, ".aws/credentials"),
  };
  const own = { ...env, ...files, HOME: process.env.HOME, PATH: process.env.PATH, AWS_EC2_METADATA_DISABLED: "true" };
  await Bun.$`aws s3api list-objects-v2 --bucket safe`.env(own).quiet();
  expect([a.asked, b.asked, loadAwsProfile(env).endpointUrl]).toEqual([[], ["GET localhost/safe"], b.origin]);
});
