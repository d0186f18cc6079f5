import { run } from "../../../src/tools/run-command.ts";

/** Returns a Python that can decrypt a backup, and installs Debian's package for that if there is none. */
export function pythonWithCryptography(): string {
  const canDecrypt = (python: string) =>
    Bun.which(python) !== null && Bun.spawnSync([python, "-c", "import cryptography"]).success;
  const found = ["python3", "/usr/bin/python3"].find(canDecrypt);
  if (found === undefined)
    run(["flock", "/var/lib/apt", "sh", "-c", "apt-get update && apt-get install -y python3-cryptography"]);
  return found ?? "/usr/bin/python3";
}
