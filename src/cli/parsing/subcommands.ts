/** Finds the subcommand that a command line names. Flags may come before it, as in `qdfs token --role admin create`. */
import { Cli, type Definition } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { arrange, valueFlagsOf } from "./arguments.ts";
import { nearestOf } from "./nearest.ts";
import { refuseEmpty, refuseGarbledFlags } from "./slips.ts";
import type { CommandGroup, RunnableCommand, Verb } from "./verb.ts";

/** Words with the same meaning. If a group has one of them, it is suggested for the others. */
const SYNONYMS: readonly (readonly string[])[] = [
  ["create", "add", "new", "make"],
  ["rm", "revoke", "remove", "delete", "del"],
  ["show", "ls", "list", "status", "info"],
  ["set", "update", "edit", "change"],
];

export interface Selection {
  /** Undefined for a verb without subcommands. */
  readonly group: CommandGroup | undefined;
  /** Undefined if the verb is a group, and the words name none of its subcommands. */
  readonly runnable: RunnableCommand | undefined;
  /** The word in the position of the subcommand, if there is one. */
  readonly word: string | undefined;
  /** The other words. */
  readonly rest: readonly string[];
}

/** All commands that begin with this verb. */
export async function runnablesOf(verb: Verb): Promise<readonly RunnableCommand[]> {
  const loaded = await verb.load();
  return "subcommands" in loaded ? loaded.subcommands : [{ ...verb, command: loaded }];
}

export function definitionsOf(runnables: readonly RunnableCommand[]): readonly Definition[] {
  return runnables.flatMap(({ command }) => Cli.from(command, { binaryName: "qdfs" }).definitions());
}

/** The last word of a command's name: `create` for `token create`. */
export function lastWordOf({ name }: RunnableCommand): string {
  return name.slice(name.lastIndexOf(" ") + 1);
}

/** Looks for a subcommand among the words that follow the verb. `list` is an alias of `ls`. */
export async function select(verb: Verb, words: readonly string[]): Promise<Selection> {
  const group = await verb.load();
  if (!("subcommands" in group)) return { group: undefined, runnable: { ...verb, command: group }, word: undefined, rest: words };
  const valueFlags = valueFlagsOf(definitionsOf(group.subcommands));
  const index = words.findIndex((_, at) => arrange(words.slice(0, at + 1), valueFlags).includes("--"));
  const word = words[index];
  const forUrl = word?.includes("://") ? group.subcommands.find(({ name }) => name === group.forUrl) : undefined;
  if (forUrl !== undefined) return { group, runnable: forUrl, word, rest: words };
  const runnable = group.subcommands.find((one) => lastWordOf(one) === (word === "list" ? "ls" : word));
  const rest = words.filter((_, at) => at !== index);
  return { group, runnable, word, rest };
}

/** The selected command, or the group's default. @throws QdfsError BAD_USAGE, BAD_PATH */
export function requireRunnable(verb: Verb, { group, runnable, word }: Selection): RunnableCommand {
  const subcommands = group?.subcommands ?? [];
  const found = word === undefined ? (runnable ?? subcommands.find(({ name }) => name === group?.byDefault)) : runnable;
  if (found !== undefined) return found;
  const names = subcommands.map(lastWordOf);
  const choices = new Intl.ListFormat("en-GB", { type: "disjunction" }).format(names);
  const help = `see \`${shellCommand`qdfs help ${verb.name}`}\``;
  if (word === undefined) throw new QdfsError("BAD_USAGE", `${verb.name} needs a subcommand: ${choices}`, { hint: help });
  refuseGarbledFlags([word]);
  refuseEmpty(verb, [word]);
  const near = SYNONYMS.find((same) => same.includes(word))?.find((one) => names.includes(one)) ?? nearestOf(word, names);
  throw new QdfsError("BAD_USAGE", `${verb.name} takes ${choices}, not ${JSON.stringify(word)}`, {
    hint:
      near === undefined
        ? ((word.includes("/") ? group?.forPath : undefined) ?? help)
        : `did you mean \`${shellCommand`qdfs ${verb.name} ${near}`}\`?`,
  });
}
