/** Completes the command line of a server with the settings from its environment and from its configuration file. */
import { detailsOf } from "../../core/base/error-details.ts";
import { assert, Exit, QdfsError } from "../../core/base/errors.ts";
import { stripQuotes } from "../../core/base/text.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { nearestOf } from "../parsing/nearest.ts";
import type { Verb } from "../parsing/verb.ts";
import { SERVERS, type Setting, settingsOf } from "./settings.ts";
import { isTable, readTomlFile, type Table, type TomlFile } from "./toml-file.ts";

const CONFIG = "--config";
const SWITCHES: ReadonlyMap<string, boolean> = new Map([
  ...["true", "1", "on", "yes"].map((word) => [word, true] as const),
  ...["false", "0", "off", "no"].map((word) => [word, false] as const),
]);

/** A flag whose value comes from the environment or the configuration file instead of the command line. */
export interface ConfiguredFlag {
  readonly flag: string;
  readonly value: boolean | readonly string[];
  /** Where the value came from: the variable's name, or `FILE:LINE`. */
  readonly origin: () => string;
}

/**
 * The settings that the command line leaves open. `typed`: its flags, as `--flag` or `--flag=value`.
 * @throws QdfsError BAD_USAGE, LOCAL_FILE
 */
export async function configure(
  verbs: readonly Verb[],
  server: string,
  typed: readonly string[],
  env: Environment,
): Promise<readonly ConfiguredFlag[]> {
  const file = typed.findLast((word) => word.startsWith(`${CONFIG}=`))?.slice(CONFIG.length + 1) ?? env.QDFS_CONFIG;
  const sources = [
    fromEnvironment(await settingsFor(verbs, server), env),
    ...(file ? await fromFile(verbs, readTomlFile(file), server) : []),
  ];
  const taken = new Set(typed.map((word) => subjectOf(word.replace(/=.*/s, ""))));
  return sources.flatMap((source) => {
    const open = source.filter(({ flag }) => !taken.has(subjectOf(flag)));
    for (const { flag } of open) taken.add(subjectOf(flag));
    return open;
  });
}

/** The variables of the flags of each server, beginning with this one. Several servers may share their environment. */
export async function* variablesOfServers(verbs: readonly Verb[], first: string): AsyncIterable<readonly string[]> {
  for (const server of new Set([first, ...SERVERS])) yield (await settingsFor(verbs, server)).map(({ variable }) => variable);
}

export function asArguments({ flag, value }: ConfiguredFlag): readonly string[] {
  if (value === true) return [flag];
  if (value === false) return flag.startsWith("--no-") ? [] : [flag.replace("--", "--no-")];
  return value.map((one) => `${flag}=${one}`);
}

/**
 * Begins the message of a usage error with the places of the settings that it is about. Other errors stay as they are,
 * and so do those that have an `origin` in their details.
 */
export function withOrigins(error: unknown, configured: readonly ConfiguredFlag[]): unknown {
  if (!(error instanceof QdfsError) || error.exit !== Exit.USAGE || detailsOf(error).origin !== undefined) return error;
  const { code, message, details } = error;
  // Find the flags that the message names, ignoring any inside quoted user input.
  const named: readonly string[] = message.replace(/"(?:[^"\\]|\\.)*"/g, "").match(/--[a-z\d-]+/g) ?? [];
  const isQuoted = (text: string) => message.includes(JSON.stringify(text)) || details.value === text;
  const byName = configured.filter(({ flag, value }) => value !== false && named.includes(flag));
  const byValue = configured.filter(({ value }) => typeof value !== "boolean" && value.some(isQuoted));
  const origins = (byName.length > 0 ? byName : byValue).map(({ origin }) => origin());
  return origins.length === 0 ? error : new QdfsError(code, `${origins.join(", ")}: ${message}`, details);
}

/** Maps alternative flags to one setting, so that either form in a higher-priority source overrides both in later ones. */
function subjectOf(flag: string): string {
  return { "--supernode-file": "--supernode", "--insecure": "--secure", "--temp": "--data" }[flag] ?? flag;
}

async function settingsFor(verbs: readonly Verb[], server: string): Promise<readonly Setting[]> {
  const verb = verbs.find(({ name }) => name === server);
  assert(verb !== undefined, "every server is a command");
  const command = await verb.load();
  assert(!("subcommands" in command), "a server has no subcommands");
  return settingsOf(command);
}

