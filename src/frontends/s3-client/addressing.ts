/**
 * Decides whether requests name their bucket in the path or in the host name. Some services accept only one of the two.
 *
 * A profile that asks for the host name is not followed blindly. A service that does not know this style would take the first
 * part of a key for the bucket, so the host name is used only once the service has listed the bucket there.
 */
import { isIP } from "node:net";
import { uriEncoded } from "../../core/base/uri.ts";
import type { XmlNode } from "../s3-protocol/parse-xml.ts";
import { hostOf } from "./proxy-variables.ts";

export type AddressingStyle = "path" | "virtual";

export interface AddressingOptions {
  /** `https://HOST[:PORT][/PATH]` */
  readonly endpoint: URL;
  /** Without it, all requests go to the host of the endpoint. */
  readonly bucket?: string;
  /** A prefix that the key may list. */
  readonly prefix?: string;
  /** Without it, the bucket is named in the path until the service demands the host name. */
  readonly addressingStyle?: AddressingStyle | undefined;
  /** The style may be meant for another service, so no other host is asked unless the endpoint refuses the path. */
  readonly prefersPath?: boolean;
  readonly onWarning?: ((message: string) => void) | undefined;
}

/** Where a request is sent. */
export interface Destination {
  readonly server: URL;
  /** The encoded path and query. */
  readonly path: string;
  readonly isBucketInHost: boolean;
}

/** Sends a GET once, and returns the XML of the answer. Undefined: there was none, or the failure may pass. */
type Probe = (destination: Destination) => Promise<XmlNode | undefined>;

/** The error codes of Alibaba OSS, Tencent COS and Huawei OBS. */
const HOST_DEMANDED: readonly unknown[] = ["SecondLevelDomainForbidden", "PathStyleDomainForbidden", "VirtualHostDomainRequired"];
const DNS_NAME = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/;

/** Whether this error document refuses a request because its bucket is in the path. */
export function demandsBucketInHost(error: XmlNode | undefined): boolean {
  return error?.name === "Error" && HOST_DEMANDED.includes(error.textOf("Code"));
}

export class Addressing {
  readonly #options: AddressingOptions;
  readonly #probe: Probe;
  /** Undefined: the bucket cannot or must not be named in the host. */
  readonly #bucketServer: URL | undefined;
  /** Undefined: the service has not shown yet what it accepts. */
  #isInHost: boolean | undefined;
  #probing: Promise<boolean> | undefined;

  constructor(options: AddressingOptions, probe: Probe) {
    const { endpoint, bucket = "", addressingStyle } = options;
    this.#options = options;
    this.#probe = probe;
    // A wildcard certificate covers only one label, so a name with a dot works only without TLS.
    const fits = DNS_NAME.test(bucket) && bucket.length <= 63 && !(endpoint.protocol === "https:" && bucket.includes("."));
    const isPossible = fits && isIP(hostOf(endpoint)) === 0 && addressingStyle !== "path";
    this.#bucketServer = (isPossible && URL.parse(`${endpoint.protocol}//${bucket}.${endpoint.host}`)) || undefined;
    this.#isInHost = this.#bucketServer !== undefined && addressingStyle === "virtual" ? undefined : false;
  }

  /** `path` begins with the bucket, if the request is about one. */
  async destinationOf(path: string): Promise<Destination> {
    if (this.#isInHost !== undefined) return this.#destination(path, this.#isInHost);
    this.#probing ??= this.#findStyle().finally(() => {
      this.#probing = undefined;
    });
    return this.#destination(path, await this.#probing);
  }

  /** Learns from a refusal of the request for `path`. Returns true if that request now has another destination. */
  switchesAfter(path: string, sent: Destination, error: XmlNode | undefined): boolean {
    if (sent.isBucketInHost || !demandsBucketInHost(error) || !this.#destination(path, true).isBucketInHost) return false;
    this.#isInHost = true;
    return true;
  }

  #destination(path: string, isInHost: boolean): Destination {
    const { endpoint, bucket = "" } = this.#options;
    const base = endpoint.pathname.replace(/\/$/, "");
    const [, first, rest] = /^\/([^/?]*)\/?(.*)$/s.exec(path) ?? [];
    return isInHost && this.#bucketServer !== undefined && first === bucket
      ? { server: this.#bucketServer, path: `${base}/${rest}`, isBucketInHost: true }
      : { server: endpoint, path: base + path, isBucketInHost: false };
  }

  /** Returns whether to use the host name. Only a clear answer is remembered. */
  async #findStyle(): Promise<boolean> {
    const { endpoint, bucket = "", prefix = "", prefersPath, onWarning } = this.#options;
    const list = (isInHost: boolean) =>
      this.#probe(this.#destination(`/${bucket}?max-keys=1&prefix=${uriEncoded(prefix)}`, isInHost));
    const isListing = (answer?: XmlNode) => answer?.name === "ListBucketResult" && (answer.textOf("Name") || bucket) === bucket;
    const first = prefersPath ? await list(false) : undefined;
    if (isListing(first)) this.#isInHost = false;
    if (prefersPath && (first === undefined || isListing(first) || first.textOf("Code") === "NoSuchBucket")) return false;
    const inHost = await list(true);
    const inPath = isListing(inHost) ? undefined : (first ?? (await list(false)));
    if (isListing(inHost) || demandsBucketInHost(inPath)) this.#isInHost = true;
    else if (isListing(inPath)) {
      this.#isInHost = false;
      const asked = `the AWS profile has addressing_style = virtual, but ${this.#bucketServer?.origin} does not list the bucket`;
      onWarning?.(`${asked}. Unlike the AWS CLI, qdfs therefore names the bucket in the path at ${endpoint.origin}`);
    }
    // Otherwise the request will fail, or the bucket is still to be created. A service that ignores the host name has taken the
    // first probe for a request to list all buckets, which it may deny.
    const [hostCode = "AccessDenied", pathCode = "NoSuchBucket"] = [
      inHost?.textOf("Code"),
      inPath && (inPath.textOf("Code") ?? ""),
    ];
    return this.#isInHost ?? (hostCode !== "AccessDenied" && pathCode !== "NoSuchBucket");
  }
}
