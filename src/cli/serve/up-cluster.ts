/** The processes of `qdfs up`: starts them in order, waits until all serve, restarts them, stops them in order. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { formatToken, tokenIn } from "../../access/token.ts";
import { messageOf, QdfsError } from "../../base/errors.ts";
import { shellCommand } from "../../base/shell.ts";
import type { Client } from "../../client/connect.ts";
import { CLUSTER_START_MS, CONNECT_MS } from "../../limits.ts";
import type { KeyFiles } from "../../storage/files/key-file.ts";
import { NodeState, SecurityMode } from "../../wire/messages.ts";
import { type ChildOptions, ChildServer } from "./child-server.ts";
import type { Ready } from "./serving.ts";
import { SUPER } from "./up-directory.ts";

/** The first DataNode's port is this much above the SuperNode's. */
const NODE_PORT_OFFSET = 101;
const POLL_MS = 50;
/** The pause before a restart. It doubles with each start that fails, up to the maximum. */
const RESTART_PAUSE_MS = 500;
const RESTART_PAUSE_MS_MAX = 30_000;
function lostSuperNode(dataDir: string, member: string): QdfsError {
  const lost = join(dataDir, SUPER);
  const why = `${lost} is missing, but ${join(dataDir, member)} belongs to a cluster`;
  const hint = `to rebuild it, start the DataNodes with \`qdfs datanode\`, then \`${shellCommand`qdfs supernode --data ${lost} --recover-from HOST:PORT`}\``;
  return new QdfsError("DATA_DIR_UNUSABLE", why, { hint });
}

/** The cluster's address, or its administrator's token if it is secure. A cluster that is open again still has the token. */
async function addressOf({ grpc, dataDir: path }: Ready, keyFiles: KeyFiles | undefined): Promise<string> {
  const { readAdminToken } = await import("../../storage/files/server-keys.ts");
  const { keyOf } = await import("../../storage/data-dir.ts");
  const token = tokenIn([readAdminToken({ path, key: keyOf(path, keyFiles) }) ?? grpc]);
  if (token === undefined) return grpc;
  const { findHttpPort } = await import("../../transport/server-hints.ts");
  const port = await findHttpPort(grpc, AbortSignal.timeout(CONNECT_MS));
  return port?.server === undefined ? grpc : formatToken({ ...token, addresses: [grpc] });
}

export interface UpClusterOptions {
  readonly nodes: number;
  /** The SuperNode's port; 0: free ports for all servers. */
  readonly port: number;
  readonly dataDir: string;
  readonly temporary: boolean;
  /** The keys of all data directories, if they are encrypted. */
  readonly keyFiles: KeyFiles | undefined;
  readonly restart: boolean;
  /** All disks were restored from a snapshot. */
  readonly restored: boolean;
  /** Passed on to every DataNode. */
  readonly nodeFlags: readonly string[];
  /** Passed on to the SuperNode. */
  readonly superFlags: readonly string[];
  /** Called when the SuperNode serves for the first time. */
  readonly onSuperNode?: (ready: Ready) => void;
  /** Shows a text. `server`: the child that wrote this line on stderr. */
  readonly say: (text: string, server?: string) => void;
}

export class UpCluster {
  readonly #options: UpClusterOptions;
  readonly #supernode: ChildServer;
  #nodes: readonly ChildServer[] = [];
  #stopping = false;
  #address = "";
  /** Why a server has ended, if it would be refused again. */
  readonly #refusal = Promise.withResolvers<QdfsError>();

