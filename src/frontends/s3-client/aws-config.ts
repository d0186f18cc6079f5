/** Reads the files in ~/.aws. They are INI files in which a setting without a value, such as `s3 =`, heads indented ones. */
import { readFileSync, statSync } from "node:fs";
import { messageOf, QdfsError } from "../../core/base/errors.ts";

export const FILE_BYTES_MAX = 4 * 1024 * 1024;

interface Setting {
  readonly section: string;
  /** The setting under which this one is indented. */
  readonly parent: string | undefined;
  readonly name: string;
  readonly value: string;
}

export type Settings = ReadonlyMap<string, string>;

export class AwsConfig {
  readonly #settings: readonly Setting[];

  /** With `isOptional`, a file that cannot be read is empty, like one that is missing. @throws QdfsError LOCAL_FILE */
  constructor(file: string, isOptional: boolean) {
    this.#settings = parseSettings(readText(file, isOptional));
  }

  /** The settings of these sections. An indented one has a name such as `s3.addressing_style`. */
  section(...names: readonly string[]): Settings {
    const found = this.#settings.filter(({ section }) => names.includes(section));
    return new Map(found.map(({ parent, name, value }) => [parent === undefined ? name : `${parent}.${name}`, value]));
  }
}

function readText(file: string, isOptional: boolean): string {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found?.isFile() !== true) return "";
    if (found.size > FILE_BYTES_MAX) throw new Error(`it has more than ${FILE_BYTES_MAX} bytes`);
    return readFileSync(file, "utf8");
  } catch (error) {
    if (isOptional) return "";
    throw new QdfsError("LOCAL_FILE", `${file} cannot be read: ${messageOf(error)}`, { file });
  }
}

function parseSettings(text: string): readonly Setting[] {
  const settings: Setting[] = [];
  let section = "";
  let parent: { readonly name: string; readonly indent: number } | undefined;
  for (const raw of text.split("\n")) {
    const line = raw.replace(/(^|\s)[#;].*/s, "").trim();
    const equals = line.indexOf("=");
    if (line.startsWith("[")) {
      section = line.slice(1, -1).replaceAll('"', "").trim().replace(/\s+/, " ");
      parent = undefined;
    } else if (equals > 0) {
      const [name, value, indent] = [line.slice(0, equals).trim().toLowerCase(), line.slice(equals + 1).trim(), raw.search(/\S/)];
      if (parent !== undefined && indent <= parent.indent) parent = undefined;
      if (value === "") parent ??= { name, indent };
      else settings.push({ section, parent: parent?.name, name, value });
    }
  }
  return settings;
}
