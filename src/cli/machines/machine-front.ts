/**
 * The S3 gateway and the web console of one machine. The root key is an account of the cluster. The first machine stores the one
 * from its variables, and all machines read it from the cluster.
 */

import { type Client, connect } from "../../client/connect.ts";
import { deadline, NEVER_GIVE_UP, retry } from "../../core/base/concurrency/retry.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { salvageAdvice } from "../../core/cluster/map/salvage.ts";
import type { Runtime } from "../../core/ports.ts";
import { type ServedConsole, serveSharedPage } from "../../frontends/console/serve.ts";
import { type AccessKey, isSameKey } from "../../frontends/iam/keys/open-keys.ts";
import type { S3Server } from "../../frontends/s3/serve.ts";
import type { Administrator } from "../../host/provisioning/administrator.ts";
import { type MachineStart, provisionMachine } from "../../host/provisioning/machine.ts";
import { readRootKey } from "../../host/provisioning/root-key.ts";
import { ensureGatewayAccount, parseToken } from "../../host/supervisor/machines/machine-accounts.ts";
import { isLocalList, type ListedMachine, type MachineList } from "../../host/supervisor/machines/machine-list.ts";
import { WaitingLog } from "../../host/supervisor/waiting-log.ts";
import { administratorOf } from "../administration/administrator.ts";
import type { Output } from "../output/output.ts";
import { groupOptionsOf } from "../serve/gateway-command.ts";
import { serveGateways } from "../serve/gateway-group.ts";
import { REGION_DEFAULT } from "../serve/s3-access.ts";
import type { S3Access } from "../serve/serving.ts";
import { COPIES_MINIO, isTemporary, serveStandby, WAITS_FOR_CLUSTER } from "../serve/standby.ts";
import type { WantedFront } from "../serve/up-front.ts";
import { applyProvisionFile } from "../serve/up-provision.ts";
import { PendingBuckets } from "./pending-buckets.ts";

const RETRY_MS = 500;
/** How often the web console checks whether the first machine has changed the root key. */
const ROOT_KEY_MS = 5_000;
/** How long S3 waits for a changed root key to be stored, so that the old one does not work during an ordinary election. */
const NEW_KEY_MS = 10_000;

export interface MachineFrontOptions extends Pick<MachineStart, "hasStorageFlag" | "mayChangeRootKey"> {
  readonly wanted: WantedFront;
  readonly list: MachineList;
  readonly own: ListedMachine;
  readonly runtime: Runtime;
  readonly output: Output;
}

/** What is provisioned. Each scope includes the next, and "all" adds the provisioning file. */
type Scope = "all" | "buckets" | "root key";

export interface OpenFront {
  /** The key is empty if the cluster has no root key. */
  readonly s3: S3Access;
  readonly page: string | undefined;
}

export class MachineFront {
  readonly #options: MachineFrontOptions;
  readonly #host: string;
  readonly #pendingBuckets: PendingBuckets;
  #standby: AsyncDisposable | undefined;
  #gateway: S3Server | undefined;
  /** A client with the gateway's token, which may read the root key. */
  #keyReader: Client | undefined;
  #rootKey: AccessKey | undefined;
  /** Set by the first failed attempt to store a changed root key. */
  #isNewKeyLate: (() => boolean) | undefined;
  /** Whether S3 serves with the stored root key, because the changed one could not be stored yet. */
  #isNewKeyPending = false;
  #page: ServedConsole | undefined;
  /** The secret part of the machine's token with which the gateway has started. */
  #seed: Uint8Array = new Uint8Array();
  #isStopped = false;

  constructor(options: MachineFrontOptions) {
    this.#options = options;
    this.#pendingBuckets = new PendingBuckets(options.runtime.clock, options.output);
    this.#host = options.wanted.s3.host ?? "127.0.0.1";
  }

