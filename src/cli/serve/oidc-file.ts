/** Reads the OpenID Connect providers of `--oidc FILE`. Errors never show a value, because it may be a secret. */
import { dirname, resolve } from "node:path";
import * as v from "valibot";
import { QdfsError } from "../../core/base/errors.ts";
import { PROVIDER_SESSION_MS_MAX, PROVIDERS_MAX } from "../../core/limits.ts";
import { commaList, discoveryUrlOf, type ProviderConfig } from "../../frontends/iam/oidc/config.ts";
import { readSecretFile } from "../../host/local/small-file.ts";
import { isTable, readTomlFile } from "../config/toml-file.ts";
import { MAX_SESSION, type Mistake, SWITCH, setting, settingsIn, TEXT, Text, type Values } from "./sign-in-settings.ts";

export const PROVIDER_NAME: RegExp = /^\w[\w-]{0,31}$/;
export const NAME_RULE = 'the name of a provider has at most 32 letters, digits, "-" and "_"';
export const URL_RULE = "an http or https URL without a password";

const WEB_URL = setting(v.pipe(Text, v.check(isWebUrl)), URL_RULE);
const NAMES = setting(v.union([v.array(Text), v.pipe(Text, v.transform(commaList))]), "a list of strings");
const SETTINGS = {
  "config-url": WEB_URL,
  issuer: TEXT,
  "keys-file": TEXT,
  "client-id": TEXT,
  "client-secret": TEXT,
  "client-secret-file": TEXT,
  "policy-claim": TEXT,
  "role-policy": NAMES,
  grants: setting(
    v.array(v.strictObject({ claim: Text, value: Text, policy: Text })),
    'a list such as [{ claim = "groups", value = "staff", policy = "readonly" }]',
  ),
  "claim-userinfo": SWITCH,
  "max-session": MAX_SESSION,
  console: SWITCH,
  "display-name": TEXT,
  scopes: NAMES,
  "redirect-uri": WEB_URL,
};

/** @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function providersInFile(file: string): readonly ProviderConfig[] {
  const { root, locationOf } = readTomlFile(file);
  const providers = Object.entries(root).map(([name, table]) => {
    const mistake: Mistake = (why, key) => new QdfsError("BAD_USAGE", `${locationOf(key ? [name, key] : [name])}: ${why}`);
    if (!isTable(table)) throw mistake("each provider needs a table with its name, such as [sso], above its settings");
    if (!PROVIDER_NAME.test(name)) throw mistake(NAME_RULE);
    return providerOf(name, settingsIn(SETTINGS, table, "a provider", mistake), dirname(file), mistake);
  });
  if (providers.length === 0) throw new QdfsError("BAD_USAGE", `${file} defines no provider (see docs/guides/single-sign-on.md)`);
  return distinctProviders(providers);
}

/** @throws QdfsError BAD_USAGE */
export function distinctProviders(all: readonly ProviderConfig[]): readonly ProviderConfig[] {
  if (all.length > PROVIDERS_MAX) throw new QdfsError("BAD_USAGE", `a gateway can have at most ${PROVIDERS_MAX} providers`);
  const repeated = all.find(({ name }, at) => all.findIndex((one) => one.name === name) !== at);
  if (repeated === undefined) return all;
  throw new QdfsError("BAD_USAGE", `two providers are called ${repeated.name}. Check --oidc and MINIO_IDENTITY_OPENID_*`);
}

export function isWebUrl(text: string): boolean {
  const url = URL.parse(text);
  return url !== null && /^https?:\/\//.test(text) && url.username + url.password === "";
}

function providerOf(name: string, given: Values<typeof SETTINGS>, directory: string, mistake: Mistake): ProviderConfig {
  const { issuer, "keys-file": keysFile, "client-id": clientId, "client-secret-file": secretFile } = given;
  const { "policy-claim": policyClaim, "role-policy": rolePolicies = [], grants = [] } = given;
  if (clientId === undefined) throw mistake(`[${name}] needs client-id, which is the audience of its tokens`);
  if (policyClaim === undefined && rolePolicies.length + grants.length === 0)
    throw mistake(`[${name}] needs policy-claim, role-policy or grants, because nobody can sign in without a policy`);
  if (secretFile !== undefined && given["client-secret"] !== undefined)
    throw mistake("client-secret cannot be combined with client-secret-file", "client-secret");
  const online = (["config-url", "claim-userinfo", "console"] as const).find((key) => given[key]);
  if (keysFile !== undefined && online !== undefined) throw mistake(`${online} cannot be combined with keys-file`, online);
  const configUrl = keysFile === undefined ? (given["config-url"] ?? discoveryUrlOf(issuer ?? "")) : undefined;
  if (configUrl === undefined ? issuer === undefined : !isWebUrl(configUrl))
    throw mistake(`[${name}] needs config-url, or an issuer that is a URL, or issuer and keys-file`);
  return {
    name,
    configUrl,
    issuer,
    keysFile: keysFile && resolve(directory, keysFile),
    clientId,
    clientSecret: secretFile === undefined ? given["client-secret"] : readSecretFile(resolve(directory, secretFile)),
    policyClaim,
    rolePolicies,
    grants,
    isFromMinio: false,
    hasButton: given.console ?? given["config-url"] !== undefined,
    displayName: given["display-name"],
    scopes: given.scopes ?? [],
    redirectUri: given["redirect-uri"],
    usesUserInfo: given["claim-userinfo"] ?? false,
    sessionMsMax: given["max-session"] ?? PROVIDER_SESSION_MS_MAX,
  };
}
