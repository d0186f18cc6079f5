/** What the fixtures of brokers share: their Debian packages, a certificate, and a process that can be started again. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../children.ts";
import { run } from "../run-command.ts";
import type { BrokerKind, Certificate } from "./broker.ts";

const READY_MS = 180_000;
const POLL_MS = 250;

export function fromDebian(debianPackage: string, isInstalled: () => boolean): Pick<BrokerKind, "isInstalled" | "install"> {
  const install = `DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ${debianPackage}`;
  return {
    isInstalled,
    install() {
      if (!isInstalled()) run(["flock", "/var/lib/apt", "sh", "-c", `apt-get update && ${install}`]);
    },
  };
}

export function makeCertificate(directory: string): Certificate {
  const [certFile, keyFile] = [join(directory, "certificate.pem"), join(directory, "key.pem")];
  const request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=broker".split(" ");
  run([...request, "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", keyFile, "-out", certFile]);
  return { certFile, keyFile };
}

interface ServerProgram {
  readonly command: readonly string[];
  /** The working directory, which also gets the log. */
  readonly directory: string;
  readonly variables?: Readonly<Record<string, string>>;
  /** Default: SIGTERM. */
  readonly stopSignal?: NodeJS.Signals;
  /** Is repeated after each start, until it resolves. */
  connect(): Promise<unknown>;
}

export class ServerProcess {
  readonly #program: ServerProgram;
  #child: Bun.Subprocess | undefined;

  constructor(program: ServerProgram) {
    this.#program = program;
  }

  /** Resolves when the server answers. */
  async start(): Promise<void> {
    const { command, directory, variables, connect } = this.#program;
    const log = join(directory, "server.log");
    const env = { PATH: process.env.PATH, HOME: directory, ...variables };
    const child = Bun.spawn([...command], { cwd: directory, env, stdout: Bun.file(log), stderr: Bun.file(log) });
    endWithThisProcess(child);
    this.#child = child;
    for (const endMs = performance.now() + READY_MS; ; await Bun.sleep(POLL_MS)) {
      try {
        return void (await connect());
      } catch (cause) {
        if (child.exitCode === null && child.signalCode === null && performance.now() < endMs) continue;
        await this.stop();
        throw new Error(`${command.join(" ")} has not started: ${readFileSync(log, "utf8").slice(-2_000)}`, { cause });
      }
    }
  }

  async stop(): Promise<void> {
    this.#child?.kill(this.#program.stopSignal ?? "SIGTERM");
    await this.#child?.exited;
  }
}
