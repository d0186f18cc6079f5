/** A row of the table of commands (verbs.ts). */
import type { BaseContext, CommandClass } from "clipanion";

export type Category = "Files" | "Cluster" | "Servers" | "Measuring" | "Help";

export interface Verb {
  readonly name: string;
  readonly category: Category;
  readonly summary: string;
  /** Its arguments, if the library cannot name them. */
  readonly args?: string;
  readonly load: () => Promise<CommandClass<CommandContext>>;
}

/** What a running command is told. `help` and `completion` are rows of the table, and describe all others. */
export interface CommandContext extends BaseContext {
  readonly verbs: readonly Verb[];
}
