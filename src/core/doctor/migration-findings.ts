/** Findings about buckets that were copied from MinIO. */
import { shellCommand } from "../base/shell.ts";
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

/** A bucket that has no public ACL yet gets only a note, because an upgrade must not make a healthy cluster unhealthy. */
export function movedBucketFindings({ movedWithAcls = [] }: Observations): readonly DoctorFinding[] {
  return movedWithAcls.map(({ bucket, usesPublicAcls }) => {
    const effect = usesPublicAcls
      ? "here such ACLs were set, and open data to everybody"
      : "here users can publish data with them";
    const what = `the bucket ${bucket} comes from MinIO, which ignores public ACLs, but ${effect}`;
    const fix = `${shellCommand`qdfs bucket set ${bucket} --public-acls ignore`}   # or honor, if that is intended`;
    return finding("moved-bucket-honors-acls", usesPublicAcls ? "warning" : "note", what, { fix: [fix] });
  });
}
