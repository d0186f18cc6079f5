import { Command, Option } from "clipanion";
import { isSettled, quorumInForce, stored } from "../../../client/admin/goals.ts";
import type { Client } from "../../../client/connect.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { formatDuration } from "../../../core/base/units.ts";
import { codeCommand } from "../../../core/cluster/capacity/code-advice.ts";
import { formatCompression } from "../../../core/cluster/capacity/compression.ts";
import { AUTO_COMMAND, formatGain, formatNoSpare } from "../../../core/cluster/capacity/protection-advice.ts";
import { formatCode } from "../../../core/cluster/capacity/storage.ts";
import { fittingCode, schemeOf } from "../../../core/cluster/capacity/storage-plan.ts";
import { formatLagging, laggingNodes } from "../../../core/cluster/health/lagging.ts";
import { canEncrypt } from "../../../core/cluster/levels/encryption.ts";
import { parseNodesSelector } from "../../../core/cluster/membership/node-names.ts";
import { formatQuorum } from "../../../core/cluster/quorum/quorum-spec.ts";
import { statusTolerance } from "../../../core/register/tolerance.ts";
import { formatRebalance } from "../../../core/views/cluster.ts";
import { formatLayout } from "../../../core/views/layout.ts";
import { layoutOf } from "../../../core/views/layout-figures.ts";
import {
  DIRECT_SHARDS,
  formatDropTime,
  formatScheme,
  formatStoragePlan,
  formatStorageStatus,
  formatWaitingCopies,
  schemeRow,
} from "../../../core/views/storage.ts";
import type { SetStorageReply, SetStorageRequest } from "../../../core/wire/generated/messages.ts";
import { shouldOfferDirectShards } from "../../../frontends/buckets/direct-shards-offer.ts";
import type { LayoutWish } from "../../administration/automatic-layout.ts";
import { newestMap } from "../../administration/newest-map.ts";
import { conversionWaitsOf, formatWaits, waitsOf } from "../../administration/plan-waits.ts";
import { checkRoomForStorage } from "../../administration/room-check.ts";
import { STORAGE_PROGRESS, setStorage, withDirectShards } from "../../administration/storage.ts";
import { type Progress, waitFor } from "../../administration/wait.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { storageOf, storageOptions } from "../../flags/storage-flags.ts";
import type { Output } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";
import { adviseIfInterrupted } from "../../process/signals.ts";

const LAYOUT_PROGRESS: Progress = {
  lines: ({ rebalance }) => (rebalance === null ? [] : formatRebalance(rebalance)),
  shownBy: "qdfs status",
};

function untilDoneFlag() {
  return Option.Boolean("--until-done", false, { description: "wait until all files are stored with the configured scheme" });
}

class StorageShowCommand extends ClientCommand {
  static override paths = [["storage", "show"]];
  static override usage = Command.Usage({
    details: `
      Shows whether large files are stored as copies or erasure-coded, which failures that survives, and any conversion in progress.
      It also shows the usable space, and how many disks may fail. DataNodes that share a file system count as one disk.
      If files are compressed, it shows what that saves.
    `,
    examples: [
      ["Show how files are stored", "$0 storage"],
      ["Wait for a conversion to finish", "$0 storage --until-done"],
    ],
  });

  readonly untilDone = untilDoneFlag();

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    await this.withClient((client) => this.#show(output, client));
    return Exit.DONE;
  }

  async #show(output: Output, client: Client): Promise<void> {
    // Fail at once if no SuperNode answers. Only the later polls of --until-done wait for one.
    const first = await client.status({ eventual: true });
    const status = this.untilDone ? await waitFor(client, output, stored(), STORAGE_PROGRESS) : first;
    const map = await newestMap(client, status);
    const [scheme, fitting] = [schemeOf(map), fittingCode(map)];
    const layout = layoutOf(map, status);
    const sharesDisks = layout !== undefined && layout.fileSystems < layout.dataNodes;
    const offersDirectShards = layout !== undefined && (await shouldOfferDirectShards(client, map));
    const lagging = laggingNodes(status);
    const tolerance = statusTolerance(map, status);
    const isShort = tolerance.disksForOlderData < scheme.survivesDisks || lagging.length > 0;
    const exception = tolerance.disks.loss < scheme.survivesDisks ? ", except for the latest writes" : "";
    const condition = sharesDisks ? " if each DataNode has its own disk" : " only once all disks are up and have their data";
    const gain = formatGain(map, status);
    const words = [
      `${formatScheme(scheme)}${isShort ? condition : exception}`,
      ...(scheme.k === 0 ? [] : formatDropTime(scheme)),
      ...(scheme.directShards ? [DIRECT_SHARDS] : []),
      ...formatStorageStatus(status),
      ...[formatCompression(status) ?? []].flat(),
      ...(lagging.length === 0 ? [] : [formatLagging(status)]),
      ...formatWaitingCopies(scheme, status.storage),
      ...formatLayout(layout, { code: map.storage, offersDirectShards, tolerance }),
      ...[formatNoSpare(map) ?? []].flat(),
      ...(gain === undefined ? [] : [`${gain}. To see what that costs, run: ${AUTO_COMMAND} --dry-run`]),
      ...(fitting && (layout === undefined || sharesDisks)
        ? [`${formatCode(fitting)} would fit this cluster: ${codeCommand(fitting, "--dry-run")}`]
        : []),
    ];
    const fields = {
      settled: isSettled(status),
      mayLackCopies: lagging.map(({ node }) => nodeName(node)),
      status: status.storage ? { uncheckedBytes: 0, droppingBytes: 0, ...status.storage } : null,
      layout: layout ?? null,
      tolerance,
      fits: fitting ? formatCode(fitting) : null,
      compression: { on: status.policy.compress ?? false, sizeBytes: status.bytes, savedBytes: status.savedBytes ?? 0 },
    };
    output.row({ ...schemeRow(scheme), ...fields }, words.join("\n"));
  }
}

