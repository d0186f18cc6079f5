/** What the ETags of other services mean. */

/**
 * With these headers, GCS, Swift and Alibaba OSS mark objects that are composed, appended to, or encrypted with a key service.
 */
const NO_MD5_HEADERS: readonly string[] = [
  "x-amz-server-side-encryption-customer-algorithm",
  "x-goog-encryption-kms-key-name",
  "x-goog-component-count",
  "x-static-large-object",
  "x-object-manifest",
  "x-oss-next-append-position",
];

/** Strips the quotes from an ETag, and the weak prefix `W/` that a compressing proxy may add. */
export function parseEtag(text = ""): string {
  return text.replace(/^W\//, "").replaceAll('"', "");
}

/** The listing and the GET of a service may spell an ETag in different case, and only one of them may count the parts. */
export function isSameEtag(one: string, other: string): boolean {
  const plain = (etag: string): string => /^([0-9a-f]{32})(-\d+)?$/i.exec(etag)?.[1]?.toLowerCase() ?? etag;
  return plain(one) === plain(other);
}

export function looksLikeMd5(etag: string): boolean {
  return /^[0-9a-f]{32}$/i.test(etag);
}

/** Whether the headers of a GET allow the ETag to be an MD5. They do without encryption and with SSE-S3, but not with SSE-KMS. */
export function mayEtagBeMd5(headers: ReadonlyMap<string, string>): boolean {
  const hasKeyService = headers
    .entries()
    .some(([name, value]) => /^x-[a-z]+-server-side-encryption$/.test(name) && value !== "AES256");
  return !hasKeyService && !NO_MD5_HEADERS.some((name) => headers.has(name));
}
