/** `npm run record-surface`: adds the surface of the working tree to released/, at a release. It removes no line. */
import { recordTypes } from "./released-types.ts";
import { addToReleased, KINDS } from "./surface.ts";
import { survey } from "./survey.ts";

/** A line that only some surveys find would make the test fail at random. */
const SURVEYS = 3;

const surfaces = [];
for (let count = 0; count < SURVEYS; count++) surfaces.push(await survey());
for (const kind of KINDS) {
  const found = surfaces.map((surface) => surface[kind]);
  const steady = found.reduce((a, b) => a.intersection(b));
  for (const line of found.reduce((a, b) => a.union(b)).difference(steady)) console.log(`left out, as it varies: ${line}`);
  console.log(`${kind}: ${addToReleased(kind, steady)} new lines`);
}
recordTypes();
