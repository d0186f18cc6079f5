/** The details of one file: a preview, its copies, its versions, and its actions. */
import { useEffect, useState } from "preact/hooks";
import { formatCopies, formatMany, formatSize } from "../../base/units.ts";
import { formatSafety, formatShards } from "../../views/copies.ts";
import { type AtStake, type CopiesByPath, type FileCopies, type FileVersion, PREVIEW_BYTES_MAX, type Removed } from "../model.ts";
import { Confirmed } from "./form.tsx";
import { Mark } from "./parts.tsx";
import { nameOf, routeOf } from "./routes.ts";
import { addressOf, ask, reasonOf, useAnswer } from "./server.ts";
import { Share } from "./share.tsx";
import { when } from "./times.ts";
import { Chooser, type Uploads } from "./uploads.tsx";

interface OneFileProps {
  readonly path: string;
  readonly need: number;
  readonly onReplace: Uploads["start"];
  /** Called after the file was changed, so that the listing can be reloaded. */
  readonly onChange: () => void;
}

export function OneFile({ path, need, onReplace, onChange }: OneFileProps) {
  const versions = useAnswer(path, () => ask<readonly FileVersion[]>("versions", { path }));
  const copies = useAnswer(path, () => ask<CopiesByPath>("copies", { path }));
  const atStake = useAnswer(path, () => ask<AtStake>("at-stake", { path }));
  const [isGone, setGone] = useState(false);
  const [said, say] = useState("");
  const [isSharing, setSharing] = useState(false);
  const [current] = versions.answer ?? [];
  const changed = (words: string): void => {
    say(words);
    versions.again();
    copies.again();
    atStake.again();
    onChange();
  };
  const restore = async (version: number, done: string): Promise<void> => {
    try {
      await ask("restore", { path, version }, { method: "POST" });
      changed(done);
    } catch (error) {
      say(reasonOf(error));
    }
  };
  const replace = async (files: readonly File[]): Promise<void> => {
    await onReplace(files.map((file) => [path, file]));
    changed("");
  };
  const name = nameOf(path);
  const remove = async (how: { readonly toTrash?: string }): Promise<void> => {
    const { isInTrash } = await ask<Removed>("remove", { path, ...how }, { method: "POST" });
    setGone(isInTrash === false);
    changed(`${name} ${isInTrash ? "is in the trash" : isInTrash === null ? "is deleted" : "is permanently deleted"}.`);
  };
  const moveToTrash = (): Promise<void> => remove({ toTrash: "" }).catch((error: unknown) => changed(reasonOf(error)));
  const banner = said !== "" && (
    <p class="banner" role="status">
      {said}
    </p>
  );
  if (isGone) return <aside class="detail">{banner}</aside>;
  if (versions.failure !== undefined) return <aside class="detail">{versions.failure}</aside>;
  if (current === undefined) return <aside class="detail" />;
  const found = copies.answer?.[path];
  return (
    <aside class="detail" aria-label={name}>
      <header class="row apart">
        <h2>{name}</h2>
        {current.isDeletion ? (
          <button type="button" onClick={() => restore(0, `${name} is restored.`)}>
            Restore
          </button>
        ) : (
          <div class="row">
            <a class="button" href={addressOf("content", { path })} download={name}>
              Download
            </a>
            <button type="button" class="bare" aria-expanded={isSharing} onClick={() => setSharing(!isSharing)}>
              Share
            </button>
            <Chooser label="Replace" kind="bare" onChoose={replace} />
            {atStake.answer?.isLostForGood ? (
              <Confirmed
                action="Delete"
                subject={name}
                warning="There is no trash here, so the file cannot be restored."
                onConfirm={() => remove({})}
              />
            ) : (
              <button type="button" class="bare" onClick={moveToTrash}>
                Delete
              </button>
            )}
          </div>
        )}
      </header>
      {banner}
      {!current.isDeletion && isSharing && <Share path={path} />}
      {!current.isDeletion && <Preview path={path} version={current} key={current.version} />}
      {found !== undefined && <CopyList found={found} need={need} path={path} />}
      <section>
        <h3>{formatMany(versions.answer?.length ?? 0, "version")}</h3>
        <ol class="list">
          {versions.answer?.map(({ version, isDeletion, sizeBytes, writtenAtMs, by }) => (
            <li key={version}>
              <span>
                {version}, {when(writtenAtMs)}
                <small>{[isDeletion ? "deleted" : formatSize(sizeBytes), by].filter(Boolean).join(", ")}</small>
              </span>
              {version === current.version || isDeletion ? (
                <small>{version === current.version ? "current" : ""}</small>
              ) : (
                <button
                  type="button"
                  class="bare"
                  aria-label={`Restore version ${version}`}
                  onClick={() => restore(version, `Version ${version} is restored as a new version.`)}
                >
                  Restore
                </button>
              )}
            </li>
          ))}
        </ol>
      </section>
    </aside>
  );
}

