/** Reads the LDAP directory of `--ldap FILE`. Errors never show a value, because it may be a password. */
import { dirname, resolve } from "node:path";
import * as v from "valibot";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { PROVIDER_SESSION_MS_MAX } from "../../core/limits.ts";
import { ADDRESS_RULE, BASES_RULE, type LdapConfig, parseServerAddress } from "../../frontends/iam/ldap/config.ts";
import {
  GROUP_FILTER_RULE,
  isGroupFilter,
  isUserFilter,
  USER_FILTER_RULE,
  withParentheses,
} from "../../frontends/iam/ldap/filters.ts";
import { normalDn } from "../../frontends/iam/policy/dn.ts";
import { certificatesIn } from "../../host/local/authorities.ts";
import { localFailure } from "../../host/local/local-failure.ts";
import { type Environment, readSecretFile } from "../../host/local/small-file.ts";
import { readTomlFile } from "../config/toml-file.ts";
import { minioLdapOf } from "./minio-ldap.ts";
import { MAX_SESSION, type Mistake, SWITCH, setting, settingsIn, TEXT, Text } from "./sign-in-settings.ts";

const Dn = v.pipe(
  Text,
  v.check((text) => normalDn(text) !== undefined),
);
const BASES = setting(
  v.union([
    v.pipe(v.array(Dn), v.nonEmpty()),
    v.pipe(
      Dn,
      v.transform((dn) => [dn]),
    ),
  ]),
  BASES_RULE,
);
const Filter = v.pipe(Text, v.transform(withParentheses));
const SETTINGS = {
  address: setting(
    v.pipe(
      Text,
      v.check((text) => parseServerAddress(text) !== undefined),
    ),
    ADDRESS_RULE,
  ),
  "srv-record": setting(v.picklist(["on", "ldap", "ldaps"]), '"ldap", "ldaps" or "on"'),
  tls: setting(v.picklist(["ldaps", "starttls", "off"]), '"ldaps", "starttls" or "off"'),
  "ca-file": TEXT,
  "skip-verify": SWITCH,
  "bind-dn": TEXT,
  "bind-password": TEXT,
  "bind-password-file": TEXT,
  "user-bases": BASES,
  "user-filter": setting(v.pipe(Filter, v.check(isUserFilter)), USER_FILTER_RULE),
  "group-bases": BASES,
  "group-filter": setting(v.pipe(Filter, v.check(isGroupFilter)), GROUP_FILTER_RULE),
  "max-session": MAX_SESSION,
};

/** The directory of the file, or else that of MinIO's variables. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function ldapOf(file: string | undefined, env: Environment = process.env): LdapConfig | undefined {
  return file === undefined ? minioLdapOf(env) : ldapInFile(file);
}

/** The directory of a gateway. @throws QdfsError BAD_USAGE: both the flag and MinIO's variables define one */
export function oneDirectoryOf(ofFlag: LdapConfig | undefined, ofMinio: LdapConfig | undefined): LdapConfig | undefined {
  if (ofFlag === undefined || ofMinio === undefined) return ofFlag ?? ofMinio;
  throw new QdfsError("BAD_USAGE", "--ldap cannot be combined with MINIO_IDENTITY_LDAP_SERVER_ADDR: a store has one directory");
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function ldapInFile(file: string): LdapConfig {
  const { root, locationOf } = readTomlFile(file);
  const mistake: Mistake = (why, key) => new QdfsError("BAD_USAGE", `${key ? locationOf([key]) : file}: ${why}`);
  const given = settingsIn(SETTINGS, root, "a directory", mistake);
  const { tls = "ldaps", "ca-file": caFile, "bind-password-file": passwordFile, "bind-dn": bindDn = "" } = given;
  const {
    "user-bases": userBases,
    "user-filter": userFilter,
    "group-bases": groupBases = [],
    "group-filter": groupFilter,
  } = given;
  const address = parseServerAddress(given.address ?? "");
  if (address === undefined || userBases === undefined || userFilter === undefined)
    throw mistake("a directory needs address, user-bases and user-filter");
  if ((groupFilter === undefined) !== (groupBases.length === 0))
    throw mistake("group-bases and group-filter must be used together");
  if (passwordFile !== undefined && given["bind-password"] !== undefined)
    throw mistake("bind-password cannot be combined with bind-password-file", "bind-password");
  if ((bindDn === "") !== ((passwordFile ?? given["bind-password"]) === undefined))
    throw mistake(
      "bind-dn needs bind-password or bind-password-file, and the other way round. Without all three, searches are anonymous",
    );
  if (tls === "off" && caFile !== undefined) throw mistake('ca-file cannot be combined with tls = "off"', "ca-file");
  return {
    host: address.host,
    port: address.port ?? (tls === "ldaps" ? 636 : 389),
    srvRecord: given["srv-record"],
    tls,
    authorities: caFile === undefined ? [] : authoritiesIn(resolve(dirname(file), caFile)),
    skipsVerify: given["skip-verify"] ?? false,
    bindDn,
    bindPassword:
      passwordFile === undefined ? (given["bind-password"] ?? "") : readSecretFile(resolve(dirname(file), passwordFile)),
    userBases,
    userFilter,
    groupBases,
    groupFilter,
    sessionMsMax: given["max-session"] ?? PROVIDER_SESSION_MS_MAX,
    isFromMinio: false,
  };
}

function authoritiesIn(file: string): readonly string[] {
  let certificates: readonly string[];
  try {
    certificates = certificatesIn(file);
  } catch (error) {
    throw localFailure(file, messageOf(error));
  }
  if (certificates.length === 0) throw localFailure(file, "it is not a file");
  return certificates;
}
