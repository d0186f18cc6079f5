import { Command, Option } from "clipanion";
import { Exit, ignoreFailure, isExpected, QdfsError } from "../../../core/base/errors.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import type { Runtime } from "../../../core/ports.ts";
import { reportProblem } from "../../../frontends/buckets/provision-record.ts";
import type { AccessReport } from "../../../frontends/iam/gains/report.ts";
import { requireNoUserCalled } from "../../../frontends/iam/users/account.ts";
import { warnOfAccess } from "../../../host/provisioning/access-watch.ts";
import { provision } from "../../../host/provisioning/provision.ts";
import { administratorOf } from "../../administration/administrator.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { bucketOption, parseBucket } from "../../flags/bucket-flag.ts";
import { parseSourceFlag, sourceOption } from "../../flags/source-flag.ts";
import type { Output } from "../../output/output.ts";
import { givenKey } from "../../serve/s3-access.ts";

export class ProvisionCommand extends ClientCommand {
  static override paths = [["provision"]];
  static override usage = Command.Usage({
    details: `
      Applies a file that declares buckets, users, groups, policies and service accounts, in TOML or JSON. Afterwards, every stated
      field has its stated value. The users, keys, grants and public access that you have deleted from the file end, unless it
      has \`prune = false\` at its top. With \`prune = true\`, deleted rules end, too. Everything else that the file leaves out stays
      as it is. A mistake is reported with its line before anything changes.

      FILE may be - for standard input. Without FILE and without --bucket or --root-key, the command reads the file that
      QDFS_PROVISION names, or the text in QDFS_PROVISION_TEXT. See docs/guides/provisioning.md.

      With --bucket and --root-key, it creates missing buckets and sets the root key, for a cluster whose servers are started
      separately. \`qdfs up\` and \`qdfs server\` do this by themselves at every start. The root key may use all buckets, store bucket
      policies and manage users. A new root key revokes the previous one, and takes over its bucket policies. If its access key differs, the
      service accounts of the previous one are disabled.

      A script that runs at every start adds --source, and lists all its buckets, even if there are none. Then only an edit of
      that list makes an existing bucket public.

      The command can safely be repeated.
    `,
    examples: [
      ["Show what a file would change", "$0 provision store.toml --dry-run"],
      ["Apply it", "$0 provision store.toml"],
      ["Write the file of an existing store", "$0 provision --export > store.toml"],
      ["Create two buckets unless they exist", "$0 provision --bucket logs --bucket site:public"],
    ],
  });

  readonly file = Option.String({ name: "FILE", required: false });
  readonly dryRun = Option.Boolean("--dry-run", false, { description: "show what the file would change, and change nothing" });
  readonly yes = Option.Boolean("--yes", false, {
    description: "allow changes that permanently delete data, such as a new lifecycle rule, and pruning by an unrelated file",
  });
  readonly ifChanged = Option.Boolean("--if-changed", false, {
    description: "apply only the fields that have changed in the file, as the start of a server does",
  });
  readonly export = Option.Boolean("--export", false, {
    description: "print the file of this store, with names of variables in place of its secrets",
  });
  readonly source = sourceOption();
  readonly bucket = bucketOption();
  readonly rootKey = Option.Boolean("--root-key", false, {
    description: "set the root key to QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY",
  });
  protected override readonly mutates = true;

  protected override get needsNamedStore(): boolean {
    return this.yes && !this.dryRun;
  }

  override async run(output: Output): Promise<Exit> {
    const hasFlags = this.rootKey || this.bucket.length > 0;
    const isAboutFile = this.file !== undefined || this.dryRun || this.yes || this.ifChanged;
    if (this.export && (hasFlags || isAboutFile || this.source !== undefined))
      throw new QdfsError("BAD_USAGE", "--export takes no file and no other flags. Write: qdfs provision --export > FILE");
    if (hasFlags && isAboutFile)
      throw new QdfsError(
        "BAD_USAGE",
        "--bucket and --root-key cannot be combined with a file, --dry-run, --yes or --if-changed",
      );
    const runtime = (await import("../../../adapters/runtime/runtime.ts")).realRuntime("quiet");
    const hasFile = isAboutFile || Boolean(process.env.QDFS_PROVISION || process.env.QDFS_PROVISION_TEXT?.trim());
    if (this.export) await this.#export(output, runtime);
    else if (hasFlags || (this.source !== undefined && !hasFile)) await this.#applyFlags(output, runtime);
    else await this.#applyFile(output, runtime);
    return Exit.DONE;
  }

