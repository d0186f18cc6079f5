/**
 * The metrics of all servers at MinIO's URLs, so that Prometheus can scrape a container or a whole cluster through one port.
 * docs/reference/security.md says who may read them.
 */
import { createHmac } from "node:crypto";
import * as v from "valibot";
import { bearerIn } from "../../core/access/file-credential.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { mergeExpositions, metric, withNumberedLabels } from "../../core/base/metrics/exposition.ts";
import { isSameSecret } from "../../core/base/same-secret.ts";
import type { Place } from "../../core/cluster/membership/places.ts";
import type { Clock, Timers } from "../../core/ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { hasExpired } from "../iam/access-keys.ts";
import type { Callers } from "../iam/callers.ts";
import type { Arrival } from "../iam/condition-values.ts";
import { isManager } from "../iam/managing.ts";
import { S3Error } from "../s3-protocol/s3-error.ts";
import { AcceptedTokens } from "./accepted-tokens.ts";
import type { BucketMetrics, MinioVersion } from "./bucket-metrics.ts";
import { askServers, type ClusterFigures, figuresOf, type Probes } from "./cluster-figures.ts";
import { machineMetrics, withPlaces } from "./machine-metrics.ts";
import { minioGroupsAt, minioMetrics } from "./minio-metrics.ts";

/** With public metrics anybody may ask, so the servers are asked at most once in this time. */
const CACHED_MS = 1_000;
/** How long a scrape of public metrics, or with an accepted token, waits for the users to be read. */
const RECHECK_MS = 2_000;

const OF_CLUSTER: readonly string[] = [
  "/minio/v2/metrics/cluster",
  "/minio/prometheus/metrics",
  "/minio/metrics/v3",
  "/minio/metrics/v3/cluster",
];
/** Where MinIO has the usage of buckets. In version 3, a path also has the metrics of all paths below it. */
const OF_BUCKETS: ReadonlyMap<string, MinioVersion> = new Map([
  ["/minio/v2/metrics/bucket", "v2"],
  ["/minio/metrics/v3", "v3"],
  ["/minio/metrics/v3/cluster", "v3"],
  ["/minio/metrics/v3/cluster/usage", "v3"],
  ["/minio/metrics/v3/cluster/usage/buckets", "v3"],
]);
const OF_GATEWAY = "/minio/v2/metrics/node";
/** MinIO's other groups of metrics and its version 3, for which `mc admin prometheus generate` also writes jobs. */
const OTHERS = /^\/minio\/(?:v2\/metrics\/(?:bucket|resource)$|metrics\/v3(?:\/|$))/;

/** The labels that have names which the owner has chosen. */
const NAMING_LABELS: readonly string[] = ["bucket", "target", "webhook"];
/** With so many bytes of a keyed hash, two of a thousand names get the same number in one of two million stores. */
const NUMBER_BYTES = 5;

export interface MetricsAccess {
  /** Everybody may read the metrics. */
  readonly isPublic?: boolean | undefined;
  /** The bearer token that Prometheus sends. */
  readonly token?: string | undefined;
}

interface Parts extends MetricsAccess {
  readonly client: Probes;
  /** The host whose servers run together with this gateway, as in S3Options. */
  readonly machine: string | undefined;
  /** The HOST:PORT by which MinIO's metrics name this gateway. */
  readonly address: () => string;
  readonly callers: Callers;
  readonly buckets: BucketMetrics;
  /** The DataNodes with the paths of their disks, as far as they are known. */
  readonly places: () => Promise<readonly Place[]>;
  readonly clock: Clock;
  readonly timers: Timers;
  /** The metrics of the gateways on this port. Undefined: they cannot be collected now. */
  readonly own: () => Promise<string | undefined>;
}

interface Collected {
  /** The metrics that have qdfs's own names. */
  readonly text: string;
  readonly map: ClusterMap;
  readonly figures: ClusterFigures;
}

interface TextAnswer {
  readonly status: number;
  readonly text: string;
}

