/** What programs can rely on in a mount. The parts run in one process, so that they share a cluster and its compiled code. */
import "./semantics/files.ts";
import "./semantics/saves.ts";
import "./semantics/conflicts.ts";
import "./semantics/lost-races.ts";
import "./semantics/directories.ts";
import "./semantics/names.ts";
import "./semantics/buckets.ts";
import "./semantics/failures.ts";
import "./semantics/locks.ts";
import "./semantics/space.ts";
