/**
 * A domain controller of Samba's Active Directory. It has fixed ports, so it runs on the loopback interface of a test machine.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { withAdminPath } from "../../../src/verify/chaos/processes/own-namespaces.ts";
import { installDebian } from "../../frontends/s3/sdks/installing.ts";
import { until } from "../../support/harness.ts";
import { MUST_NOT_SKIP } from "../../support/long.ts";
import { type TestMachine, WITH_MACHINES } from "../machines.ts";

export const DOMAIN = "DC=corp,DC=test";
const ADMINISTRATOR = { dn: `CN=Administrator,CN=Users,${DOMAIN}`, password: "Admin-Pa55word" };
const PACKAGES = ["samba", "samba-ad-provision", "samba-dsdb-modules", "samba-vfs-modules", "winbind", "ldap-utils"];
const PROVISIONING_MS = 600_000;

/** Whether tests with Samba run. In CI as root, it is installed if it is missing. */
export const WITH_SAMBA: boolean =
  WITH_MACHINES && (MUST_NOT_SKIP || (process.getuid?.() === 0 && existsSync("/usr/share/samba/setup/ad-schema")));
if (WITH_MACHINES && !WITH_SAMBA)
  process.stderr.write(`NOT TESTED: Active Directory, which needs root. To install it: apt-get install ${PACKAGES.join(" ")}\n`);

export interface Samba extends AsyncDisposable {
  /** The file of the certificate with which it serves LDAPS and StartTLS at 127.0.0.1. */
  readonly certificate: string;
  /** Applies LDIF as the administrator. */
  change(ldif: string): Promise<void>;
}

export async function startSamba(machine: TestMachine, home: string): Promise<Samba> {
  await installDebian(...PACKAGES);
  const run = async (command: readonly string[], options = {}): Promise<void> => {
    const { exit, stdout, stderr } = await machine.exec(command, options);
    if (exit !== 0) throw new Error(`${command[0]} has failed: ${`${stdout}${stderr}`.slice(-3_000)}`);
  };
  const [certificate, key] = [join(home, "samba.crt"), join(home, "samba.key")];
  const request = "req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=samba -addext subjectAltName=IP:127.0.0.1";
  await run(["openssl", ...request.split(" "), "-keyout", key, "-out", certificate]);
  const settings = {
    interfaces: "127.0.0.1",
    "bind interfaces only": "yes",
    "server services": "ldap",
    "tls certfile": certificate,
    "tls keyfile": key,
    "tls cafile": "",
    "log file": join(home, "log"),
    "pid directory": home,
    "ncalrpc dir": join(home, "ncalrpc"),
    // The ACLs of the share `sysvol` go into a database, because not every file system has extended attributes.
    "vfs objects": "dfs_samba4 acl_xattr xattr_tdb",
  };
  const provisioning = [
    ...["samba-tool", "domain", "provision", "--realm=CORP.TEST", "--domain=CORP", "--server-role=dc", "--dns-backend=NONE"],
    ...[`--targetdir=${home}`, `--adminpass=${ADMINISTRATOR.password}`, "--host-ip=127.0.0.1", "--configfile=/dev/null"],
    ...Object.entries(settings).map(([name, value]) => `--option=${name}=${value}`),
  ];
  await run(provisioning, { timeoutMs: PROVISIONING_MS });

  const command = ["samba", "--interactive", "--model=single", "--configfile", join(home, "etc/smb.conf")];
  const env = withAdminPath({ PATH: process.env.PATH });
  // Samba ends when its standard input closes.
  const child = Bun.spawn([...machine.entering, ...command], { env, stdin: "pipe", stdout: "inherit", stderr: "inherit" });
  endWithThisProcess(child);
  const access = ["-x", "-H", "ldaps://127.0.0.1", "-D", ADMINISTRATOR.dn, "-w", ADMINISTRATOR.password];
  const trust = { LDAPTLS_CACERT: certificate };
  await until(async () => {
    if (child.exitCode !== null) throw new Error(`Samba has ended with code ${child.exitCode}`);
    return (await machine.exec(["ldapsearch", ...access, "-b", DOMAIN, "-s", "base", "dn"], { env: trust })).exit === 0;
  }, "Samba answers");
  return {
    certificate,
    change: (ldif) => run(["ldapmodify", "-a", ...access], { env: trust, stdin: ldif }),
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await child.exited;
    },
  };
}
