/** Findings about the OpenID Connect providers of the gateways. */
import { oneLine } from "../base/text.ts";
import type { GatewayPort } from "../wire/generated/messages.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { formatPort, runningGateways } from "./https.ts";
import type { Observations } from "./observations.ts";

export function providerFindings({ gatewayPorts = [] }: Observations): readonly DoctorFinding[] {
  const gateways = runningGateways(gatewayPorts);
  return [...problems(gateways), ...differences(gateways)];
}

function problems(gateways: readonly GatewayPort[]): readonly DoctorFinding[] {
  const examples = gateways.flatMap((port) =>
    (port.providers ?? []).flatMap(({ problem }) => (problem === "" ? [] : oneLine(`${formatPort(port)}: ${problem}`))),
  );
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
