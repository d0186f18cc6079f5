/** Findings about writing without a key, and about access that differs from what the policy of a bucket shows. */

import { shellCommand } from "../base/shell.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function grantFindings({ publicWrites = [], publicAcls = [], endedAllows = [] }: Observations): readonly DoctorFinding[] {
  const writable = publicWrites.map(({ bucket, allowed }) => {
    const what = `the bucket ${bucket} is publicly writable: without a key, anybody can ${allowed}`;
    const fix = [
      shellCommand`qdfs bucket access ${bucket}`,
      `${shellCommand`qdfs bucket set ${bucket} --public none`}   # ends all anonymous access`,
    ];
    return finding("public-write", "warning", what, { fix });
  });
  const opened = publicAcls.map(({ what, fix }) =>
    finding("public-by-acl", "note", what, { fix: [`${fix}   # ends all anonymous access`] }),
  );
  const ended = endedAllows.map(({ bucket, name, isNameReused }) => {
    const why = isNameReused ? "it was stored for an earlier user with that name" : "there is no such user or key";
    const what = `the Allow for ${name} in the policy of the bucket ${bucket} grants nothing, because ${why}`;
    const store = shellCommand`aws s3api put-bucket-policy --bucket ${bucket} --policy file://policy.json`;
    const remark = isNameReused ? "without that name, or unchanged to allow the new user" : "without that name";
    return finding("allow-has-ended", "note", what, { fix: [`${store}   # ${remark}`] });
  });
  return [...writable, ...opened, ...ended];
}
