/** What people and administrators do at an S3 endpoint that has a directory, be it MinIO or qdfs. */
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import type { Access } from "../../host/minio/requests.ts";

/** The time within which a change in the directory must have its effect. */
export const PROMISED_MS = 90_000;

/** Undefined: the sign-in is refused. */
export async function signIn(endpoint: string, LDAPUsername: string, LDAPPassword: string): Promise<Access | undefined> {
  const body = new URLSearchParams({ Action: "AssumeRoleWithLDAPIdentity", Version: "2011-06-15", LDAPUsername, LDAPPassword });
  const answer = await fetch(endpoint, { method: "POST", body });
  const text = await answer.text();
  if (answer.status >= 500) throw new Error(`the sign-in has failed: ${text}`);
  const [accessKey, secretKey, token] = ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(
    (name) => new RegExp(`<${name}>(.*?)<`).exec(text)?.[1],
  );
  return answer.ok ? { endpoint, accessKey, secretKey, token } : undefined;
}

let installed: Promise<string> | undefined;

/** Runs mc, for which the alias `m` has these credentials. Returns its output. */
export async function mc(home: string, { endpoint, accessKey, secretKey, token }: Access, ...args: string[]): Promise<string> {
  installed ??= installClients();
  const program = join(await installed, "mc");
  const credentials = [accessKey, secretKey, token].filter(Boolean).join(":");
  const env = { HOME: home, PATH: process.env.PATH, MC_UPDATE: "off", MC_HOST_m: endpoint.replace("//", `//${credentials}@`) };
  const { exit, stdout, stderr } = await runCommand(program, args, { env });
  if (exit !== 0) throw new Error(`mc ${args.join(" ")} has failed: ${stdout}${stderr}`);
  return stdout.toString();
}

/** Makes a lasting key for the caller, or for the person with this login name. */
export async function lastingKey(home: string, caller: Access, ...name: string[]): Promise<Access> {
  const { accessKey, secretKey } = JSON.parse(
    await mc(home, caller, "idp", "ldap", "accesskey", "create", "m", ...name, "--json"),
  );
  return { endpoint: caller.endpoint, accessKey, secretKey };
}
