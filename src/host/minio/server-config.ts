/** Finds the settings of `mc admin config` that decide who may do what, or that other systems rely on. */
import * as v from "valibot";
import { parseJson } from "../../core/base/json.ts";
import { shellQuote } from "../../core/base/shell.ts";
import { SERVER_CONFIG } from "./directory.ts";
import type { Drives } from "./drives.ts";
import { decryptedRecord } from "./encrypted-record.ts";
import type { OnObstacle } from "./findings.ts";
import { requireShape } from "./message-pack.ts";
import { findQueuedEvents } from "./queue-dirs.ts";
import { configNameOf, type ServerSetup, type StoredSettings, variableOf } from "./server-setup.ts";
import { isSwitchedOff } from "./setting-words.ts";
import { recordIn } from "./stored-object.ts";
import { checkStoredTarget } from "./stored-targets.ts";
import { unsupported } from "./unreadable.ts";
import { isGone, readVoted } from "./vote.ts";

const Pairs = v.nullable(v.array(v.object({ key: v.string(), value: v.string() })), []);
/** Each subsystem has named targets, and each target has settings. */
const Config = v.record(v.string(), v.record(v.string(), Pairs));

interface Feature {
  readonly subsystem: RegExp;
  /** The feature is in use if one of these settings has a value, and `enable` is not off. */
  readonly keys: readonly string[];
  readonly why: string;
  /** The stored users and policies do not tell what each user may do. */
  readonly overridesPolicies?: true;
}

const FEATURES: readonly Feature[] = [
  {
    subsystem: /^identity_/,
    keys: ["url"],
    why: "qdfs supports only OpenID Connect and LDAP, so the users of this identity provider cannot sign in",
  },
  { subsystem: /^policy_/, keys: ["url"], why: "a plugin decides what users may do", overridesPolicies: true },
  { subsystem: /^etcd$/, keys: ["endpoints"], why: "the current users are stored in etcd", overridesPolicies: true },
  {
    subsystem: /^identity_tls$/,
    keys: ["enable"],
    why: "qdfs gives no temporary keys for client certificates, so these programs cannot sign in",
  },
];

export interface StoredSetup {
  /** Whether the stored users have the rights that their policies say. */
  readonly arePoliciesInForce: boolean;
  /** Undefined: no directory is stored, but MinIO's variables may have named one. */
  readonly usesLdap?: boolean | undefined;
  readonly region?: string | undefined;
  readonly queueDirs?: readonly string[];
  readonly compression?: StoredSettings | undefined;
}

/** Undefined: MinIO has stored no settings. @throws QdfsError WRONG_STATE, LOCAL_FILE */
export async function readServerConfig(drives: Drives, kmsKey: Uint8Array | undefined): Promise<Buffer | undefined> {
  const object = readVoted(drives, SERVER_CONFIG);
  return isGone(object) ? undefined : decryptedRecord(SERVER_CONFIG, await recordIn(object), kmsKey);
}

/** @throws QdfsError WRONG_STATE */
export function checkServerConfig(bytes: Buffer, onObstacle: OnObstacle, setup: ServerSetup): StoredSetup {
  const all = Object.entries(requireShape(Config, jsonIn(bytes))).flatMap(([name, targets]) =>
    Object.entries(targets).map(([target, pairs]) => ({
      name,
      target,
      settings: new Map(pairs.map(({ key, value }) => [key, value])),
    })),
  );
  let arePoliciesInForce = true;
  let usesLdap: boolean | undefined;
  const queueDirs: string[] = [];
  for (const { name, target, settings } of all) {
    if (name === "api") checkApi(settings, setup, onObstacle);
    if (name === "identity_openid") checkProvider(target, settings, setup, onObstacle);
    if (name === "identity_ldap" && settings.get("server_addr")) {
      usesLdap = settings.get("enable") !== "off";
      if (usesLdap) checkDirectory(settings, setup, onObstacle);
    }
    if (/^(notify|audit)_/.test(name)) {
      const why = checkStoredTarget(name, target, settings, setup);
      if (why !== undefined) onObstacle({ kind: "server", name: configNameOf(name, target), why });
      queueDirs.push(settings.get("queue_dir") ?? "");
    }
    const feature = FEATURES.find(({ subsystem, keys }) => subsystem.test(name) && keys.some((key) => settings.get(key)));
    if (feature === undefined || settings.get("enable") === "off") continue;
    onObstacle({ kind: "server", name, why: feature.why });
    if (feature.overridesPolicies) arePoliciesInForce = false;
  }
  const stored = (subsystem: string, key: string) => all.find(({ name }) => name === subsystem)?.settings.get(key) || undefined;
  const region = stored("site", "region") ?? stored("region", "name");
  const compression = all.find(({ name }) => name === "compression")?.settings;
  return { arePoliciesInForce, usesLdap, region, compression, queueDirs: queueDirs.filter(Boolean) };
}

