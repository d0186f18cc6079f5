/**
 * Rules of the code base that a linter cannot check (ARCHITECTURE.md): which parts may import which, and where real clocks and
 * I/O are used.
 */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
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
/** Parts that test and measure qdfs. A running cluster does not use them. */
const VERIFY = ["verify/bench", "verify/chaos", "verify/check", "verify/reports", "verify/s3", "verify/sim"];
/** The parts of bench and chaos that start real processes. */
const PROCESSES = ["verify/bench/processes", "verify/chaos/processes"];
/** Parts that work with the files and processes of this machine. */
const HOST = ["local", "sync", "minio", "supervisor"];
const ADAPTERS = ["transport", "telemetry", "storage", "runtime"];
const PORTS = ["ports.ts", "supernode-ports.ts", "datanode-ports.ts"];
const PURE = ["base", "limits.ts", ...PORTS, "wire", "cluster", "routing", "register", "erasure", "access", "workers"];

const BUCKETS = ["buckets", "buckets/settings"];

/** What each part may import besides itself. */
const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  base: ["limits.ts"],
  "limits.ts": ["base"],
  "ports.ts": ["base", "wire"],
  "supernode-ports.ts": ["base", "wire"],
  "datanode-ports.ts": ["base", "wire", "ports.ts"],
  wire: ["base", "limits.ts"],
  cluster: ["base", "limits.ts", ...PORTS, "wire"],
  access: ["base", "limits.ts", "ports.ts", "wire", "cluster"],
  erasure: ["base", "limits.ts", "ports.ts", "wire", "routing"],
  workers: ["base", "ports.ts", "wire"],
  routing: ["base", "limits.ts", "ports.ts"],
  register: ["base", "limits.ts", ...PORTS, "wire", "cluster"],
  doctor: ["base", "limits.ts", "ports.ts", "wire", "cluster", "register"],
  views: ["base", "limits.ts", "wire", "cluster", "doctor"],
  "verify/check": ["base", "limits.ts"],
  runtime: PURE,
  storage: PURE,
  telemetry: PURE,
  transport: [...PURE, "telemetry"],
  supernode: PURE,
  datanode: [...PURE, "buckets/settings"],
  // What DataNodes need of buckets is pure. The rest uses the client.
  "buckets/settings": PURE,
  buckets: [...PURE, "buckets/settings", "client"],
  client: [...PURE, "doctor"],
  // The entry point of the npm package adds user management to the client.
  "library.ts": ["base", "client", "buckets", "iam", "s3", "runtime"],
  mount: ["base", "limits.ts", "ports.ts", "wire", "cluster", "register", "doctor", "client", ...BUCKETS],
  "mount/fuse": ["base", "limits.ts", "ports.ts", "mount", "runtime"],
  // Of s3, it uses only the protocol: requests, errors and XML. A test below checks that.
  iam: [...BUCKETS, "base", "limits.ts", "ports.ts", "wire", "cluster", "access", "client", "s3"],
  s3: [...BUCKETS, "base", "limits.ts", "ports.ts", "wire", "cluster", "access", "client", "iam"],
  console: [...BUCKETS, "base", "limits.ts", "ports.ts", "wire", "cluster", "register", "doctor", "views", "client", "iam", "s3"],
  // It runs in browsers.
  "console/page": ["base", "limits.ts", "wire", "views", "console"],
  "verify/s3": [...PURE, "s3", "verify/check"],
  "verify/bench": [...PURE, "views", "s3", "verify/check", "verify/s3"],
  "verify/reports": [...PURE, "client", "doctor", "s3", "console"],
  "verify/chaos": [...PURE, "client", "verify/bench", "verify/check", "verify/reports", "verify/s3"],
  "verify/sim": [...PURE, "verify/check", "verify/reports", "mount", "supernode", "datanode", "client", ...ADAPTERS],
  "files-service": ["base", "limits.ts", "ports.ts", "wire", "client", "transport"],
  local: ["base", "limits.ts", "client"],
  sync: ["base", "limits.ts", "wire", "client", "local"],
  minio: [...BUCKETS, "base", "limits.ts", "ports.ts", "cluster", "client", "iam", "s3", "local"],
  supervisor: [...PURE, "client", "storage", "transport", "local"],
  "verify/bench/processes": [...PURE, "client", "runtime", "local", "supervisor", "verify/bench", "verify/check", "verify/s3"],
  "verify/chaos/processes": [
    ...PURE,
    "client",
    "runtime",
    "local",
    "supervisor",
    "s3",
    "verify/chaos",
    "verify/check",
    "verify/s3",
  ],
  cli: [
    ...HOST,
    ...PROCESSES,
    ...BUCKETS,
    ...PURE,
    "doctor",
    "views",
    "iam",
    "s3",
    "console",
    "files-service",
    "mount",
    "mount/fuse",
    ...VERIFY,
    ...ROLES,
    ...ADAPTERS,
  ],
  "main.ts": ["base", "cli"],
  tools: [
    "base",
    "limits.ts",
    "s3",
    "buckets",
    "cluster",
    "views",
    "cli",
    "client",
    "console",
    "runtime",
    "local",
    "supervisor",
    "transport",
    "verify/s3",
  ],
};

