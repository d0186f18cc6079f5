/** `npm run bench`: measures the compiled executable beside other stores, and rewrites the tables of the manual. */
import { parseArgs } from "node:util";
import { Exit, messageOf } from "../../core/base/errors.ts";
import { parseCount } from "../../core/base/units.ts";
import { OWN_NAMESPACES, withAdminPath } from "../../verify/chaos/processes/own-namespaces.ts";
import { joinBlocks } from "../markdown.ts";
import { LONG_ROUNDS } from "./figures.ts";
import { captionOf, publish } from "./page.ts";
import { executableOf } from "./programs.ts";
import { inScratch } from "./scratch.ts";
import { SETTINGS, type Section, type Setting, say } from "./section.ts";
import { PUBLISHED, SECTIONS } from "./sections/index.ts";

/** Marks a process that has been started in namespaces of its own. */
const MOVED_ENV = "QDFS_BENCH_MOVED";
const QUICK: Readonly<Record<Setting, number>> = { rounds: 1, seconds: 0.2, objects: 200, mib: 32 };

type Flags = Readonly<Partial<Record<Setting, string>> & Record<"quick" | "print", boolean>>;

const wordsOf = (settings: object): readonly string[] =>
  Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);

const describe = (sections: readonly (readonly [string, Section])[]): string =>
  sections.map(([name, { summary, defaults }]) => `  ${name.padEnd(11)} ${summary} (${wordsOf(defaults).join(" ")})`).join("\n");

const USAGE = `npm run bench -- [--only SECTION,…] [--rounds N] [--seconds S] [--objects N] [--mib N] [--print] [--quick]
Measures each section of the performance page, prints its tables, and writes them into that page and the README.
It needs Linux, a quiet machine and 40 GB in build/. Programs that are not on the PATH are installed with micromamba.
  --only SECTION,…  measure only these sections, and leave the other tables as they are
  --rounds N        the number of rounds, whose medians the tables show; the README's fixed rows get at least ${LONG_ROUNDS.rounds}
  --seconds S       the duration of each load in a round; the README's fixed rows get at least ${LONG_ROUNDS.seconds}
  --objects N       the number of objects or files
  --mib N           the MiB of data in the objects that are stored
  --print           only print the tables
  --quick           use tiny sizes to see whether everything works, and only print the tables

The sections and their defaults:
${describe([...PUBLISHED])}

These run only with --only, and only print their tables:
${describe([...SECTIONS].filter(([name]) => !PUBLISHED.has(name)))}
`;

function parseSetting(name: Setting, text: string): number {
  if (name !== "seconds") return parseCount(text, `--${name}`, 1);
  if (/^\d+(\.\d+)?$/.test(text) && Number(text) >= 0.1) return Number(text);
  throw new Error(`--seconds takes a number of at least 0.1, not ${JSON.stringify(text)}`);
}

function settingsOf({ defaults }: Section, flags: Flags): Partial<Record<Setting, number>> {
  const settings: Partial<Record<Setting, number>> = { ...defaults };
  for (const name of SETTINGS.filter((one) => one in defaults)) {
    const text = flags[name];
    if (text !== undefined) settings[name] = parseSetting(name, text);
    else if (flags.quick) settings[name] = QUICK[name];
  }
  return settings;
}

async function measure(name: string, section: Section, flags: Flags): Promise<void> {
  const settings = settingsOf(section, flags);
  const args = ["--only", name, ...wordsOf(settings), ...(flags.quick ? ["--quick"] : [])];
  if (section.needsNamespaces && process.env[MOVED_ENV] === undefined)
    return await runInNamespaces(flags.print ? [...args, "--print"] : args);
  say(`measuring ${section.summary}`);
  const blocks = await inScratch(async (scratch) => {
    const caption = await captionOf(`npm run bench -- ${args.join(" ")}`, section.programs, scratch.data);
    return [...(await section.measure(scratch, { ...settings, quick: flags.quick })), caption];
  });
  process.stdout.write(`${joinBlocks(blocks)}\n`);
  if (PUBLISHED.has(name) && !flags.quick && !flags.print) publish(name, blocks);
}

async function runInNamespaces(args: readonly string[]): Promise<void> {
  const child = Bun.spawn(["unshare", ...OWN_NAMESPACES, "--", process.execPath, import.meta.path, ...args], {
    env: { ...withAdminPath(process.env), [MOVED_ENV]: "1" },
    stdio: ["ignore", "inherit", "inherit"],
  });
  if ((await child.exited) !== 0) throw new Error("its process in new namespaces has ended with an error");
}

async function main(): Promise<Exit> {
  const [flag, text] = [{ type: "boolean", default: false }, { type: "string" }] as const;
  const { values: flags } = parseArgs({
    options: { only: text, rounds: text, seconds: text, objects: text, mib: text, print: flag, quick: flag, help: flag },
  });
  if (flags.help) {
    process.stdout.write(USAGE);
    return Exit.DONE;
  }
  const chosen = (flags.only?.split(",") ?? [...PUBLISHED.keys()]).map((name) => {
    const section = SECTIONS.get(name);
    if (section === undefined) throw new Error(`there is no section ${JSON.stringify(name)}\n${USAGE}`);
    return { name, section };
  });
  const used = chosen.flatMap(({ section }) => Object.keys(settingsOf(section, flags)));
  const unused = SETTINGS.find((name) => flags[name] !== undefined && !used.includes(name));
  if (unused !== undefined) throw new Error(`none of the chosen sections uses --${unused}`);
  for (const program of chosen.flatMap(({ section }) => section.programs)) await executableOf(program, say);
  let exit: Exit = Exit.DONE;
  for (const { name, section } of chosen) {
    await measure(name, section, flags).catch((error: unknown) => {
      say(`the section ${name} has failed, so its tables are unchanged: ${messageOf(error)}`);
      exit = Exit.BUG;
    });
  }
  return exit;
}

try {
  process.exit(await main());
} catch (error) {
  process.stderr.write(`bench: ${messageOf(error)}\n`);
  process.exit(Exit.BUG);
}
