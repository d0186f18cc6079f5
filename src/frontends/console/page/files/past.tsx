/** A folder as it was at a time. */
import { useState } from "preact/hooks";
import { markerOf } from "../../../../core/base/register-name.ts";
import { formatSize } from "../../../../core/base/units.ts";
import type { Entry, Folder } from "../../models/model.ts";
import { Icon, iconOfFile } from "../common/icons.tsx";
import { Loaded } from "../common/loaded.tsx";
import { ExactName } from "../common/parts.tsx";
import { directoryOf, pastRoute, titleOf } from "../common/routes.ts";
import { addressOf, ask, useAnswer } from "../common/server.ts";
import { exactTime, localTime, when, withLocalTimes } from "../common/times.ts";
import { Above } from "./files.tsx";
import { useFolderRights } from "./folder-rights.ts";
import { RollbackDialog } from "./rollback.tsx";

interface PastProps {
  readonly path: string;
  /** 0 until the user has chosen a time. */
  readonly atMs: number;
}

export function Past({ path, atMs }: PastProps) {
  const { mayWrite } = useFolderRights(path);
  const [typed, setTyped] = useState(localTime(atMs || Date.now()));
  const [isRestoring, setRestoring] = useState(false);
  // The field is less exact than the address: it has no milliseconds, and some local times occur twice.
  const typedMs = atMs > 0 && typed === localTime(atMs) ? atMs : new Date(typed).getTime();
  const show = (event: Event): void => {
    event.preventDefault();
    location.assign(pastRoute(path, typedMs));
  };
  return (
    <div class="files past">
      <header>
        <Above path={markerOf(path)} />
        <h1>History of {titleOf(path)}</h1>
      </header>
      <div class="row apart">
        <form class="row" onSubmit={show}>
          <label class="row">
            As it was at
            <input
              type="datetime-local"
              step="1"
              required
              value={typed}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
          <button type="submit">Show</button>
        </form>
        {atMs > 0 && mayWrite && (
          <button
            type="button"
            class="main"
            aria-haspopup="dialog"
            disabled={Number.isNaN(typedMs)}
            onClick={() => setRestoring(true)}
          >
            Restore this folder
          </button>
        )}
      </div>
      {isRestoring && <RollbackDialog path={path} atMs={typedMs} onClose={() => setRestoring(false)} />}
      {atMs > 0 ? <PastEntries path={path} atMs={atMs} /> : <p class="soft">Choose a time, in your own time zone.</p>}
    </div>
  );
}

function PastEntries({ path, atMs }: PastProps) {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const after = cursors.at(-1) ?? "";
  const then = useAnswer(after, () => ask<Folder>("past", { path, at: atMs, after }));
  const page = ({ entries, next, incomplete }: Folder) => (
    <>
      {incomplete === "" ? (
        <p class="soft">This is exactly what the folder held at {exactTime(atMs)}.</p>
      ) : (
        <p class="banner warning">
          Files or versions of {exactTime(atMs)} may be missing: {withLocalTimes(incomplete)}.
        </p>
      )}
      {entries.length === 0 && <p>No files of that time were found.</p>}
      <ul class="list">
        {entries.map((entry) => (
          <PastEntry entry={entry} atMs={atMs} key={`${entry.version}${entry.path}`} />
        ))}
      </ul>
      <div class="row">
        {directoryOf(path).length > 1 && (
          <a class="button" href={pastRoute(directoryOf(path), atMs)}>
            Parent folder
          </a>
        )}
        {cursors.length > 0 && (
          <button type="button" onClick={() => setCursors(cursors.slice(0, -1))}>
            Previous page
          </button>
        )}
        {next !== "" && (
          <button type="button" onClick={() => setCursors([...cursors, next])}>
            Next page
          </button>
        )}
      </div>
    </>
  );
  return <Loaded from={{ ...then, failure: then.failure && withLocalTimes(then.failure) }}>{page}</Loaded>;
}

function PastEntry({ entry, atMs }: { readonly entry: Entry; readonly atMs: number }) {
  const { path, isDirectory, version, sizeBytes, changedAtMs } = entry;
  const name = <ExactName name={titleOf(path)} />;
  return (
    <li>
      <Icon name={isDirectory ? "folder" : iconOfFile(path)} />
      <span>
        {isDirectory ? <a href={pastRoute(path, atMs)}>{name}</a> : name}
        {!isDirectory && <small>{`${formatSize(sizeBytes)}, modified ${when(changedAtMs)}`}</small>}
      </span>
      {!isDirectory && (
        <a class="button" href={addressOf("content", { path, version })} download="" aria-label={`Download ${titleOf(path)}`}>
          Download
        </a>
      )}
    </li>
  );
}
