/** A store of real servers on this machine. It keeps its directories and ports while executables of several releases run it. */
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../../src/tools/free-port.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { freePorts } from "../../support/free-ports.ts";
import { isRunning, scratch, until } from "../../support/harness.ts";
import { ROOT_KEY } from "../../support/qdfs-server.ts";
import { S3Caller, type S3Key } from "../../support/s3-caller.ts";
import { type SpawnedServer, spawnServer } from "../../support/spawn-server.ts";

/** Separate servers are secure if their release can be, and a list of three directories always is. */
export type StoreKind = "separate servers" | "qdfs up" | "qdfs server" | "a list";

export interface StoreOptions {
  readonly kind: StoreKind;
  /** The minor version of the release that founds the store; 0 for the one without S3. */
  readonly minor: number;
  readonly isEncrypted?: boolean;
  readonly dataNodes?: number;
  readonly superFlags?: readonly string[];
}

function withDescendants(pid: number): number[] {
  try {
    const lists = readdirSync(`/proc/${pid}/task`).map((task) => readFileSync(`/proc/${pid}/task/${task}/children`, "utf8"));
    return [pid, ...lists.join(" ").split(" ").filter(Boolean).map(Number).flatMap(withDescendants)];
  } catch {
    return [pid]; // it has ended meanwhile
  }
}

/** One command line that runs a server, a supervisor or a gateway. */
export class Server {
  run: SpawnedServer<Record<string, string>> | undefined;

  /** `directories` are those of its SuperNodes and DataNodes. */
  constructor(
    readonly args: readonly string[],
    readonly directories: readonly string[],
    readonly env: Readonly<Record<string, string>>,
  ) {}

  start(program: string | readonly string[], ...flags: readonly string[]) {
    this.run = spawnServer([program, this.args, flags, "--json"].flat(), { env: this.env, name: this.args[0] });
    return this.run;
  }

  async stop(): Promise<void> {
    await this.run?.[Symbol.asyncDispose]();
  }

  /** Kills it together with its children, which leaves the logs of their databases behind. */
  async kill(): Promise<void> {
    const { child, exited } = this.run ?? {};
    const pids = child?.exitCode === null && child.signalCode === null ? withDescendants(child.pid) : [];
    if (pids.length > 0) Bun.spawnSync(["kill", "-KILL", ...pids.map(String)]);
    await Promise.all([exited, until(() => !pids.some(isRunning), "all processes have ended")]);
  }
}

export class Store implements AsyncDisposable {
  readonly #home = scratch();
  readonly dir = this.#home.path;
  readonly data = join(this.dir, "data");
  /** The SuperNode and the DataNodes, or their supervisor. */
  readonly servers: Server[] = [];
  /** Only separate servers have a gateway of their own. */
  gateway: Server | undefined;
  /** The executable of commands. */
  binary: string;
  /** The environment of commands. */
  env: Record<string, string> = { PATH: process.env.PATH, HOME: this.dir, NO_COLOR: "1", MINIO_BROWSER: "off" };
  endpoint = "";
  rootKey: S3Key = ROOT_KEY;

  private constructor(
    binary: string,
    readonly options: StoreOptions,
  ) {
    this.binary = binary;
  }

  /** Creates a store with this executable, and leaves it running. */
  static async found(binary: string, options: StoreOptions): Promise<Store> {
    await using onFailure = new AsyncDisposableStack();
    const store = onFailure.use(new Store(binary, options));
    await store.#found();
    onFailure.move();
    return store;
  }

  get isSecure(): boolean {
    return this.options.kind === "a list" || (this.options.kind === "separate servers" && this.options.minor > 0);
  }

  get s3(): S3Caller {
    return new S3Caller({ endpoint: this.endpoint, ...this.rootKey });
  }

