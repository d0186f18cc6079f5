/** Uploads local files and directories into one directory of a cluster, where they keep their names. */

import { existsSync } from "node:fs";
import { basename, resolve } from "node:path";
import type { Exit } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { isLocalDirectory, storedName } from "../../host/local/local-source.ts";
import { LocalSide } from "../../host/sync/local-side.ts";
import type { NamedLocations } from "../../host/sync/walk.ts";
import { TargetClaims } from "../locations/target-claims.ts";
import type { TreeReport } from "./tree-report.ts";

/** Sources that cannot meet are uploaded together. The others follow one by one, so directories of the same name are merged. */
export async function uploadNamed(
  { locations, recursive, follow }: NamedLocations & { readonly follow: boolean },
  upload: (source: LocalSide, report?: TreeReport) => Promise<TreeReport>,
): Promise<Exit> {
  const placeOf = (location: string): Path =>
    recursive && basename(location) === "." ? ROOT : ROOT + storedName(basename(location) || ".");
  const sideOf = (some: readonly string[]): LocalSide => new LocalSide(".", { follow, named: { locations: some, recursive } });
  const distinct = [...new Set(locations)]; // Several patterns may match the same file.
  const claims = new TargetClaims(distinct.map(placeOf), { code: "BAD_PATH" });
  const { apart = [], shared = [] } = Object.groupBy(distinct, (one) => (claims.isShared(placeOf(one)) ? "shared" : "apart"));
  const claim = async (location: string): Promise<void> => {
    if (!existsSync(location)) return;
    if (!(await isLocalDirectory(location))) claims.claimFile(resolve(location), placeOf(location));
    else if (recursive) await claims.claimTree(new LocalSide(resolve(location), { follow }), placeOf(location));
  };
  const report = await upload(sideOf(apart));
  for (const location of shared) {
    await report.batch.guard(location, async () => {
      await claim(location);
      await upload(placeOf(location) === ROOT ? new LocalSide(location, { follow }) : sideOf([location]), report);
    });
  }
  return report.finish();
}
