/** The rows of the table of commands (entry/verbs.ts). */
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

/**
 * What an argument is. A `path` is in a cluster, and may name it. A `plain path` is in the cluster that the flags select. A
 * `local` argument is a file on this machine. A `location` is either local or in any cluster. A `node` names a server. The
 * command itself interprets any `other` argument, such as `db:7000`.
 */
export type Role = "path" | "plain path" | "local" | "location" | "node" | "other";

export interface Described {
  readonly name: string;
  readonly summary: string;
  /** The arguments to show in the usage line, if clipanion cannot name them. */
  readonly args?: string;
  /** The roles of the arguments in their order; the last role repeats. The default is that of the verb, and then `path`. */
  readonly roles?: readonly Role[];
  /** For a command that copies, the role of the last of several arguments. */
  readonly target?: Role;
  /** If only one side names a cluster, the other is local. */
  readonly transfers?: true;
  /** An empty argument is the top directory, or a word to complete. Only a command that deletes nothing may allow that. */
  readonly takesEmpty?: true;
  /** Flags that the parser rejects, but that only ask for what the command does anyway. */
  readonly ignoredFlags?: readonly string[];
}

export function roleOf({ roles = [], target }: Described, index: number, count: number): Role {
  return (index > 0 && index === count - 1 ? target : undefined) ?? roles[index] ?? roles.at(-1) ?? "path";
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