  constructor(options: UpClusterOptions) {
    this.#options = options;
    const { port, nodes, superFlags, restored } = options;
    const firstArgs = restored ? ["--restored"] : []; // it would be refused later, while the DataNodes are running
    this.#supernode = this.#child("supernode", "supernode", port, SUPER, ["--expect", String(nodes), ...superFlags], {
      firstArgs,
    });
  }

  /**
   * Where the cluster is, with a token of its administrator if it is secure. Available once the SuperNode has started.
   */
  get address(): string {
    return this.#address;
  }

  /**
   * Starts the SuperNode, then the DataNodes. Resolves when all of them serve.
   * @throws QdfsError the error of the first child that failed or was refused; CLUSTER_WAITING after CLUSTER_START_MS;
   * DATA_DIR_UNUSABLE: the SuperNode's directory is lost
   */
  async start(): Promise<readonly Ready[]> {
    const { nodes, port, dataDir, keyFiles } = this.#options;
    const names = Array.from({ length: nodes }, (_, index) => `dn${index + 1}`);
    const isNew = (name: string): boolean => !existsSync(join(dataDir, name));
    const member = names.find((name) => !isNew(name));
    if (member !== undefined && isNew(SUPER)) throw lostSuperNode(dataDir, member); // a new one would begin another cluster
    const dataNode = (name: string, at: string): ChildServer => {
      const own = port === 0 ? 0 : port + NODE_PORT_OFFSET + names.indexOf(name);
      return this.#child("datanode", name, own, name, this.#options.nodeFlags, { supernode: at });
    };
    const early = member !== undefined && (await this.#needsMembers()) ? names.filter((name) => !isNew(name)) : [];
    const starting = this.#supernode.start();
    this.#nodes = early.map((name) => dataNode(name, `127.0.0.1:${port}`));
    const [supernode, ...served] = await Promise.all([starting, ...this.#nodes.map((node) => node.start())]);
    this.#options.onSuperNode?.(supernode);
    this.#address = await addressOf(supernode, keyFiles);
    const joining = await this.#joining(supernode, names.some(isNew));
    const members = names.filter((name) => !isNew(name) && !early.includes(name)).map((name) => dataNode(name, joining.members));
    const newcomers = names.filter(isNew).map((name) => dataNode(name, joining.newcomers));
    this.#nodes = [...this.#nodes, ...members, ...newcomers];
    // Members may need each other to start, so they start together. New DataNodes start in turn, so that numbers and ports match.
    const ready = await Promise.all([supernode, ...served, ...members.map((node) => node.start())]);
    for (const node of newcomers) ready.push(await node.start());
    const refusal = await Promise.race([this.#allServe(), this.#refusal.promise]);
    if (refusal !== undefined) throw refusal;
    if (joining.members !== supernode.grpc && members.length > 0)
      this.#options.say("this cluster was open. To refuse everybody who has no token, run: qdfs security secure");
    return ready;
  }

  /**
   * Whether the SuperNode will ask the members before it is ready, so that they must start with it. One that was rebuilt from a
   * backup asks for what it lacks. After a restart of the machine, it waits some seconds to hear of its former process (P36).
   */
  async #needsMembers(): Promise<boolean> {
    const { dataDir, port, restored, superFlags } = this.#options;
    if (restored || port === 0) return false;
    const [{ hasSameFingerprint, FINGERPRINT_FILE }, { LOCK }] = await Promise.all([
      import("../../storage/files/fingerprint.ts"),
      import("../../storage/data-dir.ts"),
    ]);
    const path = join(dataDir, SUPER);
    if (!existsSync(join(path, FINGERPRINT_FILE))) return true;
    // With --secure, the members may need a token, which only the running SuperNode has.
    return !superFlags.includes("--secure") && existsSync(join(path, LOCK)) && !hasSameFingerprint(path, LOCK);
  }

  /** Where DataNodes join: the address of the SuperNode, or a token, with which members of an open cluster get their keys. */
  async #joining({ join: token, grpc }: Ready, hasNewcomers: boolean): Promise<Record<"newcomers" | "members", string>> {
    const becomesSecure = this.#options.superFlags.includes("--secure");
    if (token !== undefined) return { newcomers: token, members: token };
    if (this.#address === grpc || !(hasNewcomers || becomesSecure)) return { newcomers: grpc, members: grpc };
    const [{ connect }, { forDataNodes, newToken }] = await Promise.all([
      import("../../client/connect.ts"),
      import("../locations/new-token.ts"),
    ]);
    const addresses = [this.#address];
    const client = await connect({ addresses });
    try {
      const isSecure = client.map.security?.mode === SecurityMode.SECURE;
      if (isSecure && !hasNewcomers) return { newcomers: grpc, members: grpc };
      const made = await newToken(client, addresses, forDataNodes());
      return { newcomers: made.token, members: isSecure ? grpc : made.token };
    } finally {
      await client.close();
    }
  }

  /** Stops the DataNodes first, because they report their last changes to the SuperNode. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#nodes.map((node) => node.stop()));
    await this.#supernode.stop();
  }

  kill(): void {
    this.#stopping = true;
    for (const child of [...this.#nodes, this.#supernode]) void child.kill();
  }

  #child(
    role: "supernode" | "datanode",
    name: string,
    port: number,
    directory: string,
    args: readonly string[],
    more: Pick<ChildOptions, "supernode" | "firstArgs">,
  ): ChildServer {
    const { dataDir, temporary, say } = this.#options;
    return new ChildServer({
      role,
      name,
      port,
      args: ["--data", join(dataDir, directory), ...args],
      ...more,
      samePorts: true,
      parent: temporary ? "temporary" : "kept",
      say,
      onDeath: (child, how, failure) => {
        if (failure?.retry === "never") this.#refusal.resolve(failure);
        this.#died(child, how);
      },
    });
  }

  #died(child: ChildServer, how: string, pauseMs = RESTART_PAUSE_MS): void {
    if (this.#stopping) return;
    this.#options.say(
      `${child.name} ended (${how})${this.#options.restart ? "; restarting it" : "; it stays down (--restart-nodes restarts servers)"}`,
    );
    if (this.#options.restart) setTimeout(() => void this.#bringBack(child, pauseMs), pauseMs);
  }

  async #bringBack(child: ChildServer, pauseMs: number): Promise<void> {
    if (this.#stopping) return;
    try {
      const ready = await child.start();
      this.#options.say(`${child.name} is running again (pid ${ready.pid})`);
    } catch (error) {
      this.#died(child, messageOf(error), Math.min(RESTART_PAUSE_MS_MAX, 2 * pauseMs));
    }
  }

  async #allServe(): Promise<void> {
    const deadlineMs = performance.now() + CLUSTER_START_MS;
    const { connect } = await import("../../client/connect.ts");
    const client = await connect({ addresses: [this.#address] });
    try {
      for (;;) {
        const waitingFor = this.#stopping ? undefined : await this.#whatIsMissing(client);
        if (waitingFor === undefined) return;
        if (performance.now() > deadlineMs) {
          throw new QdfsError("CLUSTER_WAITING", `the cluster is not ready after ${CLUSTER_START_MS / 1000} s: ${waitingFor}`);
        }
        await Bun.sleep(POLL_MS);
      }
    } finally {
      await client.close();
    }
  }

  /** What the cluster still waits for; undefined: all DataNodes serve. */
  async #whatIsMissing(client: Client): Promise<string | undefined> {
    try {
      const { nodes, state, waitingFor } = await client.status();
      const up = nodes.filter(({ node }) => node.state === NodeState.UP).length;
      if (waitingFor === "" && up >= this.#options.nodes) {
        if (state !== "ok") this.#options.say(`the cluster is ${state}: \`qdfs status\` says why`);
        return undefined;
      }
      return waitingFor || `${up} of ${this.#options.nodes} DataNodes are up, the cluster is ${state}`;
    } catch (error) {
      if (error instanceof QdfsError && error.retry === "later") return error.message;
      throw error;
    }
  }
}
