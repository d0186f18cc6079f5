/** Detects or corrects typical damage to command lines that come from a web page, a script or a systemd unit. */
import { existsSync } from "node:fs";
import type { Definition } from "clipanion";
import { QdfsError } from "../../core/base/errors.ts";
import { findHome } from "../../core/base/home.ts";
import type { Described } from "./verb.ts";

/** Flags whose DIR is in the cluster. */
const IN_CLUSTER: readonly string[] = ["--prefix", "--into"];

/**
 * Refuses a flag whose dashes a word processor has replaced. Otherwise `rm -r /photos —dry-run` would take it for a file name,
 * and really delete. @param typed the words before `--` @throws QdfsError BAD_USAGE
 */
export function refuseGarbledFlags(typed: readonly string[]): void {
  for (const word of typed) {
    const [name = ""] = word.split("=", 1);
    const [, letters] = /^\s*[\p{Pd}\u2212]{1,2}([a-zA-Z][a-z\d-]*)\s*$/u.exec(name) ?? [];
    if (letters === undefined || /^[\w-]+$/.test(name)) continue;
    const meant = `${letters.length > 2 ? "--" : "-"}${letters}`;
    throw new QdfsError("BAD_USAGE", `${JSON.stringify(name)} has a wrong dash or an invisible character; type ${meant} again`, {
      hint: "if this is a file name, write it after --",
    });
  }
}

/** Refuses an empty argument, which usually comes from an unset shell variable. @throws QdfsError BAD_PATH */
export function refuseEmpty({ name, takesEmpty }: Described, locations: readonly string[]): void {
  if (locations.includes("") && !takesEmpty)
    throw new QdfsError("BAD_PATH", `an argument of ${name} is empty`, { hint: "is a variable not set?" });
}

/** In `--host=[::1]`, a resolver would take the brackets for a part of a name. `words` are those from `arrange`. */
export function withBareHost(words: readonly string[]): readonly string[] {
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  return words.map((word, index) => (index < end ? word.replace(/^--host=\[(.*:.*)\]$/, "--host=$1") : word));
}

/**
 * Shells leave the `~` in `--data=~/qdfs` alone, and so does systemd. Here it becomes the home directory, unless there is a
 * directory called `~`, which may hold a server's data. `words` are those from `arrange`.
 */
export function withHome(words: readonly string[], definitions: readonly Definition[]): readonly string[] {
  const local = definitions
    .flatMap(({ options }) => options.filter(({ description }) => /^(URL\|)?(DIR|FILE) /.test(description ?? "")))
    .flatMap(({ definition }) =>
      definition
        .replace(/ .*/, "")
        .split(",")
        .filter((name) => !IN_CLUSTER.includes(name)),
    );
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  return words.map((word, index) => {
    const [, flag = "", below = ""] = /^([^=]+)=~(\/.*)?$/s.exec(word) ?? [];
    return index < end && local.includes(flag) && !existsSync("~") ? `${flag}=${requireHome(flag)}${below}` : word;
  });
}

/** @throws QdfsError BAD_USAGE */
function requireHome(flag: string): string {
  const home = findHome();
  if (home !== undefined) return home;
  throw new QdfsError(
    "BAD_USAGE",
    `${flag} begins with ~, but this user has no home directory. Set HOME, or write the full path`,
  );
}
