/** The details of one file: a preview, its properties, its copies, its versions, and its actions. */

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { formatCopies, formatCount, formatMany, formatSize } from "../../../../core/base/units.ts";
import { formatSafety, formatShards } from "../../../../core/views/copies.ts";
import { type FileDetails, VERSIONS_MAX } from "../../models/file-model.ts";
import type { CopiesByPath, FileCopies, FileVersion } from "../../models/model.ts";
import { isInBucket } from "../../models/places.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import { Loaded } from "../common/loaded.tsx";
import { ExactName, Mark } from "../common/parts.tsx";
import { directoryOf, nameOf, routeOf } from "../common/routes.ts";
import { addressOf, ask, post, reasonOf, useAnswer } from "../common/server.ts";
import { filesChanged } from "../common/signal.ts";
import { when } from "../common/times.ts";
import { PublicUrl } from "../sharing/public.tsx";
import { Share } from "../sharing/share.tsx";
import { EditLegalHold, EditTags } from "./file-attributes.tsx";
import { DIALOGS } from "./file-dialogs.tsx";
import { announceSuccess, startJob } from "./jobs.tsx";
import { Preview } from "./preview.tsx";
import { enqueue } from "./upload-queue.ts";
import { Chooser } from "./uploads.tsx";

const AGAIN_MS = 5_000;

export interface OneFileProps {
  readonly path: string;
  readonly need: number;
  /** Whether the caller may write in the file's folder. It counts only for a deleted file, which has no details. */
  readonly mayWrite: boolean;
  /** True in a mirror's copy, which nobody may change. */
  readonly isReadOnly: boolean;
}

const READ_ONLY = { mayWrite: false, mayDelete: false, mayTag: false, mayHold: false };

export function OneFile({ path, need, mayWrite, isReadOnly }: OneFileProps) {
  const details = useAnswer(path, () => ask<FileDetails>("file", { path }), AGAIN_MS);
  const versions = useAnswer(path, () => ask<readonly FileVersion[]>("versions", { path }));
  const copies = useAnswer(path, async () => (need === 0 ? {} : await ask<CopiesByPath>("copies", { path })), AGAIN_MS);
  useEffect(() => {
    const ends = [details, versions, copies].map(({ again }) => filesChanged.subscribe(again));
    return () => ends.map((end) => end());
  }, []);
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    heading.current?.focus({ preventScroll: true });
    heading.current?.scrollIntoView({ block: "nearest" });
  }, []);
  const [name, folder] = [nameOf(path), routeOf("files", directoryOf(path))];
  const known = details.answer ?? details.stale;
  const file = known && { ...known, ...(isReadOnly && READ_ONLY) };
  const kept = versions.answer ?? versions.stale;
  // The versions are not polled, but they follow the file.
  const newest = kept?.[0]?.isDeletion === false ? kept[0].version : undefined;
  useEffect(() => {
    if (kept !== undefined && newest !== file?.version) versions.again();
  }, [details.atMs, details.failure]);
  const isDeleted = kept?.[0]?.isDeletion === true;
  const isInTrash = isDeleted && kept.some((one) => (kept[0]?.movedTo === undefined ? !one.isDeletion : one.isInTrash));
  const restore = (): void => startJob({ call: "restore-files", items: [{ path }], doing: "Restoring", done: () => "restored" });
  return (
    <aside class="detail" aria-label={name} onKeyDown={({ key }) => key === "Escape" && location.assign(folder)}>
      <header>
        <h2 ref={heading} tabIndex={-1}>
          <ExactName name={name} />
        </h2>
        <a class="button" href={folder} aria-label={`Close ${name}`}>
          Close
        </a>
      </header>
      {isDeleted && file === undefined ? (
        <div class="row apart">
          <Gone movedTo={kept[0]?.movedTo} isInTrash={isInTrash} />
          {isInTrash && mayWrite && !isReadOnly && (
            <button type="button" onClick={restore}>
              Restore
            </button>
          )}
        </div>
      ) : (
        <Loaded from={details}>
          {() =>
            file && (
              <>
                <Actions path={path} file={file} />
                <Preview path={path} file={file} key={file.version} />
                <Properties path={path} file={file} />
              </>
            )
          }
        </Loaded>
      )}
      {kept !== undefined && (
        <Loaded from={versions}>
          {() => (
            <Versions
              path={path}
              newest={kept}
              file={file}
              mayRestore={!isReadOnly && (file?.mayWrite ?? mayWrite)}
              key={kept[0]?.version}
            />
          )}
        </Loaded>
      )}
      {file !== undefined && kept === undefined && versions.failure !== undefined && (
        <p class="soft">The versions are not shown: {versions.failure}</p>
      )}
      {file !== undefined && (
        <Loaded from={copies} doing="Comparing the copies">
          {({ [path]: found }) => found && <CopyList found={found} need={need} />}
        </Loaded>
      )}
      {/* The link depends on no answer, because it is needed most while the file cannot be read. */}
      {need > 0 && <a href={routeOf("explain", path)}>Explain a get or a put</a>}
    </aside>
  );
}

