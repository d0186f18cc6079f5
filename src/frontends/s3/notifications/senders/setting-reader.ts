/** Reads the settings of one target, whether they come from MinIO's variables or from a URL, and collects all their problems. */

import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { SettingReader, TargetKind } from "./sender.ts";

const ON = /^(on|true|t|yes|1|enabled)$/i;
const OFF = /^(off|false|f|no|0|disabled|)$/i;
/** qdfs needs no queue of its own, because the cluster has the list of changes. */
const IGNORED_BY_ALL: readonly string[] = ["QUEUE_DIR", "QUEUE_LIMIT", "COMMENT"];
/** Shorter texts occur in ordinary words, so removing them would garble an error, and show what they are. */
const SECRET_LENGTH_MIN = 4;

export interface SettingProblem {
  readonly setting: string;
  /** It follows the name of the setting. */
  readonly why: string;
}

export interface ReadSettings<Settings> {
  /** Use them only if there are no problems. */
  readonly settings: Settings;
  /** At most one for each setting. */
  readonly problems: readonly SettingProblem[];
  /** The settings that have an effect, or that would be refused. */
  readonly used: ReadonlySet<string>;
  readonly ignored: readonly string[];
  /** The values that no error may show. */
  readonly secrets: readonly string[];
}

/** `textOf` returns the value of a setting, or an empty text. */
export function readSettings<Settings>(kind: TargetKind<Settings>, textOf: (setting: string) => string): ReadSettings<Settings> {
  const used = new Set<string>();
  const problems = new Map<string, SettingProblem>();
  const text = (setting: string): string => {
    used.add(setting);
    return textOf(setting);
  };
  const refuse = (setting: string, why: string): void => {
    if (!problems.has(setting)) problems.set(setting, { setting, why });
  };
  const reader: SettingReader = {
    text,
    refuse,
    required(setting) {
      if (text(setting) === "") refuse(setting, "must be set");
      return text(setting);
    },
    isOn(setting) {
      if (!ON.test(text(setting)) && !OFF.test(text(setting))) refuse(setting, "must be on or off");
      return ON.test(text(setting));
    },
    oneOf(setting, choices) {
      const found = choices.find((choice) => choice.toLowerCase() === text(setting).toLowerCase());
      if (found === undefined && text(setting) !== "") refuse(setting, `must be one of ${choices.join(", ")}`);
      return found ?? choices[0];
    },
    path(setting) {
      if (text(setting) === "") return undefined;
      try {
        readFileSync(text(setting));
      } catch (error) {
        refuse(setting, `names a file that cannot be read (${(error as NodeJS.ErrnoException).code})`);
      }
      return resolve(text(setting));
    },
  };
  for (const [setting, why] of Object.entries(kind.refused))
    if (!OFF.test(text(setting))) refuse(setting, `cannot be honoured: ${why}`);
  const settings = kind.settingsOf(reader);
  const secrets = kind.secrets.map(textOf).filter((secret) => secret.length >= SECRET_LENGTH_MIN);
  return { settings, secrets, problems: [...problems.values()], used, ignored: [...IGNORED_BY_ALL, ...kind.ignored] };
}
