/** Caches the certificates of the secure clusters that this user has used. They are public; a token's fingerprint selects one. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { certificateIn, type Token } from "../../core/access/token.ts";

/** Returns the cached certificate for a token, or fetches it with `ask`. A null `directory` disables the cache. */
export async function certificateFor(
  token: Token,
  directory: string | null,
  ask: (token: Token) => Promise<string>,
): Promise<string> {
  const file = directory === null ? undefined : join(directory, `${Buffer.from(token.fingerprint).toString("hex")}.pem`);
  const kept = file && read(file, token);
  if (kept !== undefined) return kept;
  const certificate = await ask(token);
  if (directory !== null && file !== undefined) keep(directory, file, certificate);
  return certificate;
}

function read(file: string, { fingerprint }: Token): string | undefined {
  try {
    return certificateIn(readFileSync(file, "utf8"), fingerprint);
  } catch {
    return undefined; // no certificate is cached
  }
}

/** Saves a certificate. Errors are ignored, because the next command can fetch it again. */
function keep(directory: string, file: string, certificate: string): void {
  try {
    mkdirSync(directory, { recursive: true });
    writeFileSync(file, certificate);
  } catch {}
}
