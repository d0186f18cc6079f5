/** The user's home directory. A process in a container may have neither HOME nor an entry in /etc/passwd. */
import { homedir } from "node:os";

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns undefined if the user has no home directory. */
export function findHome(env: Environment = process.env): string | undefined {
  try {
    return env.HOME || homedir() || undefined;
  } catch {
    return undefined;
  }
}

/** Where settings and caches are looked for. A user without a home directory gets "/", as from login(1) and Docker. */
export function homeDirectory(env: Environment = process.env): string {
  return findHome(env) ?? "/";
}