  /** Answers 503 on the S3 port until the gateway starts. @throws QdfsError ADDRESS_IN_USE, BAD_USAGE, LOCAL_FILE */
  async standBy(why: string = WAITS_FOR_CLUSTER): Promise<void> {
    const { wanted, runtime } = this.#options;
    if (wanted.s3Port.number !== 0 && !this.#isStopped) this.#standby = await serveStandby(wanted, runtime.timers, why);
  }

  /** Starts the gateway and the web console as soon as the cluster has a quorum. `token` returns the machine's current token. */
  async open(token: () => string): Promise<OpenFront> {
    const gateway = await this.#start(token);
    void this.#followCredentials(gateway, token).catch((error: unknown) => {
      if (!this.#isStopped) this.#options.output.notice(`S3 could not be restarted with the new token: ${messageOf(error)}`);
    });
    return { s3: { ...gateway, ...this.#rootKey }, page: this.#page?.link };
  }

  /** Stores the root key, which the copy of MinIO's users and policies needs, and tells S3 clients why they must wait. */
  async prepareForCopy(token: () => string): Promise<void> {
    await this.#retry(() => this.#prepare(token(), "root key"));
    await this.#freePort();
    await this.standBy(COPIES_MINIO);
  }

  async #start(token: () => string): Promise<S3Server> {
    const gateway = await this.#retry(() => this.#startGateway(token()));
    await this.#startConsole(gateway, token());
    return gateway;
  }

  #retry<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const log = new WaitingLog((text) => this.#options.output.notice(text));
    // The machine replaces a revoked token by itself, so a refusal is temporary, too.
    const on = (error: unknown): boolean => !this.#isStopped && (isTemporary(error) || codeOf(error) === "ACCESS_DENIED");
    const between = (tries: number, failure: unknown): Promise<void> => {
      if (tries > 2) log.note("s3", `S3 is not available yet: ${messageOf(failure)}`);
      log.note("salvage", this.#keyReader && salvageAdvice(this.#keyReader.map));
      return Bun.sleep(RETRY_MS);
    };
    return retry({ limit: NEVER_GIVE_UP, on, between }, attempt);
  }

  async drain(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#freePort(), this.#gateway?.drain(), this.#page?.drain(), this.#keyReader?.close()]);
  }

  async #freePort(): Promise<void> {
    const standby = this.#standby;
    this.#standby = undefined;
    await standby?.[Symbol.asyncDispose]();
  }

  async #startGateway(token: string): Promise<S3Server> {
    const { wanted, list, own, runtime, output } = this.#options;
    const { gatewayToken, rootKey } = await this.#prepare(token, "all");
    this.#rootKey = rootKey;
    this.#seed = parseToken(token).seed;
    const { buckets: _, key: __, group: ___, startLog: ____, ...settings } = wanted.s3;
    const consoleAt = wanted.page && { host: wanted.page.host, port: wanted.page.port.number };
    const listening = { host: this.#host, port: wanted.s3Port.number, consoleAt };
    const options = { region: REGION_DEFAULT, ...settings, ...listening, addresses: [gatewayToken], runtime };
    await this.#freePort();
    try {
      const group = groupOptionsOf(wanted.gateways, wanted.log, output);
      this.#gateway = await serveGateways({ ...options, isWholeCluster: isLocalList(list), machine: own.name }, group);
      return this.#gateway;
    } catch (error) {
      await this.standBy();
      throw error;
    }
  }

  /** Provisions the cluster, and returns the gateway's token and the root key in force. */
  async #prepare(token: string, scope: Scope): Promise<{ gatewayToken: string; rootKey: AccessKey | undefined }> {
    const { wanted, list, own, runtime, output, hasStorageFlag, mayChangeRootKey } = this.#options;
    const { key: given, buckets = [] } = wanted.s3;
    const admin = await connect({ addresses: [token], runtime, cacheDir: null });
    try {
      const gatewayToken = await ensureGatewayAccount(admin, parseToken(token), own.name);
      await this.#keyReader?.close();
      this.#keyReader = await connect({ addresses: [gatewayToken], runtime, cacheDir: null });
      const storedKey = await readRootKey(this.#keyReader);
      const machine = { name: own.name, isFirst: own === list[0], hasStorageFlag, mayChangeRootKey, log: output };
      const provision = (more: Partial<MachineStart>): Promise<AccessKey | undefined> =>
        this.#provision(
          administratorOf(admin, [token], runtime),
          { ...machine, rootKey: given, storedKey, ...more },
          scope === "all",
        );
      // A new cluster, which has no root key yet, has nothing to serve without its buckets.
      const root = await (scope === "root key"
        ? provision({})
        : this.#pendingBuckets.attempt((postpone) => provision({ buckets, postponeBucket: storedKey && postpone })));
      if (scope === "all")
        await applyProvisionFile(wanted.provision, { client: admin, runtime, address: token, server: own.name, output });
      if (
        scope !== "buckets" &&
        given !== undefined &&
        !this.#isNewKeyPending &&
        (root === undefined || !isSameKey(root, given))
      ) {
        const why = `the root key in the variables of this machine is ignored: the cluster uses that of ${own === list[0] ? "another first machine" : list[0].name}`;
        output.warning(why, { rootKeyIgnored: given.accessKey });
      }
      return { gatewayToken, rootKey: root };
    } finally {
      await admin.close();
    }
  }

