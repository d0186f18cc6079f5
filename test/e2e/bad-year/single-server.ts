/** `qdfs server DIR` or `minio server DIR` on a machine of its own, run by a service manager as an ordinary user. */
import { chmodSync, copyFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { until } from "../../support/harness.ts";
import { CheckingClient } from "./checking-client.ts";
import type { Host } from "./site.ts";

export const SERVICE_USER = 1000;
const RECOVERY_MS = 120_000;

export class SingleServer {
  readonly directory: string;
  readonly #client: CheckingClient;
  readonly #program: string;
  #shiftS = 0;

  constructor(
    readonly kind: "qdfs" | "minio",
    readonly host: Host,
    executable: string,
  ) {
    this.directory = join(this.disk, "store");
    this.#client = new CheckingClient(host.site);
    this.#program = join(host.site.dir, kind);
    copyFileSync(executable, this.#program);
    for (const path of [host.site.dir, dirname(host.clock.env.LD_PRELOAD)]) chmodSync(path, 0o755);
    host.machine.binary = `${this.#program}.sh`;
    host.configure([this.directory]);
  }

  get disk(): string {
    return this.host.bays[0].path;
  }

  /** Creates the data directory if it is missing, and gives all of it to the service's user. */
  async chown(): Promise<void> {
    await this.shell(`mkdir -p ${this.directory}; chown -R ${SERVICE_USER}:${SERVICE_USER} ${this.directory}`);
  }

  /** Each start has a new, empty HOME, as a container has. */
  start(user = SERVICE_USER): void {
    const args = this.kind === "qdfs" ? '"$@"' : `server ${this.directory} >&2`;
    const script = `#!/bin/sh
      export HOME=$(mktemp -d -p ${this.host.site.dir}) MINIO_UPDATE=off MINIO_BROWSER=off MINIO_CALLHOME_ENABLE=off
      chown ${user} "$HOME"; cd "$HOME"
      exec setpriv --reuid ${user} --regid ${user} --clear-groups --pdeathsig KILL ${this.#program} ${args}`;
    writeFileSync(this.host.machine.binary, script, { mode: 0o755 });
    this.host.start();
  }

  /** Stands in for the scrub that qdfs begins by itself every two weeks, which may meet a fault. */
  async beginScrub(): Promise<void> {
    if (this.kind === "qdfs") await this.host.machine.exec([this.#program, "scrub"]);
  }

  shell(script: string): Promise<string> {
    return this.host.machine.shell(script);
  }

  /** The time of the machine and of its clients. */
  nowMs(): number {
    return Date.now() + this.#shiftS * 1_000;
  }

  /** Go reads the clock without the C library, so MinIO's cannot be stepped. It shows the answers at the right time. */
  stepClock(seconds: number): void {
    if (this.kind === "minio") return;
    this.#shiftS += seconds;
    this.host.clock.set(this.#shiftS);
  }

  request(method: string, path: string, { body, headers } = {}) {
    return this.#client.request(this.host, method, path, { body, headers: { ...headers, "X-Amz-Date": amzDate(this.nowMs()) } });
  }

  /** Repeats a request until it succeeds, because a server may take some time to start or to notice that a fault is over. */
  async eventually(method: string, path: string, options = {}): Promise<void> {
    let last = "";
    const succeeds = async () => {
      const { status, body } = await this.request(method, path, options);
      last = `${status} ${body}`;
      return status === 200;
    };
    await until(succeeds, "", RECOVERY_MS).catch(() => {
      throw new Error(`${this.kind} still answers ${method} ${path} with ${last}\n${this.host.log().slice(-2_000)}`);
    });
  }
}

export function amzDate(atMs: number): string {
  return new Date(atMs).toISOString().replaceAll(/[-:]|\.\d+/g, "");
}
