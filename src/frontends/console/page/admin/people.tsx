/** The identity providers, and who has signed in through them lately. It shows nothing in a cluster without a provider. */
import { useState } from "preact/hooks";
import { formatCount } from "../../../../core/base/units.ts";
import { namesOf, type Person, type SignInListing } from "../../../../core/views/people.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Icon } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { useNotice } from "../common/notice.tsx";
import { ask, post, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { when } from "../common/times.ts";

/** The filter finds the others. */
const ROWS_MAX = 100;

export function SignIns() {
  const signIns = useAnswer("people", () => ask<SignInListing>("people"));
  const [notice, say] = useNotice();
  const revoke = async ({ name }: Person): Promise<void> => {
    await post("revoke-sessions", { name }).finally(signIns.again);
    say(`The sessions of ${name} have ended.`);
  };
  const shown = (answer: SignInListing) =>
    answer.providers.length > 0 && (
      <section class="people" aria-label="Single sign-on">
        <h2>Single sign-on</h2>
        <ul class="providers" aria-label="Providers">
          {answer.providers.map(({ name, issuer }) => (
            <li key={name}>
              <strong>{name}</strong> <small class="soft">{issuer}</small>
            </li>
          ))}
        </ul>
        {notice}
        <People people={answer.people} onRevoke={revoke} />
      </section>
    );
  return (
    <Loaded from={signIns} doing="Looking for single sign-on">
      {shown}
    </Loaded>
  );
}

interface PeopleProps {
  readonly people: readonly Person[];
  readonly onRevoke: (person: Person) => Promise<void>;
}

function People({ people, onRevoke }: PeopleProps) {
  const [filter, setFilter] = useState("");
  const wanted = filter.trim().toLowerCase();
  const found = people.filter((one) =>
    [one.name, one.subject, ...namesOf(one)].some((text) => text.toLowerCase().includes(wanted)),
  );
  if (people.length === 0) return <p class="soft">No sign-in of the last 30 days is recorded.</p>;
  return (
    <>
      {people.length > 10 && (
        <div class="row">
          <input
            class="filter"
            aria-label="Filter by name, address or subject"
            placeholder="Filter by name, address or subject"
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
        </div>
      )}
      <table class="records">
        <thead>
          <tr>
            <th>Signed in lately</th>
            <th class="wide">Subject</th>
            <th class="wide">Last sign-in</th>
            <th class="number">Sessions</th>
          </tr>
        </thead>
        <tbody>
          {found.slice(0, ROWS_MAX).map((person) => (
            <Row key={person.name} person={person} onRevoke={onRevoke} />
          ))}
        </tbody>
      </table>
      {found.length === 0 && <p>No name, address or subject contains “{filter}”.</p>}
      {found.length > ROWS_MAX && <p>{formatCount(found.length - ROWS_MAX)} more are not shown. Use the filter to find them.</p>}
    </>
  );
}

function Row({ person, onRevoke }: { readonly person: Person } & Pick<PeopleProps, "onRevoke">) {
  const { name, subject, signedInAtMs, revokedAtMs } = person;
  const [title = subject, ...others] = namesOf(person);
  const isSelf = useSession().user === name;
  return (
    <tr>
      <td>
        <span class="state">
          <Icon name={namesOf(person).length === 0 ? "code" : "user"} />
          <span>
            <bdi class="login">{title}</bdi>
            {isSelf && <span class="badge">you</span>}
            {revokedAtMs !== undefined && <span class="badge warning">revoked {when(revokedAtMs)}</span>}
            <small>
              <bdi>{others.join(" · ")}</bdi>
            </small>
            <small class="narrow">
              <code>{name}</code>
              {when(signedInAtMs)}
            </small>
          </span>
        </span>
      </td>
      <td class="names wide">
        <code>{name}</code>
      </td>
      <td class="wide">{when(signedInAtMs)}</td>
      <td class="number">
        <ConfirmButton
          label="Revoke"
          kind="bare"
          subject={`the sessions of ${name}`}
          title={isSelf ? "Revoke your own sessions?" : "Revoke these sessions?"}
          action="Revoke"
          isDestructive
          undo="A new sign-in still works. To keep somebody out, remove them at the provider first."
          onConfirm={() => onRevoke(person)}
        >
          <p>
            <bdi class="login">{title}</bdi>
            <code>{name}</code>
          </p>
          <p>All sign-ins, temporary keys and share links of this subject end at once.</p>
        </ConfirmButton>
      </td>
    </tr>
  );
}
