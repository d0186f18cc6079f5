/**
 * Which machine this process runs on, so that copies of a file are kept on different machines. All processes of one machine must
 * get the same id, whoever runs them, also after a reboot. Processes on different machines must get different ids.
 *
 * Neither the machine id nor the host name is enough. Machines and containers made from one image often share a machine id, and
 * many machines have the same name ("localhost"). So on Linux the id depends on both. A container with a name of its own counts
 * as a machine of its own, unless the operator says otherwise (`--host-id`). Other sources are worse: only root may read the UUID
 * of the mainboard, network cards get replaced, and the kernel's boot id changes with every boot. On a Mac everybody may read the
 * UUID, and the name depends on the network, so there only the UUID counts.
 */
import { execFileSync } from "node:child_process";
import { createHmac } from "node:crypto";
import { readFileSync } from "node:fs";
import { hostname } from "node:os";

const MACHINE_ID_FILES: readonly string[] = ["/etc/machine-id", "/var/lib/dbus/machine-id"];
const MACHINE_ID = /^[0-9a-f]{32}$/;
const MAC_UUID = /"IOPlatformUUID" = "([0-9A-Fa-f-]{36})"/;
const MAC_UUID_MS = 2_000;
/** Host names that are too common to identify a machine. */
const ANYONE = /^(localhost(\..*)?|\(none\)|)$/;
const LABEL_CHARS_MAX = 40;
const HASH_DIGITS = 12;

/** The id of this machine. Empty if nothing distinguishes it from others. */
export function ownHostId(): string {
  const uuid = process.platform === "darwin" ? macUuid() : "";
  return uuid === "" ? hostIdOf(hostname(), machineId()) : hostIdOf("mac", uuid);
}

/**
 * The first label of the name, for people, and a hash of name and machine id. A machine id must not be shown on the network
 * (machine-id(5)), so it is the key of the hash.
 */
export function hostIdOf(name: string, machine: string): string {
  if (machine === "" && ANYONE.test(name)) return "";
  const [label = ""] = name.split(".");
  const hash = createHmac("sha256", machine).update(`qdfs host ${name}`).digest("hex").slice(0, HASH_DIGITS);
  return `${label.replaceAll(/[^\w-]/g, "").slice(0, LABEL_CHARS_MAX) || "host"}-${hash}`;
}

/** Reads the system's machine id. Empty if there is none, as in many containers. */
function machineId(): string {
  for (const file of MACHINE_ID_FILES) {
    try {
      const text = readFileSync(file, "latin1").trim();
      if (MACHINE_ID.test(text)) return text;
    } catch {
      // Try the next file.
    }
  }
  return "";
}

function macUuid(): string {
  try {
    const args = ["-rd1", "-c", "IOPlatformExpertDevice"];
    const said = execFileSync("/usr/sbin/ioreg", args, { timeout: MAC_UUID_MS, stdio: ["ignore", "pipe", "ignore"] });
    return MAC_UUID.exec(said.toString())?.[1] ?? "";
  } catch {
    return "";
  }
}
