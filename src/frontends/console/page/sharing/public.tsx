/** Marks public files and folders, and shows their URLs. */
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import { markerOf } from "../../../../core/base/register-name.ts";
import type { PublicPrefix } from "../../models/grant-model.ts";
import type { Sharing } from "../../models/model.ts";
import { isInBucket } from "../../models/places.ts";
import type { Question } from "../common/form.tsx";
import { Command } from "../common/parts.tsx";
import { ask, type QueryState, useAnswer } from "../common/server.ts";
import { rememberedEndpoint } from "./connect.tsx";

const AGAIN_MS = 30_000;
const Prefixes = createContext<QueryState<readonly PublicPrefix[]> | undefined>(undefined);

/** Asks once for all the marks inside it. */
export function PublicMarks({ directory, children }: { readonly directory: string; readonly children: ComponentChildren }) {
  const canBePublic = directory === "/" || isInBucket(markerOf(directory));
  const question = async () => (canBePublic ? await ask<readonly PublicPrefix[]>("public", { path: directory }) : []);
  return <Prefixes.Provider value={useAnswer(directory, question, AGAIN_MS)}>{children}</Prefixes.Provider>;
}

/** `name` is the path of a file, or the marker of a folder. */
export function usePublic(name: string) {
  const query = useContext(Prefixes);
  const all = query?.answer ?? [];
  return {
    query,
    isWhole: all.some(({ path, isWhole }) => isWhole && name.startsWith(path)),
    isPartly: all.some(({ path }) => name.startsWith(path) || (name.endsWith("/") && path.startsWith(name))),
    isGrant: all.some(({ path, isGrant }) => isGrant && path === name),
    hasPublicFolder: name.endsWith("/") && all.some(({ path, isWhole }) => isWhole && path.startsWith(name)),
  };
}

export function PublicBadge({ name }: { readonly name: string }) {
  const { isWhole, isPartly, hasPublicFolder } = usePublic(name);
  return isPartly ? (
    <span class="badge warning">{isWhole ? "Public" : hasPublicFolder ? "Partly public" : "May be public"}</span>
  ) : null;
}

/** Shows nothing unless the file or the whole folder is public. */
export function PublicUrl({ name }: { readonly name: string }) {
  return usePublic(name).isWhole ? <Url name={name} /> : null;
}

function Url({ name }: { readonly name: string }) {
  const { answer: sharing } = useAnswer("sharing", () => ask<Sharing>("sharing"));
  if (sharing === undefined) return null;
  const endpoint = rememberedEndpoint(sharing).get().replace(/\/$/, "");
  return (
    <div class="public-url">
      <p>
        <strong class="warning">Public.</strong> Anybody can download{" "}
        {name.endsWith("/") ? "a file by adding its name to" : "this file from"} this URL:
      </p>
      <Command>{(endpoint || "S3_ENDPOINT") + name.split("/").map(encodeURIComponent).join("/")}</Command>
    </div>
  );
}

export function publishingOf(folder: string): Question {
  return {
    title: `Make ${folder} public?`,
    action: "Make public",
    children: (
      <p>
        Anybody who can reach this server can then download its files without a key, including those that are added later. This
        does not let them list or change the files.
      </p>
    ),
    undo: "You can make it private again, but you cannot take back what has been downloaded.",
  };
}
