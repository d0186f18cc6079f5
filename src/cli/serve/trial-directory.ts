/**
 * The data directory of a SuperNode or DataNode that is started without --data. Only a trial on loopback has one. Anywhere else,
 * a forgotten flag would start an empty server in place of the real one.
 */

import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { addressesIn, tokenIn } from "../../core/access/token.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { isLoopback, parseAddress } from "../../core/base/units.ts";
import type { Environment } from "../../host/local/small-file.ts";
import { DATA_DEFAULT, SUPER } from "../../host/supervisor/up-directory.ts";
import { DEFAULTS } from "../flags/defaults.ts";

export type ServerRole = "supernode" | "datanode";

export interface ServerStart {
  readonly role: ServerRole;
  readonly host: string;
  readonly port: number;
  /** The addresses or the token of the cluster that the server joins. */
  readonly peers: readonly string[];
  /** The values of the flags that rule out a trial, by their names. */
  readonly flags: Readonly<Record<string, string | boolean | undefined>>;
}

export function trialDirectoryName(role: ServerRole, port: number | "PORT"): string {
  return join(DATA_DEFAULT, `${role}-${port}`);
}

/** @throws QdfsError BAD_USAGE if this start is not a trial */
export function trialDirectory(start: ServerStart, env: Environment = process.env): string {
  const reason = whyNoTrial(start, env);
  if (reason === undefined) return resolve(trialDirectoryName(start.role, start.port));
  throw new QdfsError("BAD_USAGE", `--data DIR is required ${reason}`, {
    hint: `name the directory in which this server keeps its data. Only a trial on 127.0.0.1 defaults to ./${trialDirectoryName(start.role, "PORT")}`,
  });
}

/** A trial and `qdfs up` have the same default directory, but are separate clusters. This is the notice for the trial. */
export function storeBesideTrial(trialDir: string): readonly string[] {
  const shared = dirname(trialDir);
  if (!existsSync(join(shared, SUPER))) return [];
  return [`${shared} also holds another cluster, which \`qdfs up\` or \`npm start\` runs. This trial does not have its files`];
}

/** Like storeBesideTrial, for `qdfs up`. */
export function trialBesideStore(dataDir: string): readonly string[] {
  if (!existsSync(join(dataDir, `supernode-${DEFAULTS.supernode.port}`))) return [];
  return [`${dataDir} also holds another cluster, which \`qdfs supernode\` runs. This store does not have its files`];
}

function whyNoTrial({ host, port, peers, flags }: ServerStart, env: Environment): string | undefined {
  if (env.QDFS_SYSTEMD_UNIT) return "in a systemd unit";
  if (!isLoopback(host)) return "with a --host that other machines can reach";
  if (tokenIn(peers) !== undefined) return "with a token";
  if (addressesIn(peers).some((peer) => !isLoopback(parseAddress(peer).host))) return "to join a cluster on another address";
  if (port === 0) return "with --port 0";
  const given = Object.keys(flags).find((name) => flags[name] !== undefined && flags[name] !== false);
  return given && `with ${given}`;
}
