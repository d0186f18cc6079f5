/** The space that `--prepare` leaves free for the writes of the running MinIO. */
import type { DriveSpace } from "../../adapters/storage/files/drive-space.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { formatSize } from "../../core/base/units.ts";
import type { NodeStatus } from "../../core/wire/generated/messages.ts";

const HEADROOM_SHARE = 0.05;

/** `totalBytes` is the used and the available space of a file system with one of MinIO's drives. */
export function headroomBytes(totalBytes: number): number {
  return Math.ceil(HEADROOM_SHARE * totalBytes);
}

export class Headroom {
  readonly #measure: (root: string) => DriveSpace;
  readonly #watched: readonly (DriveSpace & { readonly root: string })[];

  /**
   * Drives without a DataNode are watched too, because the datasets of a pool share their space. But such a drive is no obstacle
   * if it is full already: that is a reason to move to other disks.
   */
  constructor(roots: readonly string[], nodes: readonly NodeStatus[], measure: (root: string) => DriveSpace) {
    const devices = new Set(nodes.map(({ fileSystem }) => fileSystem?.device));
    this.#measure = measure;
    this.#watched = roots.map((root) => ({ root, ...measure(root) })).filter((one) => devices.has(one.device) || !isLow(one));
  }

  /** What must stay free on the file system of this DataNode. */
  readonly keepBytes = ({ fileSystem }: NodeStatus): number =>
    headroomBytes(this.#watched.find(({ device }) => device === fileSystem?.device)?.totalBytes ?? 0);

  /** @throws QdfsError STORAGE_FULL */
  require(hint: string): void {
    for (const { root } of this.#watched) {
      const space = this.#measure(root);
      if (!isLow(space)) continue;
      const kept = `--prepare leaves ${formatSize(headroomBytes(space.totalBytes))} for MinIO's writes`;
      throw new QdfsError("STORAGE_FULL", `only ${formatSize(space.freeBytes)} are free on ${root}, and ${kept}`, { hint });
    }
  }
}

function isLow({ freeBytes, totalBytes }: DriveSpace): boolean {
  return freeBytes < headroomBytes(totalBytes);
}
