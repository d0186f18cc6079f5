/** The file browser: a folder's listing, the actions on its entries, and the details of one file beside it. */

import { useState } from "preact/hooks";
import { directoriesAbove, markerOf, unmarked } from "../../../../core/base/register-name.ts";
import { shellCommand } from "../../../../core/base/shell.ts";
import { typedFolder } from "../../../../core/base/typed-path.ts";
import { formatCount, formatFiles, formatMany } from "../../../../core/base/units.ts";
import { type FolderRights, LEFT_OUT_NAME, type PreparedZip } from "../../models/file-model.ts";
import type { Entry } from "../../models/model.ts";
import { isBucket, isInBucket, storedName } from "../../models/places.ts";
import { FirstSteps } from "../common/first-steps.tsx";
import { type Fields, Form, Input } from "../common/form.tsx";
import { Icon } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { NewBucket } from "../common/new-bucket.tsx";
import { Failure } from "../common/notice.tsx";
import { Command } from "../common/parts.tsx";
import { directoryOf, pastRoute, routeOf, titleOf } from "../common/routes.ts";
import { addressOf, post, reasonOf, useAnswer } from "../common/server.ts";
import { useSession } from "../common/session.ts";
import { FolderAccess } from "../sharing/access.tsx";
import { PublicMarks, PublicUrl } from "../sharing/public.tsx";
import { Entries } from "./entries.tsx";
import type { OneFileProps } from "./file.tsx";
import { DIALOGS, NewFolderDialog } from "./file-dialogs.tsx";
import { useFolderRights } from "./folder-rights.ts";
import { type FolderView, NOTHING, useFolderView } from "./folder-view.ts";
import { announce, announceSuccess } from "./jobs.tsx";
import { hasMore, type ListedEntries, ListingLimits } from "./listing.tsx";
import { OwnFolders } from "./own-folders.tsx";
import { type ChosenFile, enqueue } from "./upload-queue.ts";
import { Chooser, useDrop } from "./uploads.tsx";

interface FilesProps {
  /** A directory, or with `isFile` a file in it. */
  readonly path: string;
  readonly isFile: boolean;
  /** How many copies of a file a read or a write needs. It is 0 for users, who see nothing of the cluster. */
  readonly need: number;
  /** The source of the mirror that fills this bucket. Only operators know it. */
  readonly copyOf: string | undefined;
}

export function Files(props: FilesProps) {
  return (
    <PublicMarks directory={props.isFile ? directoryOf(props.path) : props.path}>
      <Browser {...props} />
    </PublicMarks>
  );
}

