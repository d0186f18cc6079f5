/**
 * The life cycle of `qdfs up`, and of `qdfs server` with one directory. It passes through these states:
 *
 *   starting   The SuperNodes and DataNodes start. A signal ends this state at once.
 *   preparing  The servers run, and work that must precede S3 requests is done, such as the migration from MinIO.
 *   opening    S3, the web console, the mirror and backups start, and the ready line is printed. A signal waits for this.
 *   waiting    S3 could not open, because its keys or settings are unavailable. It answers 503 and keeps trying, while the
 *              servers run, so that other DataNodes can return or the files can be salvaged. A signal ends this state at once.
 *   serving    Everything runs until a signal comes, or until all servers have lost their directories.
 *   stopping   Whatever has started is stopped. A signal or an error in any earlier state leads here.
 *
 * A second signal kills the servers and ends the process in any state.
 */

import { tokenIn } from "../../core/access/token.ts";
import { assert, messageOf, QdfsError } from "../../core/base/errors.ts";
import { formatAddress, formatMany } from "../../core/base/units.ts";
import { refuseMinioVolume } from "../../host/minio/migration-record.ts";
import { provisionStorage, recordNoStorage } from "../../host/provisioning/redundancy.ts";
import { SINGLE_SERVER } from "../../host/provisioning/start-record.ts";
import type { ReadyLine } from "../../host/supervisor/child-protocol.ts";
import { noteHttps } from "../../host/supervisor/https-note.ts";
import { awaitLeftoverServers } from "../../host/supervisor/leftover-servers.ts";
import {
  DATA_DEFAULT,
  makeDataDir,
  noteChosenPort,
  noteNodeCount,
  refuseMachineDirectory,
  refuseNewStoreOnForeignData,
  removeUnused,
  unstartedNodes,
} from "../../host/supervisor/up-directory.ts";
import { setStorage } from "../administration/storage.ts";
import { forDataNodes, newToken } from "../locations/new-token.ts";
import type { Output } from "../output/output.ts";
import { stopSignal } from "../process/signals.ts";
import { awaitHosts, hasRunIn } from "./late-boot.ts";
import { writeSecrets } from "./secrets-file.ts";
import { SelfRestoringCluster } from "./self-restoring-cluster.ts";
import { serverRuntime } from "./server-runtime.ts";
import { CLUSTER_HEALTH_ROUTE, READY_ROUTE } from "./service-command.ts";
import type { StartedCluster } from "./startup-hooks.ts";
import { trialBesideStore } from "./trial-directory.ts";
import { type Front, serveFront, type WantedFront } from "./up-front.ts";
import type { UpOptions } from "./up-options.ts";
import { printFounded, printReady, printWaiting } from "./up-ready.ts";

interface Servers {
  readonly processes: readonly ReadyLine[];
  readonly cluster: StartedCluster;
}

type State =
  | { readonly name: "starting" }
  | { readonly name: "preparing" | "opening" | "serving"; readonly servers: Servers }
  | { readonly name: "waiting"; readonly servers: Servers; readonly wanted: WantedFront; readonly failure: unknown }
  | { readonly name: "stopping" };

/** Receives the address and the route at which the health of the cluster can be checked. */
type NoteHealth = (address: string, route: string) => void;

/** Runs the cluster until a signal comes, and returns when all of it has stopped. */
export async function runUp(options: UpOptions, output: Output, noteHealth: NoteHealth): Promise<void> {
  const { front, hooks, data = DATA_DEFAULT } = options;
  const { temporary } = options.servers;
  await awaitHosts(output, [front?.s3.host, front?.page?.host], () => !temporary && hasRunIn(data));
  if (!temporary) {
    refuseNewStoreOnForeignData(data);
    if (hooks === undefined) refuseMinioVolume(data);
    refuseMachineDirectory(data);
    await awaitLeftoverServers(output, data, options.servers.nodes);
  }
  // A bad provisioning file ends the start of a new store, so it is found before the store is founded.
  if (front?.provision !== undefined && (temporary || !hasRunIn(data)))
    (await import("../provisioning/at-start.ts")).declarationOf(front.provision);
  await new UpLifeCycle(options, output, noteHealth).run();
}

class UpLifeCycle {
  readonly #options: UpOptions;
  readonly #output: Output;
  readonly #noteHealth: NoteHealth;
  readonly #dataDir: string;
  readonly #cluster: SelfRestoringCluster;
  /** Resolves at the first signal, which also aborts `#interruption`. */
  readonly #stopRequested: Promise<void>;
  readonly #interruption = new AbortController();
  readonly #dataGone = Promise.withResolvers<"gone">();
  /** It is set as soon as S3 listens, so that S3 is drained even if the rest of the start fails. */
  #front: Front | undefined;
  /** The report with the secrets of a new secure cluster, until they are printed. No later start can show them. */
  #founded: ReadyLine | undefined;

