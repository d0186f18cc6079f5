import { Command, Option } from "clipanion";
import type { Client } from "../../../client/connect.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatCount, formatMany, isoTime } from "../../../core/base/units.ts";
import { formatCompleteness, mirrorTrouble } from "../../../core/doctor/mirrors.ts";
import type { Runtime } from "../../../core/ports.ts";
import { formatMirror, mirrorRow } from "../../../core/views/mirrors.ts";
import { brokenNameRule, isBucketName } from "../../../frontends/buckets/bucket-name.ts";
import { COPY_LACKS, Mirrors, noMirror } from "../../../frontends/buckets/mirrors.ts";
import { KEEP_DEFAULT_MS } from "../../../frontends/s3/mirror/keep.ts";
import { author } from "../../../host/local/author.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { yesFlag } from "../../flags/options.ts";
import { typedDuration } from "../../flags/typed-values.ts";
import { unencryptedFlag } from "../../flags/unencrypted-flag.ts";
import { widerAccessFlag } from "../../flags/wider-access-flag.ts";
import type { Output } from "../../output/output.ts";
import type { CommandGroup } from "../../parsing/verb.ts";
import { stopSignal } from "../../process/signals.ts";
import { EVERY_DEFAULT, MAX_DELETE_DEFAULT } from "../../serve/mirror-source.ts";

const profileOption = () => Option.String("--profile", { description: "NAME use the credentials of this profile in ~/.aws" });

class MirrorRunCommand extends ClientCommand {
  static override paths = [["mirror", "run"]];
  static override usage = Command.Usage({
    details: `
      Copies a bucket from another cluster or S3 service, and keeps the copy up to date until you press Ctrl-C. The word \`run\`
      may be left out. URL and the credentials are as for \`qdfs import\`; a key that may only read is enough. BUCKET is the
      bucket in this cluster (default: the same name). It must be new or empty, or hold an import from the same source. For a
      failback, it can also be the original bucket, of which the source is a mirror. If URL names no bucket, all buckets that
      the key sees are copied, including buckets that are created later.

      A qdfs source reports its changes, which arrive within seconds. Any other source is listed at the interval of --every.
      All tags, locks and metadata are compared once a day.

      A new copy is private, and refuses writes. A public BUCKET is refused unless the source is public, too.
      The mirror destroys no version: deleted objects get a delete marker
      or go to the trash, and locks are never weakened. It stops with exit code 4 if the source looks emptied, rolled back or
      replaced. Other failures are retried, and \`qdfs mirror status\` shows them. If several processes run the same mirror, one
      works, and another takes over when it dies.

      Objects that are deleted or overwritten at the source stay in the copy for the duration of --keep, and \`qdfs restore -r
      --at\` brings them back. The duration is stored with the bucket, so later runs need not repeat the flag. If the copy runs
      out of space, the mirror stops copying until there is room.
    `,
    examples: [
      ["Keep a copy of one bucket", "$0 mirror run https://home.example:9000/photos"],
      ["Keep a copy of all buckets", "$0 mirror run https://home.example:9000"],
      ["Follow a MinIO server closely before a migration", "$0 mirror run --every 30s http://10.0.0.7:9000"],
    ],
  });

  readonly every = Option.String("--every", {
    description: `DURATION how often a source without a change feed is listed (default: ${EVERY_DEFAULT})`,
  });
  readonly keep = Option.String("--keep", {
    description: `DURATION keep what the source deletes or overwrites for this long; 0: no guarantee (default for a new copy: ${typedDuration(KEEP_DEFAULT_MS)})`,
  });
  readonly yes = yesFlag("a shorter --keep");
  readonly maxDelete = Option.String("--max-delete", {
    description: `PERCENT stop if one pass would delete more than this share of the objects; within an hour, the limit is this share or 50%, whichever is larger; 100: never stop (default: ${MAX_DELETE_DEFAULT})`,
  });
  readonly accept = Option.Boolean("--accept", false, {
    description: "follow the source as it is now, even if it has lost objects, or has another address or identity",
  });
  readonly acceptsWiderAccess = widerAccessFlag();
  readonly acceptsUnencrypted = unencryptedFlag();
  readonly endpointUrl = Option.String("--endpoint-url", { description: "URL endpoint of the service that hosts s3://BUCKET" });
  readonly profile = profileOption();
  readonly url = Option.String({ name: "URL" });
  readonly bucket = Option.String({ name: "BUCKET", required: false });

