import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../base/errors.ts";
import { shellCommand } from "../../base/shell.ts";
import { formatDuration } from "../../base/units.ts";
import { isSettled, stored } from "../../client/admin/goals.ts";
import type { Client } from "../../client/connect.ts";
import { formatCode } from "../../cluster/storage.ts";
import { fittingCode, schemeOf } from "../../cluster/storage-plan.ts";
import { formatDropTime, formatScheme, formatStoragePlan, formatStorageStatus, schemeRow } from "../../views/storage.ts";
import type { SetStorageReply, SetStorageRequest } from "../../wire/messages.ts";
import { ClientCommand } from "../base-command.ts";
import { storageOf, storageOptions } from "../flags/storage-flags.ts";
import { newestMap } from "../newest-map.ts";
import type { Output } from "../output/output.ts";
import { STORAGE_PROGRESS, setStorage } from "../storage.ts";
import { waitFor } from "../wait.ts";

export class StorageCommand extends ClientCommand {
  static override paths = [["storage"]];
  static override usage = Command.Usage({
    details: `
      \`qdfs storage\` shows whether large files are stored as copies or with an erasure code, what that survives, and any change
      in progress. \`qdfs storage set CODE\` changes it while the cluster is running, for old files as well as new ones.

      CODE is copies, or K+M: each chunk is cut into K shards, and M more are added, each on another DataNode. Any K of them give
      the chunk. 4+2 takes half the space of three copies, and needs six DataNodes. 2+2 needs four, and 2+1 three.

      \`set\` first says what the code saves and survives. A code is refused if too many shards would share a host or a zone. One
      that survives fewer disks than copies do, or fewer than M, needs --accept-risk. Copies are refused if there is no room
      for them.

      The DataNodes do the work in the background, and files stay readable and writable. --until-done (or --wait without a
      value) returns when everything is stored as it should be, and the old copies and shards are gone. That takes at least the
      time of --drop-copies-after, and does not end while large files are being written. See docs/operations/erasure-coding.md.
    `,
    examples: [
      ["How files are stored", "$0 storage"],
      ["Show what a code would save and survive", "$0 storage set 4+2 --dry-run"],
      ["Half the space, with six DataNodes or more", "$0 storage set 4+2"],
      ["Go back, and wait for the end", "$0 storage set copies --until-done"],
    ],
  });

  /** A CODE may be several words, because people type `4 + 2`. */
  readonly words = Option.Rest();
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "set: show what would change, and change nothing" });
  readonly acceptRisk = storageOptions.acceptRisk();
  readonly dropCopiesAfter = storageOptions.dropCopiesAfter();
  readonly untilDone = Option.Boolean("--until-done", false, { description: "return when everything is stored as it should be" });

  protected override readonly mutates = true;
  protected override readonly changesCluster = true;

  override async run(output: Output): Promise<Exit> {
    const [action = "show", ...code] = this.words;
    if (action !== "show" && action !== "set")
      throw new QdfsError("BAD_USAGE", `storage takes show or set, not ${JSON.stringify(action)}, as in: qdfs storage set 4+2`);
    if (action === "show" && (code.length > 0 || this.dryRun || this.acceptRisk || this.dropCopiesAfter !== undefined))
      throw new QdfsError("BAD_USAGE", "storage show takes no CODE, --dry-run, --accept-risk or --drop-copies-after");
    if (action === "set" && code.length === 0) throw new QdfsError("BAD_USAGE", "storage set needs a CODE, as in 4+2 or copies");
    if (this.dryRun && this.untilDone)
      throw new QdfsError("BAD_USAGE", "--dry-run changes nothing to wait for: leave out --until-done");
    const wanted = action === "set" ? storageOf(code.join(" "), this) : undefined;
    return await this.withClient(async (client) => {
      if (wanted === undefined) await this.#show(output, client);
      else if (this.dryRun) await this.#plan(output, client, wanted);
      else await this.#set(output, client, wanted);
      return Exit.DONE;
    });
  }

  async #show(output: Output, client: Client): Promise<void> {
    // Fail at once if no SuperNode answers. Only the later polls of --until-done wait for one.
    const first = await client.status({ eventual: true });
    const status = this.untilDone ? await waitFor(client, output, stored(), STORAGE_PROGRESS) : first;
    const map = await newestMap(client, status);
    const [scheme, fitting] = [schemeOf(map), fittingCode(map)];
    const words = [
      formatScheme(scheme),
      ...(scheme.k === 0 ? [] : [formatDropTime(scheme)]),
      ...formatStorageStatus(status.storage),
      ...(fitting
        ? [`${formatCode(fitting)} would fit this cluster: ${shellCommand`qdfs storage set ${formatCode(fitting)} --dry-run`}`]
        : []),
    ];
    const fields = { settled: isSettled(status), status: status.storage ?? null, fits: fitting ? formatCode(fitting) : null };
    output.row({ ...schemeRow(scheme), ...fields }, words.join("\n"));
  }

  async #plan(output: Output, client: Client, wanted: SetStorageRequest): Promise<void> {
    const reply = await client.setStorage({ ...wanted, dryRun: true });
    const risk = reply.risk === "" ? [] : [`needs --accept-risk: ${reply.risk}`];
    output.row(
      { ...rowOf(reply), dryRun: true, settled: false },
      [...formatStoragePlan(reply, client.map.policy.n), ...risk].join("\n"),
    );
  }

  async #set(output: Output, client: Client, wanted: SetStorageRequest): Promise<void> {
    const startedMs = performance.now();
    const fields = { ...rowOf(await setStorage(client, wanted, (text) => output.notice(text))), dryRun: false };
    const code = formatCode(wanted);
    if (!this.untilDone)
      return output.row({ ...fields, settled: false }, `the storage is set to ${code}; \`qdfs storage\` shows the progress`);
    await waitFor(client, output, stored(wanted), STORAGE_PROGRESS);
    const elapsedMs = Math.round(performance.now() - startedMs);
    output.row({ ...fields, settled: true, elapsedMs }, `everything is stored as ${code} after ${formatDuration(elapsedMs)}`);
  }
}

function rowOf({ before, after, risk, sizeBytes, chunkBytes = 0, diskBytes = 0 }: SetStorageReply): object {
  return { from: schemeRow(before), to: schemeRow(after), risk, sizeBytes, chunkBytes, diskBytes };
}