interface CopyListProps {
  readonly found: FileCopies;
  readonly need: number;
  readonly path: string;
}

function CopyList({ found, need, path }: CopyListProps) {
  return (
    <section>
      <div>
        <h3>{formatSafety(found, need)}</h3>
        <a href={routeOf("explain", path)}>Explain a read</a>
        {found.chunkCopies !== null && (
          <p class="soft">
            Its content is spread over all nodes.{" "}
            {found.shards === null ? `Every chunk has at least ${formatCopies(found.chunkCopies)}` : formatShards(found.shards)}.
            These nodes store its metadata:
          </p>
        )}
      </div>
      <ul class="list">
        {found.copies.map(({ node, state, words }) => (
          <li key={node}>
            <span>
              <a href={`#/nodes/${node}`}>{node}</a> {words}
            </span>
            <Mark severity={state === "current" ? "note" : "warning"} />
          </li>
        ))}
      </ul>
    </section>
  );
}

const TEXT_BYTES = 2_048;
/** Image types that get a preview, by file extension. SVG is excluded, because it can contain scripts. */
const PICTURES: Readonly<Record<string, string>> = {
  png: "image/png",
  jpg: "image/jpeg",
  jpeg: "image/jpeg",
  gif: "image/gif",
  webp: "image/webp",
  avif: "image/avif",
};

function Preview({ path, version: { version, sizeBytes } }: { readonly path: string; readonly version: FileVersion }) {
  const type = PICTURES[path.slice(path.lastIndexOf(".") + 1).toLowerCase()];
  const isPicture = type !== undefined && sizeBytes <= PREVIEW_BYTES_MAX;
  const { answer } = useAnswer(`${path} ${version}`, async () => {
    const response = await fetch(addressOf("preview", { path, version, bytes: isPicture ? PREVIEW_BYTES_MAX : TEXT_BYTES }));
    return response.ok ? await response.arrayBuffer() : undefined;
  });
  if (answer === undefined) return null;
  if (isPicture) return <Picture content={new Blob([answer], { type })} name={nameOf(path)} />;
  const text = textIn(answer);
  return text === undefined || text === "" ? null : (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll it only while it has the focus
    <pre class="preview" tabIndex={0}>
      {text}
    </pre>
  );
}

/** Decodes UTF-8, or returns undefined for binary content. The last character may be cut off. */
function textIn(bytes: ArrayBuffer): string | undefined {
  const text = new TextDecoder().decode(bytes, { stream: true });
  return /[\0\ufffd]/.test(text) ? undefined : text;
}

function Picture({ content, name }: { readonly content: Blob; readonly name: string }) {
  const [address, set] = useState("");
  useEffect(() => {
    const made = URL.createObjectURL(content);
    set(made);
    return () => URL.revokeObjectURL(made);
  }, []);
  return address === "" ? null : <img class="preview" src={address} alt={name} />;
}
