import { expect, test } from "bun:test";
import { loadAwsProfile } from "../../../src/frontends/s3-client/aws-profile.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();

test("a mistyped --profile is not answered with variables that it would override", () => {
  const env = { HOME: temporaryDir(), AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "secret" };
  expect(() => loadAwsProfile(env, "rentd")).toThrow(/^the profile "rentd" does not exist, or has no keys.*leave --profile out/);
  expect(() => loadAwsProfile(env)).not.toThrow();
});
