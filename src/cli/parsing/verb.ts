/** The types of the table of commands (entry/verbs.ts). */
import type { BaseContext, CommandClass, Usage } from "clipanion";

export type Category =
  | "Files"
  | "Versions and trash"
  | "S3"
  | "Monitoring"
  | "Routine maintenance"
  | "Grow and shrink"
  | "After a failure"
  | "Access"
  | "Servers"
  | "Testing"
  | "Help";

interface Described {
  readonly name: string;
  readonly summary: string;
  /** The arguments to show in the usage line, if clipanion cannot name them. */
  readonly args?: string;
}

/** The first word of a command line. It stands for one command, or for a group of subcommands. */
export interface Verb extends Described {
  readonly category: Category;
  readonly load: () => Promise<CommandClass<CommandContext> | CommandGroup>;
}

/** A command that can be run. Its name is the complete path, as in `put` or `token create`. */
export interface RunnableCommand extends Described {
  readonly command: CommandClass<CommandContext>;
}

/** Subcommands, and the help text that they share. See commands/access/cluster.ts for a short example. */
export interface CommandGroup extends Required<Pick<Usage, "details" | "examples">> {
  readonly subcommands: readonly RunnableCommand[];
  /** The name of the subcommand that runs if the command line names none. */
  readonly byDefault?: string;
  /** The name of the subcommand that runs if a URL stands in the place of a subcommand. */
  readonly forUrl?: string;
  /** The advice if a path stands there, as it does in the command of this name of other tools. */
  readonly forPath?: string;
}

/** The context of a running command. It has the table of commands, which `help` and `completion` need. */
export interface CommandContext extends BaseContext {
  readonly verbs: readonly Verb[];
  /** The text of `qdfs help --all`. */
  readonly fullOverview: () => string;
}
