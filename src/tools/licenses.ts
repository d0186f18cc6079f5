/** Collects the licences of what other people wrote and our builds contain. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { devDependencies } from "../../package.json" with { type: "json" };
import { assert } from "../core/base/errors.ts";
import { PAGE_INPUT } from "../frontends/console/bundle.ts";
import { PROGRAM_INPUT } from "./executable.ts";
import { ROOT } from "./repository.ts";

export const LICENSES_FILE = "THIRD-PARTY-LICENSES.txt";

const RULE = "=".repeat(80);
/** The web console loads its fonts as files, so no bundler lists them. */
const FONTS = Object.keys(devDependencies).filter((name) => name.startsWith("@fontsource"));

/** The licences of the packages to which these files belong. Throws if a package has none. */
export function formatLicenses(files: readonly string[]): string {
  const folders = files.flatMap((file) => /node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(file) ?? []);
  return [...new Set(folders)].sort().map(formatPackage).join("");
}

/** The licences of everything in the executable: Bun, the packages of the program and of the web console, and the fonts. */
export async function formatExecutableLicenses(): Promise<string> {
  const builds = await Promise.all([
    Bun.build({ ...PROGRAM_INPUT, metafile: true }),
    Bun.build({ ...PAGE_INPUT, metafile: true }),
  ]);
  const files = builds.flatMap(({ metafile }) => {
    assert(metafile !== undefined, "the bundler lists its inputs");
    return Object.keys(metafile.inputs);
  });
  // The packages with Bun's binaries have no licence file; its manual has the list.
  const bun = readFileSync(join(ROOT, "node_modules/bun-types/docs/project/license.mdx"), "utf8").replace(/^---.*?---/s, "");
  return formatSection(`Bun ${Bun.version}`, bun) + formatLicenses([...files, ...FONTS.map((name) => `node_modules/${name}`)]);
}

function formatPackage(folder: string): string {
  const read = (file: string): string => readFileSync(join(ROOT, folder, file), "utf8");
  const { name, version, license } = JSON.parse(read("package.json"));
  const files = readdirSync(join(ROOT, folder)).filter((file) => /^(licen[cs]e|notice|copyright)/i.test(file));
  assert(files.length > 0 || typeof license === "string", `${name} has a licence`);
  const text =
    files.length > 0 ? files.sort().map(read).join("\n") : `Licensed under ${license}. The package has no licence file.`;
  return formatSection(`${name} ${version}`, text);
}

function formatSection(title: string, text: string): string {
  return `${RULE}\n${title}\n${RULE}\n\n${text.trim()}\n\n`;
}
