/** A real OpenLDAP server on loopback, with LDAPS and StartTLS. In CI as root, Debian's `slapd` is installed if it is missing. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Attribute, Change, Client } from "ldapts";
import { DAY_MS } from "../../src/core/base/units.ts";
import type { LdapConfig } from "../../src/frontends/iam/ldap/config.ts";
import { freePort } from "../../src/tools/free-port.ts";
import { LONG, MUST_NOT_SKIP } from "./long.ts";
import { until } from "./patience.ts";

const PROGRAM = "/usr/sbin/slapd";
/** Whether tests with slapd run. They are long tests. */
export const HAS_SLAPD: boolean = LONG && (MUST_NOT_SKIP || existsSync(PROGRAM));
if (LONG && !HAS_SLAPD) process.stderr.write("NOT TESTED: OpenLDAP. To install it: apt-get install slapd\n");

export const SUFFIX = "dc=example,dc=org";
export const PEOPLE = `ou=People,${SUFFIX}`;
export const GROUPS = `ou=Groups,${SUFFIX}`;
export const LOOKUP = { dn: `cn=lookup,${SUFFIX}`, password: "password-of-lookup" } as const;
const ADMIN = { dn: `cn=admin,${SUFFIX}`, password: "password-of-admin" } as const;

type Attributes = Readonly<Record<string, string | string[]>>;

export function passwordOf(name: string): string {
  return `password-of-${name}`;
}