function Gone({ movedTo, isInTrash }: Pick<FileVersion, "movedTo"> & { readonly isInTrash: boolean }) {
  if (movedTo === undefined) return <p>This file is deleted.</p>;
  const subject = isInTrash ? "This file is deleted. A later file of its name" : "This file";
  if (movedTo === "") return <p>{subject} was moved or renamed.</p>;
  return (
    <p>
      {subject} was moved to <a href={routeOf("file", movedTo)}>{movedTo}</a>.
    </p>
  );
}

function Actions({ path, file }: { readonly path: string; readonly file: FileDetails }) {
  const { version, sizeBytes, writtenAtMs, mayWrite, mayDelete } = file;
  const [isSharing, setSharing] = useState(false);
  const [open, setOpen] = useState<keyof typeof DIALOGS>();
  const button = (action: keyof typeof DIALOGS) => (
    <button
      type="button"
      class={action === "Delete" ? "destructive" : undefined}
      aria-haspopup="dialog"
      onClick={() => setOpen(action)}
    >
      {action}
    </button>
  );
  const follow = (moved: string): void =>
    void (location.hash === routeOf("file", path) && location.replace(routeOf("file", moved)));
  const entry = { path, isDirectory: false, sizeBytes, version, changedAtMs: writtenAtMs, by: "" };
  const Open = open && DIALOGS[open];
  return (
    <>
      <div class="file-actions">
        <a class="button main" href={addressOf("content", { path })} download={nameOf(path)}>
          Download
        </a>
        <button type="button" aria-expanded={isSharing} onClick={() => setSharing(!isSharing)}>
          Share
        </button>
        {mayWrite && isInBucket(path) && (
          <Chooser
            label="Replace"
            takes="file"
            onChoose={(files) =>
              enqueue(
                directoryOf(path),
                files.map(([, one]) => [nameOf(path), one]),
              )
            }
          />
        )}
        {mayDelete && isInBucket(path) && button("Rename")}
        {mayDelete && button("Move")}
        {mayDelete && button("Delete")}
      </div>
      {Open && <Open directory={directoryOf(path)} entries={[entry]} onMoved={follow} onClose={() => setOpen(undefined)} />}
      <PublicUrl name={path} />
      {isSharing && <Share path={path} />}
    </>
  );
}

function Properties({ path, file }: { readonly path: string; readonly file: FileDetails }) {
  const { sizeBytes, writtenAtMs, modifiedAtMs, contentType, etag, metadata, tags, retention, hasLegalHold } = file;
  const rows: readonly (readonly [label: string, value: ComponentChildren, edit?: ComponentChildren])[] = [
    ["Size", sizeBytes < 1_024 ? formatSize(sizeBytes) : `${formatSize(sizeBytes)} (${formatCount(sizeBytes)} bytes)`],
    ["Modified", when(writtenAtMs)],
    ...(when(modifiedAtMs) === when(writtenAtMs) ? [] : [["Content from", when(modifiedAtMs)] as const]),
    ["Content type", contentType],
    ["ETag", etag],
    ["Metadata", pairsOf(Object.entries(metadata))],
    ["Tags", tags && pairsOf(tags), file.mayTag && <EditTags path={path} file={file} />],
    ["Retention", retention && formatRetention(retention)],
    [
      "Legal hold",
      hasLegalHold === null ? null : hasLegalHold ? "On" : "Off",
      file.mayHold && <EditLegalHold path={path} file={file} key={file.version} />,
    ],
  ];
  return (
    <dl class="properties">
      {rows.map(([label, value, edit]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value ?? <span class="soft">You may not read this</span>}</dd>
          {value !== null && edit && <dd>{edit}</dd>}
        </div>
      ))}
    </dl>
  );
}

