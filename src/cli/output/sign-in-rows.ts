/** How `qdfs user` prints identity providers, and those who have signed in through them. */
import { shellCommand } from "../../core/base/shell.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatTime, isoTime } from "../../core/base/units.ts";
import { type LookUp, namesOf, type Person, type SignInListing } from "../../core/views/people.ts";
import { type Output, table } from "./output.ts";

export function printSignIns(output: Output, { providers, people }: SignInListing): void {
  for (const provider of providers) output.row({ kind: "provider", ...provider });
  for (const person of people) output.row(personRow(person));
  if (providers.length === 0) return;
  output.text(
    table(providers, [
      { title: "provider", cell: ({ name }) => name },
      { title: "issuer", cell: ({ issuer }) => issuer },
      { title: "client ID", cell: ({ clientId }) => clientId },
    ]),
  );
  if (people.length === 0) {
    output.notice("no recent sign-in is recorded");
    return;
  }
  const lines = table(people, [
    { title: "subject", cell: ({ name }) => name },
    { title: "name", cell: (person) => namesOf(person).join(", ") || "-" },
    { title: "signed in", cell: ({ signedInAtMs }) => formatTime(signedInAtMs) },
    ...(people.some(({ revokedAtMs }) => revokedAtMs !== undefined)
      ? [{ title: "revoked", cell: ({ revokedAtMs }: Person) => formatTime(revokedAtMs ?? 0) }]
      : []),
  ]);
  output.text(`\n${lines}`);
}

/**
 * Says whose sessions have ended, and who may have been meant instead. `found` is undefined if nobody was looked up.
 * The suggested commands repeat the flags that have named the cluster.
 */
export async function printRevoked(
  output: Output,
  name: string,
  found: LookUp | undefined,
  clusterFlags: readonly string[],
): Promise<void> {
  const { person: hit, namesakes = [] } = found ?? {};
  const who = hit === undefined || namesOf(hit).length === 0 ? "" : ` (${quotedNames(hit)})`;
  const row = { name, revoked: true, ...(namesakes.length > 0 && { namesakes: namesakes.map(personRow) }) };
  output.row(row, `revoked any sessions of ${name}${who}`);
  if (namesakes.length === 0) {
    if (found !== undefined && hit === undefined)
      output.notice(
        `no recent sign-in of this subject is recorded. The subject must be the claim \`sub\`, not the login name. See ${shellCommand`qdfs user ls ${clusterFlags}`}`,
      );
    return;
  }
  const whose = namesakes.length === 1 ? "somebody with another subject" : `${namesakes.length} people with other subjects`;
  const lines = namesakes.flatMap((person) => [
    `  ${quotedNames(person)} signed in at ${formatTime(person.signedInAtMs)}${formatRevocation(person)}:`,
    `    ${shellCommand`qdfs user revoke ${person.name} ${clusterFlags}`}`,
  ]);
  const message = `this is ${hit ? "also " : ""}the name of ${whose}, whose sessions this command has not ended`;
  await output.flush(); // the warning qualifies the result, so it comes last
  output.warning([message, ...lines].join("\n"), { message, subjects: namesakes.map((person) => person.name) });
}

function personRow({ name, provider, subject, loginName, isUnverified, email, fullName, signedInAtMs, revokedAtMs }: Person) {
  return {
    kind: "signIn",
    name,
    provider,
    subject,
    loginName: loginName ?? null,
    unverified: isUnverified,
    email: email ?? null,
    fullName: fullName ?? null,
    signedIn: isoTime(signedInAtMs),
    revoked: isoTime(revokedAtMs ?? 0),
  };
}

function quotedNames(person: Person): string {
  return namesOf(person)
    .map((name) => oneLine(JSON.stringify(name)))
    .join(", ");
}

function formatRevocation({ revokedAtMs }: Person): string {
  return revokedAtMs === undefined ? "" : `, and was revoked at ${formatTime(revokedAtMs)}`;
}