  async #found(): Promise<void> {
    const { kind, minor, isEncrypted } = this.options;
    const [port, s3Port, keyFile] = [await freePorts(), await freePort(), join(this.dir, "key")];
    writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
    this.endpoint = `http://127.0.0.1:${s3Port}`;
    const encryption = isEncrypted ? ["--encrypt", "--key-file", keyFile] : [];
    const gatewayFlags = [
      ...(minor >= 3 ? ["--gateways", "1"] : []),
      ...(minor >= 4 ? ["--webhook", `read-log=http://127.0.0.1:${await freePort()}`] : []),
      ...(minor >= 10 ? ["--trusted-proxy", "127.0.0.1"] : []),
    ];
    if (kind === "separate servers") return await this.#foundSeparate(port, encryption, ["--port", `${s3Port}`, ...gatewayFlags]);
    const disks = kind === "a list" ? ["d1", "d2", "d3"].map((name) => join(this.data, name)) : [this.data];
    for (const disk of disks) mkdirSync(disk, { recursive: true });
    const [args, variables] =
      kind === "qdfs up"
        ? [["up", "--data", this.data, ...(minor > 0 ? ["--s3-port", `${s3Port}`] : [])], {}]
        : [
            ["server", ...disks, "--address", `127.0.0.1:${s3Port}`],
            { MINIO_ROOT_USER: ROOT_KEY.accessKey, MINIO_ROOT_PASSWORD: ROOT_KEY.secretKey },
          ];
    const directories = disks.flatMap((disk) => [join(disk, "super"), join(disk, "dn1")]);
    const flags = ["--port", `${port}`, ...encryption, ...gatewayFlags];
    const { s3 } = await this.#add([...args, ...flags], directories, variables);
    if (kind === "qdfs up" && s3) this.rootKey = s3;
    Object.assign(this.env, kind === "a list" ? { QDFS_SERVER_DIR: disks[0] } : { QDFS_SUPERNODE: `127.0.0.1:${port}` });
  }

  async #foundSeparate(port: number, encryption: readonly string[], gatewayFlags: readonly string[]): Promise<void> {
    const { minor, dataNodes = 3, superFlags = [] } = this.options;
    const add = (role: string, name: string, port: number, flags: readonly string[]) => {
      const directory = join(this.data, name);
      return this.#add([role, "--data", directory, "--port", `${port}`, ...encryption, ...flags], [directory]);
    };
    const address = `127.0.0.1:${port}`;
    const tokens = await add("supernode", "super", port, [...superFlags, ...(this.isSecure ? ["--secure"] : [])]);
    const joining = ["--supernode", tokens.join ?? address];
    await Promise.all(Array.from({ length: dataNodes }, (_, at) => add("datanode", `dn${at + 1}`, port + 101 + at, joining)));
    this.env.QDFS_SUPERNODE = tokens.admin ?? address;
    await this.untilStatus(({ state, rebalance }) => state === "ok" && !rebalance);
    if (minor === 0) return;
    const { token } = await this.json("token", "create", "--role", "gateway");
    this.rootKey = await this.json("token", "create", "--s3", "--role", "writer", ...(minor >= 2 ? ["--policies"] : []));
    this.gateway = new Server(["s3", ...gatewayFlags], [], { ...this.env, QDFS_SUPERNODE: token });
    await this.gateway.start(this.binary).ready;
  }

  #add(args: readonly string[], directories: readonly string[], variables = {}) {
    const server = new Server(args, directories, { ...this.env, ...variables });
    this.servers.push(server);
    return server.start(this.binary).ready;
  }

  /** Starts these servers and the gateway, and waits until S3 can read. */
  async start(servers: readonly Server[] = this.servers): Promise<void> {
    await Promise.all(servers.map((server) => server.start(this.binary).ready));
    await this.untilStatus(({ state }) => state !== "unavailable");
    await this.gateway?.start(this.binary).ready;
  }

  async end(how: "stop" | "kill"): Promise<void> {
    await this.gateway?.[how]();
    await Promise.all(this.servers.map((server) => server[how]()));
  }

  /** Runs a command, which must succeed, and returns its output. */
  async ok(args: readonly string[], stdin?: string | Uint8Array): Promise<Buffer> {
    const { exit, stdout, stderr } = await this.run(args, stdin);
    if (exit !== 0) throw new Error(`${this.binary} ${args.join(" ")}: exit ${exit}: ${stderr}`);
    return stdout;
  }

  run(args: readonly string[], stdin?: string | Uint8Array) {
    return runCommand(this.binary, args, { env: this.env, stdin });
  }

  async rows(...args: readonly string[]) {
    const lines = String(await this.ok([...args, "--json"])).split("\n");
    return lines.filter(Boolean).map((line) => JSON.parse(line));
  }

  async json(...args: readonly string[]) {
    return (await this.rows(...args))[0];
  }

  /** Polls with the command, because a client of this source cannot ask an older store. */
  async untilStatus(holds: (status) => boolean) {
    let last = "";
    const look = async () => {
      const { stdout, stderr } = await this.run(["status", "--json"]);
      last = `${stdout}${stderr}`;
      const status = stdout.length > 0 && JSON.parse(String(stdout));
      return status && holds(status) && status;
    };
    return await until(look, "").catch(() => {
      throw new Error(`not ${holds}: ${last}\n${this.servers.map(({ run }) => run?.log().slice(-1_500)).join("\n")}`);
    });
  }

  /** Runs a server until one of its processes is about to make the nth of these system calls on a file. It is killed there. */
  async killAt(server: Server, files: readonly string[], calls: string, nth: number): Promise<void> {
    const trace = join(this.dir, `trace-${crypto.randomUUID()}`);
    const inject = ["-e", `trace=${calls}`, "-e", `inject=${calls}:signal=KILL:when=${nth}`];
    server.start([
      "strace",
      "-f",

      "-o",
      trace,
      ...files.flatMap((file) => ["-P", file]),
      ...inject,
      this.binary,
    ]);
    await until(() => existsSync(trace) && readFileSync(trace, "utf8").includes("killed by SIGKILL"), `a kill at ${files}`);
    await server.kill();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end("kill");
    this.#home[Symbol.dispose]();
  }
}
