/** What `qdfs server` and `qdfs up` print about their start, and where their secrets go. */
import { dirname } from "node:path";
import { addressesIn, tokenIn } from "../../core/access/token.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { SUPERNODE_PORT } from "../../core/base/units.ts";
import { isGeneratedKey } from "../../frontends/iam/keys/open-keys.ts";
import type { ReadyLine } from "../../host/supervisor/child-protocol.ts";
import type { Servers } from "../../host/supervisor/servers.ts";
import type { Output } from "../output/output.ts";
import { exportLines } from "./export-line.ts";
import type { OpenFront } from "./front.ts";
import { accessOf, formatAccess } from "./s3-access.ts";
import { printsSecrets, requireWritable, retireRootKey, type Secrets, secretsFileFor, writeSecrets } from "./secrets-file.ts";
import { localUrl } from "./service-command.ts";

export interface ReportOptions {
  /** The value of --secrets-file. */
  readonly secretsFile: string | undefined;
  /** True for `qdfs up --json`, whose purpose is to hand a cluster and its secrets to a program. */
  readonly isForProgram: boolean;
  readonly isEncrypted: boolean;
  /** False if the operator has given the root key, or another machine of the list reports it. */
  readonly showsRootKey: boolean;
  /** What precedes a suggested command (commandVariables). */
  readonly variables: string;
}

/** The part of the ready line that differs between one directory and a list. */
export interface StoreSummary {
  readonly lines: readonly string[];
  readonly fields: { readonly clusterId: string | undefined; readonly isNew?: boolean | undefined; readonly machine?: string };
  /** Where to look if there is no web console with a sign-in. */
  readonly page?: string;
}

/** Without this prefix, commands reach the store at the default port, which may be another one. */
export function commandVariables(directory: string, port: number): string {
  return port === SUPERNODE_PORT ? "" : shellCommand`QDFS_SERVER_DIR=${directory} `;
}

export class StartReport {
  readonly #output: Output;
  readonly #options: ReportOptions;
  readonly #printsSecrets: boolean;
  #file: string | undefined;
  /** The secrets of a new secure cluster, until they are printed. No later start can show them. */
  #founded: ReadyLine | undefined;

  constructor(output: Output, options: ReportOptions) {
    this.#output = output;
    this.#options = options;
    this.#printsSecrets = printsSecrets(options.secretsFile) || (options.isForProgram && options.secretsFile === undefined);
  }

  /** Call this before a cluster becomes secure, because its recovery key cannot be made again. @throws QdfsError LOCAL_FILE */
  requirePlaceForSecrets(dataDir: string): void {
    if (!this.#printsSecrets) requireWritable(this.#fileFor(dataDir), dataDir);
  }

  /** Saves the secrets of a new secure cluster at once, because the rest of the start may fail. @throws QdfsError LOCAL_FILE */
  founded(superNode: ReadyLine): void {
    if (superNode.recoveryKey === undefined) return;
    if (this.#printsSecrets) this.#founded = superNode;
    else {
      const file = this.#save(superNode, superNode);
      this.#output.notice(`the tokens and the recovery key of this cluster are in ${file}. Move the key to another machine`);
    }
  }

  /** Prints the secrets of a new secure cluster now, unless the ready line has done so. */
  end(): void {
    if (this.#founded === undefined) return;
    const { clusterId, admin, join, recoveryKey } = this.#founded;
    this.#founded = undefined;
    const words = `The cluster ${clusterId} was created. ${formatRecoveryKey(recoveryKey)}`;
    this.#output.row({ event: "founded", role: "cluster", clusterId, admin, join, recoveryKey }, words);
  }

  /** Prints how the commands reach a cluster whose S3 gateway cannot start yet. */
  waiting(address: string): void {
    const words = [
      "The servers are running without S3. `qdfs doctor` says what is missing, and `qdfs get` reads the files that are available.",
      ...this.#howToConnect(address),
    ];
    this.#output.row({ event: "waiting", role: "cluster", supernode: this.#shown(address) }, words.join("\n"));
  }

  /** Prints how to reach the running cluster. */
  async ready({ address, serving }: Servers, { lines, fields, page }: StoreSummary, front: OpenFront | undefined): Promise<void> {
    // The token of a machine is its own, and no credential for people.
    const supernode = fields.machine === undefined ? this.#shown(address) : addressesIn([address]).join(",");
    const isGenerated = front !== undefined && this.#options.showsRootKey && isGeneratedKey(front.s3);
    const isKeyShown = isGenerated && this.#printsSecrets;
    const link = front?.page === undefined ? page : `${localUrl(front.page)} (sign in with the root key)`;
    if (front?.s3.secretKey) this.#retireOtherKey(serving, front.s3);
    const { admin, join, recoveryKey } = this.#founded ?? {};
    this.#founded = undefined;
    const words = [
      ...lines,
      ...this.#howToConnect(address, supernode),
      ...(recoveryKey === undefined ? [] : [formatRecoveryKey(recoveryKey)]),
      ...(isGenerated && !isKeyShown ? this.#saveRootKey(serving[0], front.s3) : []),
      ...(link === undefined ? [] : [`To see it in your browser: ${link}`]),
      ...(front === undefined ? [] : formatAccess(front.s3, isKeyShown)),
    ];
    const processes = serving.map(({ admin: _, join: __, recoveryKey: ___, ...rest }, index) =>
      index === 0 ? { ...rest, admin, join, recoveryKey } : rest,
    );
    const s3 = front && { ...accessOf(front.s3), ...(!isKeyShown && { secretKey: undefined }) };
    const more = { supernode, processes, s3, console: front?.page, secretsFile: this.#file };
    this.#output.row({ event: "ready", role: "cluster", ...fields, ...more }, words.join("\n"));
    await this.#output.flush();
  }

  #shown(address: string): string {
    return this.#printsSecrets ? address : addressesIn([address]).join(",");
  }

  #howToConnect(address: string, shown = this.#shown(address)): readonly string[] {
    const local = `On this machine, root and the owner of the data directories need no token: ${this.#options.variables}qdfs status`;
    return [...(shown === address ? exportLines(address) : []), ...(tokenIn([address]) === undefined ? [] : [local])];
  }

  /** Every start can save the key again, so a full disk does not stop the server. */
  #saveRootKey(server: ReadyLine | undefined, key: Secrets): readonly string[] {
    try {
      return server === undefined ? [] : [`The generated root key is in ${this.#save(server, key)}`];
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      return [`The generated root key could not be saved (${messageOf(error)}). A start on a terminal prints it`];
    }
  }

  /** Scripts read the secrets file, so it must not offer a key that has ended. A failure does not stop the server. */
  #retireOtherKey(serving: readonly ReadyLine[], key: Secrets): void {
    try {
      for (const top of new Set(serving.map(({ dataDir }) => dirname(dataDir))))
        retireRootKey(this.#options.secretsFile, top, key);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#output.notice(`the file of generated secrets may still have an earlier root key: ${messageOf(error)}`);
    }
  }

  /** The default file is beside the directory of a server that runs, so its disk is mounted, and answers. */
  #save({ dataDir }: ReadyLine, secrets: Secrets): string {
    const file = this.#fileFor(dirname(dataDir));
    writeSecrets(file, secrets);
    return file;
  }

  #fileFor(dataDir: string): string {
    this.#file ??= secretsFileFor(this.#options.secretsFile, dataDir, this.#options.isEncrypted);
    return this.#file;
  }
}

function formatRecoveryKey(recoveryKey: string | undefined): string {
  return `Keep its recovery key outside this machine, because later starts do not show it:\n  ${recoveryKey}`;
}
