/** Says in one line what is wrong with the arguments of a command. clipanion would also list all flags. */

import type { Definition } from "clipanion";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { beforeDashes } from "./arguments.ts";
import { nearestOf } from "./nearest.ts";
import { OTHER_FLAGS } from "./other-names.ts";

/**
 * Rewords clipanion's error for `qdfs NAME` followed by `typed`. Other errors are returned as they are.
 * @param positionals those of the typed words that are not flags or their values
 * @param definition of the command
 */
export function asUsageError(
  error: unknown,
  name: string,
  typed: readonly string[],
  positionals: readonly string[],
  definition?: Definition,
): unknown {
  if (!(error instanceof Error) || !("clipanion" in error)) return error;
  const [first = ""] = messageOf(error).split("\n");
  const help = `see \`${shellCommand`qdfs help ${name.split(" ")}`}\``;
  const refused = (message: string, hint = help): QdfsError => new QdfsError("BAD_USAGE", message, { hint });
  const flags = typed.map((word) => word.replace(/=.*/s, ""));
  const names = definition?.options.flatMap((one) => one.definition.replace(/ .*/, "").split(",")) ?? [];
  const switches = definition?.options.filter((one) => !one.definition.includes(" ")).flatMap((one) => one.definition.split(","));
  const takesValue = (word: string): boolean => names.includes(word) && !switches?.includes(word);
  const known = [...names, ...(switches ?? []).map((one) => one.replace(/^--/, "--no-"))];
  const unknown = beforeDashes(flags).find(
    (flag, at) =>
      isUnknown(flag, known) && (flag.startsWith("--") || !(positionals.includes(flag) || takesValue(typed[at - 1] ?? ""))),
  );
  const lacksValue = (word: string, at: number): boolean => takesValue(word) && (typed[at + 1] ?? "--").startsWith("--");
  const bare = unknown === undefined ? typed.find(lacksValue) : undefined;
  if (bare !== undefined) return refused(`${bare} needs a value`);
  // The command is known here, so "command not found" means that the arguments do not fit it. An unknown option causes that,
  // too: its value looks like one argument too many.
  if (unknown === undefined && /^(command not found|not enough positional)/i.test(first))
    return refused(wrongCount(name, positionals, definition?.usage ?? ""));
  const option = unknown ?? /^(?:Unsupported|Invalid) option name \("([^=]*).*"\)/s.exec(first)?.[1];
  if (option === undefined)
    return refused(`${name}: ${first.replace(/\.$/, "").replace(/^./, (letter) => letter.toLowerCase())}`);
  const own = OTHER_FLAGS[option]?.find((one) => names.includes(one));
  if (own !== undefined) return refused(`${name} has no option ${option}: use ${own}`);
  const longNames = names.filter((one) => one.startsWith("--")).map((one) => one.slice(2));
  const near = option.length > 3 ? nearestOf(option.replace(/^-+/, ""), longNames) : undefined;
  if (near !== undefined && `--${near}` !== option) return refused(`${name} has no option ${option}: did you mean --${near}?`);
  const mayBeName = !option.startsWith("--") && /[<[]/.test(definition?.usage ?? "");
  return refused(`${name} has no option ${option}`, mayBeName ? `${help}; if this is a file name, write it after --` : help);
}

/** Whether the word is a flag that is not among the `known` ones. `-lr` has two flags, and `-name` stands for `--name`. */
function isUnknown(word: string, known: readonly string[]): boolean {
  if (!/^--?[a-z]/i.test(word) || known.includes(word) || known.includes(`-${word}`)) return false;
  return word.startsWith("--") || [...word.slice(1)].some((letter) => !known.includes(`-${letter}`));
}

/** Names the argument that is missing. `usage` has `<REQUIRED>` and `[OPTIONAL]` arguments. */
function wrongCount(name: string, positionals: readonly string[], usage: string): string {
  const expected = usage.split(" ").filter((word) => /^[<[]/.test(word));
  const missing = expected.filter((word) => word.startsWith("<")).slice(positionals.length);
  // With a list of arguments, it is not clear which of them is missing.
  const isAmbiguous = usage.includes("...") && expected.length > 1;
  if (missing.length > 0 && !isAmbiguous)
    return `${name} needs ${missing.map((word) => word.slice(1, -1)).join(" and ")}. Usage: ${usage}`;
  return `wrong number of arguments. Usage: ${usage}`;
}