function Browser({ path, isFile, need, copyOf }: FilesProps) {
  const directory = isFile ? directoryOf(path) : path;
  const isRoot = directory === "/";
  const isOutside = isOutsideBuckets(directory);
  const view = useFolderView(directory);
  const { listing, isEmpty } = view;
  const granted = useFolderRights(directory);
  const isReadOnly = copyOf !== undefined;
  const rights = {
    ...granted,
    mayWrite: granted.mayWrite && !isReadOnly && !isOutside,
    mayDelete: granted.mayDelete && !isReadOnly,
  };
  const [isCreating, setCreating] = useState(false);
  const add = (files: readonly ChosenFile[]): void => enqueue(directory, files);
  const hasNoBucket = listing.listed?.hasNoBucket === true;
  const mayAdd = rights.mayWrite && !rights.writesOnlyBelow && !hasNoBucket;
  const instead = rights.mayWrite ? "Open one of your folders first." : "Ask an administrator for access.";
  const refuse = (): void =>
    announce(isOutside || hasNoBucket ? "Open a bucket first." : `You may not upload into this folder. ${instead}`);
  const isOver = useDrop((files) => void files.then(mayAdd ? add : refuse, (error: unknown) => announce(reasonOf(error))));
  if (hasNoBucket && !isFile) return <NoBucket directory={directory} />;
  return (
    <div class={`files${isFile ? " with-file" : ""}${isOver && mayAdd ? " over" : ""}`}>
      <header>
        {directory !== "/" && <Above path={directory} />}
        <div class="row apart">
          <h1>{titleOf(directory)}</h1>
          <Tools directory={directory} view={view} rights={rights} onNewFolder={() => setCreating(true)} onUpload={add} />
        </div>
      </header>
      {isCreating && (
        <NewFolderDialog directory={directory} entries={listing.listed?.entries ?? []} onClose={() => setCreating(false)} />
      )}
      <Warnings directory={directory} mirrorSource={copyOf} />
      {!isFile && <FirstSteps isEmpty={isRoot && isEmpty} directory={directory} />}
      {!isFile && <PublicUrl name={markerOf(directory)} />}
      <div class="browser">
        <div class="listing">
          {listing.failure !== undefined && listing.listed === undefined && !isFile ? (
            <DeadEnd directory={directory} failure={listing.failure} />
          ) : (
            <Loaded from={listing}>
              {(listed) => (
                <>
                  <ListingLimits listing={listing} />
                  {isEmpty ? (
                    <Empty directory={directory} mayAdd={mayAdd} />
                  ) : (
                    <Table
                      directory={directory}
                      listed={listed}
                      view={view}
                      rights={rights}
                      opened={isFile ? path : ""}
                      need={need}
                    />
                  )}
                </>
              )}
            </Loaded>
          )}
        </div>
        {isFile && <FilePane path={path} need={need} mayWrite={granted.mayWrite} isReadOnly={isReadOnly} />}
      </div>
    </div>
  );
}

/** Its script is loaded when the first file is opened, so that a folder shows sooner. */
function FilePane(props: OneFileProps) {
  const script = useAnswer("file", () => import("./file.tsx"));
  return <Loaded from={script}>{({ OneFile }) => <OneFile {...props} key={props.path} />}</Loaded>;
}

function isOutsideBuckets(directory: string): boolean {
  return !isInBucket(markerOf(directory));
}

interface FolderProps {
  readonly directory: string;
  readonly view: FolderView;
  readonly rights: FolderRights;
}

interface ToolsProps extends FolderProps {
  readonly onNewFolder: () => void;
  readonly onUpload: (files: readonly ChosenFile[]) => void;
}

/** The search field and the buttons beside the folder's name. */
function Tools({ directory, view: { search, searchFor, isLarge, chosen }, rights, onNewFolder, onUpload }: ToolsProps) {
  const { isOperator, mayCreateBuckets } = useSession();
  const isRoot = directory === "/";
  const hint = isLarge ? "Search by prefix" : isRoot ? "Search buckets" : "Search this folder";
  return (
    <div class="row tools">
      <input
        type="search"
        placeholder={hint}
        aria-label={hint}
        value={search}
        onInput={(event) => searchFor(event.currentTarget.value)}
      />
      {rights.maySeeTrash && (
        <a class="button" href={routeOf("trash", directory)}>
          Trash
        </a>
      )}
      {rights.maySeeTrash && !rights.trashOnlyBelow && !isRoot && (isOperator || rights.mayDelete) && (
        <a class="button" href={pastRoute(directory)}>
          History
        </a>
      )}
      <Access directory={directory} chosen={chosen} mayPublish={rights.mayPublish} />
      {isRoot && mayCreateBuckets && <NewBucket />}
      {rights.mayWrite && !rights.writesOnlyBelow && (
        <>
          <button type="button" onClick={onNewFolder}>
            New folder
          </button>
          <Chooser label="Upload folder" takes="folder" onChoose={onUpload} />
          <Chooser label="Upload" kind="main" takes="files" onChoose={onUpload} />
        </>
      )}
    </div>
  );
}

interface AccessProps {
  readonly directory: string;
  readonly chosen: readonly Entry[];
  readonly mayPublish: boolean;
}