  protected override get needsNamedStore(): boolean {
    return true;
  }

  override async run(output: Output): Promise<Exit> {
    const [{ openService, parseFollowFlags }, { runMirror, runMirrors }] = await Promise.all([
      import("../../serve/mirror-source.ts"),
      import("../../../frontends/s3/mirror/run.ts"),
    ]);
    const options = {
      ...parseFollowFlags(this.every, this.maxDelete, this.keep),
      yes: this.yes,
      accepts: this.accept,
      acceptsWiderAccess: this.acceptsWiderAccess,
      acceptsUnencrypted: this.acceptsUnencrypted,
    };
    const runtime = await quietRuntime();
    const service = await openService(this.url, this, runtime, output);
    if (service.bucket === undefined && this.bucket !== undefined)
      throw new QdfsError("BAD_USAGE", "BUCKET needs a URL that names one bucket");
    const bucket = service.bucket && parseBucket(this.bucket ?? service.bucket);
    const say = (name: string | undefined, message: string, isTrouble = false): void => {
      const text = oneLine(name === undefined ? message : `${name}: ${message}`);
      if (isTrouble) output.warning(text, { bucket: name, message });
      else output.row({ bucket: name, message }, text);
    };
    return await this.withClient(async (client) => {
      const stop = new AbortController();
      void stopSignal(() => {}).then(() => stop.abort());
      const parts = { client, runtime, signal: stop.signal };
      if (service.bucket === undefined || bucket === undefined) {
        await service.buckets(); // a wrong address or key fails at once
        await runMirrors(parts, service, { ...options, say });
        return Exit.DONE;
      }
      const own = { ...options, beginsAgain: true, say: say.bind(undefined, bucket) };
      const outcome = await runMirror({ ...parts, source: service.open(service.bucket), bucket }, own);
      if (outcome === "ended") say(bucket, "the mirror has ended");
      return Exit.DONE;
    });
  }
}

class MirrorStatusCommand extends ClientCommand {
  static override paths = [["mirror", "status"]];
  static override usage = Command.Usage({
    details: `
      Shows up to which time each copy is complete: every write that the source acknowledged before that time has been copied,
      unless a later write has replaced it. The command also shows the objects that cannot be copied. The time does not advance
      while there are such objects. The exit code is 11 if a mirror does not run, has failed objects, is behind, or may not read
      everything at its source.
    `,
    examples: [
      ["All mirrors of this cluster", "$0 mirror status"],
      ["One, for scripts", "$0 mirror status photos --json"],
    ],
  });

  readonly bucket = Option.String({ name: "BUCKET", required: false });

  override async run(output: Output): Promise<Exit> {
    const bucket = this.bucket === undefined ? undefined : parseBucket(this.bucket);
    return await this.withClient(async (client) => {
      const mirrors = await mirrorsOf(client);
      const found =
        bucket === undefined ? await mirrors.list() : [(await mirrors.status(bucket)) ?? (await requireUnbegun(mirrors, bucket))];
      if (found.length === 0) output.notice("no mirror copies into this cluster");
      for (const status of found) output.row(mirrorRow(status), formatMirror(status, client.map.policy.keepVersions));
      if (found.length > 0 && !output.options.json) output.notice(`a mirror does not copy ${COPY_LACKS}`);
      for (const status of found) {
        const trouble = status.state === "ended" ? undefined : mirrorTrouble(status);
        if (trouble !== undefined) output.failLater(new QdfsError("VIOLATION", trouble.what, { bucket: status.bucket }));
      }
      return Exit.DONE;
    });
  }
}

class MirrorVerifyCommand extends ClientCommand {
  static override paths = [["mirror", "verify"]];
  static override usage = Command.Usage({
    details: `
      Compares all objects of a copy with its source: their versions, sizes, ETags, tags, locks and metadata. It needs the same
      credentials as the mirror. Versions that only the copy has, and locks that are stronger there, do not count as
      differences. An object that differs is compared again after three seconds, because its change may have been on its way.

      The exit code is 11 if something differs, and 12 if the key may not read tags or locks, so that they were not compared.
    `,
    examples: [
      ["Compare everything now", "$0 mirror verify photos"],
      ["Also have the running mirror copy what differs", "$0 mirror verify --repair photos"],
    ],
  });

