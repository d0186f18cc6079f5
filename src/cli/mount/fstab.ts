/** The conventions of mount(8): how it calls a helper, and options instead of flags. */
import { QdfsError } from "../../core/base/errors.ts";
import { redactSecrets } from "../../core/base/redact.ts";
import { nearestOf } from "../parsing/nearest.ts";

/** Options that are flags without a value. Of two that concern one flag, the later counts. */
const SWITCHES: ReadonlyMap<string, readonly [flag: string, isOn: boolean]> = new Map([
  ["ro", ["--read-only", true]],
  ["read_only", ["--read-only", true]],
  ["rw", ["--read-only", false]],
  ["noexec", ["--no-exec", true]],
  ["exec", ["--no-exec", false]],
  ["suid", ["--suid", true]],
  ["nosuid", ["--suid", false]],
  ["allow_other", ["--allow-other", true]],
  ["no_versions", ["--no-versions", true]],
  ["local_locks", ["--local-locks", true]],
  ["partial", ["--partial", true]],
  ["verbose", ["--verbose", true]],
]);
const VALUES: readonly string[] = [
  ...["at", "uid", "gid", "timeout", "wait", "cache", "cache_size", "spool", "spool_size"],
  ...["cluster", "supernode", "supernode_file", "log_file", "log_format", "fsname"],
];
/** Ignored options. They are meant for mount(8) or systemd, or ask for the default: a mount has no devices and no atime. */
const WITHOUT_EFFECT: readonly string[] = [
  ...["defaults", "auto", "noauto", "_netdev", "nofail", "user", "users", "nouser", "owner", "group", "comment"],
  ...["dev", "nodev", "async", "dirsync", "default_permissions", "noatime", "nodiratime", "relatime", "norelatime"],
];

/** `isSloppy`: unknown options are passed over. @throws QdfsError BAD_USAGE */
export function flagsOfOptions(options: string, isSloppy = false): readonly string[] {
  const switches = new Map<string, boolean>();
  const values: string[] = [];
  // A value with commas is in double quotes.
  for (const option of options.match(/(?:[^,"]|"[^"]*"?)+/g) ?? []) {
    const [, typed = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(option.replaceAll('"', "").trim()) ?? [];
    const name = typed.replaceAll("-", "_");
    const known = SWITCHES.get(name);
    if (known !== undefined && value === undefined) switches.set(...known);
    else if (VALUES.includes(name) && value !== undefined) values.push(valueFlag(name, value));
    else if (!(isSloppy || name === "" || WITHOUT_EFFECT.includes(name) || /^x_/i.test(name))) throw badOption(name);
  }
  return [...[...switches].flatMap(([flag, isOn]) => (isOn ? flag : [])), ...values];
}

function valueFlag(name: string, value: string): string {
  if (name === "supernode" && redactSecrets(value) !== value)
    throw new QdfsError("BAD_USAGE", "a token must not be among the options, because every user can read them", {
      hint: "use supernode_file=FILE, or a cluster with a name (`qdfs help cluster`)",
    });
  return `--${name.replaceAll("_", "-")}=${value}`;
}

function badOption(name: string): QdfsError {
  if (VALUES.includes(name)) return new QdfsError("BAD_USAGE", `the option ${name} needs a value, as in ${name}=…`);
  if (SWITCHES.has(name)) return new QdfsError("BAD_USAGE", `the option ${name} takes no value`);
  if (name === "remount") return new QdfsError("BAD_USAGE", "a mount cannot be changed; unmount it, and mount it again");
  const near = nearestOf(name, [...SWITCHES.keys(), ...VALUES]);
  const meant = near === undefined ? "" : `. Did you mean ${near}?`;
  return new QdfsError("BAD_USAGE", `a mount has no option ${JSON.stringify(name)}${meant}`);
}

/** Replaces each `-o` by flags. `words` are those from `arrange`. @throws QdfsError BAD_USAGE */
export function withoutOptions(words: readonly string[]): readonly string[] {
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  const optionsIn = (word: string) => /^(?:-o|--options)=(.*)$/s.exec(word)?.[1];
  const flags = words.slice(0, end);
  const options = flags.flatMap((word) => optionsIn(word) ?? []).join();
  return [...flagsOfOptions(options), ...flags.filter((word) => optionsIn(word) === undefined), ...words.slice(end)];
}

/**
 * The command line for `mount.qdfs SOURCE MOUNTPOINT [-sfnv] [-t TYPE] [-o OPTIONS]`. Undefined: -f, which mounts nothing.
 * @throws QdfsError BAD_USAGE
 */
export function helperCommandLine(argv: readonly string[]): readonly string[] | undefined {
  if (argv.length === 0 || argv.includes("-h") || argv.includes("--help")) return ["mount", "--help"];
  const places: string[] = [];
  const options: string[] = [];
  let letters = "";
  for (const words = [...argv]; words.length > 0;) {
    const word = words.shift() ?? "";
    if (word.startsWith("-o")) options.push(word.slice(2) || (words.shift() ?? ""));
    else if (word === "-t") words.shift();
    else if (/^-[sfnv]+$/.test(word)) letters += word;
    else if (word.startsWith("-")) throw new QdfsError("BAD_USAGE", `mount.qdfs does not take ${JSON.stringify(word)}`);
    else places.push(word);
  }
  const flags = flagsOfOptions(options.join(), letters.includes("s"));
  if (letters.includes("f")) return undefined;
  // Set the file system name to the source, by which `mount -a` recognizes that it is already mounted.
  const name = `--fsname=${redactSecrets(places[0] ?? "")}`;
  return ["mount", "--background", letters.includes("v") ? "--verbose" : "--quiet", name, ...flags, "--", ...places];
}
