/** The space that a bucket or the whole store takes, and the dialog that frees it. */
import { useState } from "preact/hooks";
import { andList } from "../../../../core/base/text.ts";
import { formatMany, formatSize } from "../../../../core/base/units.ts";
import type { FreedSpace, KeptSizes, Space, StoreSpace } from "../../models/admin-model.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { Confirmation } from "../common/dialog.tsx";
import { Failure, useNotice } from "../common/notice.tsx";
import { routeOf } from "../common/routes.ts";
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
    const { sizeBytes, movedBytes, lockedVersions, abortedUploads } = await post<FreedSpace>("free-space", query).finally(again);
    onChange();
    const deleted = [
      ...(sizeBytes > 0 || !(movedBytes || abortedUploads) ? [formatSize(sizeBytes)] : []),
      ...(movedBytes ? [`the old names of moved files (${formatSize(movedBytes)})`] : []),
      ...(abortedUploads ? [formatMany(abortedUploads, "unfinished upload")] : []),
    ];
    const locked = lockedVersions > 0 ? ` Object lock protects ${formatMany(lockedVersions, "version")}.` : "";
    say(`Deleted ${andList(deleted)}.${locked}`);
  };
  return (
    <section class="space" aria-label="Space">
      <Failure>{failure ?? (count === null ? "The bucket cannot be counted at the moment." : undefined)}</Failure>
      {count && <Sizes currentBytes={count.sizeBytes} kept={kept} />}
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
          {isOperator && kept.oldVersionBytes + kept.trashBytes + kept.movedBytes + (kept.uploadBytes ?? 1) > 0 && (
            <button type="button" class="destructive" aria-haspopup="dialog" onClick={() => setOpen(true)}>
              Free space
            </button>
          )}
        </div>
      )}
      {isOpen && kept && <FreeDialog name={name} kept={kept} onConfirm={free} onClose={() => setOpen(false)} />}
      {notice}
    </section>
  );
}

/** The figures of the whole store, for operators. */
export function WholeStoreSpace() {
  const { answer, failure } = useAnswer("store-space", () => ask<StoreSpace>("store-space"));
  const { sizes, deletedBuckets = [] } = answer ?? {};
  return (
    <section class="space">
      <h2>The whole store</h2>
      <Failure>{failure}</Failure>
      {sizes === null && <p class="soft">The whole store cannot be counted at the moment, or not with your token.</p>}
      {sizes && <Sizes currentBytes={sizes.currentBytes} kept={sizes} />}
      {deletedBuckets.length > 0 && (
        <p>
          The trash includes the files of deleted buckets:
          {deletedBuckets.map(({ name, sizeBytes }, at) => (
            <span key={name}>
              {at > 0 && ","} <a href={routeOf("trash", `/${name}`)}>{name}</a> ({formatSize(sizeBytes)})
            </span>
          ))}
          .
        </p>
      )}
    </section>
  );
}

function Sizes({ currentBytes, kept }: { readonly currentBytes: number; readonly kept: KeptSizes | undefined }) {
  return (
    <>
      <dl class="facts">
        <Size label="Current files" sizeBytes={currentBytes} />
        {kept && <Size label="Old versions" sizeBytes={kept.oldVersionBytes} />}
        {kept && <Size label="Trash" sizeBytes={kept.trashBytes} />}
        {kept && <Size label="Unfinished uploads" sizeBytes={kept.uploadBytes} />}
      </dl>
      {kept?.movedBytes ? (
        <p class="soft">The old names of moved files also keep {formatSize(kept.movedBytes)}, shared with their new names.</p>
      ) : null}
    </>
  );
}

function Size({ label, sizeBytes }: { readonly label: string; readonly sizeBytes: number | null }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>{sizeBytes === null ? "unknown" : formatSize(sizeBytes)}</dd>
    </div>
  );
}

interface FreeProps {
  readonly name: string;
  readonly kept: NonNullable<Space["kept"]>;
  readonly onConfirm: (kinds: readonly string[]) => Promise<void>;
  readonly onClose: () => void;
}

function FreeDialog({ name, kept, onConfirm, onClose }: FreeProps) {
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
      {box("versions", `Old versions (${formatSize(kept.oldVersionBytes)}), and the old names of moved files`)}
      {box("trash", `The trash (${formatSize(kept.trashBytes)}): deleted files with all their versions`)}
      {kept.hadVersioning && box("versioned", "Delete them although versioning keeps them")}
      {kept.uploadBytes !== 0 && box("uploads", "Unfinished uploads. Those that are still running fail")}
    </Confirmation>
  );
}