  constructor(options: UpOptions, output: Output, noteHealth: NoteHealth) {
    const { servers, storage, secretsFile } = options;
    this.#options = options;
    this.#output = output;
    this.#noteHealth = noteHealth;
    this.#stopRequested = stopSignal(() => this.#cluster.kill());
    void this.#stopRequested.then(() => this.#interruption.abort(new QdfsError("INTERRUPTED", "the server is stopping")));
    this.#dataDir = makeDataDir(options.data, servers.temporary);
    const source = { name: SINGLE_SERVER, isFounder: !hasRunIn(this.#dataDir) };
    this.#cluster = new SelfRestoringCluster({
      ...servers,
      dataDir: this.#dataDir,
      joinToken: async (client, addresses) => (await newToken(client, addresses, forDataNodes())).token,
      onServing: async (client) => {
        const runtime = (await import("../../adapters/runtime/runtime.ts")).realRuntime("quiet");
        const starter = { client, runtime, source, log: output };
        if (storage !== undefined)
          await provisionStorage(starter, storage, () => setStorage(client, storage, (text) => output.notice(text)));
        else if (!servers.temporary) await recordNoStorage(starter);
      },
      // Save the secrets at once, because they are reported only once, and the rest of the startup may fail.
      onSuperNode: (ready) => {
        if (secretsFile !== undefined) writeSecrets(secretsFile, ready);
        else if (ready.recoveryKey !== undefined) this.#founded = ready;
      },
      onDataGone: () => this.#dataGone.resolve("gone"),
      say: (text, server) => output.notice(text, server),
    });
  }

  async run(): Promise<void> {
    this.#announce();
    try {
      let state: State = { name: "starting" };
      while (state.name !== "stopping") state = await this.#step(state);
    } finally {
      if (this.#founded !== undefined) printFounded(this.#output, this.#founded);
      await this.#stop();
    }
  }

  /** Does the work of one state, and returns the next state. */
  #step(state: Exclude<State, { name: "stopping" }>): Promise<State> {
    switch (state.name) {
      case "starting":
        return this.#start();
      case "preparing":
        return this.#prepare(state.servers);
      case "opening":
        return this.#open(state.servers);
      case "waiting":
        return this.#wait(state);
      case "serving":
        return this.#serve(state.servers);
    }
  }

