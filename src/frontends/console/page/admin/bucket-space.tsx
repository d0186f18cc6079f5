/** The space that a bucket takes, and the dialog that frees it. */
import { useState } from "preact/hooks";
import { formatMany, formatSize } from "../../../../core/base/units.ts";
import type { FreedSpace, Space } from "../../models/admin-model.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { Confirmation } from "../common/dialog.tsx";
import { Failure, useNotice } from "../common/notice.tsx";
import { routeOf } from "../common/routes.ts";
import { Section } from "../common/section.tsx";
import { ask, post, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";

export function SpaceSection({ bucket, onChange }: { readonly bucket: MeasuredBucket; readonly onChange: () => void }) {
  const { name, quotaBytes, usedBytes } = bucket;
  const { answer, failure, again } = useAnswer(name, () => ask<Space>("space", { path: `/${name}` }));
  const { isOperator } = useSession();
  const [isOpen, setOpen] = useState(false);
  const [notice, say] = useNotice();
  const { count, kept } = answer ?? {};
  const free = async (kinds: readonly string[]): Promise<void> => {
    const query = { name, ...Object.fromEntries(kinds.map((kind) => [kind, ""])) };
    const { sizeBytes, lockedVersions } = await post<FreedSpace>("free-space", query).finally(again);
    onChange();
    say(
      `Deleted ${formatSize(sizeBytes)}.${lockedVersions > 0 ? ` Object lock protects ${formatMany(lockedVersions, "version")}.` : ""}`,
    );
  };
  return (
    <Section heading="Space" about="Replaced and deleted files take space for as long as they are kept.">
      <Failure>{failure ?? (count === null ? "The bucket cannot be counted at the moment." : undefined)}</Failure>
      {count && (
        <dl class="facts">
          <Size label="Current files" sizeBytes={count.sizeBytes} />
          {kept && <Size label="Old versions" sizeBytes={kept.oldVersionBytes} />}
          {kept && <Size label="Trash" sizeBytes={kept.trashBytes} />}
        </dl>
      )}
      {quotaBytes && usedBytes !== null ? (
        <p>
          The quota counts {formatSize(usedBytes)} of {formatSize(quotaBytes)}.
        </p>
      ) : null}
      {kept && (
        <div class="row">
          <a class="button" href={routeOf("trash", `/${name}`)}>
            Open the trash
          </a>
          {isOperator && kept.oldVersionBytes + kept.trashBytes > 0 && (
            <button type="button" class="destructive" aria-haspopup="dialog" onClick={() => setOpen(true)}>
              Free space
            </button>
          )}
        </div>
      )}
      {isOpen && (
        <FreeDialog name={name} hadVersioning={kept?.hadVersioning === true} onConfirm={free} onClose={() => setOpen(false)} />
      )}
      {notice}
    </Section>
  );
}

function Size({ label, sizeBytes }: { readonly label: string; readonly sizeBytes: number }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>{formatSize(sizeBytes)}</dd>
    </div>
  );
}

interface FreeProps {
  readonly name: string;
  readonly hadVersioning: boolean;
  readonly onConfirm: (kinds: readonly string[]) => Promise<void>;
  readonly onClose: () => void;
}

function FreeDialog({ name, hadVersioning, onConfirm, onClose }: FreeProps) {
  const [kinds, setKinds] = useState<readonly string[]>(["versions", "trash"]);
  const box = (kind: string, label: string) => (
    <label class="check">
      <input
        type="checkbox"
        checked={kinds.includes(kind)}
        onChange={() => setKinds(kinds.includes(kind) ? kinds.filter((one) => one !== kind) : [...kinds, kind])}
      />
      {label}
    </label>
  );
  return (
    <Confirmation
      title={`Free space in ${name}?`}
      action="Delete permanently"
      undo={null}
      onConfirm={() => onConfirm(kinds)}
      onClose={onClose}
    >
      <p>Current files and locked versions stay. This deletes:</p>
      {box("versions", "Old versions of existing files")}
      {box("trash", "Deleted files with all their versions")}
      {hadVersioning && box("versioned", "Delete them although versioning keeps them")}
    </Confirmation>
  );
}
