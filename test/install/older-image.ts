/** The images of earlier releases, for the tests of the chart's upgrades. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { scratch } from "../support/harness.ts";

interface Programs {
  readonly version: string;
  readonly commit: string;
  readonly executable: string;
}

/** Writes the image of another version, by adding a layer with its executable and scripts. This saves a second build. */
export function deriveImage(archive: string, { version, commit, executable }: Programs, outfile: string): void {
  using dir = scratch();
  const path = (name: string): string => join(dir.path, name);
  const layer = `${version}.tar`;
  run(["tar", "-xf", archive], dir.path);
  run(["git", "archive", "--prefix=usr/local/bin/", `--output=${path(layer)}`, `${commit}:deploy/image`], ROOT);
  copyFileSync(executable, path("qdfs"));
  run(["tar", "-rf", layer, "--transform=s,^,usr/local/bin/,", "qdfs"], dir.path);

  const [{ Config, Layers }] = JSON.parse(readFileSync(path("manifest.json"), "utf8"));
  const config = JSON.parse(readFileSync(path(Config), "utf8"));
  config.rootfs.diff_ids.push(`sha256:${Bun.CryptoHasher.hash("sha256", readFileSync(path(layer)), "hex")}`);
  const manifest = { Config: "config.json", RepoTags: [`qdfs:${version}`], Layers: [...Layers, layer] };
  writeFileSync(path(manifest.Config), JSON.stringify({ ...config, history: undefined }));
  writeFileSync(path("manifest.json"), JSON.stringify([manifest]));
  run(["tar", "-cf", outfile, "manifest.json", manifest.Config, ...manifest.Layers], dir.path);
}

/** Like `deriveImage`, for an image that is unpacked. The new root file system shares all other files with it. */
export function deriveRootfs(rootfs: string, { commit, executable }: Omit<Programs, "version">, target: string): string {
  run(["cp", "-al", `${rootfs}/.`, target]);
  const bin = join(target, "usr/local/bin");
  rmSync(bin, { recursive: true });
  mkdirSync(bin);
  run(["sh", "-ec", 'git archive "$0:deploy/image" | tar -x -C "$1"', commit, bin], ROOT);
  copyFileSync(executable, join(bin, "qdfs"));
  return target;
}
