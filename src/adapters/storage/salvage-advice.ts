/** Says what the owner of a DataNode can do whose database is damaged. */
import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { detailsOf } from "../../core/base/error-details.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { FailingFile } from "./files/failing-file.ts";
import type { Identity } from "./files/identity.ts";
import type { SealingKey } from "./files/sealing-key.ts";
import { describeCutOff, IF_CUT_OFF } from "./pages/cut-off.ts";
import { pagesOf, statedPageBytes } from "./pages/pages.ts";
import { isDamage, LARGE_PAGE_BYTES } from "./sqlite/sqlite.ts";

/** This file exists while a salvage exchanges the databases (salvage/swap.ts). */
export const SALVAGE_PLAN = "salvage.json";

export const IF_TORN =
  "If this directory was copied from a running server, copy it again instead, or restore another backup, because the database may have changed while it was read";

interface DamagedDirectory {
  readonly path: string;
  readonly identity: Identity;
  readonly key: SealingKey | undefined;
}

export function salvageCommand(dataDir: string): string {
  return `\`${shellCommand`qdfs salvage ${resolve(dataDir)}`}\``;
}

/** The cluster map is in the damaged database, so only the layout hints at other disks. The salvage itself reads the map. */
function adviseOnDamage(dataDir: string, { node, dataKey }: Identity, opening = "To repair the database"): string {
  const has = (name: string): boolean => existsSync(join(dirname(resolve(dataDir)), name));
  const isOnlyDisk = basename(dataDir) === "dn1" && has("node_count") && !has("dn2") && !has("machine.json");
  const command = `${salvageCommand(dataDir)}${dataKey === undefined ? "" : " with the server's --key-file"}`;
  const salvage = `stop the server, and run ${command}, which rescues the intact records and names what is lost`;
  if (isOnlyDisk) return `${opening}, ${salvage}`;
  return `If other DataNodes have its data, keep this directory, put an empty one in its place, and run \`qdfs doctor\`, which says how to replace ${nodeName(node)}. Otherwise ${salvage}`;
}

/** The refusal of a start on a damaged node.db. It names the cause, and then the step that fits this cause. */
export function refusalOfDamage(error: QdfsError, { path, identity, key }: DamagedDirectory, isCopy: boolean): QdfsError {
  const file = join(path, "node.db");
  const cutOff = findCutOff(file, key);
  const message =
    cutOff === undefined
      ? `${error.message}. ${adviseOnDamage(path, identity)}${isCopy ? `. ${IF_TORN}` : ""}`
      : `the database is damaged: ${file} ${cutOff}. ${IF_CUT_OFF}. ${adviseOnDamage(path, identity, "Otherwise")}`;
  return new QdfsError(error.code, message, error.details);
}

/** The database must not be open, because closing the file would release SQLite's locks. */
function findCutOff(path: string, key: SealingKey | undefined): string | undefined {
  using file = new FailingFile(path);
  using log = new FailingFile(`${path}-wal`);
  return describeCutOff(file, pagesOf(file, log, statedPageBytes(file, LARGE_PAGE_BYTES), key));
}

/** Adds the advice to an error about a damaged or unreadable node.db. Other errors are returned unchanged. */
export function withDamageAdvice(error: unknown, dataDir: string, identity: Identity): unknown {
  if (!(error instanceof QdfsError) || identity.role !== "datanode") return error;
  if (error.message.includes("qdfs salvage")) return error; // the advice is not given twice
  const isUnreadable = /^SQLITE_IOERR_(READ|CORRUPTFS)$/.test(String(error.details.sqlite));
  const seemsForeign = error.details.format !== undefined || detailsOf(error, "DATA_DIR_UNUSABLE").foreignDisk !== undefined;
  if (seemsForeign) {
    const advice = `If neither a newer qdfs nor a copy has changed this file, it is damaged: run ${salvageCommand(dataDir)}`;
    return new QdfsError(error.code, `${error.message}. ${advice}`, error.details);
  }
  if (!isDamage(error) && !isUnreadable) return error;
  return new QdfsError(error.code, `${error.message}. ${adviseOnDamage(dataDir, identity)}`, error.details);
}

/** @throws QdfsError DATA_DIR_UNUSABLE */
export function refuseUnfinishedSalvage(path: string): void {
  if (existsSync(join(path, "node.db")) || !existsSync(join(path, SALVAGE_PLAN))) return;
  const why = `a salvage was interrupted. Run ${salvageCommand(path)} again, which completes it`;
  throw new QdfsError("DATA_DIR_UNUSABLE", `data directory ${path}: ${why}`, { path });
}