function pairsOf(pairs: readonly (readonly [string, string])[]): ComponentChildren {
  return pairs.length === 0 ? "None" : pairs.map(([name, value]) => <div key={name}>{`${name}: ${value}`}</div>);
}

function formatRetention({ mode, untilMs }: NonNullable<FileDetails["retention"]>): string {
  if (untilMs === 0) return "None";
  return `${mode === "COMPLIANCE" ? "Compliance" : "Governance"} mode, ${untilMs > Date.now() ? "until" : "ended"} ${when(untilMs)}`;
}

interface VersionsProps {
  readonly path: string;
  /** The first page of versions. */
  readonly newest: readonly FileVersion[];
  /** Undefined if the file is deleted, or may not be read. */
  readonly file: FileDetails | undefined;
  readonly mayRestore: boolean;
}

function Versions({ path, newest, file, mayRestore }: VersionsProps) {
  const [older, setOlder] = useState<readonly (readonly FileVersion[])[]>([]);
  const [said, say] = useState("");
  const all = [newest, ...older].flat();
  const hasMore = (older.at(-1) ?? newest).length === VERSIONS_MAX;
  const more = (): Promise<void> =>
    ask<readonly FileVersion[]>("versions", { path, below: all.at(-1)?.version ?? 0 }).then(
      (page) => setOlder([...older, page]),
      (error: unknown) => say(reasonOf(error)),
    );
  const restore = async (version: number): Promise<void> => {
    const current = newest[0]?.isDeletion === false ? newest[0].version : 0;
    await post("restore", { path, version, current }).finally(() => filesChanged.now());
    announceSuccess(`Version ${version} of ${nameOf(path)} is restored as a new version.`);
  };
  const undo = newest[0]?.isDeletion
    ? "You can delete the file again."
    : "You can restore the current version for as long as the bucket keeps old versions.";
  return (
    <section>
      <h3>{hasMore ? `The newest ${formatCount(all.length)} versions` : formatMany(all.length, "version")}</h3>
      <ol class="list">
        {all.map(({ version, isDeletion, movedTo, sizeBytes, writtenAtMs, by }, index) => (
          <li key={version}>
            <span>
              {movedTo !== undefined ? "Moved or renamed" : isDeletion ? "Deleted" : `Version ${version}`}
              <small>{[when(writtenAtMs), isDeletion ? "" : formatSize(sizeBytes), by].filter(Boolean).join(", ")}</small>
            </span>
            {index === 0 && <small>current</small>}
            {index > 0 && !isDeletion && (
              <div class="row actions">
                <a
                  class="button bare"
                  href={addressOf("content", { path, version })}
                  download={nameOf(path)}
                  aria-label={`Download version ${version}`}
                >
                  Download
                </a>
                {mayRestore && (
                  <ConfirmButton
                    label="Restore"
                    subject={`version ${version}`}
                    kind="bare"
                    title={`Restore version ${version} of ${nameOf(path)}?`}
                    action="Restore"
                    undo={file?.isLostForGood ? null : undo}
                    onConfirm={() => restore(version)}
                  >
                    <p>A copy of this version becomes the current one.</p>
                  </ConfirmButton>
                )}
              </div>
            )}
          </li>
        ))}
      </ol>
      {hasMore && (
        <button type="button" onClick={more}>
          Show older versions
        </button>
      )}
      {said !== "" && <p role="alert">{said}</p>}
    </section>
  );
}

interface CopyListProps {
  readonly found: FileCopies;
  readonly need: number;
}

function CopyList({ found, need }: CopyListProps) {
  return (
    <section>
      <div>
        <h3>{formatSafety(found, need)}</h3>
        {found.chunkCopies !== null && (need > 1 || found.chunkCopies !== 1) && (
          <p class="soft">
            Its content is spread over all nodes.{" "}
            {found.shards === null ? `Every chunk has at least ${formatCopies(found.chunkCopies)}` : formatShards(found.shards)}.
            These nodes store its metadata:
          </p>
        )}
      </div>
      <ul class="list">
        {found.copies.map(({ node, label = node, state, words }) => (
          <li key={node}>
            <span>
              <a href={`#/nodes/${node}`}>{label}</a> {words}
            </span>
            <Mark severity={state === "current" ? "note" : "warning"} />
          </li>
        ))}
      </ul>
    </section>
  );
}
