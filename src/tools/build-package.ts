/** Makes what the npm package has besides the executable and the library: the `qdfs` command, and the licences. */
import { mkdirSync, writeFileSync } from "node:fs";
import { machine, type } from "node:os";
import { join } from "node:path";
import { formatExecutableLicenses, LICENSES_FILE } from "./licenses.ts";
import { DIST } from "./repository.ts";

const PLATFORM = `${type()} ${machine()}`;
/** A Mac with Apple silicon also runs what was built for Intel. */
const RUNS_ON = PLATFORM === "Darwin x86_64" ? "Darwin*" : `"${PLATFORM}"`;

/** The library runs everywhere, so npm must not refuse the package on another platform. The command does, and says why. */
const COMMAND = `#!/bin/sh
case $(uname -sm) in ${RUNS_ON})
  self=$(readlink -f "$0")
  exec "\${self%/*}/../qdfs" "$@"
esac
echo "qdfs: this package was made on ${PLATFORM}, and its command does not run on $(uname -sm)." >&2
echo "Run 'npm pack' on such a machine, or install qdfs from its git URL." >&2
exit 1
`;

mkdirSync(join(DIST, "bin"), { recursive: true });
writeFileSync(join(DIST, "bin/qdfs"), COMMAND, { mode: 0o755 });
writeFileSync(join(DIST, LICENSES_FILE), await formatExecutableLicenses());