/** Like the other actions, Access applies to the selection if there is one. That must be a single folder. */
function Access({ directory, chosen, mayPublish }: AccessProps) {
  const [{ path = directory, isDirectory = true } = {}] = chosen;
  if (isOutsideBuckets(directory)) return null;
  return <FolderAccess key={path} directory={path} mayPublish={mayPublish} isDisabled={chosen.length > 1 || !isDirectory} />;
}

/** Explains why nobody can upload into this folder, if that is so. */
function Warnings({ directory, mirrorSource }: { readonly directory: string; readonly mirrorSource: string | undefined }) {
  return (
    <>
      {mirrorSource !== undefined && (
        <p class="banner warning">
          A mirror keeps this bucket as a copy of {mirrorSource}. The copy is read-only, so make changes there.
        </p>
      )}
      {isOutsideBuckets(directory) && directory !== "/" && (
        <p class="banner warning">
          This folder is not in a valid bucket, so S3 clients may not see it, and you cannot upload here. Select its files to move
          them into a bucket.
        </p>
      )}
    </>
  );
}

/** Neither a listing nor a file is shown, so a user needs another way into the subfolders. */
function DeadEnd({ directory, failure }: { readonly directory: string; readonly failure: string }) {
  if (useSession().isOperator) return <Failure>{failure}</Failure>;
  return (
    <OwnFolders inside={directory}>
      <Failure>{failure}</Failure>
      <OpenFolder inside={directory} />
    </OwnFolders>
  );
}

interface TableProps extends FolderProps, Pick<FilesProps, "need"> {
  readonly listed: ListedEntries<Entry>;
  /** The path of the file whose details are shown, or empty. */
  readonly opened: string;
}

function Table({ directory, listed, view, rights, opened, need }: TableProps) {
  const { entries, chosen, search, isLarge, isLoading, order, sortBy, selected, select, selectAll, reach } = view;
  return (
    <>
      <Selection
        directory={directory}
        entries={chosen}
        rights={rights}
        isWholeFolder={directory !== "/" && search === "" && listed.next === "" && chosen.length === entries.length}
        count={isLoading ? `Loading the whole folder: ${countOf(listed, entries)} …` : countOf(listed, entries)}
        onClear={() => select(NOTHING)}
      />
      <Entries
        entries={entries}
        isComplete={!hasMore(listed)}
        opened={opened}
        need={need}
        order={order}
        onOrder={sortBy}
        selected={selected}
        onSelect={select}
        onSelectAll={selectAll}
        onReach={reach}
      />
      {entries.length === 0 && search !== "" && (
        <p class="soft">{isLarge ? `No name here begins with “${search}”.` : `Nothing here has “${search}” in its name.`}</p>
      )}
      {need > 1 && entries.some(({ isDirectory }) => !isDirectory) && (
        <p class="copies-legend soft wide">
          Each square is a copy or a shard: filled if current, half filled if outdated, empty if missing, and crossed out if
          unreachable. The line below the squares marks a quorum.
        </p>
      )}
    </>
  );
}

function countOf(listed: ListedEntries<Entry>, entries: readonly Entry[]): string {
  const { length } = entries;
  if (listed.next === "") return formatMany(length, length > 0 && entries.every(isBucket) ? "bucket" : "item");
  return hasMore(listed)
    ? `More than ${formatMany(length, "item")}`
    : `The first ${formatMany(length, "item")}. Search for the others`;
}

interface SelectionProps {
  readonly directory: string;
  readonly entries: readonly Entry[];
  readonly rights: FolderRights;
  readonly isWholeFolder: boolean;
  /** What to show while nothing is selected. */
  readonly count: string;
  readonly onClear: () => void;
}

