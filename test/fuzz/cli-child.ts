/**
 * Runs command lines through the executable's own entry point, one after another. There is no network: anything that would
 * connect, listen or start a process fails. The parent talks to it over IPC.
 */
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

/** Modules that would reach outside the process or take long. Everything that they export is replaced. */
const OUTSIDE = [
  "verify/sim/sweep.ts",
  "client/connect.ts",
  "supernode/serve.ts",
  "datanode/serve.ts",
  "adapters/transport/http/health-check.ts",
  "frontends/console/serve.ts",
  "cli/serve/other-servers.ts",
  "cli/mount/run-mount.ts",
  "cli/mount/background.ts",
];
/** Classes that start processes or listen. */
const STARTERS: Readonly<Record<string, string>> = {
  "host/supervisor/up-cluster.ts": "UpCluster",
  "host/supervisor/machines/machine.ts": "Machine",
  "cli/serve/front.ts": "Front",
  "verify/chaos/processes/chaos-run.ts": "ChaosRun",
};
const SOURCES = resolve(import.meta.dir, "../../src");

export interface CommandLine {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

export interface CommandEnd {
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A module whose functions fail as if no server answered. */
function unreachable(names: readonly string[]): string {
  const throwing = `throw new QdfsError("CLUSTER_UNREACHABLE", "there is no network here");`;
  const functions = names.map((name) => `export function ${name}() { ${throwing} }`);
  return [`import { QdfsError } from ${JSON.stringify(`${SOURCES}/core/base/errors.ts`)};`, ...functions].join("\n");
}

/** Matches this source file. If it has moved, it must not be loaded unnoticed. */
function only(file: string): RegExp {
  const path = join(SOURCES, file);
  if (!existsSync(path)) throw new Error(`there is no ${path} to replace`);
  return new RegExp(`^${path.replaceAll(".", "\\.")}$`);
}

function cutOff(): void {
  Bun.plugin({
    name: "no network",
    setup(build) {
      for (const file of OUTSIDE) {
        const exportsOf = (path: string) => new Bun.Transpiler({ loader: "ts" }).scan(readFileSync(path)).exports;
        build.onLoad({ filter: only(file) }, ({ path }) => ({ contents: unreachable(exportsOf(path)), loader: "ts" }));
      }
      for (const [file, name] of Object.entries(STARTERS)) {
        const failing = ["start", "run", "standBy"].map((method) => `${method}() { return start(); }`).join(" ");
        const methods = `${failing} async stop() {} kill() {} [Symbol.dispose]() {}`;
        const contents = `${unreachable(["start"])}\nexport class ${name} { ${methods} }`;
        build.onLoad({ filter: only(file) }, () => ({ contents, loader: "ts" }));
      }
    },
  });
}

/** Collects what is written to a stream in a list instead. */
function captured(stream: NodeJS.WriteStream): string[] {
  const pieces: string[] = [];
  const take = (piece: string | Uint8Array, ...rest: readonly unknown[]): boolean => {
    pieces.push(typeof piece === "string" ? piece : Buffer.from(piece).toString());
    for (const done of rest) if (typeof done === "function") queueMicrotask(() => done());
    return true;
  };
  Object.assign(stream, { write: take });
  return pieces;
}

if (import.meta.main) {
  cutOff();
  process.setMaxListeners(0);
  process.stdout.setMaxListeners(0);
  const [out, err] = [captured(process.stdout), captured(process.stderr)];
  const { runCommandLine } = await import("../../src/cli/entry/run.ts");
  const before = { ...process.env };
  process.on("message", async ({ argv, env }: CommandLine) => {
    for (const name of Object.keys(process.env)) delete process.env[name];
    Object.assign(process.env, before, env);
    const exit = await runCommandLine(argv);
    process.send?.({ exit, stdout: out.splice(0).join(""), stderr: err.splice(0).join("") } satisfies CommandEnd);
  });
  process.send?.("ready");
}
