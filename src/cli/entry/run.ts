/** Parses a command line, runs the command and returns its exit code. */

import { Cli } from "clipanion";
import { assert, Exit } from "../../core/base/errors.ts";
import { formatVersion } from "../../core/base/version.ts";
import { PARENT_ENV } from "../../host/supervisor/child-protocol.ts";
import { ClientCommand, QdfsCommand } from "../base/base-command.ts";
import { SERVERS } from "../config/settings.ts";
import { helpOf, syntaxOf } from "../help/help.ts";
import { withoutClusters } from "../locations/named-paths.ts";
import { type FailureFormat, failureFormat, reportFailure } from "../output/failure.ts";
import { StdoutClosed } from "../output/output.ts";
import { arrange, beforeDashes, valueFlagsOf, verbFirst } from "../parsing/arguments.ts";
import { unknownCommand } from "../parsing/other-names.ts";
import { refuseEmpty, refuseGarbledFlags, withBareHost, withHome } from "../parsing/slips.ts";
import { definitionsOf, requireRunnable, select } from "../parsing/subcommands.ts";
import { asUsageError } from "../parsing/usage-error.ts";
import type { CommandContext, RunnableCommand, Verb } from "../parsing/verb.ts";
import { watchSignals } from "../process/signals.ts";
import { endTracing } from "../process/tracing.ts";
import { fullOverview, overview } from "./overview.ts";
import { findVerb, VERBS } from "./verbs.ts";

const ASK_VERSION = new Set(["--version", "-V", "-v", "version"]);

/** mount(8) calls the program by these names, for the types `qdfs` and `fuse.qdfs`. */
const MOUNT_HELPER = /(?:^|\/)mount\.(?:fuse\.)?qdfs$/;

/** The flags in force, which include those that a server takes from its configuration. */
let flagsInForce: readonly string[] = [];

/** How the command that is running wants its failures reported. */
export function currentFailureFormat(): FailureFormat {
  return failureFormat(flagsInForce);
}

/** Runs one command line, given without the program's name. Never throws: failures are reported on stderr. */
export async function runCommandLine(argv: readonly string[]): Promise<Exit> {
  const flags = beforeDashes(argv);
  flagsInForce = flags;
  watchSignals(currentFailureFormat);
  try {
    if (MOUNT_HELPER.test(process.argv0)) return await runMountHelper(argv);
    return await dispatch(verbFirst(withoutMinio(argv)), flags);
  } catch (error) {
    if (error instanceof StdoutClosed) return Exit.DONE;
    return reportFailure(error, currentFailureFormat());
  } finally {
    await endTracing();
  }
}

async function runMountHelper(argv: readonly string[]): Promise<Exit> {
  const words = (await import("../mount/fstab.ts")).helperCommandLine(argv);
  return words === undefined ? Exit.DONE : await dispatch(words, beforeDashes(words));
}

/** Compose files often repeat the name of the program: `command: minio server /data`. */
function withoutMinio(argv: readonly string[]): readonly string[] {
  return argv[0] === "minio" && argv.includes("server") ? argv.slice(1) : argv;
}

async function dispatch(argv: readonly string[], flags: readonly string[]): Promise<Exit> {
  const [name, ...rest] = argv;
  if (name !== undefined && ASK_VERSION.has(name)) return print(formatVersion());
  if (name === undefined || name === "--help" || name === "-h" || (name === "help" && rest.length === 0))
    return print(flags.includes("--all") ? fullOverview() : overview());
  const verb = findVerb(name);
  if (verb === undefined) throw unknownCommand(name, VERBS, rest);
  const habitual = verb.ignoredFlags ?? [];
  const selection = await select(verb, rest);
  if (flags.includes("--help") || (flags.includes("-h") && !habitual.includes("-h"))) return print(helpOf(verb, selection));
  const runnable = requireRunnable(verb, selection);
  const current = selection.rest;
  const end = beforeDashes(current).length;
  const typed = current.filter((word, index) => index >= end || !habitual.includes(word));
  if (process.env.MINIO_CONFIG_ENV_FILE && !SERVERS.includes(verb.name))
    Object.assign(process.env, (await import("../serve/minio-env-file.ts")).readKmsVariable(process.env));
  // A child process gets all its flags from its parent.
  return await (SERVERS.includes(verb.name) && process.env[PARENT_ENV] === undefined ? runServer : run)(verb, runnable, typed);
}

