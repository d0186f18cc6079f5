/** Reads the OpenID Connect providers that MINIO_IDENTITY_OPENID_CONFIG_URL and the related variables define. */
import { QdfsError } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { commaList, minioRoleArnOf, type ProviderConfig } from "../../frontends/iam/oidc/config.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { isSwitchedOff, isSwitchedOn } from "../../host/minio/setting-words.ts";
import { attempt, type OnProblem } from "./minio-problems.ts";
import { isWebUrl, NAME_RULE, PROVIDER_NAME, URL_RULE } from "./oidc-file.ts";
import { sessionMsMaxOf } from "./sign-in-settings.ts";

const VARIABLE = /^MINIO_IDENTITY_OPENID_(.+)$/;
/** REDIRECT_URI_DYNAMIC comes first, so that it is not taken for the REDIRECT_URI of a provider called DYNAMIC. */
const SETTINGS = `REDIRECT_URI_DYNAMIC REDIRECT_URI ENABLE CONFIG_URL CLIENT_ID CLIENT_SECRET SCOPES DISPLAY_NAME COMMENT
  CLAIM_NAME CLAIM_PREFIX CLAIM_USERINFO ROLE_POLICY VENDOR KEYCLOAK_REALM KEYCLOAK_ADMIN_URL JWKS_URL`.split(/\s+/);
/** The name of the provider whose variables have no suffix. */
const DEFAULT_NAME = "oidc";
const DEFAULT_CLAIM = "policy";

/** The values of one provider's variables, by setting. */
type Values = Partial<Record<string, string>>;

/** Reports a problem of one provider's variable. It never shows the value, which may be a secret. */
type Refuse = (setting: string, why: string) => void;

/** `onRead` gets the name of each variable that is understood. */
export function minioProvidersOf(
  env: Environment,
  onRead: (variable: string) => void,
  onProblem: OnProblem,
): { readonly providers: readonly ProviderConfig[]; readonly notices: readonly string[] } {
  const read = (variable: string): string | undefined => {
    onRead(variable);
    return stripQuotes(env[variable] ?? "").trim() || undefined;
  };
  const bySuffix = new Map<string, Values>();
  for (const variable of Object.keys(env).sort()) {
    const rest = VARIABLE.exec(variable)?.[1] ?? "";
    const setting = SETTINGS.find((one) => `${rest}_`.startsWith(`${one}_`));
    if (setting === undefined) continue;
    const suffix = rest.slice(setting.length);
    bySuffix.set(suffix, { ...bySuffix.get(suffix), [setting]: read(variable) });
  }
  const page = stripQuotes(env.MINIO_BROWSER_REDIRECT_URL ?? "").trim();
  const callback = isWebUrl(page) ? `${page.replace(/\/+$/, "")}/oauth_callback` : undefined;
  const refuser =
    (suffix: string): Refuse =>
    (setting, why) =>
      onProblem(new QdfsError("BAD_USAGE", `MINIO_IDENTITY_OPENID_${setting}${suffix} ${why}`));
  const enabled = [...bySuffix].filter(([suffix, values]) => isEnabled(values, refuser(suffix)));
  const providers = enabled.map(([suffix, values]) => ({
    ...providerOf(suffix.slice(1) || DEFAULT_NAME, values, callback, refuser(suffix)),
    sessionMsMax: attempt(onProblem, () => sessionMsMaxOf(read("MINIO_STS_DURATION"))) ?? 0,
  }));
  const notices = providers
    .filter(({ rolePolicies }) => rolePolicies.length > 0)
    .map((one) => `the provider ${one.name} has the role ${minioRoleArnOf(one)}`);
  if (enabled.some(([, values]) => values.VENDOR ?? values.KEYCLOAK_REALM ?? values.KEYCLOAK_ADMIN_URL))
    notices.push("qdfs does not notice when somebody is removed in Keycloak. `qdfs user revoke` ends that person's sessions");
  return { providers, notices };
}

function isEnabled(values: Values, refuse: Refuse): boolean {
  if (values.ENABLE !== undefined) return isOn("ENABLE", values, refuse);
  return [values.CONFIG_URL, values.CLIENT_ID, values.CLIENT_SECRET].some(
    (value) => value !== undefined && !isSwitchedOff(value),
  );
}

function providerOf(
  name: string,
  values: Values,
  callback: string | undefined,
  refuse: Refuse,
): Omit<ProviderConfig, "sessionMsMax"> {
  const { CONFIG_URL = "", CLIENT_ID, REDIRECT_URI, ROLE_POLICY, CLAIM_PREFIX = "", CLAIM_NAME = DEFAULT_CLAIM } = values;
  if (!PROVIDER_NAME.test(name)) refuse("CONFIG_URL", `cannot be honoured: ${NAME_RULE}`);
  if (!isWebUrl(CONFIG_URL)) refuse("CONFIG_URL", `must be ${URL_RULE}`);
  if (CLIENT_ID === undefined) refuse("CLIENT_ID", "must be set, because tokens must be issued for that client");
  if (REDIRECT_URI !== undefined && !isWebUrl(REDIRECT_URI)) refuse("REDIRECT_URI", `must be ${URL_RULE}`);
  if (ROLE_POLICY !== undefined && CLAIM_NAME !== DEFAULT_CLAIM) refuse("ROLE_POLICY", "cannot be combined with a claim name");
  return {
    name,
    configUrl: CONFIG_URL,
    clientId: CLIENT_ID ?? "",
    clientSecret: values.CLIENT_SECRET,
    policyClaim: ROLE_POLICY === undefined ? CLAIM_PREFIX + CLAIM_NAME : undefined,
    rolePolicies: commaList(ROLE_POLICY ?? ""),
    grants: [],
    isFromMinio: true,
    hasButton: true,
    displayName: values.DISPLAY_NAME,
    scopes: commaList(values.SCOPES ?? ""),
    redirectUri: REDIRECT_URI ?? (isOn("REDIRECT_URI_DYNAMIC", values, refuse) ? undefined : callback),
    usesUserInfo: isOn("CLAIM_USERINFO", values, refuse),
  };
}

function isOn(setting: string, values: Values, refuse: Refuse): boolean {
  const value = values[setting] ?? "off";
  if (!isSwitchedOn(value) && !isSwitchedOff(value)) refuse(setting, "must be on or off");
  return !isSwitchedOff(value);
}
