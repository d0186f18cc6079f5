/** The table of everybody who can reach a folder. */
import { useEffect } from "preact/hooks";
import { ABILITIES } from "../../../../core/views/reach.ts";
import type { ReachRow } from "../../models/grant-model.ts";
import { Failure } from "../common/notice.tsx";
import { ask, useAnswer } from "../common/server.ts";

const COLUMNS = { read: "Read", list: "List", write: "Write", delete: "Delete" } as const;
const CELLS = { all: "Yes", some: "Partly", none: "No" } as const;

function titlesOf({ kind, name, user, accessKey, selection, isManager }: ReachRow): readonly [name: string, about: string] {
  if (kind === "everybody") return ["Everybody", "Without a key"];
  if (kind === "direct") return ["qdfs commands", "The cluster's own ports need no token"];
  if (kind === "key") return [accessKey ?? name, accessKey === name ? "S3 key" : `S3 key ${name}`];
  const about = {
    user: "User",
    group: "Group",
    token: "Token",
    "service-account": `Key of ${user}`,
    provider: `Single sign-on: ${selection}`,
  }[kind];
  return [name, isManager ? `${about}, manages access` : about];
}

/** The table is read again when `revision` changes. */
export function ReachTable({ marker, revision }: { readonly marker: string; readonly revision: number }) {
  const { answer: rows, failure, again } = useAnswer(marker, () => ask<readonly ReachRow[]>("reach", { path: marker }));
  useEffect(() => void (revision > 0 && again()), [revision]);
  if (failure !== undefined) return <Failure>{failure}</Failure>;
  if (rows === undefined) return <p class="soft">Checking all policies …</p>;
  return (
    <>
      <table class="reach">
        <thead>
          <tr>
            <th>Who</th>
            {ABILITIES.map((ability) => (
              <th key={ability}>{COLUMNS[ability]}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => {
            const [name, about] = titlesOf(row);
            return (
              <tr key={`${row.kind} ${name} ${about}`}>
                <td>
                  {name}
                  <small>{about}</small>
                </td>
                {ABILITIES.map((one) => (
                  <td key={one} class={row.reach[one] === "none" ? "soft" : undefined}>
                    {CELLS[row.reach[one]]}
                  </td>
                ))}
              </tr>
            );
          })}
        </tbody>
      </table>

      <small class="soft">
        Whoever is not listed has the access of everybody.
        {rows.some(({ reach }) => Object.values(reach).includes("some")) &&
          " “Partly” means only some files or actions, or only under a condition."}
      </small>
    </>
  );
}
