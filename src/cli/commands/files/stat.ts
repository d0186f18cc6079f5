import { Command, Option } from "clipanion";
import { type ChunkHealth, shardsIn } from "../../../client/admin/file-health.ts";
import type { Client } from "../../../client/connect.ts";
import type { Stat } from "../../../client/files/stat.ts";
import type { Exit } from "../../../core/base/errors.ts";
import { parseVersionedPath, typedName } from "../../../core/base/path.ts";
import { formatCopies, formatCount, formatMany, formatSize, formatTime, isoTime } from "../../../core/base/units.ts";
import { formatAuthor } from "../../../core/cluster/accounts.ts";
import { withPlace } from "../../../core/cluster/membership/places.ts";
import { currentQuorum } from "../../../core/cluster/quorum/quorum-in-force.ts";
import { hasCustomerKey } from "../../../core/register/customer-key.ts";
import { formatSafety, formatShards } from "../../../core/views/copies.ts";
import { Kind, type Version } from "../../../core/wire/generated/messages.ts";
import { PERMISSION_BITS } from "../../../host/local/local-source.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { consistencyFlag, parseConsistency } from "../../flags/options.ts";
import { expandPatterns, typedItems } from "../../locations/patterns.ts";
import { onVersion } from "../../locations/typed-files.ts";
import { forEachItem } from "../../output/batch-report.ts";
import { type Output, table } from "../../output/output.ts";

export class StatCommand extends ClientCommand {
  static override paths = [["stat"]];
  static override usage = Command.Usage({
    details: "Shows the metadata of a file, whether it is fully replicated, and what each of its replicas holds.",
    examples: [
      ["A file", "$0 stat /hello.txt"],
      ["Print JSON, for scripts", "$0 stat /hello.txt --json"],
    ],
  });

  readonly consistency = consistencyFlag();
  readonly files = Option.Rest({ name: "PATH[@V]", required: 1 });

  override async run(output: Output): Promise<Exit> {
    const wanted = typedItems(this.files, parseVersionedPath, "files");
    const consistency = parseConsistency(this.consistency);
    return await this.withClient(async (client) => {
      return await forEachItem(output, await expandPatterns(client, output, wanted), async (file) => {
        const stat = await onVersion(client, output, file, ({ path, version }) => client.stat(path, { version, consistency }));
        // An eventual read does not know which version is current, and earlier versions may have copies elsewhere.
        const isCurrent = stat.guarantee === "linearizable" && file.version === 0;
        const health = isCurrent ? await client.chunkHealth(stat) : undefined;
        const safety = health === undefined ? [] : [safetyOf(client, stat, health)];
        output.row(
          { ...rowOf(stat), chunkCopies: health?.chunkCopies, shards: health && shardsIn(health) },
          formatStat(client, stat, safety),
        );
      });
    });
  }
}

function safetyOf({ map }: Client, { replicas }: Stat, health: ChunkHealth): string {
  const [{ chunkCopies }, shards] = [health, shardsIn(health)];
  const { w, r } = currentQuorum(map);
  const found = formatSafety({ copies: replicas, chunkCopies, shards }, Math.max(w, r));
  if (shards !== null) return `${found}. ${formatShards(shards)}.`;
  return chunkCopies === null ? found : `${found}. Every part of its content has at least ${formatCopies(chunkCopies)}.`;
}

function rowOf(stat: Stat): object {
  const { version: head } = stat;
  return {
    path: stat.path,
    type: head.kind === Kind.LINK ? "link" : "file",
    version: head.version,
    operation: operationOf(head),
    sizeBytes: head.sizeBytes,
    checksum: head.checksum,
    encryption: hasCustomerKey(head) ? "SSE-C" : undefined,
    modifiedAt: isoTime(head.modifiedAtMs),
    writtenAt: isoTime(head.writtenAtMs),
    contentType: head.contentType,
    metadata: head.metadata,
    mode: head.mode === 0 ? null : octal(head.mode),
    owner: head.owner ?? undefined,
    by: head.by,
    chunks: stat.chunks,
    chunkSizeBytes: chunkSizeOf(head),
    partition: stat.partition,
    configuration: stat.configuration,
    ballot: stat.ballot,
    guarantee: stat.guarantee,
    ageMs: stat.ageMs,
    replicas: stat.replicas.map(({ node, version, state, cause }) => ({ node, version, state, cause })),
  };
}

function formatStat({ map }: Client, stat: Stat, safety: readonly string[]): string {
  const { version: head } = stat;
  const chunkSizeBytes = chunkSizeOf(head);
  const chunks = chunkSizeBytes === null ? "inline" : `${formatMany(stat.chunks, "chunk")} of ${formatSize(chunkSizeBytes)}`;
  const fields: (readonly [string, string])[] = [
    ...(head.kind === Kind.LINK ? [["type", "symbolic link"] as const] : []),
    ["version", String(head.version)],
    ["operation", operationOf(head)],
    ["size", `${formatSize(head.sizeBytes)} (${formatCount(head.sizeBytes)} bytes, ${chunks})`],
    ["checksum", head.checksum],
    ...(hasCustomerKey(head)
      ? [["encryption", "a client's key (SSE-C); checksums are those of the encrypted bytes"] as const]
      : []),
    ["modified", formatTime(head.modifiedAtMs)],
    ["written", `${formatTime(head.writtenAtMs)}${head.by === "" ? "" : ` by ${formatAuthor(head.by)}`}`],
    ["mode", head.mode === 0 ? "-" : octal(head.mode)],
    ...(head.owner ? [["owner", `${head.owner.uid}:${head.owner.gid}`] as const] : []),
    ["content type", head.contentType || "-"],
    ...Object.entries(head.metadata).map(([key, value]): [string, string] => [`meta ${key}`, value]),
    ["partition", `${stat.partition}, configuration ${stat.configuration}`],
    ["ballot", `${stat.ballot.configuration}.${stat.ballot.counter}.${stat.ballot.node}`],
    ["guarantee", stat.guarantee],
  ];
  const width = Math.max(...fields.map(([name]) => name.length));
  const replicas = table(stat.replicas, [
    { title: "replica", cell: (replica) => withPlace(map, replica.node) },
    { title: "version", cell: (replica) => (replica.version === 0 ? "-" : String(replica.version)), right: true },
    { title: "state", cell: (replica) => (replica.cause === undefined ? replica.state : `${replica.state} (${replica.cause})`) },
  ]);
  return [
    typedName(stat.path),
    ...fields.map(([name, value]) => `  ${name.padEnd(width)}  ${value}`),
    "",
    ...safety,
    replicas,
  ].join("\n");
}

/** The size of the largest chunks. Null: the content is inline. */
function chunkSizeOf({ extents }: Version): number | null {
  return extents.length === 0 ? null : Math.max(...extents.map((extent) => extent.chunkSizeBytes));
}

/** The value of --if-version that matches exactly this version. */
function operationOf({ version, operation }: Version): string {
  return `${version}#${operation.random}`;
}

function octal(mode: number): string {
  return (mode & PERMISSION_BITS).toString(8).padStart(4, "0");
}
