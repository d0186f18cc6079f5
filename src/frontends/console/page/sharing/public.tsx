/** Marks public files and folders, and shows their URLs. */
import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import { markerOf } from "../../../../core/base/register-name.ts";
import {
  mayChange,
  publicLabel,
  publicSentence,
  type Reach,
  type Region,
  reachesAnything,
  reachIn,
  regionOf,
} from "../../../../core/views/reach.ts";
import { isInBucket } from "../../models/places.ts";
import { Loaded } from "../common/loaded.tsx";
import { Command } from "../common/parts.tsx";
import { ask, type QueryState, useAnswer } from "../common/server.ts";
import { rememberedEndpoint, useSharing } from "./endpoint.tsx";

const AGAIN_MS = 30_000;
const Regions = createContext<QueryState<readonly Region[]> | undefined>(undefined);

/** Asks once for all the marks inside it. */
export function PublicMarks({ directory, children }: { readonly directory: string; readonly children: ComponentChildren }) {
  const canBePublic = directory === "/" || isInBucket(markerOf(directory));
  const question = async () => (canBePublic ? await ask<readonly Region[]>("public-regions", { path: directory }) : []);
  return <Regions.Provider value={useAnswer(directory, question, AGAIN_MS)}>{children}</Regions.Provider>;
}

export function usePublicRegions(): QueryState<readonly Region[]> | undefined {
  return useContext(Regions);
}

export function ReachBadge({ reach }: { readonly reach: Reach | undefined }) {
  if (reach === undefined || !reachesAnything(reach)) return null;
  return (
    <span class={`badge ${mayChange(reach) ? "critical" : "warning"}`} title={publicSentence(reach, "here")}>
      {publicLabel(reach)}
    </span>
  );
}

/** `name` is the path of a file, or the marker of a folder. */
export function PublicBadge({ name }: { readonly name: string }) {
  const { answer, stale, failure } = usePublicRegions() ?? {};
  const regions = answer ?? stale;
  // Without a badge, the file would look private.
  if (regions === undefined)
    return failure === undefined ? null : (
      <span class="badge" title={failure}>
        Access unknown
      </span>
    );
  const reach = reachIn(regions, name);
  const isUncertain = !name.endsWith("/") && reach.read === "some" && !mayChange(reach);
  return isUncertain ? <span class="badge warning">May be public</span> : <ReachBadge reach={reach} />;
}

/** Shows nothing unless everybody may read the whole file or folder, or change it. Subfolders have their own badges. */
export function PublicUrl({ name }: { readonly name: string }) {
  const regions = usePublicRegions()?.answer;
  if (regions === undefined) return null;
  const [reach, own] = [reachIn(regions, name), regionOf(regions, name)];
  return reach.read === "all" || (own && mayChange(own.reach)) ? <PublicNote name={name} reach={reach} /> : null;
}

export function PublicNote({ name, reach }: { readonly name: string; readonly reach: Reach }) {
  const isWritable = mayChange(reach);
  return (
    <div class="public-url">
      <p class={isWritable ? "banner critical" : undefined}>
        <strong class={reachesAnything(reach) && !isWritable ? "warning" : undefined}>{publicLabel(reach)}.</strong>{" "}
        {publicSentence(reach, name.endsWith("/") ? "all files" : "this file")}
        {reach.read === "all" && (name.endsWith("/") ? " Their URLs begin with:" : " Its URL is:")}
      </p>
      {reach.read === "all" && <Url name={name} />}
    </div>
  );
}

function Url({ name }: { readonly name: string }) {
  const path = name.split("/").map(encodeURIComponent).join("/");
  return (
    <Loaded from={useSharing()}>
      {(sharing) => <Command>{(rememberedEndpoint(sharing).get() || "S3_ENDPOINT") + path}</Command>}
    </Loaded>
  );
}
