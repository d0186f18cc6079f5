/** Asks before a rename or a move that changes who can reach the files. */
import { unmarked } from "../../../../core/base/register-name.ts";
import { formatMany } from "../../../../core/base/units.ts";
import { BATCH_MAX } from "../../models/file-model.ts";
import type { MoveAccess } from "../../models/grant-model.ts";
import { Confirmation } from "../common/dialog.tsx";
import { nameOf } from "../common/routes.ts";
import { post } from "../common/server.ts";

/** `targets` has the new name for each old one. @throws Refusal */
export async function changesOfMove(targets: ReadonlyMap<string, string>, signal: AbortSignal): Promise<readonly MoveAccess[]> {
  const moves = [...targets].map(([from, to]) => ({ from, to }));
  const changes: MoveAccess[] = [];
  for (let at = 0; at < moves.length && !signal.aborted; at += BATCH_MAX)
    changes.push(...(await post<readonly MoveAccess[]>("move-access", {}, moves.slice(at, at + BATCH_MAX))));
  return changes;
}

interface MoveQuestionProps {
  readonly action: string;
  readonly changes: readonly MoveAccess[];
  readonly onConfirm: () => void;
  readonly onClose: () => void;
}

export function MoveQuestion({ action, changes, ...handlers }: MoveQuestionProps) {
  const alike = new Map<string, MoveAccess & { others: number }>();
  for (const change of changes) {
    const known = alike.get(change.sentences.join());
    if (known === undefined) alike.set(change.sentences.join(), { ...change, others: 0 });
    else known.others += 1;
  }
  return (
    <Confirmation
      title={`This ${changes.every(({ isUncertain }) => isUncertain) ? "may change" : "changes"} who has access`}
      action={`${action} anyway`}
      undo="You can move the files back, but you cannot take back what has been downloaded."
      {...handlers}
    >
      {[...alike.values()].map(({ from, sentences, others }) => (
        <div class="access-changes" key={from}>
          <h3>
            {nameOf(unmarked(from))}
            {others > 0 && ` and ${formatMany(others, "other item")}`}
          </h3>
          {sentences.map((sentence) => (
            <p key={sentence}>{sentence}</p>
          ))}
        </div>
      ))}
    </Confirmation>
  );
}
