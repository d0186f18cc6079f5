/** The space that a bucket or the whole store takes, and the dialog that frees it. */
import { useState } from "preact/hooks";
import { andList } from "../../../../core/base/text.ts";
import { formatMany, formatSize } from "../../../../core/base/units.ts";
import type { FreedSpace, KeptSizes, Space, StoreSpace, UploadSpace } from "../../models/admin-model.ts";
import type { MeasuredBucket } from "../../models/model.ts";
import { Confirmation } from "../common/dialog.tsx";
import { Loaded } from "../common/loaded.tsx";
import { Failure, useNotice } from "../common/notice.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, post, type QueryState, type Reading, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { formatUploads } from "../common/upload-space.ts";

export function SpaceSection({ bucket, onChange }: { readonly bucket: MeasuredBucket; readonly onChange: () => void }) {
  const { name, quotaBytes, usedBytes } = bucket;
  const space = useAnswer(name, () => ask<Space>("space", { path: `/${name}` }));
  const { isOperator } = useSession();
  const uploads = useUploads(`/${name}`, isOperator);
  const [isOpen, setOpen] = useState(false);
  const [notice, say] = useNotice();
  const kept = space.answer?.kept;
  const hasUploads = uploads.answer?.sizeBytes !== 0;
  const free = async (kinds: readonly string[]): Promise<void> => {
    const query = { name, ...Object.fromEntries(kinds.map((kind) => [kind, ""])) };
    const { sizeBytes, movedBytes, lockedVersions, uploadBytes } = await post<FreedSpace>("free-space", query).finally(() => {
      space.again();
      uploads.again();
    });
    onChange();
    const deleted = [
      ...(sizeBytes > 0 || (!movedBytes && uploadBytes === undefined) ? [formatSize(sizeBytes)] : []),
      ...(movedBytes ? [`the old names of moved files (${formatSize(movedBytes)})`] : []),
      ...(uploadBytes === undefined
        ? []
        : [`the unfinished uploads${uploadBytes === null ? "" : ` (${formatSize(uploadBytes)})`}`]),
    ];
    const locked = lockedVersions > 0 ? ` Object lock protects ${formatMany(lockedVersions, "version")}.` : "";
    say(`Deleted ${andList(deleted)}.${locked}`);
  };
  return (
    <section class="space" aria-label="Space">
      <Loaded from={space} doing="Counting">
        {({ count, kept }) =>
          count === null ? (
            <Failure>The bucket cannot be counted at the moment.</Failure>
          ) : (
            <Sizes currentBytes={count.sizeBytes} kept={kept} uploads={isOperator ? uploads : undefined} />
          )
        }
      </Loaded>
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
          {isOperator && (hasUploads || kept.oldVersionBytes + kept.trashBytes + kept.movedBytes > 0) && (
            <button type="button" class="destructive" aria-haspopup="dialog" onClick={() => setOpen(true)}>
              Free space
            </button>
          )}
        </div>
      )}
      {isOpen && kept && <FreeDialog name={name} kept={kept} uploads={uploads} onConfirm={free} onClose={() => setOpen(false)} />}
      {notice}
    </section>
  );
}

interface Uploads extends QueryState<UploadSpace> {
  /** Counts them although the store is large. */
  readonly countAnyway: () => void;
}

/** Only operators can count unfinished uploads. For others, no request is sent. */
function useUploads(path: string, isOperator: boolean): Uploads {
  const [wanted, setWanted] = useState("");
  const query = { path, ...(wanted === path && { anyway: "" }) };
  const count = async () => (isOperator ? await ask<UploadSpace>("upload-space", query) : { sizeBytes: null });
  return { ...useAnswer(JSON.stringify(query), count), countAnyway: () => setWanted(path) };
}

/** The figures of the whole store, for operators. */
export function WholeStoreSpace() {
  const space = useAnswer("store-space", () => ask<StoreSpace>("store-space"));
  const uploads = useUploads("/", true);
  return (
    <section class="space">
      <h2>The whole store</h2>
      <Loaded from={space} doing="Counting">
        {({ sizes, deletedBuckets }) => (
          <>
            {sizes === null && <p class="soft">The whole store cannot be counted at the moment, or not with your token.</p>}
            {sizes && <Sizes currentBytes={sizes.currentBytes} kept={sizes} uploads={uploads} />}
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
          </>
        )}
      </Loaded>
    </section>
  );
}

interface SizesProps {
  readonly currentBytes: number;
  readonly kept: KeptSizes | undefined;
  readonly uploads: Uploads | undefined;
}

function Sizes({ currentBytes, kept, uploads }: SizesProps) {
  return (
    <>
      <dl class="facts">
        <Size label="Current files">{formatSize(currentBytes)}</Size>
        {kept && <Size label="Old versions">{formatSize(kept.oldVersionBytes)}</Size>}
        {kept && <Size label="Trash">{formatSize(kept.trashBytes)}</Size>}
        {uploads && <Size label="Unfinished uploads">{formatUploads(uploads)}</Size>}
      </dl>
      {uploads?.answer?.isSkipped && (
        <p>
          <button type="button" onClick={uploads.countAnyway}>
            Count unfinished uploads
          </button>
        </p>
      )}
      {kept?.movedBytes ? (
        <p class="soft">The old names of moved files also keep {formatSize(kept.movedBytes)}, shared with their new names.</p>
      ) : null}
    </>
  );
}

function Size({ label, children }: { readonly label: string; readonly children: string }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>{children}</dd>
    </div>
  );
}

interface FreeProps {
  readonly name: string;
  readonly kept: NonNullable<Space["kept"]>;
  readonly uploads: Reading<UploadSpace>;
  readonly onConfirm: (kinds: readonly string[]) => Promise<void>;
  readonly onClose: () => void;
}

function FreeDialog({ name, kept, uploads, onConfirm, onClose }: FreeProps) {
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
      {uploads.answer?.sizeBytes !== 0 &&
        box("uploads", `Unfinished uploads (${formatUploads(uploads)}). Those that are still running fail`)}
    </Confirmation>
  );
}
