/**
 * Rules of the code base that a linter cannot check (ARCHITECTURE.md): which parts may import which, and where real clocks and
 * I/O are used.
 */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

const ROOT = join(import.meta.dir, "..");

interface SourceFile {
  /** Path from the root of the repository, as in `src/cli/entry/run.ts`. */
  readonly file: string;
  readonly text: string;
  /** Without comments and types. */
  readonly code: string;
  /** Files of this repository that it imports, including those imported for types only. */
  readonly imports: readonly string[];
  /** Files that are loaded together with it, so without those imported for types only. */
  readonly loads: readonly string[];
  readonly packages: readonly string[];
}

const transpilers = { ts: new Bun.Transpiler({ loader: "ts" }), tsx: new Bun.Transpiler({ loader: "tsx" }) };

function parse(file: string, text: string): SourceFile {
  const transpiler = file.endsWith("x") ? transpilers.tsx : transpilers.ts;
  const specifiers = [...text.matchAll(/(?:^|[\s}*])(?:from|import)\s*\(?\s*"([^"]+)"/gm)].map((match) => match[1] ?? "");
  const local = (specifier: string) => relative(ROOT, join(ROOT, dirname(file), specifier));
  const loads = transpiler
    .scanImports(text)
    .filter(({ kind, path }) => kind === "import-statement" && path.startsWith("."))
    .map(({ path }) => local(path));
  return {
    file,
    text,
    code: transpiler.transformSync(text),
    imports: specifiers.filter((specifier) => specifier.startsWith(".")).map(local),
    loads,
    packages: specifiers.filter((specifier) => !specifier.startsWith(".")),
  };
}

const find = (pattern: string) => [...new Bun.Glob(pattern).scanSync({ cwd: ROOT })].sort();
const sources = find("src/**/*.{ts,tsx}")
  .filter((file) => !file.endsWith(".d.ts"))
  .map((file) => parse(file, readFileSync(join(ROOT, file), "utf8")));

const ROLES = ["supernode", "datanode", "client"];

/** What the files of a folder may import besides each other. A file must obey the rule of every folder that it is in. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  core: [],
  adapters: ["core"],
  supernode: ["core"],
  datanode: ["core"],
  client: ["core"],
  frontends: ["core", "client"],
  host: ["core", "adapters", "client", "frontends"],
  verify: ["core", "adapters", ...ROLES, "frontends", "host"],
  cli: ["core", "adapters", ...ROLES, "frontends", "host", "verify"],
  tools: ["core", "adapters", "client", "frontends", "host", "verify", "cli"],
  "main.ts": ["core", "cli"],
  "library.ts": ["core", "adapters", "client", "frontends"],
  // The checker must know nothing of the implementation that it judges.
  "verify/check": ["core/base", "core/limits.ts"],
  // This code runs in browsers.
  "frontends/console/page": [
    "core/base",
    "core/limits.ts",
    "core/wire",
    "core/views",
    "core/cluster/quorum/quorum-spec.ts",
    "frontends/console/models",
  ],
};

/** These connect the logic of a role or a front end to the real world, so they may also import adapters. */
const ASSEMBLIES = [
  "client/connect.ts",
  "frontends/s3/serve.ts",
  "frontends/s3/respond.ts",
  "frontends/s3/request-socket.ts",
  "frontends/s3/connections.ts",
  "frontends/s3-protocol/hash-worker.ts",
  "frontends/console/serve.ts",
  "frontends/console/http-server.ts",
  "supernode/serve.ts",
  "supernode/secure-start.ts",
  "datanode/serve.ts",
  "datanode/secure-start.ts",
  "datanode/startup-gate.ts",
  "frontends/files-service",
  "frontends/mount/fuse",
];
/** These may use the real clock, timers and randomness. */
const WORLDLY = [
  ...ASSEMBLIES,
  "adapters",
  "host",
  "cli",
  "tools",
  "main.ts",
  "frontends/console/page",
  "verify/bench/processes",
  "verify/chaos/processes",
];

/** Whether a file is one of these paths below src, or is inside one. */
function isIn(file: string, places: readonly string[]): boolean {
  return places.some((place) => `${file}/`.startsWith(`src/${place}/`));
}

/** The two entries of one folder that contain these two files. */
function siblingsOf(file: string, other: string): string[] {
  const [a, b] = [file.split("/"), other.split("/")];
  const depth = a.findIndex((name, index) => name !== b[index]) + 1;
  return [a, b].map((names) => names.slice(0, depth).join("/"));
}

