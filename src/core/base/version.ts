import { version } from "../../../package.json" with { type: "json" };

/** The version of this program, from package.json. The bundler embeds it, and nothing else of that file. */
export const VERSION: string = version;

/** The commit hash, defined at build time (tools/executable.ts). It is missing when qdfs runs from source. */
declare const QDFS_COMMIT: string | undefined;

/** What `qdfs --version` prints, as in `0.4.0 (commit 1a2b3c4d)`. Scripts take the first word. */
export function formatVersion(): string {
  return typeof QDFS_COMMIT === "string" && QDFS_COMMIT !== "" ? `${VERSION} (commit ${QDFS_COMMIT})` : VERSION;
}
