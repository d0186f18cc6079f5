/**
 * Runs the commands of a document exactly as they are written. It replaces only what a test needs for itself: ports, the
 * addresses of machines, and absolute directories. For TOKEN and KEY it takes what the first server of a secure cluster has
 * printed, or the command before, as a reader does. A block is selected by the name after its language, as in "```sh drain".
 */
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import type { S3Access } from "../../src/cli/serve/serving.ts";
import type { ReadyLine } from "../../src/host/supervisor/child-protocol.ts";
import { endWithThisProcess } from "../../src/tools/children.ts";
import { partitionVariables } from "../support/few-partitions.ts";
import { freePorts } from "../support/free-ports.ts";
import { builtBinary, readLines, scratch, until } from "../support/harness.ts";
import { expectTranscript } from "../support/transcript.ts";

const ROOT = resolve(import.meta.dir, "../..");
/** The ports in documents: 7000 for the SuperNode, and 7101 and up for DataNodes. Each server's HTTP port is 80 higher. */
const FIRST_PORT = 7000;
/** What the test replaces by 127.0.0.1. */
const HOST = /\b10\.0\.0\.(\d+)\b/g;
const SERVER = /^(?:\w+=\S+ )*(?:dist\/)?qdfs (up|server|supernode|datanode|s3)\b(?!.* --prepare\b)/;

type Line = ReadyLine & Partial<S3Access>;

interface Server {
  readonly child: Bun.Subprocess<"ignore", "pipe", "inherit">;
  readonly ready: Line[];
}

export class TypedDocument implements AsyncDisposable {
  readonly #text: string;
  readonly #dir = scratch();
  readonly #blocks: ReadonlyMap<string, string>;
  readonly #port: number;
  readonly #servers = new Map<string, Server>();
  readonly #typed = new Set<string>();
  /** The ready line of the SuperNode that has founded a secure cluster. */
  #founded: Line | undefined;
  /** The last token of an S3 gateway that a command has printed. */
  #gateway = "";

  /** Several documents are read as one, so the names of their blocks must differ. */
  static async open(...documents: readonly string[]): Promise<TypedDocument> {
    const text = documents.map((document) => readFileSync(join(ROOT, document), "utf8")).join("\n");
    return new TypedDocument(text, await freePorts());
  }

