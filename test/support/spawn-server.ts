/** Starts a server as a real process, and collects what it prints. */
import { endWithThisProcess } from "../../src/tools/children.ts";
import { readLines, until } from "./harness.ts";

interface SpawnOptions {
  /** The whole environment. Nothing is inherited. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  /** What errors call the server. */
  readonly name?: string;
  readonly onLine?: (line: string, stream: "stdout" | "stderr") => void;
}

export interface SpawnedServer<Row = unknown> extends AsyncDisposable {
  readonly child: Bun.Subprocess;
  /** The lines on stdout so far. They are parsed if the command has `--json`. */
  readonly rows: readonly Row[];
  /** Resolves with the first row. Rejects with the log if the process ends before it prints one. */
  readonly ready: Promise<Row>;
  /** Resolves with the exit code when all output has been read, which includes that of the server's own children. */
  readonly exited: Promise<number>;
  /** Everything that the server has written to stderr so far. */
  log(): string;
  /** Waits until the log has this text. Rejects if the process ends first. */
  says(text: string): Promise<void>;
}

/** Returns at once. Disposal stops the server with SIGTERM, and waits for its end. */
export function spawnServer<Row>(
  command: readonly string[],
  { env, cwd, name = "the server", onLine }: SpawnOptions,
): SpawnedServer<Row> {
  const child = Bun.spawn([...command], { env, cwd, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
  endWithThisProcess(child);
  const ready = Promise.withResolvers<Row>();
  ready.promise.catch(() => {}); // A test may expect the start to fail.
  const rows: Row[] = [];
  let log = "";
  let hasEnded = false;
  const stdout = readLines(child.stdout, (line) => {
    onLine?.(line, "stdout");
    rows.push(command.includes("--json") ? JSON.parse(line) : line);
    ready.resolve(rows[0]);
  });
  const stderr = readLines(child.stderr, (line) => {
    onLine?.(line, "stderr");
    log += `${line}\n`;
  });
  const exited = Promise.all([child.exited, stdout, stderr]).then(([exit]) => {
    hasEnded = true;
    ready.reject(new Error(`${name} has ended with ${exit}: ${log}`));
    return exit;
  });
  return {
    child,
    rows,
    ready: ready.promise,
    exited,
    log: () => log,
    async says(text) {
      await until(() => log.includes(text) || hasEnded, "").catch(() => {}); // The next line reports a timeout, with the log.
      if (!log.includes(text)) throw new Error(`${name} has not said "${text}": ${log.slice(-2_000)}`);
    },
    async [Symbol.asyncDispose]() {
      child.kill("SIGTERM");
      await exited;
    },
  };
}