  readonly repair = Option.Boolean("--repair", false, { description: "if something differs, ask the mirror for a full pass" });
  readonly profile = profileOption();
  readonly bucket = Option.String({ name: "BUCKET" });

  override async run(output: Output): Promise<Exit> {
    const [{ openService }, { verifyCopy }] = await Promise.all([
      import("../../serve/mirror-source.ts"),
      import("../../../frontends/s3/mirror/verify.ts"),
    ]);
    const bucket = parseBucket(this.bucket);
    const runtime = await quietRuntime();
    return await this.withClient(async (client) => {
      const mirrors = await mirrorsOf(client);
      const service = await openService((await requireStatus(mirrors, bucket)).source, this, runtime, output);
      const parts = {
        client,
        runtime,
        source: service.open(service.bucket ?? bucket),
        bucket,
        signal: new AbortController().signal,
      };
      const counts = await verifyCopy(parts, (key, what) => output.row({ key, what }, oneLine(`${key}: ${what}`)));
      const { compared, different, unreadable } = counts;
      const except = unreadable.length > 0 ? ` in what the key may read. Not compared: ${unreadable.join(", ")}` : "";
      output.row(
        { event: "done", bucket, ...counts },
        `${formatMany(compared, "object")} compared, ${formatCount(different)} different${except}`,
      );
      if (unreadable.length > 0)
        output.failLater(new QdfsError("INCOMPLETE", `not compared, because the key may not read it: ${unreadable.join(", ")}`));
      if (different === 0) return Exit.DONE;
      if (this.repair) {
        await mirrors.repair(bucket, author());
        output.notice("the mirror was asked for a full pass");
      } else output.notice(`to have the mirror copy what differs: ${shellCommand`qdfs mirror verify --repair ${bucket}`}`);
      throw new QdfsError("VIOLATION", `the copy of ${bucket} differs from its source in ${formatMany(different, "object")}`);
    });
  }
}

class MirrorAcceptCommand extends ClientCommand {
  static override paths = [["mirror", "accept"]];
  static override usage = Command.Usage({
    details: `
      Resumes a mirror that has stopped because its source looked emptied, rolled back or replaced. The copy then follows the
      source as it is now: objects are deleted from the copy, or return to their older content. Their previous versions are
      kept, or go to the trash. A mirror that runs inside a server, or that copies all buckets, resumes by itself. \`qdfs mirror
      run\` for a single bucket has exited, so start it again.
    `,
    examples: [["The objects were deleted on purpose", "$0 mirror accept photos"]],
  });

  readonly bucket = Option.String({ name: "BUCKET" });
  protected override readonly mutates = true;

  override async run(output: Output): Promise<Exit> {
    const bucket = parseBucket(this.bucket);
    await this.withClient(async (client) => {
      const mirrors = await mirrorsOf(client);
      // An acceptance that nobody needs now would wait, and cover a later loss.
      const { state, isFull } = await requireStatus(mirrors, bucket);
      if (isFull)
        throw new QdfsError("WRONG_STATE", `the mirror of ${bucket} waits for free space, so there is nothing to accept`);
      if (state !== "stopped")
        throw new QdfsError("WRONG_STATE", `the mirror of ${bucket} has not stopped, so there is nothing to accept`);
      await mirrors.accept(bucket, author());
    });
    const text = `the mirror of ${bucket} may follow its source again. If its process has exited, start it again`;
    output.row({ bucket, accepted: true }, text);
    return Exit.DONE;
  }
}

class MirrorEndCommand extends ClientCommand {
  static override paths = [["mirror", "end"]];
  static override usage = Command.Usage({
    details: `
      Ends a mirror, and makes its copy an ordinary bucket that accepts writes. This works even if the source is down. The
      command shows up to which time the copy is complete, and later writes to the source may be missing. The bucket stays
      private. What the source has deleted or overwritten stays until its --keep period ends.

      If the source had suspended versioning, it is now suspended here. The command lists the lifecycle rules that were enabled
      at the source, but leaves them disabled here. After you have checked them, run the command again with --enable-rules.
    `,
    examples: [["Fail over to the copy", "$0 mirror end photos"]],
  });