  private constructor(text: string, port: number) {
    const blocks = [...text.matchAll(/^```sh (\S+)\n(.*?)^```$/gms)];
    this.#blocks = new Map(blocks.map(([, name = "", block = ""]) => [name, block]));
    this.#text = text;
    this.#port = port;
    for (const name of ["backups", "etc"]) mkdirSync(join(this.#dir.path, name));
    const links = { dist: dirname(builtBinary()), test: join(ROOT, "test"), proto: join(ROOT, "proto") };
    for (const [name, target] of Object.entries(links)) symlinkSync(target, join(this.#dir.path, name));
  }

  /** Named blocks that have not been run. */
  get left(): readonly string[] {
    return [...this.#blocks.keys()].filter((name) => !this.#typed.has(name));
  }

  /** The first command in the running text that begins like this. */
  inline(beginning: string): string {
    const command = this.#text.split("`").find((part) => part.startsWith(beginning));
    if (command === undefined) throw new Error(`the document has no command that begins with ${beginning}`);
    return command;
  }

  /** All blocks in a language are one program. */
  program(language: "ts" | "python" | "nginx" | "caddyfile"): string {
    const blocks = this.#text.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\`$`, "gms"));
    return [...blocks].map(([, block = ""]) => block).join("\n");
  }

  /**
   * Runs a block, and resolves with the output of all its commands. Servers keep running. Rejects if a command fails, or if the
   * document shows other output.
   */
  async type(name: string, replace: Readonly<Record<string, string>> = {}): Promise<string> {
    let block = this.#blocks.get(name);
    if (block === undefined) throw new Error(`the document has no block named ${name}`);
    for (const [word, instead] of Object.entries(replace)) block = block.replaceAll(word, instead);
    let said = "";
    let commands: string[] = [];
    for (const line of block.split("\n")) {
      if (!SERVER.test(line)) {
        commands.push(line);
        continue;
      }
      said += await this.run(commands.join("\n"));
      commands = [];
      await this.serve(line);
    }
    said += await this.run(commands.join("\n"));
    // A transcript shows the first use of its block.
    if (!this.#typed.has(name)) expectTranscript(this.#text, name, said.replaceAll(this.#dir.path, ""));
    this.#typed.add(name);
    return said;
  }

  /** Runs commands in the directory of the document's reader. */
  async run(commands: string): Promise<string> {
    const child = Bun.spawn(["bash", "-euo", "pipefail", "-c", this.#ours(commands)], {
      cwd: this.#dir.path,
      env: this.#env,
      stdin: "ignore",
      stdout: "pipe",
      stderr: "pipe",
    });
    endWithThisProcess(child);
    const said = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
    if ((await child.exited) !== 0) throw new Error(`exit ${child.exitCode}: ${said.join("\n").slice(-2_000)}`);
    this.#gateway = (commands.includes("--role gateway") && /^qdfs1-\S+/m.exec(said[0])?.[0]) || this.#gateway;
    return said.join("\n");
  }

  /** Writes a file into the directory of the document's reader. */
  async write(file: string, text: string): Promise<void> {
    await Bun.write(join(this.#dir.path, file), this.#ours(text));
  }

  /** The ready lines of a server, by the first directory on its command line. "" stands for `qdfs up`, "s3" for a gateway. */
  ready(dataDir: string): readonly Line[] {
    return this.#servers.get(dataDir)?.ready ?? [];
  }

  /** Kills the server of that directory. */
  async kill(dataDir: string): Promise<void> {
    await this.#end(dataDir, "SIGKILL");
  }

  /** Stops the server of that directory, as Ctrl-C does. */
  async stop(dataDir: string): Promise<void> {
    await this.#end(dataDir, "SIGTERM");
  }

  async #end(name: string, signal: NodeJS.Signals): Promise<void> {
    const { child } = this.#servers.get(name) ?? {};
    child?.kill(signal);
    await child?.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { child } of this.#servers.values()) child.kill("SIGTERM");
    await Promise.all([...this.#servers.values()].map(({ child }) => child.exited));
    this.#dir[Symbol.dispose]();
  }

  /**
   * Starts a server, and waits until there is a ready DataNode for each directory. Whoever starts a server that is running wants
   * to restart it.
   */
  async serve(typed: string): Promise<void> {
    const line = apart(typed);
    const dirs = [...line.matchAll(/--data (\S+)/g)].map((match) => match[1] ?? "");
    const name = dirs[0] ?? (line.includes("qdfs s3") ? "s3" : "");
    await this.#end(name, "SIGTERM");
    const command = `${line.replace(/\s+#.*/, "")}${portFlag(line)}${secureFlag(line)}`;
    const child = Bun.spawn(["bash", "-c", `exec env ${this.#ours(command)} --json`], {
      cwd: this.#dir.path,
      env: this.#env,
      stdin: "ignore",
      stdout: "pipe",
      stderr: "inherit",
    });
    endWithThisProcess(child);
    const server: Server = { child, ready: [] };
    this.#servers.set(name, server);
    void readLines(child.stdout, (text) => {
      if (!text.includes('"ready"')) return;
      // `qdfs up` reports all of its servers in one line
      const ready: Line & { readonly processes?: readonly ReadyLine[] } = JSON.parse(text);
      server.ready.push(...(ready.processes ?? [ready]));
      this.#founded ??= server.ready.find(({ recoveryKey }) => recoveryKey !== undefined);
    });
    await until(() => server.ready.length >= Math.max(1, dirs.length), `${line} serves`);
  }

  get #env(): Readonly<Record<string, string>> {
    const { path } = this.#dir;
    return {
      PATH: [dirname(builtBinary()), join(ROOT, "node_modules/.bin"), process.env.PATH].join(":"),
      HOME: path,
      XDG_CACHE_HOME: join(path, "cache"),
      ...(this.#founded === undefined && { QDFS_SUPERNODE: `127.0.0.1:${this.#port}` }), // otherwise its reader logs in
      ...partitionVariables(),
      NO_COLOR: "1",
      npm_config_offline: "true",
      SSL_CERT_FILE: process.env.SSL_CERT_FILE ?? "", // for tools that install packages
    };
  }

  #ours(commands: string): string {
    const { admin = "", join: entrance = "", recoveryKey = "" } = this.#founded ?? {};
    return commands
      .replaceAll(/(?<=qdfs datanode .*--supernode )TOKEN|(?<=QDFS_SUPERNODE=)TOKEN(?= qdfs datanode)/g, entrance)
      .replaceAll(/(?<=QDFS_SUPERNODE=)TOKEN(?= qdfs s3)/g, this.#gateway)
      .replaceAll(/TOKEN(?!_FILE|=)/g, admin)
      .replaceAll("--recovery-key-file KEY_FILE", `--recovery-key-file <(echo ${recoveryKey})`)
      .replaceAll("MINIO_ROOT_USER=KEY", "MINIO_ROOT_USER=my-key")
      .replaceAll(/(?<=(MINIO_ROOT_PASSWORD|GALLERY_SECRET)=)SECRET\b/g, "my-secret")
      .replaceAll(HOST, "127.0.0.1")
      .replaceAll(/(?<=:|port )7[0-4]\d\d\b/g, (port) => String(Number(port) - FIRST_PORT + this.#port))
      .replaceAll(/(?<= )\/(?=var|disk\d|backups|etc)/g, `${this.#dir.path}/`);
  }
}

/**
 * A SuperNode that joins, or is one of several, gets a port and a directory of its own: `/var/lib/qdfs/super` on 10.0.0.2 gets
 * `-at-2`.
 */
function apart(line: string): string {
  const [, machine] = /^qdfs supernode --host 10\.0\.0\.(\d) .*--(?:join|without-others)\b/.exec(line) ?? [];
  if (machine === undefined) return line;
  return line
    .replace(/ --port 7000/, "")
    .replace(/--data (\S+)/, `--data $1-at-${machine} --port ${FIRST_PORT + Number(machine)}`);
}

/** Servers of different machines would all get the same default ports. */
function portFlag(line: string): string {
  if (line.includes("--port ")) return "";
  if (!line.includes("qdfs datanode")) return / (up|supernode)\b/.test(line) ? ` --port ${FIRST_PORT}` : "";
  const [, machine = "1"] = [...line.matchAll(HOST)][0] ?? [];
  return ` --port ${FIRST_PORT + 100 * Number(machine) + 1}`;
}

/** On the machine of the test, the cluster would be open. */
function secureFlag(line: string): string {
  return line.includes("qdfs supernode --host 10.") ? " --secure" : "";
}
