/** Reads the LDAP directory that MINIO_IDENTITY_LDAP_SERVER_ADDR and the related variables define. */
import { QdfsError } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import { ADDRESS_RULE, type LdapConfig, parseServerAddress } from "../../frontends/iam/ldap/config.ts";
import {
  GROUP_FILTER_RULE,
  isGroupFilter,
  isUserFilter,
  USER_FILTER_RULE,
  withParentheses,
} from "../../frontends/iam/ldap/filters.ts";
import { normalDn } from "../../frontends/iam/policy/dn.ts";
import { type Environment, secretOfVariable } from "../../host/local/small-file.ts";
import { isSwitchedOff, isSwitchedOn } from "../../host/minio/setting-words.ts";
import { attempt, type OnProblem, throwProblem } from "./minio-problems.ts";
import { sessionMsMaxOf } from "./sign-in-settings.ts";

const PREFIX = "MINIO_IDENTITY_LDAP_";
/** The last three have no effect. In MinIO, only plugins see further attributes, and it ignores STS_EXPIRY. */
const SETTINGS = `ENABLE SERVER_ADDR SRV_RECORD_NAME SERVER_STARTTLS SERVER_INSECURE TLS_SKIP_VERIFY LOOKUP_BIND_DN
  LOOKUP_BIND_PASSWORD LOOKUP_BIND_PASSWORD_FILE USER_DN_SEARCH_BASE_DN USER_DN_SEARCH_FILTER GROUP_SEARCH_BASE_DN
  GROUP_SEARCH_FILTER USER_DN_ATTRIBUTES STS_EXPIRY COMMENT`.split(/\s+/);

/** Undefined: LDAP is off. `onRead` gets the name of each variable that is understood. */
export function minioLdapOf(
  env: Environment,
  onRead: (variable: string) => void = () => {},
  onProblem: OnProblem = throwProblem,
): LdapConfig | undefined {
  // Problems never show a value, because it may be a secret.
  const refuse = (setting: string, rule: string): void =>
    onProblem(new QdfsError("BAD_USAGE", `${PREFIX}${setting} must be ${rule}`));
  for (const setting of SETTINGS) onRead(PREFIX + setting);
  const textOf = (variable: string): string | undefined => stripQuotes(env[variable] ?? "").trim() || undefined;
  const read = (setting: string): string | undefined => textOf(PREFIX + setting);
  const isOn = (setting: string): boolean => {
    const value = read(setting) ?? "off";
    if (!isSwitchedOn(value) && !isSwitchedOff(value)) refuse(setting, "on or off");
    return !isSwitchedOff(value);
  };
  const basesOf = (setting: string): readonly string[] => {
    const bases = (read(setting) ?? "").split(/(?<!\\);/).flatMap((base) => base.trim() || []);
    if (bases.length === 0 || bases.some((base) => normalDn(base) === undefined))
      refuse(setting, 'a DN such as ou=people,dc=example,dc=org, or several with ";" between them');
    return bases;
  };
  if (read("ENABLE") === undefined ? isSwitchedOff(read("SERVER_ADDR") ?? "off") : !isOn("ENABLE")) return undefined;
  const address = parseServerAddress(read("SERVER_ADDR") ?? "");
  if (address === undefined) refuse("SERVER_ADDR", ADDRESS_RULE);
  const srvRecord = (["on", "ldap", "ldaps"] as const).find((name) => name === read("SRV_RECORD_NAME"));
  if (srvRecord === undefined && !isSwitchedOff(read("SRV_RECORD_NAME") ?? "off")) refuse("SRV_RECORD_NAME", "ldap, ldaps or on");
  const userFilter = withParentheses(read("USER_DN_SEARCH_FILTER") ?? "");
  if (!isUserFilter(userFilter)) refuse("USER_DN_SEARCH_FILTER", USER_FILTER_RULE);
  const hasGroups = (read("GROUP_SEARCH_FILTER") ?? read("GROUP_SEARCH_BASE_DN")) !== undefined;
  const groupFilter = hasGroups ? withParentheses(read("GROUP_SEARCH_FILTER") ?? "") : undefined;
  if (groupFilter !== undefined && !isGroupFilter(groupFilter)) refuse("GROUP_SEARCH_FILTER", GROUP_FILTER_RULE);
  onRead("MINIO_STS_DURATION");
  return {
    host: address?.host ?? "",
    port: address?.port ?? 636,
    srvRecord,
    tls: tlsOf(isOn("SERVER_STARTTLS"), isOn("SERVER_INSECURE")),
    authorities: [],
    skipsVerify: isOn("TLS_SKIP_VERIFY"),
    bindDn: read("LOOKUP_BIND_DN") ?? "",
    bindPassword: attempt(onProblem, () => secretOfVariable(`${PREFIX}LOOKUP_BIND_PASSWORD`, env)) ?? "",
    userBases: basesOf("USER_DN_SEARCH_BASE_DN"),
    userFilter,
    groupBases: hasGroups ? basesOf("GROUP_SEARCH_BASE_DN") : [],
    groupFilter,
    sessionMsMax: attempt(onProblem, () => sessionMsMaxOf(textOf("MINIO_STS_DURATION"))) ?? 0,
    isFromMinio: true,
  };
}

function tlsOf(usesStartTls: boolean, isInsecure: boolean): LdapConfig["tls"] {
  if (usesStartTls) return "starttls";
  return isInsecure ? "off" : "ldaps";
}
