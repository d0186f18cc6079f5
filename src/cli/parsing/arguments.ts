/**
 * Rearranges the arguments into the form that clipanion expects: flags first, as `--flag=value`, then `--` and the rest. So a
 * flag's value may begin with `-`, and so may a file name that cannot be a flag (`-dash.txt`).
 */
import type { Command, Definition } from "clipanion";

/** The names of the flags that take a value. */
export function valueFlagsOf(definitions: readonly Definition[]): ReadonlySet<string> {
  const names = definitions.flatMap((definition) =>
    definition.options
      .filter((option) => option.definition.includes(" #"))
      .flatMap((option) => option.definition.split(" ")[0]?.split(",") ?? []),
  );
  return new Set(names);
}

/** The words before `--`. All flags are among them. */
export function beforeDashes(words: readonly string[]): readonly string[] {
  const end = words.indexOf("--");
  return end === -1 ? words : words.slice(0, end);
}

type FlagValue = string | boolean | readonly string[] | undefined;

/** The flags as arguments for another process: `keyFile` becomes --key-file. Those that are undefined or false are left out. */
export function asFlags(values: Readonly<Record<string, FlagValue>>): readonly string[] {
  return Object.entries(values).flatMap(([field, value = []]) => {
    const flag = `--${field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
    if (typeof value === "boolean") return value ? flag : [];
    return [value].flat().map((one) => `${flag}=${one}`);
  });
}

/** What a command passes on to a child process: those of its own fields that are also flags of the command `Child`. */
export function flagsFor(Child: new () => Command, own: object): readonly string[] {
  const known = new Child();
  return asFlags(Object.fromEntries(Object.entries(own).filter(([field]) => Object.hasOwn(known, field))));
}

/** A flag, or several one-letter flags in one word. */
const FLAG = /^(--[a-zA-Z][^\s=]*(=.*)?|-[a-zA-Z]+|-[a-zA-Z]=.*)$/s;

export function arrange(words: readonly string[], valueFlags: ReadonlySet<string>): readonly string[] {
  const flags: string[] = [];
  const positionals: string[] = [];
  for (let index = 0; index < words.length; index++) {
    const typed = words[index] ?? "";
    const word = valueFlags.has(`-${typed}`) && typed.length > 3 ? `-${typed}` : typed; // `find -name '*.txt'`
    const value = words[index + 1];
    if (word === "--") {
      positionals.push(...words.slice(index + 1));
      break;
    }
    if (valueFlags.has(word) && value !== undefined) {
      flags.push(`${word}=${value}`);
      index += 1;
    } else if (FLAG.test(word)) {
      flags.push(word);
    } else {
      positionals.push(word);
    }
  }
  const known = flags.flatMap(apartWithDigits);
  return positionals.length === 0 ? known : [...known, "--", ...positionals];
}

/** Clipanion refuses `--s3-port=0`, because of the digit in the name. It takes `--s3-port 0`. */
function apartWithDigits(flag: string): readonly string[] {
  const [, name, value] = /^(--[a-z-]*\d[^=]*)=(.*)$/s.exec(flag) ?? [];
  return name === undefined || value === undefined ? [flag] : [name, value];
}

/** Flags that MinIO accepts before the word `server`. */
const MINIO_FLAGS = ["--anonymous", "--compat", "--no-compat"];
const MINIO_VALUES = ["-S", "--certs-dir", "-C", "--config-dir"];
const FLAGS_BEFORE_VERB = new Set(["--json", "-q", "--quiet", "-v", "--verbose", "--grpc", ...MINIO_FLAGS]);
const VALUES_BEFORE_VERB = new Set([
  "--supernode",
  "--supernode-file",
  "--timeout",
  "--wait",
  "-c",
  "--cluster",
  ...MINIO_VALUES,
]);

/** Moves common flags from before the command to after it. */
export function verbFirst(argv: readonly string[]): readonly string[] {
  let index = 0;
  for (;;) {
    const word = argv[index];
    if (word === undefined) return argv;
    const name = word.split("=", 1)[0] ?? word;
    if (FLAGS_BEFORE_VERB.has(word)) index += 1;
    else if (VALUES_BEFORE_VERB.has(name)) index += name === word ? 2 : 1;
    else break;
  }
  const [verb, ...rest] = argv.slice(index);
  return verb === undefined || index === 0 ? argv : [verb, ...argv.slice(0, index), ...rest];
}
