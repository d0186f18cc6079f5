/** Finds the settings of `mc admin config` that decide who may do what, or that other systems rely on. */
import * as v from "valibot";
import { parseJson } from "../../core/base/json.ts";
import { shellQuote } from "../../core/base/shell.ts";
import type { Services } from "./bucket-services.ts";
import type { OnObstacle } from "./findings.ts";
import { requireShape } from "./message-pack.ts";
import { unsupported } from "./unreadable.ts";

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
    subsystem: /^audit_/,
    keys: ["endpoint", "brokers"],
    why: "qdfs keeps its own audit log (docs/operations/monitoring.md#the-audit-log)",
  },
];

export interface StoredSetup {
  /** Whether the stored users have the rights that their policies say. */
  readonly arePoliciesInForce: boolean;
  /** Undefined: no directory is stored, but MinIO's variables may have named one. */
  readonly usesLdap?: boolean | undefined;
}

/** @throws QdfsError WRONG_STATE */
export function checkServerConfig(bytes: Buffer, onObstacle: OnObstacle, services: Services): StoredSetup {
  let arePoliciesInForce = true;
  let usesLdap: boolean | undefined;
  for (const [name, targets] of Object.entries(requireShape(Config, jsonIn(bytes))))
    for (const [target, pairs] of Object.entries(targets)) {
      const settings = new Map(pairs.map(({ key, value }) => [key, value]));
      if (name === "api" && settings.get("root_access") === "off")
        onObstacle({ kind: "server", name: "api root_access=off", why: "the root key of qdfs always has all rights" });
      if (name === "identity_openid") checkProvider(target, settings, services, onObstacle);
      if (name === "identity_ldap" && settings.get("server_addr")) {
        usesLdap = settings.get("enable") !== "off";
        if (usesLdap) checkDirectory(settings, services, onObstacle);
      }
      const feature = FEATURES.find(({ subsystem, keys }) => subsystem.test(name) && keys.some((key) => settings.get(key)));
      if (feature === undefined || settings.get("enable") === "off") continue;
      onObstacle({ kind: "server", name, why: feature.why });
      if (feature.overridesPolicies) arePoliciesInForce = false;
    }
  return { arePoliciesInForce, usesLdap };
}

/** The settings of a directory that have an effect in qdfs, and are not secret. */
const DIRECTORY_SETTING =
  /^(server_(addr|insecure|starttls)|srv_record_name|tls_skip_verify|lookup_bind_dn|(user_dn|group)_search_(base_dn|filter))$/;

/** A directory of `mc idp ldap add` is no obstacle if the servers have one. Without groups, people would escape their Denies. */
function checkDirectory(settings: ReadonlyMap<string, string>, { ldap }: Services, onObstacle: OnObstacle): void {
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
function checkProvider(
  target: string,
  settings: ReadonlyMap<string, string>,
  { providers = [] }: Services,
  onObstacle: OnObstacle,
): void {
  if (!settings.get("config_url") || settings.get("enable") === "off") return;
  if (providers.some(({ clientId }) => clientId === settings.get("client_id"))) return;
  const variable = (key: string): string => `MINIO_IDENTITY_OPENID_${key.toUpperCase()}${target === "_" ? "" : `_${target}`}`;
  // MinIO also stores its defaults.
  const isSet = (key: string, value: string): boolean => !["", key === "claim_name" ? "policy" : "off"].includes(value);
  const assignments = [...settings].flatMap(([key, value]) =>
    PROVIDER_SETTING.test(key) && isSet(key, value) ? `${shellQuote(variable(key))}=${shellQuote(value)}` : [],
  );
  const secret = settings.get("client_secret") ? `, and the client's secret in ${variable("client_secret")}` : "";
  const why = `qdfs takes providers from its environment or from --oidc. To keep this one, set ${assignments.join(" ")}${secret}`;
  onObstacle({ kind: "server", name: target === "_" ? "identity_openid" : `identity_openid:${target}`, why });
}

/** The blocks of a record have been verified, so one that is not JSON is encrypted. @throws QdfsError WRONG_STATE */
export function jsonIn(bytes: Buffer): unknown {
  const parsed = parseJson(bytes.toString());
  if (parsed === undefined) throw unsupported("it is encrypted with a key of MinIO's KMS");
  return parsed;
}
