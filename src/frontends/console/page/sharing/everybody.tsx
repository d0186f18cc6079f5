/** Says what everybody may do in a bucket or a folder without a key, and changes that. */
import { andList } from "../../../../core/base/text.ts";
import { exceedsReading, formatReach, type Reach, reachesAnything } from "../../../../core/views/reach.ts";
import type { PublicAccess } from "../../models/grant-model.ts";
import { ConfirmButton } from "../common/dialog.tsx";
import type { Question } from "../common/form.tsx";
import { Loaded } from "../common/loaded.tsx";
import { ask, post, type QueryState, useAnswer } from "../common/server.ts";
import { PublicNote } from "./public.tsx";

const NO_WAY_BACK = "To bring back what a policy or an ACL has granted, you would have to store it again.";

export function usePublicAccess(marker: string): QueryState<PublicAccess> {
  return useAnswer(marker, () => ask<PublicAccess>("public-access", { path: marker }));
}

function PublicSummary({ marker, access }: { readonly marker: string; readonly access: PublicAccess }) {
  const { reach, sources, obstacle } = access;
  return (
    <>
      <PublicNote name={marker} reach={reach} />
      {obstacle && <p class="banner warning">This was made public, but {obstacle}.</p>}
      {sources.length > 0 && <small class="soft">This comes from {andList(sources)}.</small>}
    </>
  );
}

/** A change of public access, with the question that precedes it. */
export interface PublicChoice extends Question {
  readonly save: () => Promise<unknown>;
}

function publishing(folder: string, rest: string): Question {
  return {
    title: `Make ${folder} public?`,
    action: "Make public",
    children: (
      <p>
        Anybody who can reach this server can then download its files without a key, including those that are added later. {rest}
      </p>
    ),
    undo: "You can make it private again, but you cannot take back what has been downloaded.",
  };
}

const ONLY_READING = "This does not let them list or change the files.";

function beyondReading(reach: Reach): string {
  return formatReach({ ...reach, read: "none" });
}

export function publishBucket(name: string, reach: Reach): PublicChoice {
  const query = { name, public: "read" };
  if (!exceedsReading(reach)) return { ...publishing(name, ONLY_READING), save: () => post("change-bucket", query) };
  return {
    ...publishing(name, `At present, anybody can ${beyondReading(reach)}. That ends.`),
    title: `Make ${name} public for reading only?`,
    action: reach.read === "all" ? "Allow only reading" : "Make public",
    undo: NO_WAY_BACK,
    save: () => post("change-bucket", { ...query, exclusive: "" }),
  };
}

export function closeBucket(name: string): PublicChoice {
  return {
    title: `Make ${name} private?`,
    action: "Make private",
    children: (
      <p>All access without a key ends in the whole bucket, including its public folders and files. Shared links keep working.</p>
    ),
    undo: NO_WAY_BACK,
    save: () => post("change-bucket", { name, public: "none" }),
  };
}

function closeFolder(marker: string): PublicChoice {
  return {
    title: `Make ${marker.slice(1, -1)} private?`,
    action: "Make private",
    children: <p>This takes back “Make public”. If something else also opens the folder, you will see that next.</p>,
    undo: "You can make it public again at any time.",
    save: () => post("public", { path: marker, public: "off" }),
  };
}

/** The folders above and below this one that were made public. Some may have been deleted, so that they cannot be opened. */
function otherFolders(marker: string, published: readonly string[]): readonly string[] {
  return published.filter((path) => path !== marker && path.indexOf("/", 1) < path.length - 1);
}

function choicesFor(marker: string, { reach, published }: PublicAccess): readonly PublicChoice[] {
  const folder = marker.slice(1, -1);
  const [bucket = ""] = folder.split("/");
  const isPublished = published.includes(marker);
  const canPublish = !isPublished && reach.read !== "all";
  const closeAll = { ...closeBucket(bucket), action: "Make the bucket private" };
  if (folder === bucket)
    return [
      ...(canPublish || exceedsReading(reach) ? [publishBucket(bucket, reach)] : []),
      ...(isPublished || reachesAnything(reach)
        ? [otherFolders(marker, published).length > 0 ? closeAll : closeBucket(bucket)]
        : []),
    ];
  const publish: PublicChoice = {
    ...publishing(
      folder,
      exceedsReading(reach) ? `Anybody can already ${beyondReading(reach)}, and that stays so.` : ONLY_READING,
    ),
    save: () => post("public", { path: marker, public: "on" }),
  };
  const isOpenOtherwise = isPublished ? exceedsReading(reach) : reachesAnything(reach);
  return [
    ...(canPublish ? [publish] : []),
    ...(isPublished ? [closeFolder(marker)] : []),
    ...(isOpenOtherwise ? [closeAll] : []),
  ];
}

export function Everybody({ marker, onChange }: { readonly marker: string; readonly onChange: () => void }) {
  const read = usePublicAccess(marker);
  const button = ({ save, ...question }: PublicChoice, path: string, key: number | string) => (
    <ConfirmButton
      key={key}
      {...question}
      label={question.action}
      subject={path.slice(1, -1)}
      onConfirm={() => save().finally(read.again).then(onChange)}
    />
  );
  const shown = (access: PublicAccess) => (
    <>
      <PublicSummary marker={marker} access={access} />
      {otherFolders(marker, access.published).length > 0 && (
        <ul class="list" aria-label="Public folders">
          {otherFolders(marker, access.published).map((path) => (
            <li key={path}>
              <span>
                {path.slice(1, -1)}
                <small>Was made public</small>
              </span>
              {button(closeFolder(path), path, path)}
            </li>
          ))}
        </ul>
      )}
      <div class="row">
        {/* With its index as the key, a button that only changes its label keeps the focus. */}
        {choicesFor(marker, access).map((choice, index) => button(choice, marker, index))}
      </div>
    </>
  );
  return (
    <>
      <h3>Everybody</h3>
      <Loaded from={read}>{shown}</Loaded>
    </>
  );
}
