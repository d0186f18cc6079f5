/** Says in one line what is wrong with the arguments of a command. clipanion would also list all flags. */

import type { Definition } from "clipanion";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { beforeDashes } from "./arguments.ts";
import { longFormAdvice, meantFlag, quorumAdvice, substituteAdvice, versionAdvice } from "./meant-flags.ts";
import { nearestOf } from "./nearest.ts";
import { OTHER_FLAGS, OTHER_MEANINGS } from "./other-names.ts";

/** The hint for a missing target. */
const WITHOUT_TARGET: Readonly<Record<string, string>> = {
  get: "`qdfs get PATH .` gets it into the current directory",
  put: "`qdfs put FILE /` stores it in the top directory",
};

/** Commands that copy everything, and options for which people must use `sync`. */
const COPY_ALL: readonly string[] = ["put", "get", "cp"];
const ONLY_SYNC: readonly string[] = ["--exclude", "--include", "--dry-run", "--delete", "--checksum"];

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
  const refused = (message: string, ...hints: readonly (string | undefined)[]): QdfsError => {
    const hint = [`see \`${shellCommand`qdfs help ${name.split(" ")}`}\``, ...hints, OTHER_MEANINGS[name]]
      .filter((one) => one !== undefined)
      .join("; ");
    return new QdfsError("BAD_USAGE", message, { hint });
  };
  const flags = typed.map((word) => word.replace(/=.*/s, ""));
  const names = definition?.options.flatMap((one) => one.definition.replace(/ .*/, "").split(",")) ?? [];
  const foreign = flags.find((flag) => !names.includes(flag) && names.includes(OTHER_FLAGS[flag] ?? ""));
  if (foreign !== undefined) return refused(`${name} has no option ${foreign}: use ${OTHER_FLAGS[foreign]}`);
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
    return refused(
      wrongCount(
        name,
        positionals,
        definition?.usage ?? "",
        names.filter((one) => !switches?.includes(one)),
      ),
      typed.length > 0 ? WITHOUT_TARGET[name] : undefined,
    );
  const option = /^(?:Unsupported|Invalid) option name \("([^=]*).*"\)/s.exec(first)?.[1] ?? unknown;
  if (option === undefined)
    return refused(`${name}: ${first.replace(/\.$/, "").replace(/^./, (letter) => letter.toLowerCase())}`);
  if (COPY_ALL.includes(name) && ONLY_SYNC.includes(option))
    return refused(`${name} has no option ${option}: use \`qdfs sync\`, which has it`);
  const advice =
    longFormAdvice(option, names) ??
    substituteAdvice(name, option) ??
    quorumAdvice(option, typed, names) ??
    versionAdvice(name, option, typed);
  if (advice !== undefined) return refused(`${name} has no option ${option}: ${advice}`);
  const longNames = names.filter((one) => one.startsWith("--")).map((one) => one.slice(2));
  const near = option.length > 3 ? nearestOf(option.replace(/^-+/, ""), longNames) : undefined;
  if (near !== undefined && `--${near}` !== option) return refused(`${name} has no option ${option}: did you mean --${near}?`);
  const mayBeName = !option.startsWith("--") && name !== "bench" && /[<[]/.test(definition?.usage ?? "");
  return refused(`${name} has no option ${option}`, mayBeName ? "if this is a file name, write it after --" : undefined);
}

/** Whether the word is a flag that is not among the `known` ones. `-lr` has two flags, and `-name` stands for `--name`. */
function isUnknown(word: string, known: readonly string[]): boolean {
  if (!/^--?[a-z]/i.test(word) || known.includes(word) || known.includes(`-${word}`)) return false;
  return word.startsWith("--") || [...word.slice(1)].some((letter) => !known.includes(`-${letter}`));
}

/** Names the argument that is missing, or the first surplus one. `usage` has `<REQUIRED>` and `[OPTIONAL]` arguments. */
function wrongCount(name: string, positionals: readonly string[], usage: string, flags: readonly string[]): string {
  const expected = usage.split(" ").filter((word) => /^[<[]/.test(word));
  const missing = expected.filter((word) => word.startsWith("<")).slice(positionals.length);
  // With a list of arguments, it is not clear which of them is missing.
  const isAmbiguous = usage.includes("...") && expected.length > 1;
  if (missing.length > 0 && !isAmbiguous)
    return `${name} needs ${missing.map((word) => word.slice(1, -1)).join(" and ")}. Usage: ${usage}`;
  const meant = expected.length === 0 && positionals.length === 1 ? meantFlag(name, positionals[0] ?? "", flags) : undefined;
  return meant ?? `wrong number of arguments. Usage: ${usage}`;
}