  readonly enableRules = Option.Boolean("--enable-rules", false, {
    description: "enable the lifecycle rules that were enabled at the source",
  });
  readonly bucket = Option.String({ name: "BUCKET" });
  protected override readonly mutates = true;

  override async run(output: Output): Promise<Exit> {
    const bucket = parseBucket(this.bucket);
    const { status, isSuspended, ruleIds } = await this.withClient(async (client) => {
      const mirrors = await mirrorsOf(client);
      await mirrors.end(bucket, author());
      return {
        ...(await mirrors.applyWithheld(bucket, author(), this.enableRules)),
        status: await requireStatus(mirrors, bucket),
      };
    });
    const completeAt = status.completeAtMs === 0 ? null : isoTime(status.completeAtMs);
    const was = completeAt === null ? "never complete" : formatCompleteness(status);
    output.row(
      {
        bucket,
        ended: true,
        completeAt,
        versioningSuspended: isSuspended,
        [this.enableRules ? "enabledRules" : "disabledRules"]: ruleIds,
      },
      `the bucket ${bucket} accepts writes now. As a copy, it was ${was}`,
    );
    output.notice(`the mirror did not copy ${COPY_LACKS}`);
    if (isSuspended) output.notice("versioning is suspended, as it was at the source");
    const rules = oneLine(ruleIds.map((id) => JSON.stringify(id)).join(", "));
    if (this.enableRules)
      output.notice(rules === "" ? "no lifecycle rule was waiting to be enabled" : `these lifecycle rules are enabled: ${rules}`);
    else if (rules !== "") {
      const enable = shellCommand`qdfs mirror end --enable-rules ${bucket}`;
      output.notice(
        `these lifecycle rules were enabled at the source, and are disabled here: ${rules}. To enable them: ${enable}`,
      );
    }
    return Exit.DONE;
  }
}

export const MIRROR_COMMANDS: CommandGroup = {
  details: `
    A mirror keeps a copy of a bucket at a second site, for backup and disaster recovery. It runs at that second site, and pulls
    through S3 with a read-only key, so whoever breaks into the source has no key for the copy. The source can be another qdfs
    cluster, MinIO, or any other S3 service. \`qdfs mirror URL\` is short for \`qdfs mirror run URL\`, and \`qdfs server
    --mirror URL\` runs the mirror inside a server. See docs/operations/second-site.md.
  `,
  examples: [
    ["Keep a copy of a bucket", "$0 mirror run https://home.example:9000/photos"],
    ["See up to which time it is complete", "$0 mirror status"],
    ["Fail over to the copy", "$0 mirror end photos"],
  ],
  subcommands: [
    { name: "mirror run", summary: "copy buckets from another site, and keep them up to date", command: MirrorRunCommand },
    { name: "mirror status", summary: "show up to which time each copy is complete", command: MirrorStatusCommand },
    { name: "mirror verify", summary: "compare a copy with its source", command: MirrorVerifyCommand },
    { name: "mirror accept", summary: "resume a stopped mirror, and accept the source's changes", command: MirrorAcceptCommand },
    { name: "mirror end", summary: "end a mirror, and make its copy writable (failover)", command: MirrorEndCommand },
  ],
  forUrl: "mirror run",
  forPath: "to copy a directory, use `qdfs sync`",
};

/** @throws QdfsError BAD_USAGE */
function parseBucket(typed: string): string {
  const name = typed.replace(/^\/|\/$/g, "");
  if (isBucketName(name)) return name;
  throw new QdfsError("BAD_USAGE", `${JSON.stringify(typed)} is not the name of a bucket`, {
    hint: brokenNameRule(name),
  });
}

async function quietRuntime(): Promise<Runtime> {
  return (await import("../../../adapters/runtime/runtime.ts")).realRuntime("quiet");
}

async function mirrorsOf(client: Client): Promise<Mirrors> {
  return new Mirrors(client, await quietRuntime());
}

async function requireUnbegun(mirrors: Mirrors, bucket: string) {
  const status = (await mirrors.list()).find((one) => one.bucket === bucket);
  if (status === undefined) throw noMirror(bucket);
  return status;
}

async function requireStatus(mirrors: Mirrors, bucket: string) {
  const status = await mirrors.status(bucket);
  if (status === undefined) throw noMirror(bucket);
  return status;
}