const REFUSED: TextAnswer = {
  status: 403,
  text:
    "The metrics need a bearer token: the gateway's QDFS_METRICS_TOKEN, or one from `mc admin prometheus generate`. " +
    "In a secure cluster, mc needs a manager of users, or a key from `qdfs key create --signature-v2`, for that.",
};

/** A valid page without samples. Prometheus then reports no failed target, and counts no metric in two jobs. */
const EMPTY_GROUP: TextAnswer = { status: 200, text: "# qdfs serves all its metrics at /minio/v2/metrics/cluster." };

const UNAVAILABLE: TextAnswer = { status: 503, text: "The first gateway of this port does not answer." };

const Claims = v.object({ sub: v.string(), iss: v.literal("prometheus"), exp: v.number() });

export class ClusterMetrics {
  readonly #parts: Parts;
  readonly #accepted: AcceptedTokens;
  #cached: { readonly result: Promise<Collected>; untilMs: number } | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#accepted = new AcceptedTokens(parts.clock);
  }

  /** Undefined: the request is not for metrics. A signed request never is, so S3 clients can use a bucket called minio. */
  answer(method: string, target: string, arrival: () => Arrival, authorization = ""): Promise<TextAnswer> | undefined {
    if (!target.startsWith("/minio/") || !["GET", "HEAD"].includes(method) || authorization.startsWith("AWS")) return undefined;
    const [typed = "", query = ""] = target.split("?", 2);
    const path = typed.replace(/\/$/, "");
    if (query.includes("Signature=")) return undefined;
    const bearer = bearerIn(authorization.trim());
    // Without a bearer token or public metrics, this may be a read from a public bucket called minio.
    if (OTHERS.test(path) && bearer === undefined && !this.#parts.isPublic) return undefined;
    return path === OF_GATEWAY || OF_CLUSTER.includes(path) || OTHERS.test(path)
      ? this.#answer(path, bearer, arrival)
      : undefined;
  }

  async #answer(path: string, bearer: string | undefined, arrival: () => Arrival): Promise<TextAnswer> {
    const hasToken = bearer !== undefined && (await this.#accepts(bearer, arrival));
    if (!hasToken && !this.#parts.isPublic) return REFUSED;
    if (path === OF_GATEWAY) return await this.#ofGateway();
    const version = OF_BUCKETS.get(path);
    const texts = await Promise.all([this.#ofCluster(path, hasToken), version ? this.#parts.buckets.text(version) : ""]);
    const text = texts.join("").trimEnd();
    return text === "" ? EMPTY_GROUP : { status: 200, text };
  }

  /** The metrics of the gateways on this port, for any program of this machine. Names need a token, or public metrics. */
  async answerLocally(bearer: string | undefined, arrival: () => Arrival): Promise<TextAnswer> {
    if (this.#parts.isPublic || bearer !== undefined) return await this.#answer(OF_GATEWAY, bearer, arrival);
    const { status, text } = await this.#ofGateway();
    // A name's number must not depend on the other names, on the gateway that answers, or on a restart.
    const { clusterId } = this.#parts.client.map;
    const numberOf = (name: string): number => createHmac("sha256", clusterId).update(name).digest().readUIntBE(0, NUMBER_BYTES);
    return { status, text: withNumberedLabels(text, NAMING_LABELS, numberOf) };
  }

  async #ofGateway(): Promise<TextAnswer> {
    const text = await this.#parts.own();
    return text === undefined ? UNAVAILABLE : { status: 200, text: text.trimEnd() };
  }

  async #accepts(bearer: string, arrival: () => Arrival): Promise<boolean> {
    const wasAccepted = this.#accepted.use(bearer);
    const checked = this.#check(bearer, arrival, wasAccepted).then((verdict) => {
      if (verdict === false) this.#accepted.delete(bearer);
      else if (verdict !== undefined) this.#accepted.add(bearer, verdict.expiresAtMs);
    });
    await (wasAccepted || this.#parts.isPublic ? withTimeout(this.#parts.timers, RECHECK_MS, checked) : checked);
    return this.#accepted.use(bearer);
  }

  /** Returns undefined if the token's signer cannot be looked up now. */
  async #check(
    bearer: string,
    arrival: () => Arrival,
    wasAccepted: boolean,
  ): Promise<{ readonly expiresAtMs: number } | false | undefined> {
    const { token, callers, clock } = this.#parts;
    if (token !== undefined && isSameSecret(bearer, token)) return { expiresAtMs: 0 };
    // MinIO's client makes a JSON Web Token, and signs it with the secret key (HS512).
    const [header, claims = "", signature = "", ...more] = bearer.split(".");
    const parsed = v.safeParse(v.pipe(v.string(), v.parseJson(), Claims), Buffer.from(claims, "base64url").toString());
    if (!parsed.success || more.length > 0 || parsed.output.exp * 1_000 < clock.wallMs()) return false;
    try {
      const signer = await (wasAccepted ? callers.identify(parsed.output.sub) : callers.identifyNew(parsed.output.sub));
      const { caller, secret } = signer;
      if (typeof secret !== "string") return false;
      if (!isSameSecret(signature, createHmac("sha512", secret).update(`${header}.${claims}`).digest("base64url"))) return false;
      // The metrics describe the whole cluster, so neither an ordinary user nor a key for some directories opens them.
      if (caller.kind === "user")
        return (
          isManager({ ...arrival(), signer, nowMs: clock.wallMs() }) && { expiresAtMs: caller.serviceAccount?.expiresAtMs ?? 0 }
        );
      const seesAll = caller.owner === undefined || caller.rights?.prefixes.includes("/") === true;
      return seesAll && !hasExpired(caller, clock.wallMs()) && { expiresAtMs: caller.rights?.untilMs ?? 0 };
    } catch (error) {
      if (error instanceof S3Error) return error.code === "ServiceUnavailable" ? undefined : false;
      throw error;
    }
  }

  /** Even public metrics have the paths of disks only for a token. */
  async #ofCluster(path: string, hasToken: boolean): Promise<string> {
    const groups = minioGroupsAt(path);
    const hasOwnNames = OF_CLUSTER.includes(path);
    if (groups.length === 0 && !hasOwnNames) return "";
    const asked = hasToken && hasOwnNames ? this.#parts.places() : [];
    const [{ text, map, figures }, places] = await Promise.all([this.#recent(), asked]);
    return (hasOwnNames ? withPlaces(text, map, places) : "") + minioMetrics(groups, figures, this.#parts.address());
  }

  async #recent(): Promise<Collected> {
    const { clock } = this.#parts;
    if (this.#cached !== undefined && clock.monotonicMs() < this.#cached.untilMs) return await this.#cached.result;
    const cached = { result: this.#collect(), untilMs: Number.POSITIVE_INFINITY };
    this.#cached = cached;
    return await cached.result.finally(() => {
      cached.untilMs = clock.monotonicMs() + CACHED_MS;
    });
  }

  async #collect(): Promise<Collected> {
    const [answers, own = ""] = await Promise.all([askServers(this.#parts.client), this.#parts.own()]);
    const servers = answers.metrics;
    const answered = [...servers].flatMap(([name, text]) => (text === undefined ? [] : [[name, text] as const]));
    const all = [...answered, ["gateway", own] as const];
    const text =
      metric(
        "qdfs_server_scraped",
        "In the metrics of the whole cluster: 1 if the server gave the gateway its metrics, 0 if it did not answer.",
        [...servers].map(([name, text]) => [`{server="${name}"}`, text === undefined ? 0 : 1]),
      ) +
      machineMetrics(answers, this.#parts.machine) +
      mergeExpositions(all.map(([name, text]) => [`server="${name}"`, text]));
    return { text, map: answers.map, figures: figuresOf(answers, this.#parts.machine) };
  }
}
