import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { formatAddress } from "../../../core/base/units.ts";
import { QdfsCommand } from "../../base/base-command.ts";
import { printPerson } from "../../output/directory-rows.ts";
import type { Output } from "../../output/output.ts";
import { directoryFlag, directoryOf } from "./directory-flag.ts";

export class UserLdapCommand extends QdfsCommand {
  static override paths = [["user", "ldap"]];
  static override usage = Command.Usage({
    details: `
      Tests the connection to the LDAP directory, the account that searches, and the base DNs. With NAME, it also shows the entry
      and the groups that this login name or DN resolves to. It needs no running store, and asks for no person's password. See
      docs/guides/ldap.md.
    `,
    examples: [
      ["Test the settings before a server uses them", "$0 user ldap --ldap ldap.toml"],
      ["Show what a name resolves to", "$0 user ldap anna --ldap ldap.toml"],
    ],
  });

  readonly name = Option.String({ name: "NAME", required: false });
  readonly ldap = directoryFlag();

  override async run(output: Output): Promise<Exit> {
    const directory = await directoryOf(this.ldap);
    if (directory === undefined)
      throw new QdfsError("BAD_USAGE", "no directory is configured", {
        hint: "Give --ldap FILE, or set QDFS_LDAP or MinIO's variables",
      });
    const [{ loginNameFor, asked }, { unstoredPerson }, { shownPerson }] = await Promise.all([
      import("../../../frontends/iam/ldap/typed-names.ts"),
      import("../../../frontends/iam/users/ldap-people.ts"),
      import("../../../frontends/iam/users/ldap-listing.ts"),
    ]);
    await asked(directory.probe());
    const { host, port, srvRecord, tls, skipsVerify, bindDn, bindPassword } = directory.config;
    const address = srvRecord ? `a server of ${host}` : formatAddress(host, port);
    const verified = tls !== "off" && !skipsVerify;
    const how = tls === "off" ? "without TLS" : `with ${tls === "ldaps" ? "LDAPS" : "StartTLS"}${verified ? "" : ", unverified"}`;
    const who = bindPassword === "" ? "anonymously" : `as ${bindDn}`;
    output.row({ kind: "ldapDirectory", address, tls, verified, bindDn }, `connected to ${address} ${how}, ${who}`);
    if (this.name === undefined) return Exit.DONE;
    const name = await asked(loginNameFor(directory, this.name));
    const found = await asked(directory.lookUp(name));
    if (found === undefined) throw directory.noSuch("user", name);
    printPerson(output, { ...shownPerson(unstoredPerson(found)), groups: found.groups });
    return Exit.DONE;
  }
}