  #announce(): void {
    const { notices, servers, superNodeCount } = this.#options;
    for (const notice of [...notices, ...trialBesideStore(this.#dataDir)]) this.#output.notice(notice);
    const unstarted = unstartedNodes(this.#dataDir, servers.nodes);
    if (unstarted.length > 0)
      this.#output.notice(`${this.#dataDir} also has ${unstarted.join(", ")}, which only a larger --nodes starts`);
    const superNodes = superNodeCount === 1 ? "a SuperNode" : "the SuperNodes";
    this.#output.notice(`starting ${superNodes} and ${formatMany(servers.nodes, "DataNode")} …`);
  }

  async #start(): Promise<State> {
    const processes = await Promise.race([this.#cluster.start(), this.#stopRequested]);
    const runtime = await serverRuntime(this.#options.log, "s3");
    if (processes === undefined) return { name: "stopping" };
    const cluster = { address: this.#cluster.address, front: this.#options.front, runtime, signal: this.#interruption.signal };
    return { name: "preparing", servers: { processes, cluster } };
  }

  async #prepare(servers: Servers): Promise<State> {
    const { temporary, nodes, port } = this.#options.servers;
    if (!temporary && this.#options.isPortChosen) noteChosenPort(this.#output, this.#dataDir, port);
    if (!temporary) noteNodeCount(this.#output, this.#dataDir, nodes);
    if (this.#options.hooks !== undefined) await this.#carryRecoveryKey(servers.processes[0]);
    await this.#options.hooks?.beforeServing(servers.cluster);
    if (this.#options.hooks?.servesNothing) return { name: "stopping" };
    return this.#interruption.signal.aborted ? { name: "stopping" } : { name: "opening", servers };
  }

  /** A preparation often runs in a container that is deleted with its output, so the first real start shows the key again. */
  async #carryRecoveryKey(superNode: ReadyLine | undefined): Promise<void> {
    if (superNode === undefined || tokenIn([this.#cluster.address]) === undefined) return;
    const { hooks, secretsFile, servers } = this.#options;
    const { keyOf } = await import("../../adapters/storage/data-dir.ts");
    const keys = await import("../../adapters/storage/files/server-keys.ts");
    const directory = { path: superNode.dataDir, key: keyOf(superNode.dataDir, servers.keyFiles) };
    if (hooks?.servesNothing) {
      if (superNode.recoveryKey !== undefined) keys.writeUnshownRecoveryKey(directory, superNode.recoveryKey);
      return;
    }
    let recoveryKey: string | undefined;
    try {
      recoveryKey = keys.readUnshownRecoveryKey(directory);
    } catch (error) {
      // The store does not need this file, so it still starts.
      const cause = `the recovery key cannot be shown again, because ${messageOf(error)}`;
      this.#output.warning(`${cause}. Keep the key that --prepare has printed, and delete that file`, {
        unshownRecoveryKey: cause,
      });
    }
    if (recoveryKey === undefined) return;
    if (secretsFile === undefined) printFounded(this.#output, { ...superNode, recoveryKey });
    else writeSecrets(secretsFile, { recoveryKey, admin: this.#cluster.address });
    await this.#output.flush();
    keys.removeUnshownRecoveryKey(directory);
  }

  async #open(servers: Servers): Promise<State> {
    const wanted = this.#wantedFront(servers);
    if (wanted === undefined) return await this.#finishOpening(servers);
    try {
      this.#front = await serveFront(wanted, servers.cluster.runtime, this.#cluster.address, this.#output);
    } catch (failure) {
      if (!(await import("./standby.ts")).isTemporary(failure)) throw failure;
      return { name: "waiting", servers, wanted, failure };
    }
    return await this.#finishOpening(servers);
  }

  async #wait({ servers, wanted, failure }: Extract<State, { name: "waiting" }>): Promise<State> {
    const { WaitingFront } = await import("./waiting-front.ts");
    await using waiting = new WaitingFront(wanted, servers.cluster, this.#output);
    await waiting.standBy(failure);
    const { tls, host = "" } = wanted.s3;
    this.#noteHealth(`${tls ? "https" : "http"}://${formatAddress(host, wanted.s3Port.number)}`, CLUSTER_HEALTH_ROUTE);
    printWaiting(this.#output, this.#cluster.address, this.#options.secretsFile);
    await this.#output.flush();
    this.#front = await Promise.race([waiting.open(), this.#untilStopped()]);
    return this.#interruption.signal.aborted ? { name: "stopping" } : await this.#finishOpening(servers);
  }

  async #finishOpening(servers: Servers): Promise<State> {
    const { secretsFile, mirror, backup } = this.#options;
    const { processes } = servers;
    const front = this.#front;
    if (front === undefined) this.#noteHealth(processes[0]?.http ?? "", READY_ROUTE);
    else this.#noteHealth(front.s3.endpoint, CLUSTER_HEALTH_ROUTE);
    if (front !== undefined) noteHttps(this.#output, this.#dataDir, this.#options.front?.s3.tls !== undefined);
    if (secretsFile !== undefined && front?.isKeyGenerated) writeSecrets(secretsFile, front.s3);
    await mirror?.start(this.#cluster.address);
    await backup?.start(() => this.#cluster.address);
    await printReady(this.#output, { processes, address: this.#cluster.address, dataDir: this.#dataDir, front }, secretsFile);
    this.#founded = undefined;
    await this.#output.flush();
    return { name: "serving", servers };
  }

  #wantedFront({ processes, cluster: { front } }: Servers): WantedFront | undefined {
    if (front === undefined) return undefined;
    const nodeDirectory = processes.find(({ role }) => role === "datanode")?.dataDir;
    return { ...front, s3: { ...front.s3, nodeDirectory, spillDirectories: [this.#dataDir] } };
  }

  async #serve({ cluster }: Servers): Promise<State> {
    await this.#options.hooks?.whileServing(cluster);
    await this.#untilStopped();
    return { name: "stopping" };
  }

  /** Resolves at the first signal. @throws QdfsError DATA_DIR_UNUSABLE if all servers have lost their directories */
  async #untilStopped(): Promise<undefined> {
    if ((await Promise.race([this.#stopRequested, this.#dataGone.promise])) === "gone")
      throw new QdfsError("DATA_DIR_UNUSABLE", `all servers have exited, because they can no longer use ${this.#dataDir}`, {
        hint: "put the directory back, and run this command again. Without the directory, it creates a new, empty cluster",
      });
  }

  /** The servers stop last, because S3 requests and the mirror need them to finish their writes. */
  async #stop(): Promise<void> {
    const { mirror, backup, servers, data } = this.#options;
    await Promise.all([this.#front?.drain(), backup?.stop()]);
    await mirror?.stop();
    await this.#cluster.stop();
    if (!servers.temporary) return;
    assert(data === undefined, "a directory that the user has named is never removed");
    await removeUnused(this.#output, this.#dataDir);
  }
}
