/** The flag of the commands that copy whole buckets. */
import { Option } from "clipanion";

export function widerAccessFlag(): boolean {
  return Option.Boolean("--accept-wider-access", false, {
    description: "copy a bucket although anybody could read or list more at the target than at the source",
  });
}
