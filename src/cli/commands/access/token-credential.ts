import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { Command, Option } from "clipanion";
import { deriveCredential, fileRoleOf } from "../../../core/access/file-credential.ts";
import { keyFromSeed, SEED_BYTES } from "../../../core/access/keys.ts";
import { tokenIn } from "../../../core/access/token.ts";
import { Exit, QdfsError } from "../../../core/base/errors.ts";
import { formatTime, isoTime, parseDuration } from "../../../core/base/units.ts";
import { localFailure } from "../../../host/local/local-failure.ts";
import { writeDurably } from "../../../host/local/replace-file.ts";
import { readSmallFile } from "../../../host/local/small-file.ts";
import { ClientCommand } from "../../base/base-command.ts";
import type { Output } from "../../output/output.ts";

const TTL_DEFAULT = "12h";
const TTL_MAX = "1y";

export class TokenCredentialCommand extends ClientCommand {
  static override paths = [["token", "credential"]];
  static override usage = Command.Usage({
    details: `
      Derives a credential for the gRPC service Files from the token that you use. It allows only file operations, within the
      rights of that token. The credential expires after --ttl, or as soon as the token expires or is revoked.

      The credential goes to standard output. Standard error gets what a client needs for TLS: the certificate of the cluster's CA,
      and the TLS name of each server. With --json, all of it is in one object.
    `,
    examples: [["Get a credential for a day, and save the CA", "$0 token credential --ttl 1d --ca-file ca.pem"]],
  });

  readonly ttl = Option.String("--ttl", TTL_DEFAULT, {
    description: `DURATION how long the credential is valid, at most ${TTL_MAX} (default: ${TTL_DEFAULT})`,
  });
  readonly caFile = Option.String("--ca-file", { description: "FILE write the certificate of the CA to this file" });

  override async run(output: Output): Promise<Exit> {
    const ttlMs = parseDuration(this.ttl);
    if (ttlMs < 1_000 || ttlMs > parseDuration(TTL_MAX))
      throw new QdfsError("BAD_USAGE", `--ttl must be between 1s and ${TTL_MAX}`);
    const { map, grant, nowMs } = await this.withClient(async (client) => ({
      map: client.map,
      grant: client.grant,
      nowMs: await client.freshTimeMs(),
    }));
    const token = tokenIn(await this.addressesToPassOn());
    if (token === undefined || grant === undefined)
      throw new QdfsError("WRONG_STATE", "this cluster lets you in without a token, so gRPC clients need no credential");
    const role = fileRoleOf(grant);
    const [{ askTlsNames }, { realRuntime }] = await Promise.all([
      import("../../../adapters/transport/http/tls-names.ts"),
      import("../../../adapters/runtime/runtime.ts"),
    ]);
    const { ca, servers } = await askTlsNames(realRuntime(), token, map);
    if (this.caFile !== undefined) saveCertificate(this.caFile, ca);
    const untilMs = Math.round(nowMs + ttlMs);
    const credential = deriveCredential(keyFromSeed(token.seed), untilMs, randomBytes(SEED_BYTES));
    const { name, prefixes } = grant;
    if (!output.options.json) {
      output.notice(
        `this credential lets ${name} act as a ${role} in ${prefixes.join(", ")} until ${formatTime(untilMs)} at most`,
      );
      for (const { address, tlsName } of servers)
        output.notice(tlsName === null ? `${address} does not answer over TLS` : `${address} has the TLS name ${tlsName}`);
      if (this.caFile === undefined) output.notice(`the certificate of the CA is:\n${ca}`);
    }
    output.row({ credential, name, role, prefixes, expiresAt: isoTime(untilMs), ca, servers }, credential);
    return Exit.DONE;
  }
}

/** @throws QdfsError LOCAL_FILE */
function saveCertificate(file: string, ca: string): void {
  const before = existsSync(file) ? readSmallFile(file).trim() : "";
  if (before !== "" && before !== ca)
    throw localFailure(file, "it exists and has other content. Remove it, or choose another file");
  if (before === "") writeDurably(file, Buffer.from(`${ca}\n`));
}