async function runServer(verb: Verb, runnable: RunnableCommand, typed: readonly string[]): Promise<Exit> {
  if (verb.name === "server")
    Object.assign(process.env, (await import("../serve/minio-env-file.ts")).readMinioEnvFile(process.env));
  else if (process.env.MINIO_OPTS && ["up", "s3"].includes(verb.name))
    (await import("../serve/minio-options.ts")).refuseMinioOptions(verb.name, process.env.MINIO_OPTS);
  const { asArguments, configure, variablesOfServers, withOrigins } = await import("../config/configure.ts");
  const { checkVariables } = await import("../config/unknown-variables.ts");
  const flags = beforeDashes(arrange(typed, valueFlagsOf(definitionsOf([runnable]))));
  const configured = await configure(VERBS, verb.name, flags, process.env);
  const added = configured.flatMap(asArguments);
  flagsInForce = [...added, ...flagsInForce];
  const notice = await checkVariables(process.env, variablesOfServers(VERBS, verb.name));
  try {
    const command = await parse(verb, runnable, [...added, ...typed]);
    const { ServiceCommand } = await import("../serve/service-command.ts");
    assert(command instanceof ServiceCommand, "every server is a ServiceCommand");
    if (notice !== undefined) command.noteAtStart(notice);
    return await command.execute();
  } catch (error) {
    throw withOrigins(error, configured);
  }
}

async function run(verb: Verb, runnable: RunnableCommand, typed: readonly string[]): Promise<Exit> {
  return await (await parse(verb, runnable, typed)).execute();
}

async function parse(verb: Verb, runnable: RunnableCommand, rest: readonly string[]): Promise<QdfsCommand> {
  const cli = Cli.from<CommandContext>(runnable.command, { binaryName: "qdfs" });
  const definitions = cli.definitions();
  const valueFlags = valueFlagsOf(definitions);
  const named = beforeDashes(rest).filter((_, index) => !valueFlags.has(rest[index - 1] ?? ""));
  refuseGarbledFlags(named);
  const typed = withBareHost(arrange(rest, valueFlags));
  const arranged = withHome(
    verb.name === "mount" ? (await import("../mount/fstab.ts")).withoutOptions(typed) : typed,
    definitions,
  );
  const locations = arranged.slice(beforeDashes(arranged).length + 1);
  const row = { ...verb, ...runnable };
  refuseEmpty(row, locations);
  const commandOf = (words: readonly string[]) =>
    cli.process([...runnable.name.split(" "), ...words], { verbs: VERBS, fullOverview });
  try {
    // The parser's errors come first, because the value of an unknown flag would be taken for a path.
    const asTyped = commandOf(arranged);
    const { words, named: namedPaths } = withoutClusters(row, arranged);
    const command = words === arranged ? asTyped : commandOf(words);
    assert(command instanceof QdfsCommand, "every command is a QdfsCommand");
    if (command instanceof ClientCommand) command.setNamedPaths(namedPaths);
    return command;
  } catch (error) {
    const definition = definitions[0] && { ...definitions[0], usage: syntaxOf(runnable).usage };
    throw asUsageError(error, runnable.name, rest, locations, definition);
  }
}

async function print(text: string): Promise<Exit> {
  await new Promise<void>((resolve) => process.stdout.write(`${text}\n`, () => resolve()));
  return Exit.DONE;
}
