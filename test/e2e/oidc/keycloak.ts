/** A real Keycloak on loopback, with the realm that docs/guides/single-sign-on.md describes. */
import { join } from "node:path";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { RunningProcess } from "../../install/shell.ts";
import { until } from "../../support/harness.ts";

/** It has characters that HTTP Basic authentication must encode. */
export const CLIENT_SECRET = "a+secret:with%41";
export const PASSWORD = "a-password";
const START_MS = 600_000;

interface KeycloakOptions {
  readonly dir: string;
  readonly port: number;
  /** The address of the reverse proxy in front of it. */
  readonly url: string;
  readonly redirectUris: readonly string[];
}

function realm(redirectUris: readonly string[]): object {
  const mapper = (name: string, config: object) => ({
    name,
    protocol: "openid-connect",
    protocolMapper: `oidc-${name}-mapper`,
    config: { "id.token.claim": "true", "access.token.claim": "true", ...config },
  });
  const groups = mapper("group-membership", { "claim.name": "policy", "full.path": "false" });
  const person = (username: string, ...memberOf: string[]) => ({
    username,
    enabled: true,
    firstName: username[0].toUpperCase() + username.slice(1),
    lastName: "Example",
    email: `${username}@example.com`,
    groups: memberOf,
    credentials: [{ type: "password", value: PASSWORD }],
  });
  const client = { secret: CLIENT_SECRET, directAccessGrantsEnabled: true };
  return {
    realm: "company",
    enabled: true,
    groups: ["staff", "consoleAdmin", "guests"].map((name) => ({ name })),
    users: [
      { ...person("anna", "staff"), id: "6f1c2a9e-5b7d-4c38-9a41-0d2e8b73f5c6" },
      person("boss", "consoleAdmin"),
      { ...person("guest", "guests"), id: "ec8b23d7-1ae2-4b7c-b8d6-a96ebc008fc9" },
    ],
    clients: [
      {
        ...client,
        clientId: "qdfs",
        redirectUris,
        protocolMappers: [groups],
        attributes: { "pkce.code.challenge.method": "S256" },
      },
      {
        ...client,
        clientId: "short-lived",
        protocolMappers: [groups, mapper("audience", { "included.client.audience": "qdfs" })],
        attributes: { "access.token.lifespan": "30" },
      },
    ],
  };
}

export async function startKeycloak({ dir, port, url, redirectUris }: KeycloakOptions): Promise<RunningProcess> {
  const bin = await installClients(import.meta.dir);
  await Bun.write(join(bin, "../data/import/company-realm.json"), JSON.stringify(realm(redirectUris)));
  const env = {
    PATH: process.env.PATH,
    JAVA_HOME: join(bin, "../java/lib/jvm"),
    JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1",
    DBUS_SYSTEM_BUS_ADDRESS: `unix:path=${dir}/no-bus`,
  };
  const flags = `--cache=local --http-enabled=true --http-host=127.0.0.1 --http-port=${port} --hostname=${url}`.split(" ");
  const keycloak = new RunningProcess(
    [join(bin, "kc.sh"), "start", "--optimized", "--import-realm", "--proxy-headers=xforwarded", ...flags],
    { env },
  );
  let hasEnded = false;
  void keycloak.ended.then(() => (hasEnded = true));
  const isReady = () =>
    fetch(`http://127.0.0.1:${port}/realms/company`).then(
      ({ ok }) => ok,
      () => false,
    );
  await until(() => hasEnded || isReady(), "Keycloak serves its realm", START_MS).catch(() => keycloak.stop());
  if (hasEnded) throw new Error(`Keycloak did not start: ${keycloak.stdout}${keycloak.stderr}`);
  return keycloak;
}

/** An access token of anna. */
export async function accessToken(port: number, clientId: "qdfs" | "short-lived"): Promise<string> {
  const form = {
    grant_type: "password",
    username: "anna",
    password: PASSWORD,
    client_id: clientId,
    client_secret: CLIENT_SECRET,
  };
  const url = `http://127.0.0.1:${port}/realms/company/protocol/openid-connect/token`;
  const response = await fetch(url, { method: "POST", body: new URLSearchParams(form) });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()).access_token;
}