function fromEnvironment(settings: readonly Setting[], env: Environment): readonly ConfiguredFlag[] {
  return settings.flatMap((setting) => {
    const { flag, variable } = setting;
    const text = stripQuotes(env[variable] ?? "");
    // For a Service called qdfs, Kubernetes sets QDFS_PORT=tcp://10.96.0.7:9000 in every pod.
    if (text === "" || (variable.endsWith("_PORT") && text.startsWith("tcp://"))) return [];
    if (setting.isOneStart) throw oneStartOnly(variable, setting);
    const { kind } = setting;
    const items = kind === "list" ? text.split(",").flatMap((item) => item.trim() || []) : [text];
    const value = kind === "switch" ? SWITCHES.get(text.toLowerCase()) : items;
    if (value === undefined) throw new QdfsError("BAD_USAGE", `${variable} takes true or false, not ${JSON.stringify(text)}`);
    return [{ flag, value, origin: () => variable }];
  });
}

/** The settings in the server's own table, and those above the first table. The tables of other servers are only checked. */
async function fromFile(verbs: readonly Verb[], file: TomlFile, server: string): Promise<readonly (readonly ConfiguredFlag[])[]> {
  const servers = new Map(await Promise.all(SERVERS.map(async (name) => [name, await settingsFor(verbs, name)] as const)));
  const entries = Object.entries(file.root);
  const shared = Object.fromEntries(entries.filter(([, value]) => !isTable(value)));
  const own = servers.get(server) ?? [];
  // Of the servers that have a flag, one that takes a list decides what its value may be. The server's own flag comes first.
  const all = [...own, ...[...servers.values()].flat().sort((a, b) => Number(b.kind === "list") - Number(a.kind === "list"))];
  const common = fromTable(file, [], shared, all).filter(({ flag }) => own.some((setting) => setting.flag === flag));
  const tables = entries.flatMap(([name, table]) => {
    if (!isTable(table)) return [];
    const settings = servers.get(name);
    const tablesAre = SERVERS.map((one) => `[${one}]`).join(", ");
    if (settings === undefined) throw mistake(file, [name], `there is no table [${name}]. The tables are ${tablesAre}`);
    const found = fromTable(file, [name], table, settings);
    return name === server ? [found] : [];
  });
  return [...tables, common];
}

function fromTable(
  file: TomlFile,
  above: readonly string[],
  table: Table,
  settings: readonly Setting[],
): readonly ConfiguredFlag[] {
  return Object.entries(table).map(([key, given]) => {
    const keys = [...above, key];
    const setting = settings.find((one) => one.key === key);
    if (setting === undefined) {
      const near = nearestOf(
        key.replaceAll("_", "-"),
        settings.map((one) => one.key),
      );
      const owner = above.length === 0 ? "no server has a" : `qdfs ${above[0]} has no`;
      throw mistake(file, keys, `${owner} setting ${JSON.stringify(key)}${near === undefined ? "" : `. Did you mean ${near}?`}`);
    }
    const { flag, kind } = setting;
    if (setting.isOneStart) throw oneStartOnly(file.locationOf(keys), setting);
    if (flag === CONFIG) throw mistake(file, keys, "a configuration file cannot name another one");
    const value = valueFor(setting, given);
    if (value !== undefined) return { flag, value, origin: () => file.locationOf(keys) };
    const takes = { switch: "true or false, without quotes", value: "one string or number", list: "a list of strings" }[kind];
    throw mistake(file, keys, `${key} takes ${takes}`);
  });
}

/** Converts a TOML value for a setting. Returns undefined if it has the wrong type. */
function valueFor({ kind }: Setting, given: unknown): ConfiguredFlag["value"] | undefined {
  if (kind === "switch") return typeof given === "boolean" ? given : undefined;
  const items: readonly unknown[] = kind === "list" && Array.isArray(given) ? given : [given];
  return items.every((item) => typeof item === "string" || typeof item === "number") ? items.map(String) : undefined;
}

function mistake(file: TomlFile, keys: readonly string[], why: string): QdfsError {
  return new QdfsError("BAD_USAGE", `${file.locationOf(keys)}: ${why}`);
}

function oneStartOnly(origin: string, { flag }: Setting): QdfsError {
  return new QdfsError("BAD_USAGE", `${origin}: ${flag} is for one start only, so it must be on the command line`);
}
