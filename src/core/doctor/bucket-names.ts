/** Findings about top-level directories that are not valid buckets. */
import { typedName } from "../base/path.ts";
import { shellCommand } from "../base/shell.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function bucketNameFindings(observations: Observations): readonly DoctorFinding[] {
  return [...hiddenViewFindings(observations), ...invalidNameFindings(observations)];
}

function hiddenViewFindings({ invalidBuckets = [] }: Observations): readonly DoctorFinding[] {
  const examples = invalidBuckets.filter(({ hidesView }) => hidesView).map(({ path }) => typedName(path));
  const [first] = examples;
  if (first === undefined) return [];
  const what = `the directory ${first} has the name of a view, so S3 clients get its files instead of a bucket's past`;
  return [finding("bucket-hides-view", "warning", what, { examples, fix: [shellCommand`qdfs mv ${first} /NAME`] })];
}

/** These are notes, because commands and mounts work with any name. */
function invalidNameFindings({ invalidBuckets = [] }: Observations): readonly DoctorFinding[] {
  return [false, true].flatMap((isListed) => {
    const examples = invalidBuckets
      .filter((one) => one.isListed === isListed && !one.hidesView)
      .map(({ path }) => typedName(path));
    const [first] = examples;
    if (first === undefined) return [];
    const isOne = examples.length === 1;
    const subject = isOne ? `the directory ${first} has` : `${examples.length} top-level directories have`;
    const them = isOne ? "it" : "them";
    const effect = isListed
      ? `mirrors do not copy ${them}, and the web console adds no files there`
      : `S3 clients do not list ${them}, and backups through S3 skip ${them}`;
    const fix = `${shellCommand`qdfs mv ${first} /NAME`}   # NAME has 3 to 63 lower-case letters, digits, hyphens and dots`;
    return finding("invalid-bucket-name", "note", `${subject} no valid bucket name, so ${effect}`, { examples, fix: [fix] });
  });
}
