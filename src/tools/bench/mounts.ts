/** Times everyday programs on `qdfs mount` and on the mount of SeaweedFS, in turn. */
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { medianOf } from "../../core/base/metrics/median.ts";
import { andList } from "../../core/base/text.ts";
import { MIB } from "../../core/limits.ts";
import { Daemon } from "./daemon.ts";
import { eventually, type Setup } from "./store.ts";
import { startServers } from "./stores/qdfs.ts";
import { startFiler } from "./stores/seaweedfs.ts";

export interface MountSettings {
  /** Number of files in the test tree. The repository and the directory that rsync copies have a tenth as many. */
  readonly files: number;
  readonly largeBytes: number;
  readonly rounds: number;
}

/**
 * Shell commands, which run in this order in a new directory of the mount. `$IN` is a local directory with their inputs.
 * `command` does the same with the command line of qdfs, where `$REMOTE` is that new directory.
 */
export const WORKLOADS = {
  untar: { run: 'tar -xf "$IN/tree.tar"' },
  list: { before: "sleep 1.1", run: "ls -lR tree" }, // by then, the kernel has to ask for the attributes again
  remove: { run: "rm -r tree" },
  clone: { run: 'git clone -q "file://$IN/tree/0" clone' },
  rsync: { run: 'rsync -a --exclude .git "$IN/tree/0/" copy' },
  write: { run: 'dd if="$IN/large" of=large bs=1M conv=fsync status=none', command: 'put "$IN/large" "$REMOTE/put"' },
  read: {
    before: "dd if=large iflag=nocache count=0 status=none",
    run: "dd if=large of=/dev/null bs=1M status=none",
    command: 'cat "$REMOTE/put"',
  },
  change: { run: "printf 12345678 | dd of=large bs=8 seek=1000 conv=notrunc,fsync status=none" },
  save: { run: "for n in $(seq 50); do echo $n >text.new; mv text.new text; done" },
  sqlite: { run: 'sqlite3 -bail table.db <"$IN/commits.sql"' },
} as const satisfies Record<string, { readonly before?: string; readonly run: string; readonly command?: string }>;

export type Workload = keyof typeof WORKLOADS;
export type Runner = "qdfs" | "seaweedfs" | "command";

export interface MountTimes {
  readonly settings: MountSettings;
  /** Medians, in seconds. */
  readonly seconds: Readonly<Record<Runner, Partial<Record<Workload, number>>>>;
}

export const SQLITE_COMMITS = 50;
/** The programs that the workloads need, and the one that unmounts. */
const PROGRAMS = ["git", "rsync", "sqlite3", "fusermount3"];
const FILES_PER_DIRECTORY = 20;
const GIT = { GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_NOSYSTEM: "1" };

export async function measureMounts(
  setups: { readonly qdfs: Setup; readonly seaweedfs: Setup },
  settings: MountSettings,
  say: (text: string) => void,
): Promise<MountTimes> {
  const missing = PROGRAMS.filter((program) => Bun.which(program) === null);
  if (missing.length > 0) throw new Error(`the benchmark of mounts needs ${andList(missing)}, which must be on the PATH`);
  const inputs = join(setups.qdfs.dataDir, "inputs");
  await makeInputs(inputs, settings);
  const servers = await startServers(setups.qdfs);
  await servers.ok(["mkdir", "/mounted"]);
  const filer = await startFiler(setups.seaweedfs);
  const points = {
    qdfs: await mountWith(setups.qdfs, (point) => ["mount", "/mounted", point, "--cache", "cache"], servers.env),
    seaweedfs: await mountWith(setups.seaweedfs, (point) => [
      ...["-logtostderr", "mount", `-filer=${filer}`, `-dir=${point}`],
      ...["-cacheDir=.", "-localSocket=mount.sock", "-allowOthers=false"],
    ]),
  };
  const rounds: Record<Runner, Map<string, number[]>> = { qdfs: new Map(), seaweedfs: new Map(), command: new Map() };
  const time = async (runner: Runner, name: string, script: string, cwd: string, round: number): Promise<void> => {
    const beganMs = performance.now();
    await shell(script, cwd, { ...servers.env, IN: inputs, QDFS: setups.qdfs.executable, REMOTE: `/mounted/${round}` });
    rounds[runner].set(name, [...(rounds[runner].get(name) ?? []), (performance.now() - beganMs) / 1000]);
  };
  for (let round = 1; round <= settings.rounds; round += 1) {
    say(`mounts, round ${round}`);
    for (const { point } of Object.values(points)) await shell(`mkdir ${round}`, point);
    for (const [name, workload] of Object.entries(WORKLOADS)) {
      for (const runner of round % 2 === 1 ? (["qdfs", "seaweedfs"] as const) : (["seaweedfs", "qdfs"] as const)) {
        const cwd = join(points[runner].point, String(round));
        if ("before" in workload) await shell(workload.before, cwd);
        await time(runner, name, workload.run, cwd, round);
      }
      if ("command" in workload) await time("command", name, `"$QDFS" ${workload.command}`, inputs, round);
    }
  }
  const medians = (runner: Runner) => Object.fromEntries([...rounds[runner]].map(([name, times]) => [name, medianOf(times)]));
  return { settings, seconds: { qdfs: medians("qdfs"), seaweedfs: medians("seaweedfs"), command: medians("command") } };
}

export async function mountWith(
  setup: Setup,
  argsOf: (point: string) => readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<{ readonly point: string; readonly pid: number }> {
  const point = join(setup.dataDir, "point");
  mkdirSync(point);
  const { pid } = new Daemon(setup, "mount", argsOf(point), env);
  setup.cleanup.defer(() => void Bun.spawnSync(["fusermount3", "-uz", point]));
  await eventually(async () => {
    if (statSync(point).dev === statSync(setup.dataDir).dev) throw new Error(`nothing is mounted: see ${setup.logDir}`);
  });
  return { point, pid };
}

/** Files of 0.1 to 8 KB in ten directories, of which the first is a repository. */
export async function makeInputs(directory: string, { files, largeBytes }: Omit<MountSettings, "rounds">): Promise<void> {
  for (let index = 0; index < files; index += 1) {
    const path = join(
      directory,
      "tree",
      String(index % 10),
      String(Math.floor(index / 10 / FILES_PER_DIRECTORY)),
      `${index}.txt`,
    );
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, randomBytes(50 + ((index * 997) % 4000)).toString("hex"));
  }
  for (let done = 0; done < largeBytes; done += MIB) appendFileSync(join(directory, "large"), randomBytes(MIB));
  const insert = "insert into t values (randomblob(1000));\n";
  writeFileSync(join(directory, "commits.sql"), `create table t (b blob);\n${insert.repeat(SQLITE_COMMITS)}`);
  const commit = "git -c user.name=bench -c user.email=bench@example.org commit -qm files";
  await shell(`tar -cf tree.tar tree && cd tree/0 && git init -q && git add . && ${commit}`, directory);
}

async function shell(script: string, cwd: string, variables: Readonly<Record<string, string>> = {}): Promise<void> {
  const env = { PATH: process.env.PATH ?? "", ...GIT, ...variables };
  const child = Bun.spawn(["sh", "-ec", `cd "$0"; ${script}`, cwd], { env, stdout: "ignore", stderr: "pipe" });
  const [said, exit] = await Promise.all([child.stderr.text(), child.exited]);
  if (exit !== 0) throw new Error(`${script} has failed in ${cwd}: ${said.trim()}`);
}
