/** MinIO's `--compat` and `--no-compat`. They matter only for a move, because qdfs's own ETags are always S3-compatible. */
import { Option } from "clipanion";

export function compatOption(): boolean {
  return Option.Boolean("--compat", true, {
    description: "check MinIO's files against their ETags (the default); use --no-compat if MinIO has ever run with that flag",
  });
}
