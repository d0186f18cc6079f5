/**
 * What happens to a cluster in a bad year. Each event causes a failure, takes the physical steps that the manual describes, and
 * leaves the rest to the doctor's commands. It returns when the cluster is healthy.
 */
import { expect } from "bun:test";
import { until } from "../../support/harness.ts";
import { statusOf } from "../machine-objects.ts";
import { SUBNETS } from "../machines.ts";
import type { CheckingClient } from "./checking-client.ts";
import type { Operator } from "./operator.ts";
import type { Bay, Host, Site } from "./site.ts";

/** The cluster's `--replace-after`, which makes an outage long. */
export const REPLACE_AFTER_S = 20;
const YEAR_S = 365 * 86_400;

export interface Scene {
  readonly site: Site;
  readonly client: CheckingClient;
  readonly operator: Operator;
  /** The machine that is hit, and one of its disks. */
  readonly victim: Host;
  readonly bay: Bay;
  /** The second machine, for events that hit two. */
  readonly second: Host;
  /** The machine on which the operator works. */
  readonly desk: Host;
  pick<Item>(items: readonly Item[]): Item;
}

type Events = Record<string, (scene: Scene) => Promise<void>>;

/** During these events, every write through the other machines must succeed. */
export const OF_ONE_MACHINE: Events = {
  async reboot({ operator, victim, desk }) {
    await victim.stop();
    victim.start();
    await operator.heals(desk);
  },

  async "power cut"({ operator, victim, desk }) {
    await victim.cutPower();
    await operator.learns(desk, victim.machine.address);
    victim.start();
    await operator.heals(desk);
  },

  async "long outage"({ client, operator, victim, second, desk }) {
    const bays = [...second.bays, ...desk.bays];
    const before = await Promise.all(bays.map((bay) => bay.fullness()));
    await victim.cutPower();
    await Bun.sleep(2.5 * REPLACE_AFTER_S * 1_000);
    for (const [index, bay] of bays.entries()) expect(await bay.fullness()).toBeLessThan(before[index] + 0.05);
    await client.check(second);
    victim.start();
    await operator.heals(desk);
  },

  async "dead disk"(scene) {
    const { operator, bay, desk } = scene;
    bay.cut();
    await learnsOf(scene, bay);
    await bay.detach();
    await bay.insertEmptyDisk();
    await operator.heals(desk, { hasLostDisks: true });
  },

  async "hung disk"(scene) {
    const { operator, victim, bay, desk, pick } = scene;
    const isAtBoot = pick([true, false]);
    if (isAtBoot) await victim.stop();
    await bay.hang();
    if (isAtBoot) victim.start();
    await learnsOf({ ...scene, desk: victim }, bay);
    await serves(victim);
    await bay.release();
    await operator.heals(desk);
  },

  async "late disk"(scene) {
    const { operator, victim, bay, desk } = scene;
    await victim.stop();
    await bay.unmount();
    victim.start();
    await learnsOf(scene, bay);
    await serves(victim);
    await bay.mount();
    await operator.heals(desk);
  },

  async "disk unmounted while in use"(scene) {
    await scene.bay.detach();
    await learnsOf(scene, scene.bay);
    await scene.bay.mount();
    await scene.operator.heals(scene.desk);
  },

  async "late address"({ site, operator, victim, desk }) {
    await victim.stop();
    await victim.machine.shell("ip address flush dev eth0");
    victim.start();
    await until(() => victim.log() !== "", "the server misses its address");
    await victim.machine.moveTo(site.subnet);
    await operator.heals(desk);
  },

  async "wrong clock"({ client, operator, victim, second, desk, pick }) {
    const isAtBoot = pick([true, false]);
    if (isAtBoot) await victim.cutPower();
    victim.clock.set(pick([YEAR_S, 10 * YEAR_S, -YEAR_S, 3_600 - Date.now() / 1_000]));
    if (isAtBoot) victim.start();
    await operator.learns(desk, "clock", victim.machine.address);
    for (let count = 0; count < 20; count += 1) await client.put(second, 100);
    await client.checkLocks(second);
    victim.clock.set(0);
    await operator.heals(desk);
  },

  async "damaged objects"({ client, operator, victim, bay, desk }) {
    const oldest = `find ${bay.path} -path '*/chunks/??/*' -size +200k -printf '%T@ %p\\n' | sort -n | head -n 5 | cut -d ' ' -f 2`;
    const files = (await victim.machine.shell(oldest)).trim().replaceAll("\n", " ");
    await victim.machine.shell(`for file in ${files}; do echo bit rot | dd of=$file bs=1 seek=5000 conv=notrunc; done`);
    const damaged = async () => (await victim.machine.shell(`grep -ls 'bit rot' ${files} || true`)).split("\n").length - 1;
    expect(await damaged()).toBe(5);
    await client.check(victim, 1);
    // This stands for the periodic scrub, which is days away.
    await desk.machine.run(["scrub", "--until-done"], { timeoutMs: 300_000 });
    await operator.heals(desk);
    expect(await damaged()).toBe(0);
  },
};