/** Files that connect the logic of a role to real adapters. */
const ASSEMBLIES = [
  "client/connect",
  "s3/serve",
  "s3/respond",
  "s3/request-socket",
  "s3/connections",
  "console/serve",
  "console/http-server",
  "files-service/serve",
  "supernode/serve",
  "supernode/secure-start",
  "datanode/serve",
  "datanode/secure-start",
  "datanode/startup-gate",
].map((file) => `src/${file}.ts`);
/** Parts that may use the real clock, timers and randomness. ASSEMBLIES may, too. */
const WORLDLY = [
  ...HOST,
  ...PROCESSES,
  "runtime",
  "transport",
  "telemetry",
  "storage",
  "console/page",
  "mount/fuse",
  "cli",
  "main.ts",
  "tools",
];

function partOf(file: string): string {
  const [, part = file, below] = file.split("/");
  if (part === "buckets" && /^(settings|bucket-error|notification-rules|webhook-progress)\.ts$/.test(below ?? ""))
    return "buckets/settings";
  if (PROCESSES.includes(dirname(file).slice("src/".length))) return `${part}/${below}/processes`;
  const inner = `${part}/${below}`;
  return part === "verify" || inner === "console/page" || inner === "mount/fuse" ? inner : part;
}

/** The folder of a file. A file directly in a part of src stands for itself. */
function roomOf(file: string): string {
  return file.split("/").length > 3 ? dirname(file) : file;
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
      const part = partOf(file);
      const allowed = [part, ...(MAY_IMPORT[part] ?? []), ...(ASSEMBLIES.includes(file) ? ADAPTERS : [])];
      return imports.filter((imported) => imported.startsWith("src/") && !allowed.includes(partOf(imported)));
    });
    expect(broken).toEqual([]);
  });

  test("every part of src has a rule", () => {
    const parts = new Set(sources.map(({ file }) => partOf(file)));
    expect([...parts].filter((part) => MAY_IMPORT[part] === undefined)).toEqual([]);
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

  test("make no cycles between folders, outside the command line, the tools and the simulator", () => {
    const needs = new Map<string, Set<string>>();
    for (const { file, imports } of sources.filter((source) => !["cli", "tools", "verify/sim"].includes(partOf(source.file)))) {
      const room = roomOf(file);
      const others = imports.map(roomOf).filter((other) => other !== room);
      needs.set(room, new Set([...(needs.get(room) ?? []), ...others]));
    }
    expect(cyclesOf(needs)).toEqual([]);
  });

  test("make no cycle between the gateway and the webhooks", () => {
    const webhooks = sources.filter(({ file }) => file.startsWith("src/s3/webhooks/"));
    expect(webhooks.flatMap(({ imports }) => imports.filter((file) => file.startsWith("src/s3/gateway/")))).toEqual([]);
  });

  test("keep identity and authorization independent of the gateway and the other services of s3", () => {
    const iam = sources.filter(({ file }) => partOf(file) === "iam");
    expect(iam.flatMap(({ imports }) => imports.filter((file) => /^src\/s3\/.+\//.test(file)))).toEqual([]);
  });

  test("name files with their suffix", () => {
    const broken = offenders(({ imports }) => imports.filter((imported) => !/\.(tsx?|json|proto)$/.test(imported)));
    expect(broken).toEqual([]);
  });

  test("one file owns the SQLite drivers", () => {
    const owners = sources.filter(({ packages }) => packages.some((name) => name.startsWith("better-sqlite3")));
    expect(owners.map(({ file }) => file)).toEqual(["src/storage/sqlite/driver.ts"]);
  });

  test("no bun:sqlite: two SQLite builds in one process drop each other's locks", () => {
    expect(offenders(({ packages }) => packages.filter((name) => name === "bun:sqlite"))).toEqual([]);
  });

  test("commands load servers, storage and adapters only when they run, so that a client command starts fast", () => {
    const broken = offenders(({ file, loads }) => {
      // The code for `qdfs server` with a list is loaded as a whole, when that command runs.
      const isOfMachines = (path: string) => /^src\/(cli|supervisor)\/machines\//.test(path);
      if (!["cli", ...HOST].includes(partOf(file)) || file.endsWith("/bench.ts") || isOfMachines(file)) return [];
      return loads.filter(
        (loaded) =>
          isOfMachines(loaded) ||
          ["supernode", "datanode", "files-service", "verify/bench", ...ADAPTERS].includes(partOf(loaded)) ||
          loaded.endsWith("client/connect.ts"),
      );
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
      "src/base/terminal.ts",
      "src/base/version.ts",
      "src/cli/entry/layout.ts",
      "src/cli/entry/long-lived.ts",
      "src/cli/entry/overview.ts",
      "src/cli/entry/topics.ts",
      "src/cli/entry/verbs.ts",
      "src/main.ts",
      "src/supervisor/own-program.ts",
    ];
    expect([...loaded].filter((file) => file.endsWith(".ts")).sort()).toEqual(few);
    expect(sources.filter(({ file }) => few.includes(file)).flatMap(({ packages }) => packages)).toEqual([]);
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
      if (WORLDLY.includes(partOf(file)) || ASSEMBLIES.includes(file)) return [];
      return [...code.matchAll(forbidden)].map((match) => match[0]);
    });
    expect(broken).toEqual([]);
  });

  test("nothing prints with console", () => {
    expect(offenders(({ code }) => [...code.matchAll(/\bconsole\.(?!ts")\w+/g)].map((match) => match[0]))).toEqual([]);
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
