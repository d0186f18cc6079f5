/** A model of GitHub's Ubuntu runner: a clean Debian root directory with an ordinary user who has sudo. Needs root and rustup. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, renameSync, symlinkSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { bootstrapDebian } from "../../src/tools/release/image.ts";
import { run } from "../../src/tools/run-command.ts";
import { installDebian } from "../frontends/s3/sdks/installing.ts";
import { bash, RunningProcess } from "./shell.ts";
import { commitSources } from "./user.ts";

export interface Step {
  readonly run?: string;
  readonly uses?: string;
  readonly with?: Readonly<Record<string, unknown>>;
}

const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "qdfs-runner");
const HOME = "/home/runner";
const WORKSPACE = `${HOME}/work/qdfs/qdfs`;
const NODE = "/opt/hostedtoolcache/node";
const MICROMAMBA = `${HOME}/micromamba-bin`;
const CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt";
const PACKAGES = ["sudo", "git", "procps", "gpg", "libatomic1"]; // Node.js needs the last one.
const VARIABLES = [`HOME=${HOME}`, "CI=true", `NODE_EXTRA_CA_CERTS=${CERTIFICATES}`, "npm_config_audit=false"];

/** Plain files take the place of /proc/sys, so that no step changes a setting of this machine's kernel. */
const ENTER = `cd "$1"; mkdir upper work root
  mount -t overlay -o "lowerdir=$2,upperdir=upper,workdir=work" overlay root
  mount -t proc proc root/proc
  mount --bind root/opt/runner-model/sys root/proc/sys
  mount --bind -o ro "$(rustup show home)" root${HOME}/.rustup
  shift 2
  exec chroot --userspec=runner:runner root env -i --chdir=${WORKSPACE} "$@"`;

function findProgram(name: string): string {
  const path = Bun.which(name);
  if (path === null) throw new Error(`the model of the runner takes ${name} from this machine: install it first`);
  return realpathSync(path);
}

async function unpackDebian(root: string): Promise<void> {
  const tar = join(CACHE, `debian-${PACKAGES.join("-")}.tar`);
  if (!existsSync(tar)) {
    await installDebian("mmdebstrap", "debian-archive-keyring");
    mkdirSync(CACHE, { recursive: true });
    bootstrapDebian(`${tar}.new.tar`, PACKAGES);
    renameSync(`${tar}.new.tar`, tar);
  }
  run(["tar", "--numeric-owner", "-xf", tar], root);
}

/** The state of a runner after some steps. Each command adds an overlay, so jobs that begin alike share that work. */
export class HostedRunner {
  readonly #scratch: string;
  readonly #layers: string;
  readonly #path: string;
  readonly #successors = new Map<string, Promise<HostedRunner>>();

  private constructor(scratch: string, layers: string, path: string) {
    this.#scratch = scratch;
    this.#layers = layers;
    this.#path = path;
  }

  static async create(scratch: string): Promise<HostedRunner> {
    const root = join(scratch, "base");
    mkdirSync(join(root, "opt/runner-model/sys"), { recursive: true });
    await unpackDebian(root);
    const copy = (from: string, to: string): void => cpSync(from, join(root, to), { recursive: true, verbatimSymlinks: true });
    for (const file of ["/etc/hosts", "/etc/resolv.conf", CERTIFICATES]) copy(realpathSync(file), file);
    copy(findProgram("rustup"), `${HOME}/.cargo/bin/rustup`);
    copy(findProgram("micromamba"), `${MICROMAMBA}/micromamba`);
    copy(findProgram("node"), `${NODE}/bin/node`);
    copy(join(findProgram("npm"), "../.."), `${NODE}/lib/node_modules/npm`);
    symlinkSync("../lib/node_modules/npm/bin/npm-cli.js", join(root, NODE, "bin/npm"));
    commitSources(join(root, WORKSPACE));
    run(["chroot", root, ...bash(readFileSync(join(import.meta.dir, "runner-root.sh"), "utf8"))]);
    return new HostedRunner(scratch, root, `${HOME}/.cargo/bin:/usr/sbin:/usr/bin`);
  }

  /** Runs steps in order, and rejects with the output of the first that fails. This runner stays as it is. */
  async runSteps([step, ...others]: readonly Step[]): Promise<HostedRunner> {
    if (step === undefined) return this;
    const key = JSON.stringify(step);
    const next = this.#successors.get(key) ?? (step.run === undefined ? this.#imitateAction(step) : this.#runCommands(step.run));
    this.#successors.set(key, next);
    return await (await next).runSteps(others);
  }

  /** Other people's actions need GitHub, so their files are there from the start, and only the PATH changes. */
  async #imitateAction(step: Step): Promise<HostedRunner> {
    const addPath = (bin: string): HostedRunner => new HostedRunner(this.#scratch, this.#layers, `${bin}:${this.#path}`);
    switch (step.uses?.split("@")[0]) {
      case "actions/setup-node":
        return addPath(`${NODE}/bin`);
      case "mamba-org/setup-micromamba":
        return addPath(MICROMAMBA);
      case "actions/checkout":
      case "actions/download-artifact":
      case "actions/upload-artifact":
        return this;
      default:
        throw new Error(`the model of the runner does not know the action ${step.uses}`);
    }
  }

  async #runCommands(commands: string): Promise<HostedRunner> {
    const layer = mkdtempSync(join(this.#scratch, "step-"));
    const enter = ["unshare", "--mount", "--pid", "--kill-child", ...bash(ENTER), "enter", layer, this.#layers];
    await new RunningProcess([...enter, ...VARIABLES, `PATH=${this.#path}`, ...bash(commands)]).ok();
    return new HostedRunner(this.#scratch, `${layer}/upper:${this.#layers}`, this.#path);
  }
}
