/** The executables of a release. Bun compiles for another platform with that platform's binary, which comes from npm. */
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../core/base/errors.ts";
import { BYTECODE, compile, MACHINE_CODE } from "../executable.ts";
import { ROOT } from "../repository.ts";
import { run } from "../run-command.ts";

export interface Platform {
  /** As in the names of a release's files. */
  readonly name: string;
  readonly os: "linux" | "darwin";
  readonly arch: "x64" | "arm64";
  /** The npm package with Bun's binary. */
  readonly runtime: string;
  /** The architecture's name in Debian packages and container images, on Linux. */
  readonly debian?: string;
}

export const PLATFORMS: readonly Platform[] = [
  { name: "linux-x64", os: "linux", arch: "x64", runtime: "@oven/bun-linux-x64", debian: "amd64" },
  { name: "linux-arm64", os: "linux", arch: "arm64", runtime: "@oven/bun-linux-aarch64", debian: "arm64" },
  { name: "macos-x64", os: "darwin", arch: "x64", runtime: "@oven/bun-darwin-x64" },
  { name: "macos-arm64", os: "darwin", arch: "arm64", runtime: "@oven/bun-darwin-aarch64" },
];

export const LINUX_PLATFORMS: readonly Platform[] = PLATFORMS.filter(({ os }) => os === "linux");

export function isThisMachine({ os, arch }: Platform): boolean {
  return os === process.platform && arch === process.arch;
}

export async function buildExecutable(platform: Platform, outfile: string, scratch: string): Promise<void> {
  if (isThisMachine(platform)) return await compile(outfile, MACHINE_CODE);
  const runtime = fetchRuntime(platform.runtime, mkdtempSync(join(scratch, "bun-")));
  await compile(outfile, { ...BYTECODE, target: `bun-${platform.os}-${platform.arch}`, executablePath: runtime });
}

/** Returns the path of Bun's binary from this package, which must be the one that the lock file names. */
function fetchRuntime(name: string, directory: string): string {
  const { version, integrity } = JSON.parse(readFileSync(join(ROOT, "package-lock.json"), "utf8")).packages[
    `node_modules/${name}`
  ];
  const packed = run(
    ["npm", "pack", "--silent", "--prefer-offline", `--pack-destination=${directory}`, `${name}@${version}`],
    ROOT,
  );
  const tarball = join(directory, packed.trim());
  const hash = Bun.CryptoHasher.hash("sha512", readFileSync(tarball), "base64");
  assert(`sha512-${hash}` === integrity, `${name} has the checksum that package-lock.json names`);
  run(["tar", "-xzf", tarball, "package/bin/bun"], directory);
  return join(directory, "package/bin/bun");
}
