/** The program that nas.test.ts runs inside the guests' network: `scenarios.ts DIR SCENARIO`. */
import assert from "node:assert/strict";
import { until } from "../../support/harness.ts";
import { Host, Nas } from "./guest.ts";
import { Ledger } from "./ledger.ts";

const WAIT_MS = 180_000;
const RESTART_MS = 5_000;
const PAUSE_MS = 200;
const PUTS_PER_STEP = 15;

const [directory = "", scenario = ""] = process.argv.slice(2);
const nas = new Nas(directory, 2);
const first = new Host(directory, 3);
const second = new Host(directory, 4);
const ledger = new Ledger();

function step(text: string): void {
  console.log(`${Math.round(performance.now() / 1000)} s: ${text}`);
}

/** Sends puts to a host all the time, whether it serves or not. */
class Writer {
  acknowledged = 0;
  #isStopped = false;
  readonly #done: Promise<void>;

  constructor(host: Host) {
    this.#done = this.#write(host);
  }

  async progress(): Promise<void> {
    const wanted = this.acknowledged + PUTS_PER_STEP;
    await until(() => this.acknowledged >= wanted, "more puts are acknowledged", WAIT_MS);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#done;
  }

  async #write(host: Host): Promise<void> {
    while (!this.#isStopped) {
      if (await ledger.tryPut(host.s3)) this.acknowledged += 1;
      await Bun.sleep(PAUSE_MS);
    }
  }
}

async function start(host: Host): Promise<void> {
  assert(await host.start(), `the server on ${host.address} does not start`);
}

async function refusalOf(host: Host): Promise<string> {
  assert(!(await host.start()), `the server on ${host.address} starts`);
  const log = await host.log();
  step(`refused: ${log.trim().split("\n").at(-1)}`);
  return log;
}

async function createStore(): Promise<void> {
  step("the first host creates a store");
  await start(first);
  await ledger.createBucket(first.s3);
  await ledger.putSome(first.s3);
}

async function verify(host: Host): Promise<void> {
  step(`all ${await ledger.verify(host.s3)} acknowledged objects are intact`);
}

async function compactAndRestart(host: Host): Promise<void> {
  step("the server is stopped, and its database is compacted");
  await host.stop();
  await host.run("qdfs compact /mnt/data");
  await start(host);
  await verify(host);
}

async function mountNfs(source: string, options: string): Promise<void> {
  await Promise.all([nas.boot().then(() => nas.serveNfs()), first.boot(), second.boot()]);
  for (const host of [first, second]) await host.run(`mount -t nfs -o hard,${options} ${nas.address}:${source} /mnt`);
}

async function survivesFaults(source: string, options: string): Promise<void> {
  await mountNfs(source, options);
  await createStore();
  assert.equal((await nas.run("stat -c %U /disk/share/data")).trim(), "nobody", "root is squashed");
  const [toFirst, toSecond] = [new Writer(first), new Writer(second)];
  await toFirst.progress();

  step("the NAS loses power and restarts");
  await nas.cutPower();
  await nas.boot();
  await nas.serveNfs();
  await toFirst.progress();

  step("a second host tries to use the directory");
  assert.match(await refusalOf(second), /DATA_DIR_LOCKED/);
  await assert.rejects(second.run("qdfs compact /mnt/data --json"), /DATA_DIR_LOCKED/);
  await toFirst.progress();
  assert.equal(toSecond.acknowledged, 0);

  step("the first host loses power, and the second is restarted as by a service manager");
  await first.cutPower();
  const stopped = toFirst.stop();
  const endMs = performance.now() + WAIT_MS;
  while (!(await second.start())) {
    assert.match(await second.log(), /DATA_DIR_LOCKED/);
    assert(performance.now() < endMs, "the second host never takes over");
    await Bun.sleep(RESTART_MS);
  }
  await toSecond.progress();
  await Promise.all([stopped, toSecond.stop()]);
  await verify(second);
  await compactAndRestart(second);
}

async function staleLock(): Promise<void> {
  await mountNfs("/disk/share", "vers=3");
  await createStore();
  await first.cutPower();
  assert.match(await refusalOf(second), /by a machine that went down.*`nolock`/s);
  await second.run(`umount /mnt; mount -t nfs -o hard,vers=3,nolock ${nas.address}:/disk/share /mnt`);
  await start(second);
  await verify(second);
}

async function smb(): Promise<void> {
  const mount = `modprobe -a cifs nls_utf8; mount -t cifs //${nas.address}/share /mnt -o guest,vers=3.0`;
  await Promise.all([nas.boot().then(() => nas.serveSmb()), first.boot()]);
  await first.run(mount);
  assert.match(await refusalOf(first), /the cifs volume at \/mnt cannot lock files.*`nobrl`/s);
  assert.equal(await nas.run("find /disk/share -name identity.json"), "");
  await first.run(`umount /mnt; ${mount},nobrl`);
  await createStore();
  await compactAndRestart(first);
}

async function plan9(): Promise<void> {
  await Promise.all([nas.boot().then(() => nas.serve9p()), first.boot()]);
  await first.run(
    `modprobe -a 9p 9pnet_fd; mount -t 9p -o trans=tcp,aname=/disk/share,uname=root,access=user ${nas.address} /mnt`,
  );
  await createStore();
  await compactAndRestart(first);
}

const SCENARIOS: Readonly<Record<string, () => Promise<void>>> = {
  nfs4: () => survivesFaults("/", "vers=4.2"),
  nolock: () => survivesFaults("/disk/share", "vers=3,nolock"),
  "stale-lock": staleLock,
  smb,
  "9p": plan9,
};

try {
  await (SCENARIOS[scenario] ?? assert.fail(`there is no scenario "${scenario}"`))();
} catch (error) {
  console.error(error);
  for (const host of [first, second]) console.error(`${host.address}: ${(await host.log().catch(() => "no log")).slice(-6_000)}`);
  process.exit(1);
}