/** The bar above the table, with the actions on the selected entries. */
function Selection({ directory, entries, rights: { mayWrite, mayDelete }, isWholeFolder, count, onClear }: SelectionProps) {
  const [open, setOpen] = useState<{ readonly action: keyof typeof DIALOGS; readonly entries: readonly Entry[] }>();
  const download = async (): Promise<void> => {
    announce("Preparing the zip archive …");
    const names = isWholeFolder ? [] : entries.map((entry) => storedName(entry).slice(markerOf(directory).length));
    const { query, files } = await post<PreparedZip>("zip", { path: directory }, names);
    Object.assign(document.createElement("a"), { href: addressOf("zip", query), download: "" }).click();
    announceSuccess(
      `Your browser is downloading ${formatFiles(files)}. If any cannot be read, ${LEFT_OUT_NAME} in the archive lists them.`,
    );
  };
  const hasBuckets = entries.some(isBucket);
  const button = (action: keyof typeof DIALOGS) => (
    <button
      type="button"
      class={action === "Delete" ? "destructive" : undefined}
      aria-haspopup="dialog"
      onClick={() => setOpen({ action, entries })}
    >
      {action}
    </button>
  );
  const Open = open && DIALOGS[open.action];
  return (
    <section class={`selection${entries.length > 0 ? " active" : ""}`} aria-label="Selection">
      <p class="soft" aria-live="polite">
        {entries.length > 0 ? `${formatCount(entries.length)} selected` : count}
      </p>
      {entries.length > 0 && (
        <div class="row">
          <button
            type="button"
            aria-label="Download zip"
            onClick={() => download().catch((error: unknown) => announce(reasonOf(error)))}
          >
            <span class="wide">Download zip</span>
            <span class="narrow">Zip</span>
          </button>
          {mayDelete && mayWrite && !hasBuckets && entries.length === 1 && button("Rename")}
          {mayDelete && !hasBuckets && button("Move")}
          {mayDelete && button("Delete")}
        </div>
      )}
      {Open && <Open directory={directory} entries={open.entries} onStart={onClear} onClose={() => setOpen(undefined)} />}
    </section>
  );
}

/** Breadcrumb links to the parent directories. */
export function Above({ path: inner }: { readonly path: string }) {
  const paths = directoriesAbove(inner).filter((path) => path !== inner);
  return (
    <nav aria-label="Breadcrumb" class="row">
      <a href="#/files/">All files</a>
      {paths.map((path) => (
        <span class="row" key={path}>
          <span class="soft">/</span>
          <a href={routeOf("files", path)}>{titleOf(path)}</a>
        </span>
      ))}
    </nav>
  );
}

/** A user may be allowed to list a folder, but not the folders that lead to it. */
function OpenFolder({ inside }: { readonly inside: string }) {
  const open = async ({ path = "" }: Fields): Promise<void> => location.assign(routeOf("files", unmarked(typedFolder(path))));
  return (
    <Form action="Open" onSubmit={open}>
      <Input
        label="Folder"
        name="path"
        first={markerOf(inside)}
        hint="If you have access to a subfolder, enter its path."
        isRequired
      />
    </Form>
  );
}

function NoBucket({ directory }: { readonly directory: string }) {
  return (
    <div class="files">
      <div class="empty">
        <Icon name="bucket" />
        <h1>There is no bucket called {directory.split("/")[1]}.</h1>
        <a class="button" href="#/files/">
          All files
        </a>
      </div>
    </div>
  );
}

function Empty({ directory, mayAdd }: { readonly directory: string; readonly mayAdd: boolean }) {
  const { isOperator, mayCreateBuckets } = useSession();
  if (directory === "/")
    return (
      <div class="empty">
        <Icon name="bucket" />
        <h2>{mayCreateBuckets ? "No buckets yet" : "You have access to no bucket."}</h2>
        <p class="soft">
          {mayCreateBuckets ? "Files are stored in buckets. Choose “New bucket” to begin." : "Ask an administrator for access."}
        </p>
      </div>
    );
  return (
    <div class="empty">
      <Icon name="folder" />
      <h2>No files yet</h2>
      {mayAdd && <p class="soft">Drop files or folders here{isOperator ? ", or upload a folder from a terminal:" : "."}</p>}
      {isOperator && mayAdd && <Command>{shellCommand`qdfs put -r photos ${`${markerOf(directory)}photos`}`}</Command>}
    </div>
  );
}
