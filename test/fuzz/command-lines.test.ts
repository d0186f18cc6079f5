/** Every command, with any arguments and any environment, through the executable's own entry point. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { VERBS } from "../../src/cli/entry/verbs.ts";
import { arrange, valueFlagsOf } from "../../src/cli/parsing/arguments.ts";
import { definitionsOf, lastWordOf, runnablesOf } from "../../src/cli/parsing/subcommands.ts";
import { ERRORS, Exit, isErrorCode } from "../../src/core/base/errors.ts";
import type { CommandEnd, CommandLine } from "./cli-child.ts";
import { fuzzing } from "./fuzz.ts";
import { anyText, changed, nasty } from "./texts.ts";

const fuzz = fuzzing(import.meta.path);
const directory = mkdtempSync(join(tmpdir(), "qdfs-fuzz-cli-"));
writeFileSync(join(directory, "file"), "content");

let child: Bun.Subprocess | undefined;
let isBusy = false;
let answered: (end: CommandEnd) => void = () => {};
let died: (error: Error) => void = () => {};

async function start(): Promise<void> {
  end();
  await new Promise<void>((resolve, reject) => {
    died = reject;
    child = Bun.spawn([process.execPath, join(import.meta.dir, "cli-child.ts")], {
      cwd: directory,
      env: { HOME: directory, PATH: "/nowhere", TMPDIR: directory },
      stdin: "pipe", // kept open, because a server that is started as a child ends when it closes
      stdout: "ignore",
      stderr: "ignore",
      ipc: (message: CommandEnd | "ready", from) => {
        if (from !== child) return;
        if (message === "ready") resolve();
        else answered(message);
      },
      onExit: (ended, exit, signal) => {
        if (ended === child) died(new Error(`the process ended: exit ${exit}, signal ${signal}`));
      },
    });
  });
}

function end(): void {
  const ending = child;
  child = undefined;
  ending?.kill();
}

beforeAll(start);
afterAll(() => {
  end();
  rmSync(directory, { recursive: true });
});

async function run(line: CommandLine): Promise<CommandEnd> {
  // When its time is up, a test leaves its last command running. That may be one that waits for minutes, as it was told to.
  if (isBusy) await start();
  isBusy = true;
  const end = await new Promise<CommandEnd>((resolve, reject) => {
    answered = resolve;
    died = reject;
    child?.send(line);
  });
  isBusy = false;
  return end;
}

/** For each command: flags that stand alone, and flags that take a value. */
const flagsOf = new Map<string, { readonly alone: readonly string[]; readonly valued: readonly string[] }>();
const subcommandsOf = new Map<string, readonly string[]>();
for (const verb of VERBS) {
  const runnables = await runnablesOf(verb);
  if (runnables[0].name !== verb.name) subcommandsOf.set(verb.name, runnables.map(lastWordOf));
  const valued = valueFlagsOf(definitionsOf(runnables));
  const all = definitionsOf(runnables).flatMap(({ options }) =>
    options.flatMap(({ definition }) => definition.split(" ")[0]?.split(",") ?? []),
  );
  flagsOf.set(verb.name, { alone: all.filter((flag) => !valued.has(flag)), valued: [...valued] });
}

/** Names of local files that a command may create, all within the directory of this test. */
const local = fc.constantFrom("file", "missing", ".", "sub/new", "-");
const word = fc.oneof(
  anyText,
  fc.constantFrom(
    "/f",
    "/d/",
    "/f@2",
    "f",
    "0",
    "1",
    "7",
    "100",
    "4KiB",
    "10s",
    "majority",
    "n=3,w=2,r=2",
    "dn-1",
    "strong",
    "0-9",
    "k=v",
  ),
  changed(fc.constantFrom("127.0.0.1:7000", "n=5,w=3,r=3", "/a/b@3", "3#0123456789abcdef", "10s", "4KiB")),
);
/** Flags whose values are names of files to create. */
const FILES = new Set(["--data", "--history", "--secrets-file", "--health-file"]);

const POSITIONALS: Readonly<Record<string, fc.Arbitrary<string>>> = {
  get: fc.oneof(local, word),
  put: fc.oneof(local, word),
  server: local, // it creates this directory
  login: word.filter((text) => text !== "-"), // it would wait for the standard input
};

function argumentsOf(verb: string): fc.Arbitrary<readonly string[]> {
  const { alone, valued } = flagsOf.get(verb) ?? { alone: [], valued: [] };
  const flag = fc.constantFrom(...alone, "--json");
  const withValue = fc.constantFrom(...valued, "--nonsense").chain((name) => {
    const value = FILES.has(name) ? local : word;
    return fc.oneof(
      value.map((text) => [name, text]),
      value.map((text) => [`${name}=${text}`]),
    );
  });
  const positional = POSITIONALS[verb] ?? word;
  const part = fc.oneof(
    { weight: 2, arbitrary: flag.map((text) => [text]) },
    { weight: 3, arbitrary: withValue },
    { weight: 3, arbitrary: positional.map((text) => [text]) },
    { weight: 1, arbitrary: fc.constant(verb === "server" ? [] : ["--"]) },
  );
  const words = fc.array(part, { maxLength: 5 }).map((parts) => parts.flat());
  // Without its argument, `login` would wait for the standard input, too.
  return verb === "login" ? fc.tuple(fc.constantFrom("x", "127.0.0.1:7000"), words).map((both) => both.flat()) : words;
}

