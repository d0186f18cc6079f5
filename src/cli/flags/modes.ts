/** For commands that do one of several jobs, each with its own flags. */
import { QdfsError } from "../../core/base/errors.ts";

/** The modes that take some flags, and the values of those flags by their names. */
type FlagGroup<Mode> = readonly [modes: readonly Mode[], flags: Readonly<Record<string, string | boolean | undefined>>];

/** The message shows the names of the modes. @throws QdfsError BAD_USAGE: a flag was given that this mode would ignore */
export function refuseStrayFlags<Mode extends string>(mode: Mode, groups: readonly FlagGroup<NoInfer<Mode>>[]): void {
  for (const [modes, flags] of groups) {
    const stray = Object.keys(flags).find((name) => flags[name] !== undefined && flags[name] !== false);
    if (stray !== undefined && !modes.includes(mode))
      throw new QdfsError("BAD_USAGE", `--${stray} applies only to ${modes.join(" or ")}, and not to ${mode}`);
  }
}
