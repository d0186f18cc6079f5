/**
 * The flags of a server, as settings. A flag is declared once, in its command. Its key in a configuration file and its variable
 * follow from its name.
 */
import { Cli, type CommandClass } from "clipanion";

/** The commands that take settings from the environment and from a file. Each has a table in the file. */
export const SERVERS: readonly string[] = ["up", "server", "supernode", "datanode", "s3"];

/** Flags meant for a single start. They are refused in a file or the environment, where they would apply to every start. */
const ONE_START: readonly string[] = [
  "--restored",
  "--new-keys",
  "--without-others",
  "--recover-from",
  "--recovery-key",
  "--recovery-key-file",
  "--timeout",
  "--temp",
  "--yes",
  "--prepare",
  "--prepare-rate",
];

const OTHER_VARIABLES: Readonly<Record<string, string>> = { "--bucket": "QDFS_BUCKETS", "--backup-key": "QDFS_BACKUP_KEY_FILE" };

export interface Setting {
  /** The long name, as in `--http-port`. */
  readonly flag: string;
  /** A list is a flag that may be repeated. */
  readonly kind: "switch" | "value" | "list";
  readonly key: string;
  readonly variable: string;
  /** True if the flag is accepted only on the command line. */
  readonly isOneStart: boolean;
}

/** Parsing a server's flags takes tens of milliseconds, and a start asks for them several times. */
const parsed = new Map<CommandClass, readonly Setting[]>();

export function settingsOf(command: CommandClass): readonly Setting[] {
  const settings = parsed.get(command) ?? parseSettings(command);
  parsed.set(command, settings);
  return settings;
}

function parseSettings(command: CommandClass): readonly Setting[] {
  const cli = new Cli();
  cli.register(command);
  const flags = (cli.definitions()[0]?.options ?? []).map(({ definition }) => ({
    flag: definition.replace(/^-\w,| .*/g, ""),
    hasValue: definition.includes(" #"),
  }));
  // Only a parsed command shows which of its flags may be repeated. A start without settings need not pay for that.
  const all = flags.flatMap(({ flag, hasValue }) => (hasValue ? [flag, flag.slice(2)] : []));
  let repeated: readonly unknown[] | undefined;
  const findRepeated = (): readonly unknown[] =>
    Object.values(cli.process([...(command.paths?.[0] ?? []), ...all]))
      .filter((value) => Array.isArray(value) && value.length === 1)
      .flat();
  return flags.map(({ flag, hasValue }) => {
    const key = flag.slice(2);
    return {
      flag,
      get kind(): Setting["kind"] {
        if (!hasValue) return "switch";
        repeated ??= findRepeated();
        return repeated.includes(key) ? "list" : "value";
      },
      key,
      variable: OTHER_VARIABLES[flag] ?? `QDFS_${key.toUpperCase().replaceAll("-", "_")}`,
      isOneStart: ONE_START.includes(flag),
    };
  });
}
