/** The Helm chart of a release. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../core/base/errors.ts";
import { VERSION } from "../../core/base/version.ts";
import { ROOT } from "../repository.ts";
import { run } from "../run-command.ts";

const IMAGE_SETTING = /^ {2}repository: qdfs$/m;

/** Packages deploy/helm with `image` as its default image, and returns the package's path. */
export function packageChart(image: string, scratch: string): string {
  const chart = join(scratch, "chart");
  cpSync(join(ROOT, "deploy/helm"), chart, { recursive: true });
  // The file is edited as text, because `helm show values` prints its comments.
  const values = readFileSync(join(chart, "values.yaml"), "utf8");
  assert(IMAGE_SETTING.test(values), "values.yaml sets image.repository");
  writeFileSync(join(chart, "values.yaml"), values.replace(IMAGE_SETTING, `  repository: ${JSON.stringify(image)}`));
  run(["helm", "package", chart, `--version=${VERSION}`, `--app-version=${VERSION}`, `--destination=${scratch}`]);
  return join(scratch, `qdfs-${VERSION}.tgz`);
}
