/** Shows what a restore of a folder will change, and then makes exactly those changes. */
import { useState } from "preact/hooks";
import { formatCount } from "../../../../core/base/units.ts";
import type { RollbackPreview } from "../../models/past-model.ts";
import { Confirmation } from "../common/dialog.tsx";
import { ExactName } from "../common/parts.tsx";
import { ask, useAnswer } from "../common/server.ts";
import { exactTime, withLocalTimes } from "../common/times.ts";
import { Notice, useClosing } from "./file-dialogs.tsx";
import { announce, formatItems, startJob } from "./jobs.tsx";

const NAMES_SHOWN_MAX = 100;

interface RollbackProps {
  readonly path: string;
  readonly atMs: number;
  readonly onClose: () => void;
}

export function RollbackDialog({ path, atMs, onClose }: RollbackProps) {
  const signal = useClosing();
  const { answer, failure } = useAnswer(path, () => ask<RollbackPreview>("rollback", { path, at: atMs }, { signal }));
  const [deletes, setDeletes] = useState(false);
  const title = `Restore ${path} as it was at ${exactTime(atMs)}?`;
  if (answer === undefined)
    return <Notice title={title} text={withLocalTimes(failure ?? "Comparing the files …")} onClose={onClose} />;
  const { reverted, undeleted, created, exceptions, doubt, isComplete } = answer;
  const items = [...reverted, ...undeleted];
  const remove = (): void =>
    startJob({
      call: "remove-unchanged-files",
      items: created,
      doing: "Deleting",
      done: () => "deleted, after the others were restored",
    });
  const confirm = (): void => {
    const task = { call: "rollback-files", query: { at: atMs }, items, doing: "Restoring", done: () => "restored" } as const;
    if (items.length > 0) startJob({ ...task, ...(deletes && { onSuccess: remove }) });
    else if (deletes) remove();
    else announce("Nothing was changed.");
  };
  return (
    <Confirmation
      title={title}
      action="Restore"
      undo="To undo this, restore the folder again, to a time just before this restore."
      onConfirm={confirm}
      onClose={onClose}
    >
      {doubt !== "" && <p class="banner warning">Files or versions of that time may be missing: {withLocalTimes(doubt)}.</p>}
      {items.length === 0 && <p>There is nothing to bring back.</p>}
      <Group label="Set back to an earlier version" items={reverted} />
      <Group label="Brought back after a deletion" items={undeleted} />
      <Group label={`Created since, and ${deletes ? "deleted" : "left alone"}`} items={created} />
      <Group label="Exceptions" items={exceptions} />
      {!isComplete && <p>Files that were created since will stay, because not everything can be restored.</p>}
      {created.length > 0 && (
        <label class="check">
          <input type="checkbox" checked={deletes} onChange={() => setDeletes(!deletes)} />
          Also delete what was created since
        </label>
      )}
    </Confirmation>
  );
}

interface GroupProps {
  readonly label: string;
  readonly items: readonly { readonly path: string; readonly why?: string }[];
}

function Group({ label, items }: GroupProps) {
  if (items.length === 0) return null;
  return (
    <details>
      <summary>{`${label}: ${formatItems(items)}`}</summary>
      <ul class="list">
        {items.slice(0, NAMES_SHOWN_MAX).map(({ path, why }) => (
          <li key={`${why}${path}`}>
            <span>
              <ExactName name={path} />
              {why && <small>{why}</small>}
            </span>
          </li>
        ))}
        {items.length > NAMES_SHOWN_MAX && <li>and {formatCount(items.length - NAMES_SHOWN_MAX)} more</li>}
      </ul>
    </details>
  );
}
