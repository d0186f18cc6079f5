/**
 * The S3 gateway and the web console of `qdfs server` and `qdfs up`. Without the cluster's keys and settings no request can be
 * authorized, so S3 answers 503 until the gateway can start.
 */

import { type Client, connect } from "../../client/connect.ts";
import { hasMetDamage } from "../../client/files/damaged-record.ts";
import { tokenIn } from "../../core/access/token.ts";
import { deadline, NEVER_GIVE_UP, retry } from "../../core/base/concurrency/retry.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { formatAddress } from "../../core/base/units.ts";
import { IF_DAMAGED, IF_DATA_IS_LOST, salvageAdvice } from "../../core/cluster/map/salvage.ts";
import type { Runtime } from "../../core/ports.ts";
import type { ServedConsole } from "../../frontends/console/serve.ts";
import { type AccessKey, isSameKey } from "../../frontends/iam/keys/open-keys.ts";
import type { S3Server } from "../../frontends/s3/serve.ts";
import { readRootKey } from "../../host/provisioning/root-key.ts";
import type { ListMember } from "../../host/provisioning/server-start.ts";
import { WaitingLog } from "../../host/supervisor/waiting-log.ts";
import type { Output } from "../output/output.ts";
import { groupOptionsOf } from "./gateway-command.ts";
import { PendingBuckets } from "./pending-buckets.ts";
import type { S3Access } from "./serving.ts";
import { COPIES_MINIO, isTemporary, serveStandby, WAITS_FOR_CLUSTER } from "./standby.ts";
import type { WantedFront } from "./up-front.ts";
import { applyProvisionFile } from "./up-provision.ts";
import { type Found, type Provisioned, provisionS3, serveUpS3 } from "./up-s3.ts";

const RETRY_MS = 500;
/** How often a machine of a list checks whether its token or the root key has changed. */
const FOLLOW_MS = 5_000;
/** The machines of a list need a moment to find each other, which is not worth a message. */
const QUIET_TRIES = 2;
/** How long S3 waits for a changed root key to be stored, so that it is on the disks after an ordinary start. */
const NEW_KEY_MS = 5_000;
const KEY_IS_NOT_STORED =
  "the new root key works, but cannot be stored yet. The server keeps trying. Until then, a start without the new key brings the previous one back. `qdfs doctor` says what is missing";
const KEY_IS_PENDING =
  "S3 waits until the new root key is stored, because the previous one would still work. To serve with that one, start without the new key";

export interface FrontOptions {
  readonly wanted: WantedFront;
  /** Returns the cluster's address, or its administrator's current token. */
  readonly address: () => string;
  readonly member?: ListMember | undefined;
  readonly runtime: Runtime;
  readonly output: Output;
  /** Called with the URL of S3 whenever its port is opened. */
  readonly onEndpoint: (endpoint: string) => void;
}

export interface OpenFront {
  /** The key is empty if the cluster has no root key. */
  readonly s3: S3Access;
  /** The URL of the web console, which requires a sign-in. */
  readonly page: string | undefined;
}

export class Front {
  readonly #options: FrontOptions;
  readonly #pendingBuckets: PendingBuckets;
  #standby: AsyncDisposable | undefined;
  #gateway: S3Server | undefined;
  #page: ServedConsole | undefined;
  #provisioned: Provisioned | undefined;
  /** A client with the gateway's token, which may read the root key. */
  #keyReader: Client | undefined;
  /** What the last attempt has found. */
  #found: Found | undefined;
  #isNewKeyLate: (() => boolean) | undefined;
  #isStopped = false;

  constructor(options: FrontOptions) {
    this.#options = options;
    this.#pendingBuckets = new PendingBuckets(options.runtime.clock, options.output);
  }

