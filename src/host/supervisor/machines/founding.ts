/**
 * Makes the first machine's directories a secure cluster whose recovery key is the cluster secret. They may be empty, or hold the
 * cluster of `qdfs server DIR`, which is usually open. All of this happens on loopback, so no port is ever open to the network
 * without authentication. Each step can be repeated: until the machine's record is written, the next start begins again.
 */

import { type Client, connect } from "../../../client/connect.ts";
import type { Token } from "../../../core/access/token.ts";
import { deadline, retry } from "../../../core/base/concurrency/retry.ts";
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import { codeOf, ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { formatAddress } from "../../../core/base/units.ts";
import { accountsIn, isOpen } from "../../../core/cluster/accounts.ts";
import { standingOf } from "../../../core/cluster/map/standing.ts";
import { hasSeveral, memberWith } from "../../../core/cluster/map/supernodes.ts";
import { type ClusterMap, SecurityMode, Standing } from "../../../core/wire/generated/messages.ts";
import { type ReadyLine, SECRET_ENV } from "../child-protocol.ts";
import { closeCluster, type Patience, patiently, vouchFor } from "../closing.ts";
import type { Launch } from "../kept-server.ts";
import { LEFTOVER_MS } from "../leftover-servers.ts";
import { ServerGroup } from "../server-group.ts";
import { type Directory, isMember, type ServerDirectory, storedMapOf } from "./directories.ts";
import { dataNodePort, type Slots } from "./disk-plan.ts";
import { addJoinAccount, parseToken, replaceMachineAccounts } from "./machine-accounts.ts";
import { countDisks, LOCAL_MACHINE } from "./machine-list.ts";
import type { MachineOptions } from "./machine-options.ts";
import type { MachineRecord } from "./machine-record.ts";
import { setAside } from "./supernode-directory.ts";

const POLL_MS = 100;

export interface FoundedCluster {
  readonly map: ClusterMap;
  /** The machine's token. */
  readonly token: string;
}

export class ClusterFounder {
  readonly #options: MachineOptions;
  readonly #group: ServerGroup;

  constructor(options: MachineOptions) {
    this.#options = options;
    // That these servers stop again is part of a normal start, so it is not reported.
    const say = (line: string, server?: string): void => (this.#group.isStopped ? undefined : options.say(line, server));
    this.#group = new ServerGroup({ policy: undefined, say });
  }

  /**
   * `home` gets the SuperNode. `former` is the machine's token so far. All servers have stopped again when this returns.
   * @throws QdfsError why a server did not start
   */
  async run(
    home: Directory,
    directories: readonly Directory[],
    slots: Slots,
    secret: string,
    former?: Token,
  ): Promise<FoundedCluster> {
    const { list, own, port, firstQuorum, superFlags, keyFiles, runtime } = this.#options;
    const creation = isMember(home.superNode) ? [] : ["--quorum", firstQuorum, "--weights", "size"];
    // With --advertise, the SuperNode of a store that has served other machines agrees to return to loopback.
    const args = [...superFlags, "--secure", "--advertise", LOCAL_MACHINE, "--expect", String(countDisks(list)), ...creation];
    const wasOpen = isOpen(storedMapOf(home.superNode, keyFiles) ?? {});
    try {
      const { admin = "" } = await this.#start(home.superNode, { role: "supernode", port, args, env: { [SECRET_ENV]: secret } });
      const client = await connect({ addresses: [admin], runtime, cacheDir: null });
      try {
        const dataNodes = directories.flatMap((directory) => directory.dataNodes.filter(isMember));
        await this.#secure(client, parseToken(admin), dataNodes, slots, wasOpen);
        const token = await replaceMachineAccounts(client, parseToken(admin), own.name, former);
        return { token, map: await client.refreshMap() };
      } finally {
        await client.close();
      }
    } finally {
      await this.stop();
    }
  }

  /**
   * Leaves the SuperNode in `home` as the only one, because only then can it get another address or secret. All servers have
   * stopped again when this returns.
   * @throws QdfsError why a SuperNode did not start, or could not be removed
   */
  async removeFurtherSuperNodes(home: Directory, directories: readonly Directory[], { token }: MachineRecord): Promise<void> {
    const { port, superFlags, keyFiles, runtime, say } = this.#options;
    const map = storedMapOf(home.superNode, keyFiles);
    const further = directories.flatMap((directory) => directory.further.filter(isMember));
    if (map !== undefined && hasSeveral(map)) {
      say("removing the further SuperNodes of this machine …");
      const args = [...superFlags, "--existing"];
      const start = (one: ServerDirectory) => this.#start(one, { role: "supernode", port: port + (one.portOffset ?? 0), args });
      const members = further.filter(({ identity }) => memberWith(map, identity?.diskId ?? ""));
      try {
        await start(home.superNode);
        await Promise.all(members.map((one) => start(one).catch(ignoreFailure))); // a majority is enough
        const client = await connect({ addresses: [token], runtime, cacheDir: null });
        await patiently(this.#patience, () => this.#removeOthers(client), "WRONG_STATE").finally(() => client.close());
      } finally {
        await Promise.all(this.#group.all().map((server) => server.end()));
      }
    }
    for (const directory of further) await setAside(directory);
  }

  /** Removes all SuperNodes but the first. @throws QdfsError CLUSTER_WAITING until that one leads alone */
  async #removeOthers(client: Client): Promise<void> {
    const { supernodes = [] } = await client.status({ eventual: true });
    const others = supernodes.filter(({ address }) => address !== formatAddress(LOCAL_MACHINE, this.#options.port));
    for (const { number } of others.toSorted((a, b) => Number(a.up) - Number(b.up)))
      await client.removeSuperNode(number).catch((error: unknown) => {
        if (codeOf(error) !== "NOT_FOUND") throw error;
      });
    if (others.length > 0 || supernodes.some(({ leads }) => !leads))
      throw new QdfsError("CLUSTER_WAITING", "the first SuperNode of this machine does not lead alone yet");
  }

  stop(): Promise<void> {
    return this.#group.stop();
  }

  /** Gives the DataNodes keys, copies what only an open cluster can read, and then refuses callers without a token. */
  async #secure(
    client: Client,
    admin: Token,
    directories: readonly ServerDirectory[],
    slots: Slots,
    wasOpen: boolean,
  ): Promise<void> {
    const { own, port, nodeFlags, runtime, carryOver } = this.#options;
    const members = client.map.nodes.filter((node) => standingOf(node) !== Standing.DEAD);
    const present = directories.filter(({ identity }) => members.some(({ diskId }) => diskId === identity?.diskId));
    const isMixed = client.map.security?.mode !== SecurityMode.SECURE;
    const join = isMixed ? await addJoinAccount(client, admin, own.name, 0) : undefined;
    const supernode = join?.token ?? formatAddress(LOCAL_MACHINE, port);
    const starting = this.#startDataNodes(client, present, (directory) =>
      this.#start(directory, {
        role: "datanode",
        port: dataNodePort(port, slots[directory.place] ?? 0),
        args: nodeFlags,
        supernode,
      }),
    );
    let started: readonly ReadyLine[] | undefined;
    while (started === undefined) {
      started = await withTimeout(runtime.timers, 10 * POLL_MS, starting);
      if (started === undefined) await vouchFor(client, members);
    }
    if (join !== undefined) await client.removeAccount(join.name);
    await closeCluster(client, {
      ...this.#patience,
      addresses: [formatAddress(LOCAL_MACHINE, port), ...started.map(({ grpc }) => grpc)],
      carryOver: (admin, anonymous) => carryOver(admin, anonymous, wasOpen),
    });
  }

  /**
   * A DataNode that was killed before it had stored its new keys gets others only after those have been revoked. The SuperNode
   * revokes them only while all other DataNodes have accounts, so such DataNodes start last, and one at a time.
   */
  async #startDataNodes(
    client: Client,
    directories: readonly ServerDirectory[],
    start: (directory: ServerDirectory) => Promise<ReadyLine>,
  ): Promise<readonly ReadyLine[]> {
    const interrupted = interruptedEnrollments(await client.refreshMap(), directories);
    const started = await Promise.all(directories.filter((directory) => !interrupted.has(directory)).map(start));
    for (const [directory, name] of interrupted) {
      await client.removeAccount(name);
      started.push(await start(directory));
    }
    return started;
  }

  get #patience(): Patience {
    return { runtime: this.#options.runtime, isStopped: () => this.#group.isStopped };
  }

  #start({ path }: ServerDirectory, launch: Launch): Promise<ReadyLine> {
    const on = (error: unknown): boolean => codeOf(error) === "DATA_DIR_LOCKED" || codeOf(error) === "ADDRESS_IN_USE";
    const limit = deadline(this.#options.runtime.clock, LEFTOVER_MS);
    return retry({ limit, on, between: () => Bun.sleep(5 * POLL_MS) }, () =>
      this.#group.at(path).keep(() => ({ ...launch, args: ["--data", path, ...launch.args] })),
    );
  }
}

/** The directories without keys whose DataNodes have an account in a cluster that is not secure yet, and the accounts' names. */
function interruptedEnrollments(map: ClusterMap, directories: readonly ServerDirectory[]): ReadonlyMap<ServerDirectory, string> {
  const interrupted = new Map<ServerDirectory, string>();
  if (map.security?.mode === SecurityMode.SECURE) return interrupted;
  for (const { number, diskId } of map.nodes) {
    const directory = directories.find(({ identity, hasKeys }) => identity?.diskId === diskId && !hasKeys);
    const name = nodeName(number);
    if (directory !== undefined && accountsIn(map).some((account) => account.name === name)) interrupted.set(directory, name);
  }
  return interrupted;
}
