/** Runs root file systems under runc, as Docker would, in a network that nothing else is in. Needs root. */
import { randomUUID } from "node:crypto";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { VERSION } from "../../src/core/base/version.ts";
import { run } from "../../src/tools/run-command.ts";
import { bash, RunningProcess } from "./shell.ts";

/** Those that Docker leaves to a container. */
const CAPABILITIES =
  "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE SETFCAP SETGID SETPCAP SETUID SYS_CHROOT";

const uniqueName = () => `qdfs-${randomUUID().slice(0, 8)}`;

/** Hosts 10.0.0.1 and up, each in a network namespace, and a client at their switch. */
export class Network implements Disposable {
  readonly #name = uniqueName();
  readonly #namespaces = [this.#name];

  constructor(hosts: number) {
    const ip = (namespace: string, line: string) => run(["ip", "-n", namespace, ...line.split(" ")]);
    run(["ip", "netns", "add", this.#name]);
    for (const line of ["link add hub type bridge", "addr add 10.0.0.254/24 dev hub", "link set hub up"]) ip(this.#name, line);
    for (let host = 1; host <= hosts; host += 1) {
      const namespace = `${this.#name}-${host}`;
      run(["ip", "netns", "add", namespace]);
      this.#namespaces.push(namespace);
      ip(this.#name, `link add to${host} up master hub type veth peer name eth0 netns ${namespace}`);
      for (const line of [`addr add 10.0.0.${host}/24 dev eth0`, "link set eth0 up", "link set lo up"]) ip(namespace, line);
    }
  }

  pathOf(host: number): string {
    return `/run/netns/${this.#namespaces[host]}`;
  }

  /** Runs commands on the client. */
  async run(commands: string): Promise<string> {
    return await new RunningProcess(["ip", "netns", "exec", this.#name, ...bash(commands)]).ok();
  }

  [Symbol.dispose](): void {
    for (const namespace of this.#namespaces) run(["ip", "netns", "delete", namespace]);
  }
}

/** Unpacks the OCI archive of an image into an empty directory. */
export function unpackImage(archive: string, layout: string) {
  run(["tar", "-xf", archive], layout);
  run(["umoci", "raw", "unpack", "--image", `${layout}:${VERSION}`, join(layout, "rootfs")]);
  const read = (file: string) => JSON.parse(readFileSync(join(layout, file), "utf8"));
  return { rootfs: join(layout, "rootfs"), config: read(read("manifest.json")[0].Config).config };
}

export interface ContainerOptions {
  readonly rootfs: string;
  /** The path of its network namespace. */
  readonly network: string;
  readonly args: readonly string[];
  readonly env: readonly string[];
  /** As in `1000:1000`. */
  readonly user: string;
  /** The directories of the host, by their paths in the container. */
  readonly volumes?: Readonly<Record<string, string>>;
  /** Mounted noexec, as Docker does. */
  readonly tmpfs?: readonly string[];
  readonly isReadOnly?: boolean;
  /** No capabilities, and no new privileges. */
  readonly isConfined?: boolean;
  /** Lets systemd make mounts and control groups inside the container's own. */
  readonly hasSystemd?: boolean;
}

export class Container implements AsyncDisposable {
  readonly #id = uniqueName();
  readonly #runc: readonly string[];
  readonly process: RunningProcess;
  readonly rootfs: string;

  constructor(scratch: string, options: ContainerOptions) {
    this.rootfs = options.rootfs;
    const bundle = mkdtempSync(join(scratch, "bundle-"));
    this.#runc = ["runc", "--root", join(bundle, "state")];
    run(["runc", "spec"], bundle);
    const spec = JSON.parse(readFileSync(join(bundle, "config.json"), "utf8"));
    const [uid, gid] = options.user.split(":").map(Number);
    const names = options.isConfined ? [] : [...CAPABILITIES.split(" "), ...(options.hasSystemd ? ["SYS_ADMIN"] : [])];
    const bounding = names.map((name) => `CAP_${name}`);
    Object.assign(spec.process, {
      terminal: false,
      user: { uid, gid },
      args: options.args,
      env: options.env,
      capabilities: uid === 0 ? { bounding, permitted: bounding, effective: bounding } : { bounding },
      noNewPrivileges: options.isConfined === true,
      rlimits: [],
    });
    spec.hostname = this.#id;
    spec.root = { path: options.rootfs, readonly: options.isReadOnly === true };
    spec.linux.namespaces.find(({ type }) => type === "network").path = options.network;
    if (!spec.linux.namespaces.some(({ type }) => type === "cgroup")) spec.linux.namespaces.push({ type: "cgroup" });
    if (options.hasSystemd) spec.mounts.find(({ type }) => type === "cgroup").options = ["nosuid", "noexec", "nodev", "rw"];
    for (const [destination, source] of Object.entries(options.volumes ?? {}))
      spec.mounts.push({ destination, source, type: "bind", options: ["rbind"] });
    for (const destination of options.tmpfs ?? [])
      spec.mounts.push({ destination, source: "tmpfs", type: "tmpfs", options: ["noexec", "nosuid", "nodev"] });
    writeFileSync(join(bundle, "config.json"), JSON.stringify(spec));
    this.process = new RunningProcess([...this.#runc, "run", "--bundle", bundle, this.#id]);
  }

  exec(command: readonly string[], cwd = "/"): RunningProcess {
    return new RunningProcess([...this.#runc, "exec", "--cwd", cwd, this.#id, ...command]);
  }

  async run(commands: string, cwd = "/"): Promise<string> {
    return await this.exec(bash(commands), cwd).ok();
  }

  /** Signals process 1, and resolves with its exit code. */
  async stop(signal = "TERM"): Promise<number> {
    await new RunningProcess([...this.#runc, "kill", this.#id, signal]).ended;
    return await this.process.ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("KILL");
  }
}
