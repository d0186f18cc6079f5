/** Findings about the OpenID Connect providers and the LDAP directory of the gateways. */
import { oneLine } from "../base/text.ts";
import type { GatewayPort, ProviderReport } from "../wire/generated/messages.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { formatPort, runningGateways } from "./https.ts";
import type { Observations } from "./observations.ts";

/**
 * A gateway reports its directory among its providers, none of which has a space in its name. The fingerprint is empty if it
 * lacks a directory that keys need.
 */
export const LDAP_REPORT_NAME = "LDAP directory";

export function providerFindings({ gatewayPorts = [] }: Observations): readonly DoctorFinding[] {
  const gateways = (isWanted: (report: ProviderReport) => boolean): readonly GatewayPort[] =>
    runningGateways(gatewayPorts).map((port) => ({
      ...port,
      providers: (port.providers ?? []).filter(isWanted),
    }));
  const ofProviders = gateways(({ name }) => name !== LDAP_REPORT_NAME);
  const ofDirectory = gateways(({ name, fingerprint }) => name === LDAP_REPORT_NAME && fingerprint !== "");
  const withoutDirectory = gateways(({ name, fingerprint }) => name === LDAP_REPORT_NAME && fingerprint === "");
  return [
    ...problems(ofProviders),
    ...differences(ofProviders),
    ...ldapProblems(ofDirectory),
    ...ldapDifferences(ofDirectory),
    ...ldapMissing(withoutDirectory),
  ];
}

function reportedProblems(gateways: readonly GatewayPort[]): string[] {
  return gateways.flatMap((port) =>
    (port.providers ?? []).flatMap(({ problem }) => (problem === "" ? [] : oneLine(`${formatPort(port)}: ${problem}`))),
  );
}

function ldapProblems(gateways: readonly GatewayPort[]): readonly DoctorFinding[] {
  const examples = reportedProblems(gateways);
  if (examples.length === 0) return [];
  const what = "the LDAP directory cannot be checked, so sign-ins may fail, and people who have left keep their access";
  const fix = ["# correct the directory or its configuration (docs/guides/ldap.md); gateways check again every minute"];
  return [finding("ldap-problem", "warning", what, { examples, fix })];
}

/** A gateway without a directory changes nothing about people, so it does not count. */
function ldapDifferences(gateways: readonly GatewayPort[]): readonly DoctorFinding[] {
  const reports = gateways.flatMap((port) => (port.providers ?? []).map(({ fingerprint }) => ({ port, fingerprint })));
  if (new Set(reports.map(({ fingerprint }) => fingerprint)).size <= 1) return [];
  const what = "the gateways have different LDAP base DNs or filters, so each may undo what the others find";
  const examples = reports.map(({ port, fingerprint }) => oneLine(`${formatPort(port)} has the configuration ${fingerprint}`));
  return [finding("ldap-differs", "warning", what, { examples, fix: ["# restart the gateways with the same LDAP settings"] })];
}

/** It is only a note if other gateways have the directory, because gateways for different networks may differ on purpose. */
function ldapMissing(gateways: readonly GatewayPort[]): readonly DoctorFinding[] {
  const examples = reportedProblems(gateways);
  if (examples.length === 0) return [];
  const what = "gateways without the LDAP settings refuse the keys of the directory's people";
  const fix = [
    "# restart these gateways with --ldap FILE or MinIO's variables (docs/guides/ldap.md)",
    "# if you no longer use LDAP, remove the keys that `qdfs user ls --keys` shows for ldap=NAME",
  ];
  return [finding("ldap-missing", examples.length === gateways.length ? "warning" : "note", what, { examples, fix })];
}

function problems(gateways: readonly GatewayPort[]): readonly DoctorFinding[] {
  const examples = reportedProblems(gateways);
  if (examples.length === 0) return [];
  const fix = ["# correct the provider or its configuration (docs/guides/single-sign-on.md); gateways check again every minute"];
  return [finding("oidc-problem", "warning", "signing in through an OpenID Connect provider may fail", { examples, fix })];
}

/** This is only a note, because gateways for different networks may differ on purpose. */
function differences(gateways: readonly GatewayPort[]): readonly DoctorFinding[] {
  const describe = ({ providers = [] }: GatewayPort): string =>
    providers
      .map(({ name, fingerprint }) => `${name} (configuration ${fingerprint})`)
      .sort()
      .join(", ") || "no provider";
  if (new Set(gateways.map(describe)).size <= 1) return [];
  const what = "the gateways have different OpenID Connect providers, so some refuse the sessions of others";
  const examples = gateways.map((port) => oneLine(`${formatPort(port)} has ${describe(port)}`));
  return [finding("oidc-differs", "note", what, { examples, fix: ["# restart the gateways with the same file for --oidc"] })];
}