  /** Answers 503 on the S3 port until the gateway starts. @throws QdfsError ADDRESS_IN_USE, BAD_USAGE, LOCAL_FILE */
  async standBy(why: string = WAITS_FOR_CLUSTER): Promise<void> {
    const { wanted, runtime, onEndpoint } = this.#options;
    const { s3, s3Port } = wanted;
    if (s3Port.number === 0 || this.#isStopped || this.#standby !== undefined) return;
    try {
      this.#standby = await serveStandby(wanted, runtime.timers, why);
    } catch (error) {
      if (s3Port.isRequired || codeOf(error) !== "ADDRESS_IN_USE") throw error;
    }
    onEndpoint(`${s3.tls ? "https" : "http"}://${formatAddress(s3.host ?? "", s3Port.number)}`);
  }

  /** Tells S3 clients why they must wait, and stores the root key, which the copy of MinIO's users and policies needs. */
  async prepareForCopy(): Promise<void> {
    const { wanted, address, member, runtime, output } = this.#options;
    await this.#freePort();
    await this.standBy(COPIES_MINIO);
    await this.#retry(() => provisionS3(runtime, address(), { key: wanted.s3.key, member, startLog: output }));
  }

  /**
   * Starts the gateway and the web console as soon as the cluster has a quorum. `onWaiting` is called if the first attempt fails.
   * Returns undefined if another program has the default port. @throws QdfsError as serveUpS3
   */
  async open(onWaiting: () => void): Promise<OpenFront | undefined> {
    const { wanted, member, output } = this.#options;
    const loss = "S3 clients cannot use this cluster";
    const gateway = await this.#onPort(wanted.s3Port, "--s3-port", loss, () =>
      this.#retry(() => this.#startGateway(), onWaiting),
    );
    if (gateway === undefined) return undefined;
    const { key } = wanted.s3;
    if (key !== undefined && !isSameKey(key, gateway)) {
      const first = member?.isFirst ? "another first machine" : "the first machine of the list";
      output.warning(`the root key in the variables of this machine is ignored: the cluster uses that of ${first}`, {
        rootKeyIgnored: key.accessKey,
      });
    }
    await this.#startConsole(gateway, this.#provisioned?.rootKey);
    void this.#follow().catch((error: unknown) => {
      if (!this.#isStopped) output.notice(`S3 could not be restarted with the new token: ${messageOf(error)}`);
    });
    return { s3: gateway, page: this.#page?.link };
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

  /** A machine of a list replaces a revoked token by itself, so a refusal is temporary there. */
  #mayPass(error: unknown): boolean {
    return isTemporary(error) || (this.#options.member !== undefined && codeOf(error) === "ACCESS_DENIED");
  }

  #retry<Result>(attempt: () => Promise<Result>, onWaiting?: () => void): Promise<Result> {
    const { member, wanted, output } = this.#options;
    const log = new WaitingLog((text) => output.notice(text));
    const between = async (tries: number, failure: unknown): Promise<void> => {
      const why = `S3 is not available yet: ${messageOf(failure)}`;
      if (member === undefined) log.note("s3", `${why}. ${hasMetDamage(failure) ? IF_DAMAGED : IF_DATA_IS_LOST}`);
      else if (tries > QUIET_TRIES) log.note("s3", why);
      log.note("salvage", member && this.#found && salvageAdvice(this.#found.map));
      const [given, stored] = [wanted.s3.key, this.#found?.rootKey];
      const isKeyNew = member?.isFirst !== false && given && stored && !isSameKey(given, stored);
      const isBrief = this.#isNewKeyLate?.() === false;
      log.note("key", isKeyNew && !isBrief && tries > QUIET_TRIES ? KEY_IS_PENDING : undefined);
      await this.standBy();
      if (tries === 1) onWaiting?.();
      await Bun.sleep(RETRY_MS);
    };
    return retry({ limit: NEVER_GIVE_UP, on: (error) => !this.#isStopped && this.#mayPass(error), between }, attempt);
  }

  async #startGateway(): Promise<S3Server> {
    const { wanted, address, member, runtime, output } = this.#options;
    const onProvisioned = async (provisioned: Provisioned, client: Client): Promise<void> => {
      this.#provisioned = provisioned;
      await applyProvisionFile(wanted.provision, { client, runtime, address: address(), server: member?.name ?? "", output });
      if (this.#isStopped) throw new QdfsError("SHUTTING_DOWN", "the server is stopping");
      await this.#freePort();
    };
    const onFound = (found: Found): void => {
      this.#found = found;
    };
    const postponeKey = (error: unknown): boolean => {
      this.#isNewKeyLate ??= deadline(runtime.clock, NEW_KEY_MS);
      return isTemporary(error) && this.#isNewKeyLate();
    };
    const consoleAt = wanted.page && { host: wanted.page.host, port: wanted.page.port.number };
    const group = groupOptionsOf(wanted.gateways, wanted.log, output);
    const options = { ...wanted.s3, consoleAt, group, member, startLog: output, onFound, onProvisioned };
    this.#gateway = await this.#pendingBuckets.attempt((postponeBucket) =>
      serveUpS3(runtime, address(), wanted.s3Port.number, { ...options, postponeBucket, postponeKey }),
    );
    if (this.#provisioned?.pendingKey) output.warning(KEY_IS_NOT_STORED, { rootKeyPending: this.#gateway.accessKey });
    this.#options.onEndpoint(this.#gateway.endpoint);
    return this.#gateway;
  }

  async #startConsole(gateway: S3Server, rootKey: AccessKey | undefined): Promise<void> {
    const { wanted, address, runtime } = this.#options;
    const { page, s3 } = wanted;
    if (page === undefined || rootKey === undefined || this.#isStopped) return;
    const { serveSharedPage } = await import("../../frontends/console/serve.ts");
    const own = { ...gateway, ...rootKey, endpoint: page.endpoint ?? gateway.endpoint };
    this.#page = await this.#onPort(page.port, "--console-port", "there is no web console", () =>
      serveSharedPage({ runtime, addresses: [address()], host: page.host, port: page.port.number, gateway: own, tls: s3.tls }),
    );
    if (this.#isStopped) await this.#page?.drain();
  }

  /** Returns undefined if a port that the user has not asked for is in use. @throws QdfsError ADDRESS_IN_USE */
  async #onPort<Server>(port: WantedFront["s3Port"], flag: string, loss: string, serve: () => Promise<Server>) {
    try {
      return await serve();
    } catch (error) {
      if (codeOf(error) !== "ADDRESS_IN_USE") throw error;
      const why = `port ${port.number} is in use: choose another one with ${flag}`;
      if (port.isRequired) throw new QdfsError("ADDRESS_IN_USE", why, { port: port.number });
      this.#options.output.notice(`${loss}, because ${why}`);
      return undefined;
    }
  }

  /** Stores the buckets and the key that the start has postponed. A machine of a list also follows its token and the root key. */
  async #follow(): Promise<void> {
    const { address, member, output } = this.#options;
    const log = new WaitingLog((text) => output.notice(text));
    const seedNow = (): string => String(tokenIn([address()])?.seed);
    for (let seed = seedNow(); member !== undefined || this.#pendingBuckets.hasAny || this.#provisioned?.pendingKey;) {
      await Bun.sleep(FOLLOW_MS);
      if (this.#isStopped) return;
      if (this.#pendingBuckets.isDue) await this.#createPendingBuckets();
      if (seed !== seedNow()) {
        seed = seedNow();
        await this.#restart();
      } else if (this.#provisioned?.pendingKey) await this.#storePendingKey(this.#provisioned.pendingKey.next, log);
      else if (member !== undefined) await this.#followRootKey();
    }
  }

  async #restart(): Promise<void> {
    await Promise.all([this.#gateway?.drain(), this.#page?.drain(), this.#keyReader?.close()]);
    [this.#gateway, this.#page, this.#keyReader] = [undefined, undefined, undefined];
    await this.#startConsole(await this.#retry(() => this.#startGateway()), this.#provisioned?.rootKey);
  }

  async #createPendingBuckets(): Promise<void> {
    const { wanted, address, member, runtime, output } = this.#options;
    const options = { buckets: wanted.s3.buckets, member, startLog: output };
    try {
      await this.#pendingBuckets.attempt((postponeBucket) => provisionS3(runtime, address(), { ...options, postponeBucket }));
    } catch (error) {
      if (this.#isStopped || this.#mayPass(error)) return;
      if (!isOperatingFailure(error)) throw error;
      this.#pendingBuckets.giveUp(error);
    }
  }

  async #storePendingKey(key: AccessKey, log: WaitingLog): Promise<void> {
    const { address, member, runtime, output } = this.#options;
    try {
      const provisioned = await provisionS3(runtime, address(), { key, member, startLog: output });
      if (provisioned.rootKey === undefined || !isSameKey(provisioned.rootKey, key)) return;
      this.#provisioned = provisioned;
      output.notice("the new root key is now stored");
    } catch (error) {
      if (this.#isStopped || this.#mayPass(error)) return;
      if (!isOperatingFailure(error)) throw error;
      log.note("key", `the new root key is still not stored: ${messageOf(error)}`);
    }
  }

  /** People sign in with the root key, so a new key restarts the web console, which ends the sessions of the old one. */
  async #followRootKey(): Promise<void> {
    const { wanted, runtime, output } = this.#options;
    const [gateway, before] = [this.#gateway, this.#provisioned];
    if (wanted.page === undefined || gateway === undefined || before === undefined) return;
    this.#keyReader ??= await connect({ addresses: [before.gatewayAddress], runtime, cacheDir: null }).catch(ignoreFailure);
    const rootKey = this.#keyReader && (await readRootKey(this.#keyReader).catch(ignoreFailure));
    if (rootKey === undefined || (before.rootKey !== undefined && isSameKey(rootKey, before.rootKey))) return;
    this.#provisioned = { ...before, rootKey };
    await this.#page?.drain();
    this.#page = undefined;
    try {
      await this.#startConsole(gateway, rootKey);
    } catch (error) {
      output.notice(`the web console could not be restarted with the new root key: ${messageOf(error)}`);
    }
  }
}
