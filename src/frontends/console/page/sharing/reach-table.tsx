/** The table of everybody who can reach a folder. */
import { useEffect } from "preact/hooks";
import { formatCount } from "../../../../core/base/units.ts";
import { ABILITIES } from "../../../../core/views/reach.ts";
import type { ReachRow } from "../../models/grant-model.ts";
import { Icon } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { ask, useAnswer } from "../common/server.ts";

const COLUMNS = { read: "Read", list: "List", write: "Write", delete: "Delete" } as const;
const CELLS = { all: "Yes", some: "Partly", none: "No" } as const;

function titlesOf(row: ReachRow): readonly [name: string, about: string] {
  const { kind, name, user, accessKey } = row;
  if (kind === "everybody") return ["Everybody", "Without a key"];
  if (kind === "direct") return ["qdfs commands", "The cluster's own ports need no token"];
  if (row.isRoot) return [accessKey ?? name, "Root key"];
  if (kind === "key") return [accessKey ?? name, accessKey === name ? "S3 key" : `S3 key ${name}`];
  if (kind === "provider") return providerTitlesOf(row);
  return [name, { user: "User", group: "Group", token: "Token", "service-account": `Key of ${user}` }[kind]];
}

/** The provider's name is the same in many rows, so the title is what tells them apart: a person, or the value of a claim. */
function providerTitlesOf({ name, match, loginName }: ReachRow): readonly [name: string, about: string] {
  if (name === "ldap")
    return match
      ? [match.value, `${match.claim === "group" ? "Group" : "Person"} in the directory`]
      : ["Everybody in the directory", "Who can sign in"];
  if (name.startsWith("ldap=")) return [name, "Person in the directory"];
  if (name.includes("=")) {
    const about = [loginName ? name : "Single sign-on", ...(match ? [`with ${match.claim} “${match.value}”`] : [])];
    return [loginName ?? name, about.join(", ")];
  }
  if (match === undefined) return [`Everybody from ${name}`, "Single sign-on"];
  if (loginName !== undefined) return [loginName, `Subject ${match.value} from ${name}`];
  return [match.value, match.claim === "sub" ? `Subject from ${name}` : `Tokens from ${name} with this “${match.claim}”`];
}

/** The table is read again when `revision` changes. */
export function ReachTable({ marker, revision }: { readonly marker: string; readonly revision: number }) {
  const reach = useAnswer(marker, () => ask<readonly ReachRow[]>("reach", { path: marker }));
  useEffect(() => void (revision > 0 && reach.again()), [revision]);
  return (
    <Loaded from={reach} doing="Checking all policies">
      {(rows) => <Rows rows={rows} />}
    </Loaded>
  );
}

function Rows({ rows }: { readonly rows: readonly ReachRow[] }) {
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long table */}
      <section class="reach-rows" aria-label="Who can reach this" tabIndex={0}>
        <table class="reach">
          <thead>
            <tr>
              <th>Who ({formatCount(rows.length)})</th>
              {ABILITIES.map((ability) => (
                <th key={ability}>{COLUMNS[ability]}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <Row key={`${row.kind} ${row.name} ${row.accessKey} ${row.selection}`} row={row} />
            ))}
          </tbody>
        </table>
      </section>
      <small class="soft">
        Whoever is not listed has the access of everybody.
        {rows.some(({ reach }) => Object.values(reach).includes("some")) &&
          " “Partly” means only some files or actions, or only under a condition."}
      </small>
    </>
  );
}

function Row({ row }: { readonly row: ReachRow }) {
  const [name, about] = titlesOf(row);
  return (
    <tr>
      <td>
        <div>
          <bdi>{name}</bdi> <small>{about}</small> {row.isManager && <span class="badge">manages access</span>}
        </div>
      </td>
      {ABILITIES.map((ability) => (
        <td key={ability}>
          <span class={`extent ${row.reach[ability]}`}>
            {row.reach[ability] === "all" && <Icon name="check" />}
            {CELLS[row.reach[ability]]}
          </span>
        </td>
      ))}
    </tr>
  );
}