  async #applyFlags(output: Output, runtime: Runtime): Promise<void> {
    const buckets = this.bucket.map((text) => parseBucket(text));
    const rootKey = this.rootKey ? givenKey({}) : undefined;
    if (this.rootKey && rootKey === undefined)
      throw new QdfsError("BAD_USAGE", "--root-key needs the variables QDFS_S3_ACCESS_KEY and QDFS_S3_SECRET_KEY");
    const named = parseSourceFlag(this.source);
    // If a call for the root key alone emptied the list, the script's next call for its buckets would always look like an edit.
    const source = this.rootKey && buckets.length === 0 ? undefined : named;
    const { access, isRecorded } = await this.withClient(async (client) => {
      if (rootKey !== undefined) await requireNoUserCalled(client, runtime, [rootKey.accessKey]);
      return await provision(administratorOf(client, this.addresses(), runtime), { buckets, rootKey, source, log: output });
    });
    for (const { name } of buckets) output.notice(`the bucket ${name} is ready`);
    if (rootKey !== undefined) output.notice("the root key is set");
    output.row({
      buckets: buckets.map(({ name }) => name),
      accessKey: rootKey?.accessKey ?? null,
      access,
      ...(source && { recorded: isRecorded }),
    });
  }

  async #applyFile(output: Output, runtime: Runtime): Promise<void> {
    const { env } = process;
    const { dryRun, yes } = this;
    const file = this.file ?? (env.QDFS_PROVISION || undefined);
    if (file === undefined && !env.QDFS_PROVISION_TEXT?.trim())
      throw new QdfsError("BAD_USAGE", "give a file, or --export. Or give --bucket, --root-key, or both");
    const [{ readSource }, { parseDeclaration }, { applyUnattended }, { formatChange, shownChange }] = await Promise.all([
      import("../../provisioning/source.ts"),
      import("../../provisioning/declaration.ts"),
      import("../../../host/provisioning/unattended.ts"),
      import("../../provisioning/export.ts"),
    ]);
    const { IF_CHANGED } = await import("../../../host/provisioning/run.ts");
    const source = parseSourceFlag(this.source);
    const server = source ? `${IF_CHANGED} ${source.name}` : this.ifChanged ? IF_CHANGED : undefined;
    const reportAccess = (access: AccessReport): void => warnOfAccess(output, access);
    const apply = async () => {
      const declaration = parseDeclaration(readSource(file, env), { env });
      return await this.withClient((client) =>
        applyUnattended(administratorOf(client, this.addresses(), runtime), declaration, { dryRun, yes, server, reportAccess }),
      );
    };
    const fail = async (error: unknown): Promise<never> => {
      // Nobody watches a script, so its failure raises the same alarm as that of a start.
      if (server !== undefined && !dryRun && isExpected(error))
        await this.withClient((client) => reportProblem(client, runtime, server, error)).catch(ignoreFailure);
      throw error;
    };
    const { differences, losses, warnings, access, waiting } = await apply().catch(fail);
    const changes = differences.map(shownChange);
    const needsYes = yes ? [] : losses.map(({ message }) => message);
    if (waiting === undefined || changes.length > 0)
      output.row(
        { dryRun, changes, needsYes, access },
        changes.length === 0 ? "nothing to change" : changes.map(formatChange).join("\n"),
      );
    for (const warning of [...warnings, ...needsYes.slice(waiting ? 1 : 0)])
      output.warning(warning, { provisionWarning: warning });
    if (waiting !== undefined) await fail(waiting);
    if (dryRun && changes.length > 0) output.notice("nothing was changed, because of --dry-run");
  }

  async #export(output: Output, runtime: Runtime): Promise<void> {
    const { exportStore } = await import("../../provisioning/export.ts");
    const { text, tables, warnings } = await this.withClient((client) =>
      exportStore(client, runtime).catch((error: unknown) => {
        throw asQdfsError(error);
      }),
    );
    if (this.json) output.row(tables);
    else await output.bytes(Buffer.from(text));
    for (const warning of warnings) output.warning(warning, { provisionWarning: warning });
  }
}
