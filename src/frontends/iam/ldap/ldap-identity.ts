/** The action `AssumeRoleWithLDAPIdentity` of STS, which trades a name and a password for temporary credentials. */
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { XmlElements } from "../../s3-protocol/xml.ts";
import type { Arrival } from "../condition-values.ts";
import { SESSION_SEC, sessionElements, sessionTermsOf } from "../sessions.ts";
import { ASKED_SEC_MAX } from "../signed-sessions.ts";
import type { PersonSignIn } from "./session-token.ts";
import type { LdapSignOn } from "./sign-on.ts";

export const LDAP_IDENTITY = "AssumeRoleWithLDAPIdentity";

/** @throws S3Error as `LdapSignOn.signIn` and `sessionTermsOf` */
export async function assumeRoleWithLdapIdentity(
  ldap: LdapSignOn | undefined,
  parameters: ReadonlyMap<string, string>,
  nowMs: number,
  arrival: Arrival,
): Promise<{ readonly signIn: PersonSignIn; readonly accessKey: string; readonly result: XmlElements }> {
  const { LDAPUsername: name = "", LDAPPassword: password = "", ...others } = Object.fromEntries(parameters);
  if (ldap === undefined) throw new S3Error("AccessDenied", "This gateway has no LDAP directory. See its flag --ldap.");
  if (name === "" || password === "") throw new S3Error("MissingParameter", "LDAPUsername and LDAPPassword must not be empty.");
  // If a client does not encode "&", the rest of a password arrives as the name of a parameter, which no error may repeat.
  const { Action, Version, DurationSeconds, Policy, RoleArn, RoleSessionName, ...unknown } = others;
  if (Object.values(unknown).some((value) => value !== ""))
    throw new S3Error(
      "InvalidParameterValue",
      `${LDAP_IDENTITY} takes only LDAPUsername, LDAPPassword, DurationSeconds and Policy.`,
    );
  const { durationSec = SESSION_SEC.usual, policy } = sessionTermsOf({ DurationSeconds, Policy }, "user", ASKED_SEC_MAX);
  const signIn = await ldap.signIn({ name, password, untilMs: nowMs + durationSec * 1_000, policy }, arrival);
  const credentials = await ldap.credentialsFor(signIn);
  return { signIn, accessKey: credentials.accessKey, result: sessionElements(credentials, signIn.name, signIn.id) };
}
