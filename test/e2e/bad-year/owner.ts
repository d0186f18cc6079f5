/** The owner of a single server. It uses only S3, and reports the answers in a form that can be compared between stores. */
import { MIB } from "../../../src/core/limits.ts";
import { bytesOf } from "../../support/harness.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { statusOf } from "../machine-objects.ts";
import { ROOT_KEY } from "../machines.ts";
import { EXPIRY } from "./checking-client.ts";
import { amzDate, type SingleServer } from "./single-server.ts";

const DAY_MS = 86_400_000;
const TOLERANCE_MS = 120_000;
/** More than the ten versions that qdfs keeps without versioning. */
const VERSIONS_PER_VISIT = 12;
const VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
const LOCK_FOR_A_DAY = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
  <Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>`;

export class Owner {
  /** Every put that was tried. One that was not acknowledged may be absent, but must not have other content. */
  readonly #puts: { path: string; hash: bigint | number; isAcknowledged: boolean }[] = [];
  #count = 0;

  constructor(readonly server: SingleServer) {}

  async setUp(): Promise<void> {
    await this.server.eventually("PUT", "/data");
    await this.server.eventually("PUT", "/data?lifecycle", { body: EXPIRY });
    await this.server.eventually("PUT", "/versioned");
    await this.server.eventually("PUT", "/versioned?versioning", { body: VERSIONING });
    await this.server.eventually("PUT", "/locked", { headers: { "x-amz-bucket-object-lock-enabled": "true" } });
    await this.server.eventually("PUT", "/locked?object-lock", { body: LOCK_FOR_A_DAY });
  }

  /** Stores a new object, and returns the status. */
  async put(sizeBytes = MIB): Promise<number> {
    const [path, body] = [`/data/${++this.#count}`, bytesOf(sizeBytes, this.#count)];
    const { status } = await this.server.request("PUT", path, { body });
    this.#puts.push({ path, hash: Bun.hash(body), isAcknowledged: status === 200 });
    return status;
  }

  async untilWritable(): Promise<void> {
    await this.server.eventually("PUT", "/data/probe", { body: bytesOf(300_000, ++this.#count) });
  }

  /** Reads the latest `count` objects, and returns those that do not come back as they were stored. */
  async wrongObjects(count = this.#puts.length): Promise<string[]> {
    const wrong = [];
    for (const { path, hash, isAcknowledged } of this.#puts.slice(-count)) {
      const { status, body } = await this.server.request("GET", path);
      if (status === 200 ? Bun.hash(body) !== hash : isAcknowledged || status !== 404) wrong.push(`${path}: ${status}`);
    }
    return wrong;
  }

  async answers() {
    await this.untilWritable();
    const puts = [await this.put(900), await this.put()];
    const listing = (await this.server.request("GET", "/data")).body;
    const unlisted = this.#puts.filter(
      ({ path, isAcknowledged }) => isAcknowledged && !listing.includes(`<Key>${path.slice(6)}<`),
    );
    return {
      puts,
      unlisted,
      wrongObjects: await this.wrongObjects(),
      validLink: await this.#followLink(0),
      expiredLink: await this.#followLink(600_000),
      hasSessionAnHour: Math.abs((await this.#sessionEndMs()) - this.server.nowMs() - 3_600_000) < TOLERANCE_MS,
      ...(await this.#addVersions()),
      ...(await this.#addLockedObject()),
    };
  }

  async #addVersions() {
    for (let number = 1; number <= VERSIONS_PER_VISIT; number += 1)
      await this.server.request("PUT", "/versioned/key", { body: `version ${number}` });
    return {
      listedVersions: String((await this.server.request("GET", "/versioned?versions")).body).split("<Version>").length - 1,
      currentVersion: String((await this.server.request("GET", "/versioned/key")).body),
    };
  }

  async #addLockedObject() {
    const path = `/locked/${++this.#count}`;
    await this.server.request("PUT", path, { body: "locked" });
    const { headers } = await this.server.request("GET", path);
    const fromNowMs = (name: string) => Date.parse(headers.get(name)) - this.server.nowMs();
    return {
      isDatedInThePast: fromNowMs("last-modified") < -TOLERANCE_MS,
      isDatedInTheFuture: fromNowMs("last-modified") > TOLERANCE_MS,
      isLockedForADay: fromNowMs("x-amz-object-lock-retain-until-date") > DAY_MS - TOLERANCE_MS,
      lockedDeletion: (await this.server.request("DELETE", `${path}?versionId=${headers.get("x-amz-version-id")}`)).status,
    };
  }

  get #caller(): S3Caller {
    return new S3Caller({ endpoint: this.server.host.machine.s3, ...ROOT_KEY });
  }

  /** Follows a link for five minutes that was signed `ageMs` ago. */
  #followLink(ageMs: number): Promise<number> {
    const path = `/data/probe?X-Amz-Expires=300&X-Amz-Date=${amzDate(this.server.nowMs() - ageMs)}`;
    return statusOf(this.#caller.presign("GET", path));
  }

  async #sessionEndMs(): Promise<number> {
    const body = "Action=AssumeRole&Version=2011-06-15&DurationSeconds=3600";
    const headers = { "X-Amz-Date": amzDate(this.server.nowMs()), "Content-Type": "application/x-www-form-urlencoded" };
    const answer = await (await this.#caller.send("POST", "/", { service: "sts", body, headers, keepalive: false })).text();
    return Date.parse(/<Expiration>(.*?)</.exec(answer)?.[1]);
  }
}
