/** AWS's files as people write them. The long test checks with botocore that the expected values are those of the AWS CLI. */
import { expect, test } from "bun:test";
import { mkdirSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { loadAwsProfile } from "../../../src/frontends/s3-client/aws-profile.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { installClients } from "../s3/clients/install.ts";

const temporaryDir = temporaryDirs();
const KEYS = "aws_access_key_id = id\naws_secret_access_key = secret\n";
const WORK = { AWS_PROFILE: "work" };
const ENV_KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };
const URL = "endpoint_url = http://store:9000\n";
const AT_STORE = { endpointUrl: "http://store:9000" };

const CASES = [
  ["colons", { config: "[default]\nregion: eu\nendpoint_url: http://store:9000\n" }, { region: "eu", ...AT_STORE }],
  ["names in upper case", { credentials: "[default]\nAWS_ACCESS_KEY_ID=id\nAWS_Secret_Access_Key=secret" }, {}],
  ["a secret with # and ;", { credentials: `[default]\n${KEYS.replace("= secret", "= #a ;b=:")}` }, { secretKey: "#a ;b=:" }],
  ["a quoted secret", { credentials: `[default]\n${KEYS.replace("= secret", '= "a%"')}` }, { secretKey: '"a%"' }],
  ["comment lines", { config: "# a\n[default] ; b\n; region = us\n  # c\nregion = eu\n" }, { region: "eu" }],
  ["text after a title", { config: "[default] mine\nregion = eu\n" }, { region: "eu" }],
  ["a comment after a region", { config: "[default]\nregion = eu # near\n" }, "refused"],
  ["a quoted region", { config: '[default]\nregion = "eu"\n' }, "refused"],
  ["Windows line ends", { config: "[default]\r\nregion = eu\r\n" }, { region: "eu" }],
  ["carriage returns", { config: "[default]\rregion = eu\r" }, { region: "eu" }],
  ["an indented file", { config: `  [default]\n    region = eu\n    ${URL}` }, { region: "eu", ...AT_STORE }],
  ["a stray indent", { config: `[default]\nregion = eu\n  ${URL}` }, "refused"],
  [
    "a block",
    { config: "[default]\ns3 =\n\ta = 1\n\n  # b\n\taddressing_style=path\nregion=eu" },
    { addressingStyle: "path", region: "eu" },
  ],
  ["a block with a colon", { config: "[default]\ns3 =\n  addressing_style: path\n" }, "refused"],
  ["a block in upper case", { config: "[default]\ns3 =\n  ADDRESSING_STYLE = path\n" }, {}],
  ["a dotted name", { config: "[default]\ns3.addressing_style = path\n" }, {}],
  [
    "a block in both files",
    { config: "[default]\ns3 =\n  addressing_style = path\n", credentials: `[default]\n${KEYS}s3 =\n  a = 1\n` },
    {},
  ],
  ["[DEFAULT]", { config: `[DEFAULT]\nregion = eu\n[profile work]\n${KEYS}`, env: WORK }, { region: "eu" }],
  ["no inheritance from [default]", { config: `[default]\nregion = eu\n[profile work]\n${KEYS}`, env: WORK }, {}],
  ["[profile default] after [default]", { config: `[default]\nregion = eu\n[profile default]\n${URL}` }, AT_STORE],
  ["[work] in the config file", { config: `[work]\n${URL}`, credentials: `[work]\n${KEYS}`, env: WORK }, {}],
  ["only [work] in the config file", { config: `[work]\n${KEYS}`, env: WORK }, "refused"],
  ["[profile work] in the credentials file", { credentials: `[profile work]\n${KEYS}`, env: WORK }, "refused"],
  ["spaces in a title", { config: `[profile   work ]\n${KEYS}`, env: WORK }, {}],
  ["a space before a title", { config: `[ default ]\n${URL}` }, {}],
  ["a name in single quotes", { config: `[profile 'my work']\n${KEYS}`, env: { AWS_PROFILE: "my work" } }, {}],
  ["a name in double quotes", { config: `[profile "my work"]\n${KEYS}`, env: { AWS_PROFILE: "my work" } }, {}],
  ["a name with a bare space", { config: `[profile my work]\n${KEYS}`, env: { AWS_PROFILE: "my work" } }, "refused"],
  ["such a name for credentials", { credentials: `[my work]\n${KEYS}`, env: { AWS_PROFILE: "my work" } }, {}],
  ["a missing profile beside keys", { env: { ...ENV_KEYS, ...WORK } }, "refused"],
  ["an empty profile beside keys", { config: "[profile work]\n", env: { ...ENV_KEYS, ...WORK } }, {}],
  ["a repeated section", { config: "[default]\nregion = eu\n[default]\n" }, "refused"],
  ["a repeated setting", { credentials: `[default]\n${KEYS}${KEYS}` }, "refused"],
  ["a line without a value", { config: "[default]\nregion\n" }, "refused"],
  ["a setting before any section", { config: "region = eu\n[default]\n" }, "refused"],
  ["an empty endpoint", { config: "[default]\nendpoint_url =\nregion = eu\n" }, { region: "eu" }],
  ["the old name of the token", { credentials: `[default]\n${KEYS}aws_security_token = t==\n` }, { sessionToken: "t==" }],
  ["that name as a variable", { env: { ...ENV_KEYS, AWS_SECURITY_TOKEN: "t" } }, { sessionToken: "t" }],
  ["a token in the other file", { config: "[default]\naws_session_token = t\n" }, {}],
  ["half of the keys", { config: `[default]\n${KEYS}`, credentials: "[default]\naws_access_key_id = a\n" }, "refused"],
  ["a services section", { config: `[default]\nservices = a\n[services a]\ns3 =\n  ${URL}` }, AT_STORE],
  ["a tilde in a path", { config: `[default]\n${URL}`, env: { AWS_CONFIG_FILE: "~/.aws/config" } }, AT_STORE],
  ["a variable in a path", { env: { AWS_SHARED_CREDENTIALS_FILE: "$HOME/.aws/credentials" } }, {}],
];

