/** Makes what the npm package has besides the executable and the library: the licences, and the platform for deploy/npm/qdfs. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatExecutableLicenses, LICENSES_FILE } from "./licenses.ts";
import { DIST } from "./repository.ts";
import { run } from "./run-command.ts";

writeFileSync(join(DIST, "platform"), run(["uname", "-sm"]));
writeFileSync(join(DIST, LICENSES_FILE), await formatExecutableLicenses());
