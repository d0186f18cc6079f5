/** `backup` and `import` refuse a flag of another mode before they connect or read anything. */
import { expect, test } from "bun:test";
import { Cli } from "clipanion";
import { BackupCommand } from "../../src/cli/commands/maintenance/backup.ts";
import { ImportCommand } from "../../src/cli/commands/s3/import.ts";

const cli = Cli.from([BackupCommand, ImportCommand]);
const URL = "http://127.0.0.1:1/photos";

test.each([
  ["backup --to a --list b", "exactly one of"],
  ["backup --map-only --to a", "exactly one of"],
  ["backup file", "nothing was saved"],
  ["backup --list a --keep 3d", "--keep applies only to --to or --expire, and not to --list"],
  ["backup --expire a --accept", "--accept applies only to --to,"],
  ["backup --to a --sample 5%", "--sample applies only to --verify,"],
  ["backup --map-only file --plain", "not to --map-only"],
  ["import ./minio --delete", "--delete applies only to a bucket, and not to a directory of MinIO"],
  ["import ./minio --profile work", "--profile applies only to a bucket or --left-out,"],
  [`import ${URL} --root-user admin`, "--root-user applies only to a directory of MinIO,"],
  [`import ${URL} --left-out --overwrite`, "not to --left-out"],
  [`import ${URL} --left-out /target`, "takes only the URL"],
  [`import ${URL} /a /b`, "at most one TARGET"],
])("qdfs %s is refused", async (line, reason) => {
  const failure = await cli
    .process(line.split(" "))
    .run()
    .catch((error) => error);
  expect(failure).toMatchObject({ code: "BAD_USAGE", message: expect.stringContaining(reason) });
});
