/** A Docker engine for one test, with its own socket, storage and network namespace. Needs root. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { bash, eventually, RunningProcess } from "./shell.ts";

export class DockerEngine implements AsyncDisposable {
  readonly #daemon: RunningProcess;
  readonly #enter: readonly string[];
  readonly #env: Record<string, string>;

  /** `tools` is what tools.sh prints, and `network` the path of a network namespace. */
  constructor(tools: string, directory: string, network: string) {
    const unpacked = join(tools, "../docker");
    this.#enter = ["nsenter", `--net=${network}`];
    this.#env = {
      PATH: `${unpacked}/usr/bin:${unpacked}/usr/sbin:${tools}:${process.env.PATH}`,
      LD_LIBRARY_PATH: `${unpacked}/lib/x86_64-linux-gnu:${unpacked}/usr/lib/x86_64-linux-gnu`,
      HOME: directory,
      DOCKER_HOST: `unix://${directory}/docker.sock`,
    };
    const settings = {
      hosts: [this.#env.DOCKER_HOST],
      "data-root": join(directory, "data"),
      "deprecated-key-path": join(directory, "key.json"),
      iptables: false,
    };
    writeFileSync(join(directory, "daemon.json"), JSON.stringify(settings));
    // With empty directories in their places, the engine neither finds the machine's containerd nor leaves files behind.
    const start = "for path in /run /opt; do mount -t tmpfs tmpfs $path; done; exec dockerd --config-file ~/daemon.json";
    this.#daemon = new RunningProcess([...this.#enter, "unshare", "--mount", ...bash(start)], { env: this.#env });
  }

  async ready(): Promise<void> {
    await Promise.race([eventually(() => this.run("docker version")), this.#daemon.ok()]);
  }

  /** Runs commands in the engine's network namespace, where its containers' ports are published. */
  async run(commands: string, cwd?: string): Promise<string> {
    return await new RunningProcess([...this.#enter, ...bash(commands)], { cwd, env: this.#env }).ok();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#daemon.stop();
  }
}