/** During these events, writes may fail. Those that were acknowledged must survive. */
export const OF_SEVERAL_MACHINES: Events = {
  async "power cut everywhere"({ site, operator, desk }) {
    await Promise.all(site.hosts.map((host) => host.cutPower()));
    for (const host of site.hosts) host.start();
    await operator.heals(desk);
  },

  async "boot without any disk"({ site, client, operator, desk }) {
    await Promise.all(site.hosts.map((host) => host.stop()));
    for (const bay of site.bays) await bay.unmount();
    for (const host of site.hosts) host.start();
    // A new cluster would be serving by then.
    await Bun.sleep(15_000);
    expect((await client.request(desk, "GET", "/locked/0")).status).toBe(503);
    for (const bay of site.bays) await bay.mount();
    await operator.heals(desk);
  },

  async "swapped disks"(scene) {
    const { operator, victim, second, desk } = scene;
    const [one, other] = [scene.bay, scene.pick(second.bays)];
    const swap = async () => {
      await Promise.all([victim.stop(), second.stop()]);
      for (const bay of [one, other]) await bay.unmount();
      [one.image, other.image] = [other.image, one.image];
      for (const bay of [one, other]) await bay.mount().then(() => bay.host.start());
    };
    await swap();
    for (const bay of [one, other]) await learnsOf(scene, bay);
    await swap();
    await operator.heals(desk);
  },

  async "new addresses"({ site, operator, desk }) {
    await Promise.all(site.hosts.map((host) => host.stop()));
    site.subnet = SUBNETS.find((subnet) => subnet !== site.subnet);
    for (const { machine } of site.hosts) await machine.moveTo(site.subnet);
    for (const host of site.hosts) host.configure();
    for (const host of site.hosts) host.start();
    await operator.heals(desk);
  },

  async "retired machine returns"(scene) {
    const { site, client, operator, victim, desk } = scene;
    const successor = await site.addHost();
    await restartInTurn(site.hosts);
    await operator.heals(desk);
    await desk.machine.ok(["retire", victim.machine.address], { timeoutMs: 300_000 });
    await victim.stop();
    site.hosts = site.hosts.filter((host) => host !== victim);
    const oldKey = site.rootKey;
    site.rootKey = { accessKey: `root-of-${successor.machine.name}`, secretKey: `secret-of-${successor.machine.name}` };
    await restartInTurn(site.hosts);
    await operator.heals(desk);

    // It still has its disks, the cluster secret, the old list and the old root key.
    victim.start();
    await until(() => victim.log().includes("has left"), "the retired machine is refused");
    await operator.heals(desk);
    expect((await client.request(desk, "GET", "/", { key: oldKey })).status).toBe(403);
    await victim.kill();
  },
};

/** These events begin while nothing is written, because a write that has only two copies yet need not survive them. */
export const WITHOUT_WRITES: Events = {
  async "two dead disks"({ operator, victim, second, desk, pick }) {
    const index = pick([0, 0, 1]);
    await Promise.all([victim.cutPower(), second.cutPower()]);
    for (const host of [victim, second]) {
      await host.bays[index].unmount();
      await host.bays[index].insertEmptyDisk();
      host.start();
    }
    await operator.heals(desk, { hasLostDisks: true });
  },
};

/** The operator can only touch a disk whose machine and directory the doctor has named. */
function learnsOf({ operator, desk }: Scene, bay: Bay): Promise<void> {
  return operator.learns(desk, bay.host.machine.address, bay.path);
}

async function serves({ machine }: Host): Promise<void> {
  await until(async () => (await statusOf(`${machine.s3}/minio/health/cluster`)) === 200, `${machine.name} serves S3`);
}

async function restartInTurn(hosts: readonly Host[]): Promise<void> {
  for (const host of hosts) {
    await host.stop();
    host.configure();
    host.start();
    await serves(host);
  }
}
