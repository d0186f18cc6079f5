/** All commands and their flags, from their classes. */
import { SERVERS, settingsOf } from "../../cli/config/settings.ts";
import { CATEGORIES, VERBS } from "../../cli/entry/verbs.ts";
import { syntaxOf } from "../../cli/help/help.ts";
import type { Term } from "../../cli/help/layout.ts";
import { TOPICS } from "../../cli/help/topics.ts";
import { runnablesOf } from "../../cli/parsing/subcommands.ts";
import type { RunnableCommand, Verb } from "../../cli/parsing/verb.ts";
import { type Block, code, escapeText, markdownTable, wrap } from "../markdown.ts";

interface Command {
  readonly verb: Verb;
  readonly runnable: RunnableCommand;
  readonly usage: string;
  readonly flags: readonly Term[];
}

/** A command refers to an earlier one if they share at least this many flags. Fewer are quicker to read than to look up. */
const SHARED_FLAGS_MIN = 3;
/** A longer description of a flag is given only once. */
const REPEATED_CHARS_MAX = 40;

export async function commandsPage(): Promise<readonly Block[]> {
  const verbs = CATEGORIES.flatMap((category) => VERBS.filter((verb) => verb.category === category));
  const commands = (await Promise.all(verbs.map(commandsOf))).flat();
  const countOf = (flag: Term) => commands.filter(({ flags }) => includes(flags, flag)).length;
  const first = commands.find(({ verb }) => verb.category === "Files")?.flags ?? [];
  const ofAll = first.filter((flag) => countOf(flag) === commands.length);
  const ofClients = without(first, ofAll).filter((flag) => countOf(flag) > commands.length / 2);
  const isClient = ({ flags }: Command) => ofClients.every(({ name }) => flags.some((flag) => flag.name === name));
  const others = commands.filter((command) => !isClient(command) && !isServer(command));
  const specific = commands.map((command) => ({
    ...command,
    flags: without(command.flags, [...ofAll, ...(isClient(command) ? ofClients : [])]),
  }));
  return [
    ["# Commands and flags"],
    wrap(`This page lists every command with its flags. For details and examples, run \`qdfs help COMMAND\`.
      \`qdfs help\` also has these topics:
      ${TOPICS.map(({ name }) => code(name)).join(", ")}. Every \`ls\` subcommand is also called \`list\`.`),
    markdownTable(
      ["for", "commands"],
      CATEGORIES.map((name) => [name, indexOf(verbs.filter((verb) => verb.category === name))]),
    ),
    ["## Flags of all commands"],
    flagList(ofAll),
    ["## Flags of clients"],
    wrap(
      `Every command takes these flags, except the servers and ${others.map(({ runnable }) => code(runnable.name)).join(", ")}.`,
    ),
    flagList(ofClients),
    ...CATEGORIES.flatMap((name) => [
      [`## ${name}`],
      ...(name === "Servers" ? [variablesOf(commands.filter(isServer))] : []),
      ...specific.flatMap((command, at) => (command.verb.category === name ? section(command, specific.slice(0, at)) : [])),
    ]),
  ];
}

async function commandsOf(verb: Verb): Promise<readonly Command[]> {
  return (await runnablesOf(verb)).map((runnable) => ({ verb, runnable, ...syntaxOf(runnable) }));
}

const isServer = ({ verb }: Command): boolean => SERVERS.includes(verb.name);
const anchorOf = (verb: Verb): string => `#qdfs-${verb.name}`;
const linkTo = ({ runnable, verb }: Command): string => `[${code(runnable.name)}](${anchorOf(verb)})`;
const namesOf = (flags: readonly Term[]): string => flags.map(({ name }) => code(/--[\w-]+/.exec(name)?.[0] ?? name)).join(", ");

function includes(flags: readonly Term[], { name, text }: Term): boolean {
  return flags.some((flag) => flag.name === name && flag.text === text);
}

function without(flags: readonly Term[], unwanted: readonly Term[]): readonly Term[] {
  return flags.filter((flag) => !includes(unwanted, flag));
}

function indexOf(verbs: readonly Verb[]): string {
  return verbs.map((verb) => `[${verb.name}](${anchorOf(verb)})`).join(", ");
}

/** The rule for the names of variables, and its exceptions. */
function variablesOf(servers: readonly Command[]): Block {
  const settings = servers.flatMap(({ runnable }) => settingsOf(runnable.command));
  const irregular = settings
    .filter(({ flag, variable }) => variable !== `QDFS_${flag.slice(2).toUpperCase().replaceAll("-", "_")}`)
    .map(({ flag, variable }) => `The variable of ${code(flag)} is ${code(variable)}.`);
  const ofOneStart = settings.filter(({ isOneStart }) => isOneStart).map(({ flag }) => code(flag));
  return wrap(`A server also takes its flags from [environment variables and a file](../operations/gateways.md#configuration).
    The variable of
    \`--http-port\` is \`QDFS_HTTP_PORT\`, and so on. ${[...new Set(irregular)].join(" ")} These flags apply to a single start, so
    they are accepted only on the command line: ${[...new Set(ofOneStart)].join(", ")}.`);
}

function section(command: Command, earlier: readonly Command[]): readonly Block[] {
  const sentences = [`\`${command.usage}\`: ${escapeText(command.runnable.summary)}.`];
  let own = command.flags;
  for (const other of earlier.filter((one) => isServer(one) === isServer(command))) {
    const shared = own.filter((flag) => includes(other.flags, flag));
    if (shared.length < SHARED_FLAGS_MIN) continue;
    sentences.push(referenceTo(other, shared));
    own = without(own, shared);
  }
  const heading = earlier.at(-1)?.verb === command.verb ? [] : [[`### qdfs ${command.verb.name}`]];
  return [...heading, wrap(sentences.join(" ")), ...(own.length === 0 ? [] : [flagList(own, earlier)])];
}

function referenceTo(other: Command, shared: readonly Term[]): string {
  const link = linkTo(other);
  const rest = without(other.flags, shared);
  if (rest.length >= shared.length) return `It shares these flags with ${link}: ${namesOf(shared)}.`;
  return `It shares the flags of ${link}${rest.length === 0 ? "" : `, apart from ${namesOf(rest)}`}.`;
}

function flagList(flags: readonly Term[], earlier: readonly Command[] = []): Block {
  return flags.flatMap((flag) => {
    const first = flag.text.length > REPEATED_CHARS_MAX ? earlier.find((other) => includes(other.flags, flag)) : undefined;
    return wrap(`* ${code(flag.name.replaceAll(",-", ", -"))}: ${first ? `as for ${linkTo(first)}` : escapeText(flag.text)}`);
  });
}
