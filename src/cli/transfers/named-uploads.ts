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
import { BatchReport } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import type { TreeReport } from "./tree-report.ts";

/** Sources that cannot meet are uploaded together. The others follow one by one, so directories of the same name are merged. */
export async function uploadNamed(
  output: Output,
  { locations, recursive, follow }: NamedLocations & { readonly follow: boolean },
  upload: (source: LocalSide) => Promise<TreeReport>,
): Promise<Exit> {
  const placeOf = (location: string): Path =>
    recursive && basename(location) === "." ? ROOT : ROOT + storedName(basename(location) || ".");
  const sideOf = (some: readonly string[]): LocalSide => new LocalSide(".", { follow, named: { locations: some, recursive } });
  const distinct = [...new Set(locations)]; // Several patterns may match the same file.
  const claims = new TargetClaims(distinct.map(placeOf), { code: "BAD_PATH" });
  const { apart = [], shared = [] } = Object.groupBy(distinct, (one) => (claims.isShared(placeOf(one)) ? "shared" : "apart"));
  if (shared.length === 0) return (await upload(sideOf(apart))).finish();

  const claim = async (location: string): Promise<void> => {
    if (!existsSync(location)) return;
    if (!(await isLocalDirectory(location))) claims.claimFile(resolve(location), placeOf(location));
    else if (recursive) await claims.claimTree(new LocalSide(resolve(location), { follow }), placeOf(location));
  };
  const report = new BatchReport(output);
  let done = 0;
  const uploadPart = async (source: LocalSide): Promise<void> => {
    const part = await upload(source);
    done += part.batch.done;
    part.finish();
  };
  if (apart.length > 0) await report.guard("put", () => uploadPart(sideOf(apart)));
  for (const location of shared) {
    await report.guard(location, async () => {
      await claim(location);
      await uploadPart(placeOf(location) === ROOT ? new LocalSide(location, { follow }) : sideOf([location]));
    });
  }
  return report.finish(done);
}
