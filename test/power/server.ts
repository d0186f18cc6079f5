/**
 * The process behind the disks of power-disks.ts. It serves the file system whose device is descriptor 3. Each directory in the
 * root is a disk. Write an order in JSON to the file `control`, and then read the answer from it.
 */

import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import type { Random } from "../../src/core/ports.ts";
import { Directory, type Entry, StoredFile } from "./disk-tree.ts";
import { FuseServer } from "./fuse-server.ts";
import type { FlushBehaviour, Order } from "./orders.ts";

const DEVICE = 3;

/** What a power loss at one moment would have left. */
interface Moment {
  readonly disk: Directory;
  readonly note: string;
}

class Disks {
  readonly root = new Directory(0o755);
  /** The last rule that matches a path applies. */
  readonly #flushRules: { readonly path: RegExp; readonly flush: FlushBehaviour }[] = [];
  #watched: { readonly disk: string; readonly chance: number; readonly random: Random } | undefined;
  #moments: Moment[] = [];
  #note = "";
  overQuota: RegExp | undefined;
  readonly badSectors: { readonly path: RegExp; readonly offset: number }[] = [];

  flush(entry: Entry): boolean {
    const rule = this.#flushRules.findLast(({ path }) => path.test(entry.path))?.flush ?? "works";
    this.moment();
    if (rule === "works") entry.flush();
    if (rule === "fails") entry.failToFlush();
    this.moment();
    return rule !== "fails";
  }

  /** Keeps what a power loss would leave now, if chance says so. */
  moment(): void {
    if (this.#watched === undefined) return;
    const { disk, chance, random } = this.#watched;
    if (random.unit() >= chance) return;
    this.#moments.push({ disk: this.#disk(disk).afterPowerLoss(random.unit() < 0.5 ? random : undefined), note: this.#note });
  }

  obey(order: Order): string {
    switch (order.do) {
      case "add":
        this.root.set(order.disk, new Directory(0o755));
        return "";
      case "lose-power":
        this.root.set(
          order.disk,
          this.#disk(order.disk).afterPowerLoss(order.seed === null ? undefined : seededRandom(order.seed)),
        );
        return "";
      case "flush-rule":
        this.#flushRules.push({ path: new RegExp(order.path), flush: order.flush });
        return "";
      case "quota":
        this.overQuota = order.path === null ? undefined : new RegExp(order.path);
        return "";
      case "bad-sector":
        this.badSectors.push({ path: new RegExp(order.path), offset: order.offset });
        return "";
      case "watch":
        this.#watched = { disk: order.disk, chance: order.chance, random: seededRandom(order.seed) };
        this.#moments = [];
        return "";
      case "note":
        this.#note = order.text;
        return "";
      case "end-watch":
        this.#watched = undefined;
        return String(this.#moments.length);
      case "show": {
        const moment = this.#moments[order.moment];
        if (moment === undefined) throw new Error(`there is no moment ${order.moment}`);
        this.root.set(order.disk, moment.disk);
        return moment.note;
      }
    }
  }

  #disk(name: string): Directory {
    const disk = this.root.names.get(name);
    if (!(disk instanceof Directory)) throw new Error(`there is no disk ${name}`);
    return disk;
  }
}

class Control extends StoredFile {
  readonly #disks: Disks;

  constructor(disks: Disks) {
    super(0o600);
    this.#disks = disks;
  }

  override write(bytes: Uint8Array): void {
    const order: Order = JSON.parse(new TextDecoder().decode(bytes));
    const answer = new TextEncoder().encode(this.#disks.obey(order));
    super.resize(0);
    super.write(answer, 0);
  }

  /** Ignored: a program that writes an order truncates the file, and would cut the answer. */
  override resize(): void {}
}

const disks = new Disks();
const control = new Control(disks);
disks.root.set("control", control);
new FuseServer(DEVICE, disks.root, {
  moment: () => disks.moment(),
  flush: (entry) => disks.flush(entry),
  isOverQuota: (entry) => disks.overQuota?.test(entry.path) ?? false,
  isUnreadable: (entry, start, end) =>
    disks.badSectors.some(({ path, offset }) => start <= offset && offset < end && path.test(entry.path)),
  isLive: (entry) => entry === control,
}).run();