  /** Like `provisionMachine`. With `mayDefer`, a cluster that cannot change keeps its root key, so that it still serves reads. */
  async #provision(admin: Administrator, start: MachineStart, mayDefer: boolean): Promise<AccessKey | undefined> {
    const { runtime, output } = this.#options;
    const { isFirst, rootKey, storedKey } = start;
    try {
      const root = await provisionMachine(admin, start);
      this.#isNewKeyPending = false;
      return root;
    } catch (error) {
      if (!mayDefer || !isTemporary(error) || !isFirst || !rootKey || !storedKey || isSameKey(rootKey, storedKey)) throw error;
      this.#isNewKeyLate ??= deadline(runtime.clock, NEW_KEY_MS);
      if (!this.#isNewKeyLate()) throw error;
      await provisionMachine(admin, { ...start, mayChangeRootKey: async () => false });
      this.#isNewKeyPending = true;
      output.warning(
        `the new root key is not in force yet, because it cannot be stored: ${messageOf(error)}. The previous root key still works, and is replaced as soon as that is possible. \`qdfs doctor\` says what is missing`,
        { rootKeyPending: rootKey.accessKey },
      );
      return storedKey;
    }
  }

  async #storePendingKey(token: string): Promise<void> {
    const { wanted, output } = this.#options;
    const { key } = wanted.s3;
    try {
      const { rootKey } = await this.#prepare(token, "root key");
      if (key && rootKey && isSameKey(key, rootKey)) output.notice("the new root key is now in force");
    } catch (error) {
      if (this.#isStopped || isTemporary(error) || codeOf(error) === "ACCESS_DENIED") return;
      if (!isOperatingFailure(error)) throw error;
      this.#isNewKeyPending = false;
      output.warning(`the new root key was refused, so the previous one stays in force: ${messageOf(error)}`, {
        rootKeyIgnored: key?.accessKey,
      });
    } finally {
      if (this.#isStopped) await this.#keyReader?.close();
    }
  }

  async #createPendingBuckets(token: string): Promise<void> {
    try {
      await this.#prepare(token, "buckets");
    } catch (error) {
      if (this.#isStopped || isTemporary(error) || codeOf(error) === "ACCESS_DENIED") return;
      if (!isOperatingFailure(error)) throw error;
      this.#pendingBuckets.giveUp(error);
    } finally {
      if (this.#isStopped) await this.#keyReader?.close();
    }
  }

  /** @throws QdfsError ADDRESS_IN_USE if the user has asked for that port */
  async #startConsole(gateway: S3Server, token: string): Promise<void> {
    const { wanted, runtime, output } = this.#options;
    const { page, s3 } = wanted;
    if (page === undefined || this.#rootKey === undefined || this.#isStopped) return;
    const own = { ...gateway, ...this.#rootKey, endpoint: page.endpoint ?? gateway.endpoint };
    try {
      this.#page = await serveSharedPage({
        runtime,
        addresses: [token],
        host: page.host,
        port: page.port.number,
        gateway: own,
        tls: s3.tls,
      });
      if (this.#isStopped) await this.#page.drain();
    } catch (error) {
      if (codeOf(error) !== "ADDRESS_IN_USE" || page.port.isRequired) throw error;
      output.notice(`there is no web console, because port ${page.port.number} is in use: choose another with --console-address`);
    }
  }

  /** When the machine has replaced a revoked token, the gateway and the web console start again with the new one. */
  async #followCredentials(first: S3Server, token: () => string): Promise<void> {
    let gateway = first;
    for (await Bun.sleep(ROOT_KEY_MS); !this.#isStopped; await Bun.sleep(ROOT_KEY_MS)) {
      if (this.#isNewKeyPending) await this.#storePendingKey(token());
      else if (this.#pendingBuckets.isDue) await this.#createPendingBuckets(token());
      if (Buffer.compare(parseToken(token()).seed, this.#seed) !== 0) {
        await Promise.all([gateway.drain(), this.#page?.drain()]);
        [this.#gateway, this.#page] = [undefined, undefined];
        gateway = await this.#start(token);
      } else if (this.#options.wanted.page !== undefined) await this.#followRootKey(gateway, token());
    }
  }

  /** People sign in with the root key, so a new key restarts the web console, which ends the sessions of the old one. */
  async #followRootKey(gateway: S3Server, token: string): Promise<void> {
    const key = this.#keyReader && (await readRootKey(this.#keyReader).catch(ignoreFailure));
    if (key === undefined || (this.#rootKey !== undefined && isSameKey(key, this.#rootKey))) return;
    this.#rootKey = key;
    await this.#page?.drain();
    this.#page = undefined;
    try {
      await this.#startConsole(gateway, token);
    } catch (error) {
      this.#options.output.notice(`the web console could not be restarted with the new root key: ${messageOf(error)}`);
    }
  }
}
