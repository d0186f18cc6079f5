import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { distinctProviders, providersInFile } from "../../src/cli/serve/oidc-file.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const dir = temporaryDirs()();
const VALID = '[sso]\nissuer = "https://auth.test/"\nclient-id = "qdfs"\nrole-policy = "a, b"\n';
const MINIO = { CONFIG_URL: "https://auth.test/config", CLIENT_ID: "abc" };

function read(text: string) {
  writeFileSync(join(dir, "oidc.toml"), text);
  return providersInFile(join(dir, "oidc.toml"));
}

const variables = (values, suffix = "") =>
  Object.fromEntries(Object.entries(values).map(([name, value]) => [`MINIO_IDENTITY_OPENID_${name}${suffix}`, value]));

test("the file of the reference is understood, with paths relative to it", () => {
  writeFileSync(join(dir, "client-secret"), "hidden\n");
  expect(read(/```toml\n(.*?)```/s.exec(readFileSync("docs/reference/single-sign-on.md", "utf8"))[1])).toMatchObject([
    { name: "sso", clientSecret: "hidden", hasButton: true, policyClaim: "policy", sessionMsMax: 604_800_000 },
    { name: "k8s", keysFile: join(dir, "jwks.json"), configUrl: undefined, hasButton: false, policyClaim: undefined },
  ]);
  expect(read(`${VALID}max-session = "1h"`)).toMatchObject([
    { configUrl: "https://auth.test/.well-known/openid-configuration", rolePolicies: ["a", "b"], sessionMsMax: 3_600_000 },
  ]);
  expect(() => distinctProviders([...read(VALID), ...read(VALID)])).toThrow("two providers are called sso");
});

test.each([
  ["defines no provider", ""],
  [":1: each provider needs a table", 'client-secret = "hidden"'],
  [":1: the name of a provider", '["a=b"]'],
  ["needs client-id", "[sso]"],
  ["needs policy-claim", VALID.replace("a, b", ",")],
  ["needs config-url", VALID.replace("https://", "")],
  [":5: .*Did you mean client-secret", `${VALID}client_secret = "hidden"`],
  [":5: config-url takes", `${VALID}config-url = "https://me:hidden@auth.test"`],
  [":5: grants takes", `${VALID}grants = [{ claim = "sub", policy = "a" }]`],
  [":5: max-session takes", `${VALID}max-session = "8d"`],
  [":5: max-session takes", `${VALID}max-session = "hidden"`],
  [":5: console cannot be combined", `${VALID}console = true\nkeys-file = "a"`],
])("a mistake in the file is refused without its value: %s", (why, text) => {
  expect(() => read(text)).toThrow(new RegExp(`^(?!.*hidden).*${why}`));
});

test("MinIO's variables define providers, with and without a suffix", () => {
  const { providers, notices } = minioSettingsOf({
    ...variables({ ...MINIO, CLAIM_PREFIX: "app/", SCOPES: '"openid, email"', COMMENT: "x", VENDOR: "keycloak" }),
    ...variables({ ...MINIO, ROLE_POLICY: "a,b", REDIRECT_URI_DYNAMIC: "on", CLAIM_USERINFO: "on" }, "_OUR_STAFF"),
    ...variables({ ...MINIO, ENABLE: "off" }, "_OLD"),
    MINIO_BROWSER_REDIRECT_URL: "https://store.test/ui/",
    MINIO_STS_DURATION: "1h30m0s",
  });
  expect(providers).toMatchObject([
    {
      name: "oidc",
      policyClaim: "app/policy",
      scopes: ["openid", "email"],
      redirectUri: "https://store.test/ui/oauth_callback",
      isFromMinio: true,
    },
    {
      name: "OUR_STAFF",
      policyClaim: undefined,
      rolePolicies: ["a", "b"],
      redirectUri: undefined,
      usesUserInfo: true,
      sessionMsMax: 5_400_000,
    },
  ]);
  expect(notices).toEqual([
    expect.stringContaining("role/qZk-NkcGgWq6PiVxeFDCbJzQ2J0"),
    expect.stringContaining("removed in Keycloak"),
  ]);
});

test.each([{ CONFIG_URL: "hidden" }, { CLIENT_ID: "" }, { ENABLE: "hidden" }, { ROLE_POLICY: "a", CLAIM_NAME: "groups" }])(
  "MinIO's variables with %j are refused",
  (wrong) => {
    const start = () => minioSettingsOf(variables({ ...MINIO, ...wrong }));
    expect(start).toThrow(new RegExp(`^MINIO_IDENTITY_OPENID_${Object.keys(wrong)[0]} (?!.*hidden)`));
  },
);