class StorageSetCommand extends ClientCommand {
  static override paths = [["storage", "set"]];
  static override usage = Command.Usage({
    details: `
      Changes how large files are stored, both existing and new ones, while the cluster is running.

      CODE is copies, or an erasure code K+M: each chunk is split into K data shards, M parity shards are added, and each shard is
      stored on a different DataNode. Any K shards are enough to read the chunk. 4+2 takes half the space of three copies, and
      needs six DataNodes. 2+2 needs four, and 2+1 needs three.

      The CODE auto stands for the whole layout that a new store on these disks gets: the code, the quorum and the SuperNodes. A
      quorum that you have chosen stays, and so does any parity above the default. The change is refused if the result would not
      fit on the disks. If the command is interrupted, run it again.

      The command first shows how much space the code saves, and which failures it survives. A code is refused if too many
      shards would share a host or a zone. A code that survives fewer disk failures than three copies do, or fewer than M, needs
      --accept-risk. A change back to copies is refused if there is not enough space.

      A new code has direct shards: clients encode large files themselves and write no copies. With --no-direct-shards, they
      write copies, which the DataNodes encode later. --direct-shards turns them on for the code in force.

      The DataNodes convert the files in the background, and the files stay readable and writable. --until-done
      returns when all files are converted, and the old copies and shards are deleted. That takes at least the time of
      --drop-copies-after, and does not end while large files are being written. See docs/operations/scaling.md#erasure-coding.
    `,
    examples: [
      ["Show what a code would save and survive", "$0 storage set 4+2 --dry-run"],
      ["Use half the space, with six DataNodes or more", "$0 storage set 4+2"],
      ["Show what the layout of a new store would cost and survive", "$0 storage set auto --dry-run"],
      ["Return to copies, and wait for the conversion", "$0 storage set copies --until-done"],
    ],
  });

  /** A CODE may be several words, because people type `4 + 2`. */
  readonly words = Option.Rest({ name: "CODE", required: 1 });
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show what would change, and change nothing" });
  readonly acceptRisk = storageOptions.acceptRisk();
  readonly dropCopiesAfter = storageOptions.dropCopiesAfter();
  readonly directShards = storageOptions.directShards();
  readonly without = Option.String("--without", {
    description: "NODES with auto, choose the layout for the disks that stay when these DataNodes leave, as in dn-3,dn-4",
  });
  readonly untilDone = untilDoneFlag();

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    if (this.dryRun && this.untilDone)
      throw new QdfsError("BAD_USAGE", "--dry-run changes nothing to wait for: leave out --until-done");
    const typed = this.words.join(" ");
    if (typed === "auto") {
      const leaving = this.without?.split(",").map(parseNodesSelector) ?? [];
      await this.withClient((client) => this.#setAutomatic(output, client, (map) => leaving.flatMap((select) => select(map))));
      return Exit.DONE;
    }
    if (this.without !== undefined) throw new QdfsError("BAD_USAGE", "--without is only for `qdfs storage set auto`");
    const given = storageOf(typed, this);
    await this.withClient(async (client) => {
      const wanted = await withDirectShards(client, given);
      await checkRoomForStorage(client, output, wanted);
      await (this.dryRun ? this.#plan(output, client, wanted) : this.#set(output, client, wanted));
    });
    return Exit.DONE;
  }

  async #setAutomatic(output: Output, client: Client, without: LayoutWish["without"]): Promise<void> {
    const { applyAutomaticLayout, planAutomaticLayout } = await import("../../administration/automatic-layout.ts");
    const startedMs = performance.now();
    const layout = await planAutomaticLayout(client, output, {
      without,
      requestFor: (code) => storageOf(formatCode(code), this),
    });
    const { reply, lines, quorum, storage } = layout;
    const waitsFor = [
      ...(await waitsOf(client, (map) => ({ ...map, policy: { ...map.policy, ...quorum } }))),
      ...(await conversionWaitsOf(client, reply)),
    ];
    const fields = { ...rowOf(reply), ...layout.fields, waitsFor, dryRun: this.dryRun };
    const risk = reply.risk === "" ? [] : [`needs --accept-risk: ${reply.risk}`];
    const waits = formatWaits(waitsFor);
    if (this.dryRun) return output.row({ ...fields, settled: false }, [...lines, ...risk].join("\n") + waits);
    output.notice(lines.join("\n") + waits);
    adviseIfInterrupted("the layout may be set only in part; run the same command again");
    await applyAutomaticLayout(client, layout);
    const what = `${formatCode(storage)} with the quorum ${formatQuorum(quorum)}`;
    if (!this.untilDone)
      return output.row({ ...fields, settled: false }, `the storage is set to ${what}; \`qdfs status\` shows the progress`);
    await waitFor(client, output, quorumInForce(quorum), LAYOUT_PROGRESS);
    await waitFor(client, output, stored(storage), STORAGE_PROGRESS);
    const elapsedMs = Math.round(performance.now() - startedMs);
    output.row({ ...fields, settled: true, elapsedMs }, `everything is stored as ${what} after ${formatDuration(elapsedMs)}`);
  }