/** Cycles in the graph of what needs what, each as a path. */
function cyclesOf(needs: ReadonlyMap<string, Iterable<string>>): string[] {
  const done = new Set<string>();
  const cycles: string[] = [];
  const visit = (place: string, path: readonly string[]): void => {
    const at = path.indexOf(place);
    if (at !== -1) cycles.push([...path.slice(at), place].join(" → "));
    if (at !== -1 || done.has(place)) return;
    for (const next of needs.get(place) ?? []) visit(next, [...path, place]);
    done.add(place);
  };
  for (const place of needs.keys()) visit(place, []);
  return cycles;
}

function importCycles(files: readonly SourceFile[]): string[] {
  return cyclesOf(new Map(files.map(({ file, imports }) => [file, imports])));
}

function offenders(broken: (source: SourceFile) => readonly string[]): string[] {
  return sources.flatMap((source) => broken(source).map((what) => `${source.file}: ${what}`));
}

describe("imports", () => {
  test("only point down, and roles never import each other", () => {
    const broken = offenders(({ file, imports }) => {
      const rules = Object.entries(MAY_IMPORT).filter(([folder]) => isIn(file, [folder]));
      const extra = isIn(file, ASSEMBLIES) ? ["adapters"] : [];
      const isAllowed = (imported: string) => rules.every(([folder, others]) => isIn(imported, [folder, ...others, ...extra]));
      return imports.filter((imported) => imported.startsWith("src/") && !isAllowed(imported));
    });
    expect(broken).toEqual([]);
  });

  test("every part of src has a rule", () => {
    expect(sources.map(({ file }) => file).filter((file) => !isIn(file, Object.keys(MAY_IMPORT)))).toEqual([]);
  });

  test("make no cycles, not even with types or with files that are loaded later", () => {
    expect(importCycles(sources)).toEqual([]);
  });

  test.each([
    'import { a } from "./a.ts";',
    'import type {\n  A,\n} from "./a.ts";',
    'import "./a.ts";',
    'export type { A } from "./a.ts";',
    'const { a } = await import("./a.ts");',
    'type A = typeof import("./a.ts");',
  ])("a cycle that is closed by %j is found", (text) => {
    const files = [parse("src/a.ts", 'import { b } from "./x/b.ts";'), parse("src/x/b.ts", 'import { c } from "../c.ts";')];
    expect(importCycles([...files, parse("src/c.ts", text)])).toEqual(["src/a.ts → src/x/b.ts → src/c.ts → src/a.ts"]);
  });

  test("make no cycles between folders at any depth", () => {
    const needs = new Map<string, Set<string>>();
    for (const { file, imports } of sources)
      for (const [from, to] of imports.map((imported) => siblingsOf(file, imported)))
        needs.set(from, (needs.get(from) ?? new Set()).add(to));
    expect(cyclesOf(needs)).toEqual([]);
  });

  test("name files with their suffix", () => {
    const broken = offenders(({ imports }) => imports.filter((imported) => !/\.(tsx?|json|proto|py)$/.test(imported)));
    expect(broken).toEqual([]);
  });

  test("one file owns the SQLite drivers", () => {
    const owners = sources.filter(({ packages }) => packages.some((name) => name.startsWith("better-sqlite3")));
    expect(owners.map(({ file }) => file)).toEqual(["src/adapters/storage/sqlite/driver.ts"]);
  });

  test("one file declares the calls of the C library", () => {
    const owners = sources.filter(({ code }) => /\bdlopen\b/.test(code));
    expect(owners.map(({ file }) => file)).toEqual(["src/adapters/runtime/libc.ts"]);
  });

  test("one file declares the constants of the kernel", () => {
    const declares = /\bconst \[?(PROT|MAP|MADV|MFD|POSIX_FADV|RWF|AF|SO|SOL|O|F)_[A-Z_\d, ]+\]? = \[?-?\d/;
    const callers = sources.filter(({ file, code }) => /oadLibc\(/.test(code) && file !== "src/adapters/runtime/libc.ts");
    expect(callers.length).toBeGreaterThan(5);
    expect(callers.filter(({ text }) => declares.test(text)).map(({ file }) => file)).toEqual([]);
  });

  test("one file flushes, because fsync alone is not enough on macOS", () => {
    const flushes = /\bf(data)?syncSync\b|\bf(data)?sync\(|promisify\(f(data)?sync|\.datasync\(|\bflush: true/;
    const owners = sources.filter(({ file, code }) => !/^src\/(tools|verify)\//.test(file) && flushes.test(code));
    expect(owners.map(({ file }) => file)).toEqual(["src/adapters/runtime/flush.ts"]);
  });

  test("no bun:sqlite: two SQLite builds in one process drop each other's locks", () => {
    expect(offenders(({ packages }) => packages.filter((name) => name === "bun:sqlite"))).toEqual([]);
  });

  test("commands load servers, storage and adapters only when they run, so that a client command starts fast", () => {
    const broken = offenders(({ file, loads }) => {
      // The code for `qdfs server` with a list, for backups and for `qdfs encrypt` is loaded as a whole, when its command runs.
      const backups = ["backup-inspect", "backup-store", "backup-target", "restore-store"].map(
        (name) => `cli/transfers/${name}.ts`,
      );
      const encrypt = ["host/supervisor/store-conversion.ts", "host/supervisor/server-directories.ts"];
      // The supervisor loads these when its servers run, or when the store is secure.
      const late = ["cli/serve/front.ts", "cli/serve/up-s3.ts", "host/supervisor/closing.ts", "host/supervisor/private-file.ts"];
      const onDemand = ["cli/machines", "host/supervisor/machines", "host/backup", ...backups, ...encrypt, ...late];
      if (!isIn(file, ["cli", "host"]) || file.endsWith("/bench.ts") || isIn(file, onDemand)) return [];
      const heavy = [
        ...onDemand,
        "supernode",
        "datanode",
        "adapters",
        "client/connect.ts",
        "frontends/files-service",
        "verify/bench",
      ];
      return loads.filter((loaded) => isIn(loaded, heavy) && loaded !== "src/adapters/runtime/flush.ts");
    });
    expect(broken).toEqual([]);
  });

  test("the overview of commands loads almost nothing, so it appears at once", () => {
    const loaded = new Set<string>();
    const load = (file: string): void => {
      if (loaded.has(file)) return;
      loaded.add(file);
      for (const next of sources.find((source) => source.file === file)?.loads ?? []) load(next);
    };
    load("src/main.ts");
    const few = [
      "src/core/base/terminal.ts",
      "src/core/base/version.ts",
      "src/cli/help/layout.ts",
      "src/cli/entry/long-lived.ts",
      "src/cli/entry/overview.ts",
      "src/cli/help/topics.ts",
      "src/cli/entry/verbs.ts",
      "src/main.ts",
      "src/host/supervisor/own-program.ts",
    ];
    expect([...loaded].filter((file) => file.endsWith(".ts")).sort()).toEqual(few.sort());
    expect(sources.filter(({ file }) => few.includes(file)).flatMap(({ packages }) => packages)).toEqual([]);
  });
});

describe("the imports of tests", () => {
  // This file is left out, because it has examples of imports in strings.
  const imports = find("test/**/*.ts")
    .filter((file) => file !== "test/layering.test.ts")
    .flatMap((file) =>
      [
        ...readFileSync(join(ROOT, file), "utf8").matchAll(/(?:^(?:import|export|\}) (?:.*from )?|await import\()"(\.[^"]+)"/gm),
      ].map(([, specifier = ""]) => ({ file, imported: join(dirname(file), specifier) })),
    );

  test("name files that exist", () => {
    expect(imports.filter(({ imported }) => !existsSync(join(ROOT, imported)))).toEqual([]);
  });

  test("reach into test/e2e only from there, because shared code belongs in test/support", () => {
    const intoEndToEnd = imports.filter(({ imported }) => imported.startsWith("test/e2e/"));
    expect(intoEndToEnd).not.toEqual([]);
    expect(intoEndToEnd.filter(({ file }) => !file.startsWith("test/e2e/"))).toEqual([]);
  });
});

describe("the parts of a server", () => {
  // A closure can reach a part that is built later, and no import shows such a cycle. A DataNode declares its own in `Upward`.
  test.each(["src/datanode/assemble.ts", "src/supernode/assemble.ts", "src/supernode/catalogue/assemble.ts"])(
    "use only earlier parts in %s",
    (file) => {
      const code = sources.find((source) => source.file === file)?.code ?? "";
      const body = code.slice(code.indexOf("export function assemble"));
      const parts = [...body.matchAll(/^ {2}const (\w+) = new /gm)];
      expect(parts.length).toBeGreaterThan(3);
      // Any mention counts, except as the name of a property or in a string.
      const mention = (name = "") => new RegExp(`(?<![\\w"]|[^.]\\.)${name}(?![\\w:"])`);
      const usedEarly = parts.filter(({ 1: name, index }) => mention(name).test(body.slice(0, index)));
      expect(usedEarly.map(([, name]) => name)).toEqual([]);
    },
  );
});

describe("what a DataNode should hold", () => {
  test("is fetched and written by the reconciler alone, so repair and migration only name it", () => {
    const fetches = /\b(replica\.(learn|fill)|bulk\.getChunk|chunks\.shareOne)\(/;
    const files = sources.filter(({ file, code }) => file.startsWith("src/datanode/") && fetches.test(code));
    expect(files.map(({ file }) => file).sort()).toEqual([
      "src/datanode/chunks/shard-holders.ts", // shards, which no head names
      "src/datanode/reconciler/chunk-repair.ts",
      "src/datanode/reconciler/chunk-sources.ts",
      "src/datanode/reconciler/reconciler.ts",
    ]);
    const stores = /\.putChunk\(|\.write\([^;]*\b(chunks|accepts)\s*[:,}]/;
    const namers = sources.filter(({ file }) => /^src\/datanode\/(repair|migration|garbage)\//.test(file));
    expect(namers.filter(({ code }) => stores.test(code)).map(({ file }) => file)).toEqual([]);
  });
});

describe("clocks and the console", () => {
  test("are used through ports, and so are timers and randomness", () => {
    const forbidden =
      /\b(Date\.now|performance\.now|Math\.random|setTimeout|setInterval|setImmediate|queueMicrotask|Bun\.sleep|crypto\.random\w*|randomBytes|console\.\w+)\s*\(|\bnew Date\(\)/g;
    const broken = offenders(({ file, code }) => {
      if (isIn(file, WORLDLY)) return [];
      return [...code.matchAll(forbidden)].map((match) => match[0]);
    });
    expect(broken).toEqual([]);
  });

  test("nothing prints with console", () => {
    expect(offenders(({ code }) => [...code.matchAll(/\bconsole\.(?!ts")\w+/g)].map((match) => match[0]))).toEqual([]);
  });
});

/** The calls of `Promise.race` that include a sleep, or a variable that a timer settles. */
function racesWithTimer(text: string): string[] {
  const timer = String.raw`\b(?:after|setTimeout)\(`;
  const isTimer = (name: string) =>
    new RegExp(
      String.raw`\b${name} = (?:(?:Bun\.)?sleep\(|pause\(|new Promise\b[^;]*${timer})|${timer}[^;]*\b${name}\.(?:resolve|reject)\b`,
    ).test(text);
  const racers = [...text.matchAll(/\bPromise\.race\((\[[^;]*\])\)/g)].map((match) => match[1] ?? "");
  return racers.filter((list) => /\b(sleep|pause)\(/.test(list) || (list.match(/\w+/g) ?? []).some(isTimer));
}

describe("timeouts", () => {
  test("use withTimeout, and not a race with a timer", () => {
    expect(sources.filter(({ text }) => racesWithTimer(text).length > 0).map(({ file }) => file)).toEqual([
      "src/client/cluster/cache-group.ts", // The timer is the expiry of the caches, which the caller may have to wait for.
      "src/datanode/coordinator/file-change.ts", // The timer starts a hedge.
      "src/host/backup-schedule/backup-process.ts", // The timer starts only when the process is told to stop.
    ]);
  });

  test.each([
    "await Promise.race([work(), sleep(timers, 5)]);",
    "await Promise.race([\n  work(),\n  Bun.sleep(5),\n]);",
    "const late = sleep(timers, 5); await Promise.race([work, late]);",
    "const late = new Promise<void>((resolve) => { cancel = timers.after(5, resolve); }); await Promise.race([late, work]);",
    "setTimeout(() => late.reject(error), 5); await Promise.race([work, late.promise]);",
  ])("the race in %j is found", (text) => {
    expect(racesWithTimer(text)).toHaveLength(1);
  });
});

describe("errors", () => {
  test("are told from bugs with isOperatingFailure, and not by comparing their code with undefined", () => {
    const comparisons = /\bcodeOf\([\w.]+\) [!=]== undefined/g;
    expect(offenders(({ text }) => [...text.matchAll(comparisons)].map((match) => match[0]))).toEqual([]);
  });
});

describe("files", () => {
  test("have named exports and do not re-export, except for the library's entry point", () => {
    const broken = offenders(({ file, text }) => {
      if (file === "src/library.ts") return [];
      return [...text.matchAll(/^export (default|(?:type )?\*).*$/gm)].map((match) => match[0]);
    });
    expect(broken).toEqual([]);
  });
});