function run(...command: string[]): void {
  const { success, stderr } = Bun.spawnSync(command, { env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" } });
  if (!success) throw new Error(`${command.join(" ")} failed: ${stderr}`);
}

/** Only the lookup account may search, and it gets at most 500 results, even with paging. Groups list DNs or login names. */
export class Slapd {
  readonly port: number;
  readonly tlsPort: number;
  /** The path of the server's self-signed certificate, which is valid for 127.0.0.1. */
  readonly certificate: string;
  readonly #directory: string;
  #process: Bun.Subprocess | undefined;

  private constructor(directory: string, port: number) {
    this.#directory = directory;
    this.port = port;
    this.tlsPort = port + 1;
    this.certificate = join(directory, "certificate.pem");
  }

  /** `directory` must be empty. `ldif` has further entries, which are loaded faster than through `addPerson`. */
  static async start(directory: string, ldif = "", sizeLimit = "500"): Promise<Slapd> {
    if (!existsSync(PROGRAM))
      run("flock", "/var/lib/apt", "sh", "-c", "apt-get update && apt-get install -y --no-install-recommends slapd");
    const slapd = new Slapd(directory, await freePort([1]));
    const [key, data, config, entries] = ["key.pem", "data", "slapd.conf", "entries.ldif"].map((name) => join(directory, name));
    const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=slapd".split(" ");
    run("openssl", ...request, "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", slapd.certificate);
    mkdirSync(data);
    const settings = [
      ...["core", "cosine", "nis", "inetorgperson"].map((name) => `include /etc/ldap/schema/${name}.schema`),
      "modulepath /usr/lib/ldap\nmoduleload back_mdb\nmoduleload ppolicy",
      `TLSCertificateFile ${slapd.certificate}\nTLSCertificateKeyFile ${key}`,
      // As in Active Directory, a bind with a DN and an empty password succeeds.
      `allow bind_anon_dn\nsizelimit ${sizeLimit}`,
      `database mdb\ndbnosync\nmaxsize ${2 ** 28}\ndirectory ${data}\nsuffix ${SUFFIX}\nrootdn ${ADMIN.dn}\nrootpw ${ADMIN.password}`,
      "index objectClass,uid,member,memberUid eq\noverlay ppolicy",
      `access to attrs=userPassword by * auth\naccess to * by dn.exact=${LOOKUP.dn} read by * auth`,
    ];
    writeFileSync(config, `${settings.join("\n")}\n`);
    const first = [
      `dn: ${SUFFIX}\nobjectClass: domain\ndc: example`,
      `dn: ${PEOPLE}\nobjectClass: organizationalUnit\nou: People`,
      `dn: ${GROUPS}\nobjectClass: organizationalUnit\nou: Groups`,
      `dn: ${LOOKUP.dn}\nobjectClass: person\ncn: lookup\nsn: lookup\nuserPassword: ${LOOKUP.password}`,
    ];
    writeFileSync(entries, `${[...first, ldif].join("\n\n")}\n`);
    run("/usr/sbin/slapadd", "-q", "-f", config, "-l", entries);
    await slapd.resume();
    return slapd;
  }

  /** Starts the server again, with its ports and its entries. */
  async resume(): Promise<void> {
    const urls = `ldap://127.0.0.1:${this.port} ldaps://127.0.0.1:${this.tlsPort}`;
    const child = Bun.spawn([PROGRAM, "-d", "none", "-f", join(this.#directory, "slapd.conf"), "-h", urls], {
      stderr: Bun.file(join(this.#directory, "log")),
    });
    this.#process = child;
    await until(async () => {
      if (child.exitCode !== null) throw new Error(`slapd has ended: ${readFileSync(join(this.#directory, "log"), "utf8")}`);
      return await this.asAdmin(async () => true).catch(() => false);
    });
  }

  async stop(): Promise<void> {
    this.#process?.kill();
    await this.#process?.exited;
  }

  /** The configuration for verified LDAPS. */
  config(more: Partial<LdapConfig> = {}): LdapConfig {
    return {
      host: "127.0.0.1",
      port: (more.tls ?? "ldaps") === "ldaps" ? this.tlsPort : this.port,
      tls: "ldaps",
      authorities: [readFileSync(this.certificate, "utf8")],
      skipsVerify: false,
      bindDn: LOOKUP.dn,
      bindPassword: LOOKUP.password,
      userBases: [PEOPLE],
      userFilter: "(uid=%s)",
      groupBases: [GROUPS],
      groupFilter: "(|(member=%d)(memberUid=%s))",
      sessionMsMax: 7 * DAY_MS,
      isFromMinio: false,
      ...more,
    };
  }

  /** The TOML text of a file for `--ldap`. */
  file(tls: LdapConfig["tls"] = "ldaps"): string {
    const { port, userBases, userFilter, groupBases, groupFilter } = this.config({ tls });
    const settings = {
      address: `127.0.0.1:${port}`,
      tls,
      ...(tls !== "off" && { "ca-file": this.certificate }),
      "bind-dn": LOOKUP.dn,
      "bind-password": LOOKUP.password,
      "user-bases": userBases,
      "user-filter": userFilter,
      "group-bases": groupBases,
      "group-filter": groupFilter,
    };
    return Object.entries(settings)
      .map(([name, value]) => `${name} = ${JSON.stringify(value)}\n`)
      .join("");
  }

  /** MinIO's variables, without TLS. `more` has names such as SERVER_ADDR. */
  variables(more: Readonly<Record<string, string>> = {}): Record<string, string> {
    const { userFilter, groupFilter = "" } = this.config();
    const settings = {
      SERVER_ADDR: `127.0.0.1:${this.port}`,
      SERVER_INSECURE: "on",
      LOOKUP_BIND_DN: LOOKUP.dn,
      LOOKUP_BIND_PASSWORD: LOOKUP.password,
      USER_DN_SEARCH_BASE_DN: PEOPLE,
      USER_DN_SEARCH_FILTER: userFilter,
      GROUP_SEARCH_BASE_DN: GROUPS,
      GROUP_SEARCH_FILTER: groupFilter,
      ...more,
    };
    return Object.fromEntries(Object.entries(settings).map(([name, value]) => [`MINIO_IDENTITY_LDAP_${name}`, value]));
  }

  /** Returns the DN. The password is `passwordOf(name)`. */
  async addPerson(name: string, more: Attributes = {}, dn = `uid=${name},${PEOPLE}`): Promise<string> {
    const attributes = { objectClass: ["inetOrgPerson", "shadowAccount"], uid: name, cn: name, sn: name, ...more };
    await this.asAdmin((client) => client.add(dn, { ...attributes, userPassword: passwordOf(name) }));
    return dn;
  }

  /** Returns the DN. The group also lists the administrator, so that its last real member can leave. */
  async addGroup(name: string, memberDns: readonly string[]): Promise<string> {
    const dn = `cn=${name},${GROUPS}`;
    await this.asAdmin((client) => client.add(dn, { objectClass: "groupOfNames", cn: name, member: [ADMIN.dn, ...memberDns] }));
    return dn;
  }

  remove(dn: string): Promise<void> {
    return this.asAdmin((client) => client.del(dn));
  }

  /** `modify(group, "delete", "member", dn)` takes a person out of a group. */
  modify(dn: string, operation: "add" | "delete" | "replace", type: string, ...values: string[]): Promise<void> {
    return this.asAdmin((client) => client.modify(dn, new Change({ operation, modification: new Attribute({ type, values }) })));
  }

  async asAdmin<Result>(use: (client: Client) => Promise<Result>): Promise<Result> {
    await using client = new Client({ url: `ldap://127.0.0.1:${this.port}` });
    await client.bind(ADMIN.dn, ADMIN.password);
    return await use(client);
  }
}