function environment({ config = "", credentials = `[default]\n${KEYS}`, env = {} }) {
  const HOME = temporaryDir();
  mkdirSync(join(HOME, ".aws"));
  writeFileSync(join(HOME, ".aws/config"), config);
  writeFileSync(join(HOME, ".aws/credentials"), credentials);
  return { HOME, ...env };
}

/** The values in the order in which botocore-profile.py prints them. */
function valuesOf(found) {
  if (found === "refused") return found;
  const { accessKey = "id", secretKey = "secret", sessionToken, region, endpointUrl, addressingStyle } = found;
  return [accessKey, secretKey, sessionToken, region, endpointUrl, addressingStyle].map((value) => value ?? null);
}

test.each(CASES)("%s is read as the AWS CLI reads it", (_, files, expected) => {
  const load = () => loadAwsProfile(environment(files));
  if (expected === "refused") expect(load).toThrow(QdfsError);
  else expect(valuesOf(load())).toEqual(valuesOf(expected));
});

test.if(LONG)("botocore finds the expected values", async () => {
  const aws = realpathSync(join(await installClients(), "aws"));
  const input = Buffer.from(JSON.stringify(CASES.map(([, files]) => environment(files))));
  const found = await Bun.$`${join(dirname(aws), "python")} ${join(import.meta.dir, "botocore-profile.py")} < ${input}`.json();
  expect(CASES.map(([name], at) => [name, found[at]])).toEqual(CASES.map(([name, , expected]) => [name, valuesOf(expected)]));
});

test("a malformed line is named but not quoted, and an ignored section or role gets a warning", () => {
  const load = (files) => loadAwsProfile(environment(files));
  expect(() => load({ credentials: "[default]\nmy-secret\n" })).toThrow(/^line 2 of \S+ is neither(?!.*my-secret)/);
  const credentials = `[work]\n${KEYS}`;
  expect(load({ config: `[work]\n${URL}`, credentials, env: WORK }).warnings).toEqual([
    expect.stringContaining("[profile work]"),
  ]);
  expect(load({ config: "[default]\nrole_arn = arn\n" }).warnings).toEqual([expect.stringContaining("without its role")]);
});
