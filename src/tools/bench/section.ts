/** What `npm run bench -- --only NAME` measures. The folder `sections` has one file for each. */
import type { Block } from "../markdown.ts";
import type { Scratch } from "./scratch.ts";
import type { Program } from "./store.ts";

export const SETTINGS = ["rounds", "seconds", "objects", "mib"] as const;
export type Setting = (typeof SETTINGS)[number];

export interface Section<Used extends Setting = never> {
  /** Describes the section in the help. */
  readonly summary: string;
  /** The flags that the section uses, with their defaults. */
  readonly defaults: Readonly<Record<Used, number>>;
  /** The other programs that it runs. They are installed first, and the page names their versions. */
  readonly programs: readonly Program[];
  /** True if it must run in network and mount namespaces of its own. */
  readonly needsNamespaces?: boolean;
  /** Resolves with its tables. `quick` asks for the smallest sizes that still try everything. */
  measure(scratch: Scratch, settings: Readonly<Record<Used, number>> & { readonly quick: boolean }): Promise<readonly Block[]>;
}

/** The name of the part of a page that holds a section's tables. */
export const partName = (section: string): string => `figures of ${section}`;

export function say(text: string): void {
  process.stderr.write(`${String(Math.round(performance.now() / 1000)).padStart(4)} s  ${text}\n`);
}