/** What changes without being an obstacle. */
export function serverWarningsOf({ region, queueDirs = [] }: StoredSetup, { variables = {} }: ServerSetup): readonly string[] {
  const hasRegion = variables.MINIO_SITE_REGION || variables.MINIO_REGION || variables.MINIO_REGION_NAME;
  const ofRegion =
    region === undefined || hasRegion
      ? []
      : [
          `MinIO has a stored region. To report the same one to clients and in events, set MINIO_SITE_REGION=${shellQuote(region)}`,
        ];
  return [...ofRegion, ...findQueuedEvents(queueDirs, variables)];
}

function checkApi(settings: StoredSettings, { variables = {} }: ServerSetup, onObstacle: OnObstacle): void {
  if (isSwitchedOff(settings.get("root_access")) && !variables.MINIO_API_ROOT_ACCESS) {
    const why = "the root key of qdfs always has all rights. To accept that, set MINIO_API_ROOT_ACCESS=on";
    onObstacle({ kind: "server", name: "api root_access=off", why });
  }
  const origins = settings.get("cors_allow_origin") || "*";
  if (origins !== "*" && !variables.MINIO_API_CORS_ALLOW_ORIGIN) {
    const why = `qdfs would allow every origin. To keep the list, set MINIO_API_CORS_ALLOW_ORIGIN=${shellQuote(origins)}`;
    onObstacle({ kind: "server", name: "api cors_allow_origin", why });
  }
}

/** The settings of a directory that have an effect in qdfs, and are not secret. */
const DIRECTORY_SETTING =
  /^(server_(addr|insecure|starttls)|srv_record_name|tls_skip_verify|lookup_bind_dn|(user_dn|group)_search_(base_dn|filter))$/;

/** A directory of `mc idp ldap add` is no obstacle if the servers have one. Without groups, people would escape their Denies. */
function checkDirectory(settings: StoredSettings, { ldap }: ServerSetup, onObstacle: OnObstacle): void {
  if (ldap !== undefined && (ldap.groupFilter !== undefined || !settings.get("group_search_filter"))) return;
  const variable = (key: string): string => `MINIO_IDENTITY_LDAP_${key.toUpperCase()}`;
  const assignments = [...settings].flatMap(([key, value]) =>
    DIRECTORY_SETTING.test(key) && value !== "" && value !== "off" ? `${variable(key)}=${shellQuote(value)}` : [],
  );
  const secret = settings.get("lookup_bind_password")
    ? `, and the account's password in ${variable("lookup_bind_password")}`
    : "";
  const why = `qdfs takes the directory from its environment or from --ldap. To keep this one, set ${assignments.join(" ")}${secret}`;
  onObstacle({ kind: "server", name: "identity_ldap", why });
}

/** The settings of a provider that have an effect in qdfs, and are not secret. */
const PROVIDER_SETTING =
  /^(config_url|client_id|claim_(name|prefix|userinfo)|role_policy|scopes|display_name|redirect_uri(_dynamic)?)$/;

/** A provider of `mc idp openid add` is no obstacle if the servers are configured with the same client. */
function checkProvider(target: string, settings: StoredSettings, { providers = [] }: ServerSetup, onObstacle: OnObstacle): void {
  if (!settings.get("config_url") || settings.get("enable") === "off") return;
  if (providers.some(({ clientId }) => clientId === settings.get("client_id"))) return;
  const variable = (key: string): string => variableOf("identity_openid", target, key);
  // MinIO also stores its defaults.
  const isSet = (key: string, value: string): boolean => !["", key === "claim_name" ? "policy" : "off"].includes(value);
  const assignments = [...settings].flatMap(([key, value]) =>
    PROVIDER_SETTING.test(key) && isSet(key, value) ? `${shellQuote(variable(key))}=${shellQuote(value)}` : [],
  );
  const secret = settings.get("client_secret") ? `, and the client's secret in ${variable("client_secret")}` : "";
  const why = `qdfs takes providers from its environment or from --oidc. To keep this one, set ${assignments.join(" ")}${secret}`;
  onObstacle({ kind: "server", name: configNameOf("identity_openid", target), why });
}

/** The blocks of a record have been verified, so one that is not JSON is encrypted. @throws QdfsError WRONG_STATE */
export function jsonIn(bytes: Buffer): unknown {
  const parsed = parseJson(bytes.toString());
  if (parsed === undefined) throw unsupported("it is encrypted with a key of MinIO's KMS");
  return parsed;
}
