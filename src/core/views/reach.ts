/** What somebody may do with a set of files, and the words for it that the web console and the commands share. */
import { andList } from "../base/text.ts";

export const ABILITIES = ["read", "list", "write", "delete"] as const;
export type Ability = (typeof ABILITIES)[number];

/** In ascending order. `some` means only some files, only under a condition, or only a related action such as setting tags. */
export const EXTENTS = ["none", "some", "all"] as const;
export type Extent = (typeof EXTENTS)[number];

export type Reach = Readonly<Record<Ability, Extent>>;

export function reachBy(extentOf: (ability: Ability) => Extent): Reach {
  return { read: extentOf("read"), list: extentOf("list"), write: extentOf("write"), delete: extentOf("delete") };
}

export const NO_REACH: Reach = reachBy(() => "none");

/** The reach over several sets of files together. */
export function combined([first = NO_REACH, ...others]: readonly Reach[]): Reach {
  return reachBy((ability) => (others.every((one) => one[ability] === first[ability]) ? first[ability] : "some"));
}

export function reachesAnything(reach: Reach): boolean {
  return ABILITIES.some((ability) => reach[ability] !== "none");
}

export function mayChange(reach: Reach): boolean {
  return reach.write !== "none" || reach.delete !== "none";
}

export function exceedsReading(reach: Reach): boolean {
  return reachesAnything({ ...reach, read: "none" });
}

/** A verb phrase, such as "read and list all files, and write in some cases". It is empty if nothing is allowed. */
export function formatReach(reach: Reach, object = "all files"): string {
  const phrase = (extent: Extent, end: string): readonly string[] => {
    const verbs = ABILITIES.filter((ability) => reach[ability] === extent);
    return verbs.length === 0 ? [] : [`${andList(verbs)} ${end}`];
  };
  return [...phrase("all", object), ...phrase("some", "in some cases")].join(", and ");
}

/** A short name for what requests without a key may do. */
export function publicLabel(reach: Reach): string {
  if (mayChange(reach)) return "Publicly writable";
  if (reach.read === "all") return reach.list === "none" ? "Public" : "Public, listable";
  if (reach.read === "some") return "Partly public";
  return reach.list === "none" ? "Private" : "Publicly listable";
}

export function publicSentence(reach: Reach, object?: string): string {
  if (!reachesAnything(reach)) return "Reading, listing and writing require a key or a shared link.";
  return `Without a key, anybody can ${formatReach(reach, object)}.`;
}

/** The files whose paths begin with `path`, except those of a region with a longer path. */
export interface Region {
  readonly path: string;
  readonly reach: Reach;
}

export function regionOf(regions: readonly Region[], name: string): Region | undefined {
  return regions.filter(({ path }) => name.startsWith(path)).sort((a, b) => b.path.length - a.path.length)[0];
}

/** `name` is the path of a file, or that of a folder with a slash at its end. */
export function reachIn(regions: readonly Region[], name: string): Reach {
  const inside = name.endsWith("/") ? regions.filter(({ path }) => path.startsWith(name)) : [];
  return combined([regionOf(regions, name)?.reach ?? NO_REACH, ...inside.map(({ reach }) => reach)]);
}

/** How a move changes what somebody may do with the moved files. */
export interface ReachChange {
  readonly gains: Reach;
  readonly losses: Reach;
  /** Whether something is allowed at both names, but under different conditions. */
  readonly hasOtherConditions: boolean;
}

/** The rest of a sentence that begins with those whom the change affects. */
export function formatReachChange({ gains, losses, hasOtherConditions }: ReachChange): string {
  return [
    ...(reachesAnything(gains) ? [`will be able to ${formatReach(gains, "what is moved")}`] : []),
    ...(reachesAnything(losses) ? [`will lose the right to ${formatReach(losses, "what is moved")}`] : []),
    ...(hasOtherConditions ? ["will have access under different conditions"] : []),
  ].join(", and ");
}

export interface FolderGrant {
  /** A bucket or a folder, with a slash at both ends, as in `/photos/2024/`. */
  readonly path: string;
  /** `write` includes reading and deleting. `public` lets everybody download, but not list. */
  readonly level: "read" | "write" | "public";
  /** In answers: why the grant does not have its full effect. */
  readonly obstacle?: string | undefined;
  /** In answers: says that there is no such folder, as a sentence. */
  readonly absence?: string | undefined;
}