const anyVerb = fc.constantFrom(...VERBS.map(({ name }) => name));
const commandLine = anyVerb.chain((verb) =>
  fc
    .tuple(
      fc.constantFrom([], ["--json"], ["-q"]),
      fc.subarray([...(subcommandsOf.get(verb) ?? [])], { maxLength: subcommandsOf.has(verb) ? 1 : 0 }),
      argumentsOf(verb),
    )
    .map(([first, subcommand, rest]) => [...first, verb, ...subcommand, ...rest]),
);
const environment = fc.record(
  {
    QDFS_SUPERNODE: fc.oneof(anyText, changed(fc.constant("127.0.0.1:7000"))),
    QDFS_DEBUG: fc.constantFrom("0", "x"),
    NO_COLOR: fc.constantFrom("", "1"),
    COLUMNS: nasty,
    USER: nasty,
    LOGNAME: nasty,
    XDG_CACHE_HOME: nasty,
    TZ: nasty,
    LANG: nasty,
    QDFS_PARENT: nasty,
  },
  { requiredKeys: [] },
);

/** Every command ends with a known exit code, and says why if it fails. */
function expectManners({ argv }: Pick<CommandLine, "argv">, { exit, stdout, stderr }: CommandEnd): void {
  expect(stderr).not.toContain("    at ");
  expect(Object.values(Exit) as number[]).toContain(exit);
  expect(exit, stderr).not.toBe(Exit.BUG);
  if (exit === Exit.DONE) return;
  expect(stdout).toBe("");
  const last = stderr.trimEnd().split("\n");
  if (argv.includes("--json") && (argv.indexOf("--") === -1 || argv.indexOf("--json") < argv.indexOf("--"))) {
    const code: string = JSON.parse(last.at(-1) ?? "").error.code;
    expect(isErrorCode(code) && ERRORS[code].exit === exit).toBe(true);
  } else {
    const code = /^qdfs: ([A-Z_]+): [^\n]/m.exec(stderr)?.[1] ?? "";
    expect(isErrorCode(code) && ERRORS[code].exit === exit).toBe(true);
  }
}

describe("a command line", () => {
  fuzz(
    "ends with a known exit code, whatever is written",
    commandLine,
    async (argv) => expectManners({ argv }, await run({ argv, env: {} })),
    { runs: 120 },
  );

  test.each([".", "missing sub/new", "file file"])(
    "server %s starts nothing here, and ends with a known exit code",
    async (list) => {
      const argv = ["server", ...list.split(" ")];
      expectManners({ argv }, await run({ argv, env: {} }));
    },
  );

  fuzz(
    "without a known verb is refused",
    fc.array(fc.oneof(anyText, fc.constantFrom("--json", "-q", "--supernode", "--timeout=1", "--version", "--help")), {
      maxLength: 4,
    }),
    async (argv) => expectManners({ argv }, await run({ argv, env: {} })),
  );

  fuzz(
    "ends with a known exit code, whatever stands in the environment",
    fc.tuple(commandLine, environment.map(withoutNul)),
    async ([argv, env]) => expectManners({ argv }, await run({ argv, env })),
  );

  /** No environment can hold a NUL. */
  function withoutNul(env: object): Readonly<Record<string, string>> {
    return Object.fromEntries(
      Object.entries(env).map(([name, value]) => [name, String(value).replaceAll("\0", "").toWellFormed()]),
    );
  }

  fuzz(
    "is arranged without losing or adding a word",
    fc.tuple(anyVerb, fc.array(fc.oneof(anyText, fc.constantFrom("--", "-r", "--limit", "--limit=3")))),
    ([verb, words]) => {
      const valued = new Set(flagsOf.get(verb)?.valued);
      const arranged = arrange(words, valued);
      const end = arranged.indexOf("--");
      const positionals = end === -1 ? [] : arranged.slice(end + 1);
      for (const positional of positionals) expect(words).toContain(positional);
      // A flag with a digit in its name is passed on as two words.
      const halves = words.flatMap((word) => /^(--[^=]*\d[^=]*)=(.*)$/s.exec(word)?.slice(1) ?? []);
      for (const flag of end === -1 ? arranged : arranged.slice(0, end))
        expect(words.includes(flag) || words.includes(flag.split("=")[0] ?? "") || halves.includes(flag)).toBe(true);
    },
  );
});
