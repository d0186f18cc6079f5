/** `qdfs help`: one line for each command. It loads only the list of commands, not the commands. */
import { VERSION } from "../../core/base/version.ts";
import { type Term, termList, wrap } from "../help/layout.ts";
import { TOPICS } from "../help/topics.ts";
import { CATEGORIES, findVerb, VERBS } from "./verbs.ts";

const FIRST_STEPS: readonly Term[] = [
  { name: "qdfs server ./data", text: "serve S3 and the web console to all machines" },
  { name: "qdfs up --temp", text: "or try a cluster of three DataNodes on this one" },
  { name: "qdfs put report.pdf", text: "store a file, in another terminal" },
  { name: "qdfs ls", text: "list the stored files" },
];

const BASICS = ["supernode", "datanode", "put", "get", "ls", "bench"];

/** The commands of the short overview, which must fit in 45 lines. */
const COMMON: Readonly<Record<string, readonly string[]>> = {
  Basics: BASICS,
  Files: ["cp", "mv", "rm", "sync", "versions", "restore", "mount"],
  "Servers and S3": ["server", "up", "status", "doctor", "bucket", "user", "backup"],
};

const TITLE = `qdfs ${VERSION}: a quorum-replicated, versioned, distributed file system and S3-compatible object store`;
const USAGE = "  qdfs COMMAND [ARGUMENTS] [--json] [-q] [-v] [--supernode HOST:PORT[,…]]";
const MORE = "`qdfs help COMMAND [SUBCOMMAND]` shows examples and flags.";

/** A terminal gets one screen. A pipe gets every command, because scripts and `grep` look for them there. */
export function overview(): string {
  return process.stdout.isTTY ? shortOverview() : fullOverview();
}

export function shortOverview(): string {
  const sections = Object.entries(COMMON).map(([title, names]) => ({
    title,
    entries: names.flatMap((name) => findVerb(name) ?? []),
  }));
  return [
    ...wrap(TITLE),
    "",
    USAGE,
    ...firstSteps(),
    ...sectionLines(sections),
    "",
    MORE,
    `\`qdfs help --all\` lists all ${VERBS.length} commands, and the help topics.`,
    "`qdfs help coming-from` is for people who know rclone, mc or Unix commands.",
  ].join("\n");
}

export function fullOverview(): string {
  const sections = CATEGORIES.map((title) => ({ title, entries: VERBS.filter(({ category }) => category === title) }));
  return [
    ...wrap(TITLE),
    "",
    USAGE,
    ...firstSteps(),
    "",
    `The basic commands are ${BASICS.slice(0, -1).join(", ")} and ${BASICS.at(-1)}.`,
    ...sectionLines([...sections, { title: "Topics of `qdfs help`", entries: TOPICS }]),
    "",
    MORE,
  ].join("\n");
}

function firstSteps(): string[] {
  return ["", "To get started:", ...termList(FIRST_STEPS)];
}

interface Section {
  readonly title: string;
  readonly entries: readonly { readonly name: string; readonly summary: string }[];
}

function sectionLines(sections: readonly Section[]): string[] {
  const width = Math.max(...sections.flatMap(({ entries }) => entries.map(({ name }) => name.length)));
  return sections.flatMap(({ title, entries }) => {
    const terms = entries.map(({ name, summary }) => ({ name, text: summary }));
    return ["", title, ...termList(terms, width)];
  });
}
