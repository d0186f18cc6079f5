/** Runs the applications of the manual with the settings that it shows. scenario.sh has the steps. */
import { test } from "bun:test";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { withAdminPath } from "../../../../src/verify/chaos/processes/own-namespaces.ts";
import { installClients } from "../../../frontends/s3/clients/install.ts";
import { RunningProcess } from "../../../install/shell.ts";
import { builtBinary, scratch } from "../../../support/harness.ts";
import { LONG, MUST_NOT_SKIP } from "../../../support/long.ts";
import { canRun, IN_NAMESPACES } from "../../own-network.ts";
import { installFromConda, installFromDebian, manualBlock } from "../../proxies.ts";

const PAGE = "docs/guides/s3.md";

/** `install` returns the directory of the application's programs. */
const APPLICATIONS = [
  { name: "gitea", language: "ini", install: () => join(installFromConda("gitea", "1.25.5"), "bin") },
  { name: "registry", language: "yaml", install: () => dirname(installFromDebian("docker-registry", "usr/bin/docker-registry")) },
  { name: "synapse", language: "yaml", install: () => installClients(import.meta.dir) },
];

for (const { name, language, install } of APPLICATIONS) {
  test.if(LONG && (canRun || MUST_NOT_SKIP))(`${name} stores files in its bucket, and reads them after a restart`, async () => {
    await installClients();
    const path = [await install(), dirname(builtBinary()), process.env.PATH].join(":");
    using home = scratch();
    const secret = crypto.randomUUID();
    writeFileSync(join(home.path, `${name}.secret`), secret, { mode: 0o600 });
    writeFileSync(join(home.path, "store.toml"), manualBlock("toml provisioning", PAGE).replaceAll("gitea", name));
    writeFileSync(join(home.path, "settings"), manualBlock(`${language} ${name}`, PAGE).replace(/\bSECRET\b/, secret));
    await new RunningProcess([...IN_NAMESPACES, "bash", join(import.meta.dir, "scenario.sh"), name], {
      cwd: home.path,
      env: withAdminPath({ PATH: path, HOME: home.path, TMPDIR: home.path, AWS_EC2_METADATA_DISABLED: "true" }),
    }).ok();
  });
}
