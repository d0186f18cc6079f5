import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { requireNoUserCalled } from "../../../frontends/iam/users/account.ts";
import { provision } from "../../../frontends/s3/provision.ts";
import { administratorOf } from "../../administration/administrator.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { bucketOption, parseBucket } from "../../flags/bucket-flag.ts";
import type { Output } from "../../output/output.ts";
import { givenKey } from "../../serve/s3-access.ts";

export class ProvisionCommand extends ClientCommand {
  static override paths = [["provision"]];
  static override usage = Command.Usage({
    details: `
      Creates missing buckets and sets the root key, for a cluster whose servers are started separately. \`qdfs up\` and
      \`qdfs server\` do this by themselves at every start. The command can safely be repeated.

      The root key may use all buckets, store bucket policies and manage users. A new root key revokes the previous one, and takes
      over its bucket policies.
    `,
    examples: [["Create two buckets unless they exist", "$0 provision --bucket logs --bucket site:public"]],
  });

  readonly bucket = bucketOption();
  readonly rootKey = Option.Boolean("--root-key", false, {
    description: "set the root key to QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY",
  });
  protected override readonly mutates = true;

  override async run(output: Output): Promise<Exit> {
    const buckets = this.bucket.map((text) => parseBucket(text));
    const rootKey = this.rootKey ? givenKey({}) : undefined;
    if (this.rootKey && rootKey === undefined)
      throw new QdfsError("BAD_USAGE", "--root-key needs the variables QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY");
    if (!this.rootKey && buckets.length === 0) throw new QdfsError("BAD_USAGE", "give --bucket, --root-key, or both");
    const runtime = (await import("../../../adapters/runtime/runtime.ts")).realRuntime("quiet");
    await this.withClient(async (client) => {
      if (rootKey !== undefined) await requireNoUserCalled(client, runtime, [rootKey.accessKey]);
      const notice = (text: string): void => output.notice(text);
      await provision(administratorOf(client, this.addresses(), runtime), { buckets, rootKey, notice });
    });
    for (const { name } of buckets) output.notice(`the bucket ${name} is ready`);
    if (rootKey !== undefined) output.notice("the root key is set");
    output.row({ buckets: buckets.map(({ name }) => name), accessKey: rootKey?.accessKey ?? null });
    return Exit.DONE;
  }
}
