/** Findings about buckets that were copied from MinIO. */
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function leftOutFindings({ withLeftOut = [] }: Observations): readonly DoctorFinding[] {
  const fix = ["qdfs import --left-out URL   # with the address of the running MinIO"];
  return withLeftOut.map((bucket) =>
    finding("objects-left-out", "note", `the bucket ${bucket} may still lack objects that the move from MinIO has left out`, {
      fix,
    }),
  );
}
