/**
 * Reads the files in ~/.aws as the AWS CLI does, which uses Python's configparser. A comment takes a whole line, `:` can stand
 * for `=`, and indented lines continue the setting above them. A setting without a value, such as `s3 =`, heads such lines.
 */
import { readFileSync, statSync } from "node:fs";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { decodeText } from "../../core/base/saved-file.ts";

export const FILE_BYTES_MAX = 4 * 1024 * 1024;

/** The lines of each value, by the name of the setting. */
export type Section = ReadonlyMap<string, readonly string[]>;
/** By their titles, in the order of the file. */
export type Sections = ReadonlyMap<string, Section>;

/** With `isOptional`, a file that cannot be read is empty, like one that is missing. @throws QdfsError LOCAL_FILE */
export function readSections(file: string, isOptional: boolean): Sections {
  const sections = parseSections(readText(file, isOptional), file);
  const inherited = sections.get("DEFAULT") ?? [];
  sections.delete("DEFAULT");
  return new Map([...sections].map(([title, own]) => [title, new Map([...inherited, ...own])]));
}

/** The last section with a title such as `profile NAME`. The name may be quoted. The default profile needs only its name. */
export function sectionNamed(sections: Sections, kind: "profile" | "services", name: string): Section | undefined {
  const isMeant = (title: string): boolean => {
    if (title === "default") return kind === "profile" && name === title;
    const [, word] = /^\S+\s+((?:"[^"]*"|'[^']*'|\\.|[^\s"'\\])+)\s*$/.exec(title) ?? [];
    return title.startsWith(kind) && word?.replace(/"([^"]*)"|'([^']*)'|\\(.)/g, "$1$2$3") === name;
  };
  return [...sections].findLast(([title]) => isMeant(title))?.[1];
}

/**
 * The value of a setting, or of one that is indented below it. Undefined: it is missing or empty.
 * @throws QdfsError BAD_USAGE: the value has several lines
 */
export function settingIn(section: Section | undefined, name: string, indented?: string): string | undefined {
  const [first, ...more] = section?.get(name) ?? [];
  if (indented !== undefined) {
    const line = first === "" ? more.findLast((one) => one.split("=")[0]?.trim() === indented) : undefined;
    return line?.slice(line.indexOf("=") + 1).trim() || undefined;
  }
  if (more.length === 0) return first || undefined;
  throw new QdfsError("BAD_USAGE", `the line after ${name} in the AWS profile is indented, which makes it a part of that value`);
}

function readText(file: string, isOptional: boolean): string {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found?.isFile() !== true) return "";
    if (found.size > FILE_BYTES_MAX) throw new Error(`it has more than ${FILE_BYTES_MAX} bytes`);
    return decodeText(readFileSync(file));
  } catch (error) {
    if (isOptional) return "";
    throw new QdfsError("LOCAL_FILE", `${file} cannot be read: ${messageOf(error)}`, { file });
  }
}

function parseSections(text: string, file: string): Map<string, Section> {
  const sections = new Map<string, Map<string, string[]>>();
  let section: Map<string, string[]> | undefined;
  let open: { readonly lines: string[]; readonly indent: number } | undefined;
  for (const [index, raw] of text.split(/\r\n?|\n/).entries()) {
    const [line, indent] = [raw.trim(), raw.search(/\S/)];
    // The message does not quote the line, because it may hold a secret.
    const malformed = (why: string) => new QdfsError("LOCAL_FILE", `line ${index + 1} of ${file} ${why}`, { file });
    if (/^([#;]|$)/.test(line)) continue;
    if (open !== undefined && indent > open.indent) {
      if (open.lines[0] === "" && !line.includes("=")) throw malformed("is not of the form NAME = VALUE");
      open.lines.push(line);
      continue;
    }
    const [, title] = /^\[(.+)\]/.exec(line) ?? [];
    if (title !== undefined) {
      if (sections.has(title) && title !== "DEFAULT") throw malformed(`repeats the section [${title}]`);
      [section, open] = [sections.get(title) ?? new Map(), undefined];
      sections.set(title, section);
      continue;
    }
    const at = line.search(/[=:]/);
    if (at < 1 || section === undefined) throw malformed("is neither a [section] nor a NAME = VALUE below one");
    const name = line.slice(0, at).trim().toLowerCase();
    if (section.has(name)) throw malformed(`repeats the setting ${name}`);
    open = { lines: [line.slice(at + 1).trim()], indent };
    section.set(name, open.lines);
  }
  return sections;
}
