/** A row of the table of commands (verbs.ts). */
import type { BaseContext, CommandClass } from "clipanion";

export type Category = "Files" | "Cluster" | "Servers" | "Measuring" | "Help";

export interface Verb {
  readonly name: string;
  readonly category: Category;
  readonly summary: string;
  /** The arguments to show in the usage line, if clipanion cannot name them. */
  readonly args?: string;
  readonly load: () => Promise<CommandClass<CommandContext>>;
}

/** The context of a running command. It has the table of commands, which `help` and `completion` need. */
export interface CommandContext extends BaseContext {
  readonly verbs: readonly Verb[];
}
