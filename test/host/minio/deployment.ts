/** The drives of a real MinIO, in one or several sets and pools. They can be taken away and brought back. */
import { renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { ROOT_KEY } from "../../support/qdfs-server.ts";

export interface Layout {
  /** The number of drives in each pool. */
  readonly pools: readonly number[];
  /** The number of drives in each set. By default, a pool of up to 16 drives is one set. */
  readonly setSize?: number;
}

export class Deployment {
  /** The directories `data1`, `data2` and so on, numbered through all pools. */
  readonly drives: string[] = [];
  /** One argument for each pool, such as `HOME/data{1...4}`. */
  readonly volumes: string[] = [];
  readonly #home: string;
  readonly #setSize: number | undefined;

  constructor(home: string, { pools, setSize }: Layout) {
    this.#home = home;
    this.#setSize = setSize;
    for (const count of pools) this.addPool(count);
  }

  /** MinIO uses the pool from its next start on. */
  addPool(count: number): void {
    const first = this.drives.length + 1;
    this.volumes.push(join(this.#home, `data{${first}...${first + count - 1}}`));
    this.drives.push(...Array.from({ length: count }, (_, index) => join(this.#home, `data${first + index}`)));
  }

  /** Starts MinIO with `ROOT_KEY`. More than half of each set must be present. Disposing of the result kills it. */
  start({ release = "", variables = {} } = {}): ReturnType<typeof startMinio> {
    const own = {
      // Without this, MinIO refuses directories on the operating system's disk.
      MINIO_CI_CD: "1",
      // The scanner would heal stale drives at unpredictable times.
      _MINIO_SCANNER: "off",
      ...(this.#setSize && { MINIO_ERASURE_SET_DRIVE_COUNT: String(this.#setSize) }),
    };
    return startMinio(this.#home, { ...ROOT_KEY, release, volumes: this.volumes, variables: { ...own, ...variables } });
  }

  /**
   * Leaves a link to itself in the drive's place, so that every access fails. MinIO would format and heal a missing or empty
   * directory. Below a plain file, it takes objects for deleted, and its healing then deletes their shards on the other drives.
   */
  takeAway(drive: string): void {
    renameSync(drive, `${drive}.away`);
    symlinkSync(drive, drive);
  }

  /** The drive returns as it was. A running MinIO heals the objects that it reads. */
  bringBack(drive: string): void {
    rmSync(drive);
    renameSync(`${drive}.away`, drive);
  }
}
