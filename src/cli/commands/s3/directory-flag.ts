/** The LDAP directory of the subcommands of `qdfs user`, which they find as a server does. */
import { join } from "node:path";
import { Option } from "clipanion";
import { homeDirectory } from "../../../core/base/home.ts";
import type { Directory } from "../../../frontends/iam/ldap/directory.ts";

export function directoryFlag(): string | undefined {
  return Option.String("--ldap", {
    description: "FILE the settings of the LDAP directory (default: QDFS_LDAP, then MinIO's variables)",
  });
}

/** Undefined: no directory is configured. This does not connect to it. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function directoryOf(file: string | undefined): Promise<Directory | undefined> {
  const { ldapOf } = await import("../../serve/ldap-settings.ts");
  const config = ldapOf(file ?? (process.env.QDFS_LDAP || undefined));
  if (config === undefined) return undefined;
  const [{ Directory }, { trustAuthoritiesIn }] = await Promise.all([
    import("../../../frontends/iam/ldap/directory.ts"),
    import("../../../host/local/authorities.ts"),
  ]);
  // MinIO's variables cannot name an authority. A server without --certs-dir finds it here.
  trustAuthoritiesIn(join(homeDirectory(), ".minio", "certs", "CAs"));
  return new Directory(config, { wallMs: Date.now });
}