  async #plan(output: Output, client: Client, wanted: SetStorageRequest): Promise<void> {
    const reply = await client.setStorage({ ...wanted, dryRun: true });
    const risk = reply.risk === "" ? [] : [`needs --accept-risk: ${reply.risk}`];
    const waitsFor = await conversionWaitsOf(client, reply);
    output.row(
      { ...rowOf(reply), waitsFor, dryRun: true, settled: false },
      [...formatStoragePlan(reply, client.map.policy.n), ...risk].join("\n") + formatWaits(waitsFor),
    );
  }

  async #set(output: Output, client: Client, wanted: SetStorageRequest): Promise<void> {
    const startedMs = performance.now();
    const reply = await setStorage(client, wanted, (text) => output.notice(text));
    const waitsFor = await conversionWaitsOf(client, reply);
    if (waitsFor.length > 0) output.notice(formatWaits(waitsFor).trimStart());
    const fields = { ...rowOf(reply), waitsFor, dryRun: false };
    const code = formatCode(wanted);
    if (!this.untilDone)
      return output.row({ ...fields, settled: false }, `the storage is set to ${code}; \`qdfs storage\` shows the progress`);
    await waitFor(client, output, stored(wanted), STORAGE_PROGRESS);
    const elapsedMs = Math.round(performance.now() - startedMs);
    output.row({ ...fields, settled: true, elapsedMs }, `everything is stored as ${code} after ${formatDuration(elapsedMs)}`);
  }
}

class StorageCompressCommand extends ClientCommand {
  static override paths = [["storage", "compress"]];
  static override usage = Command.Usage({
    details: `
      Turns the compression of new files on or off, while the cluster is running. Existing files stay as they are, and all stay
      readable. Text takes a fraction of its size, but its downloads cost more CPU time. Small files, and content that does not
      shrink, are stored as they are. See docs/operations/space.md#compression.

      The setting stays after a restart, unless the server's --compress or MinIO's variable has changed.
    `,
    examples: [
      ["Compress new files", "$0 storage compress on"],
      ["Store new files as they are", "$0 storage compress off"],
    ],
  });

  readonly state = Option.String({ name: "STATE" });

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    const { state } = this;
    if (state !== "on" && state !== "off") throw new QdfsError("BAD_USAGE", `write on or off, not ${JSON.stringify(state)}`);
    const on = state === "on";
    await this.withClient(async (client) => {
      const { wasOn } = await client.setCompression({ compress: on });
      if (on && canEncrypt(client.map))
        output.notice("this store is encrypted, and compressed sizes can reveal something of the content");
      output.row({ on, wasOn }, `compression ${on === wasOn ? "stays" : "is now"} ${state}; existing files stay as they are`);
    });
    return Exit.DONE;
  }
}

export const STORAGE_COMMANDS: CommandGroup = {
  details: `
    Large files are stored as full copies, or with erasure coding, which needs less space. You can change between the two while
    the cluster is running. See docs/operations/scaling.md#erasure-coding. With either, they can also be compressed.
  `,
  examples: [
    ["Show how files are stored", "$0 storage"],
    ["Show what a code would save and survive", "$0 storage set 4+2 --dry-run"],
  ],
  subcommands: [
    { name: "storage show", summary: "show how large files are stored", command: StorageShowCommand },
    { name: "storage set", summary: "change to copies or to an erasure code", command: StorageSetCommand, args: "<CODE>" },
    {
      name: "storage compress",
      summary: "turn the compression of new files on or off",
      command: StorageCompressCommand,
      args: "<STATE>",
    },
  ],
  byDefault: "storage show",
};

function rowOf({ before, after, risk, sizeBytes, chunkBytes = 0, diskBytes = 0 }: SetStorageReply): object {
  return { from: schemeRow(before), to: schemeRow(after), risk, sizeBytes, chunkBytes, diskBytes };
}
