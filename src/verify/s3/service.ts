/** A new prefix in a bucket of any S3 service, as the benchmark and the consistency check see it. */
import { parseXml, type XmlNode } from "../../frontends/s3-protocol/parse-xml.ts";
import { S3Error } from "../../frontends/s3-protocol/s3-error.ts";

export interface S3Request {
  readonly method: "GET" | "HEAD" | "PUT" | "POST" | "DELETE";
  /** The full key, which begins with the service's prefix. A GET of "" addresses the bucket. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Leaves the body out of the signature. */
  readonly unsignedPayload?: boolean;
  /** With this, the body of a response with the status 200 is discarded. It is called with the size of each piece. */
  readonly onDiscarded?: (sizeBytes: number) => void;
}

export interface S3Response {
  readonly status: number;
  /** The names are in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Buffer;
}

export interface S3Service {
  readonly endpoints: readonly string[];
  readonly bucket: string;
  /** It ends with a slash. */
  readonly prefix: string;
  /**
   * Sends the request exactly once, to the endpoint with this index. Resolves with any complete response, whatever its status.
   * @throws QdfsError NODE_UNREACHABLE if the request was certainly not sent, and otherwise OUTCOME_UNKNOWN
   */
  send(endpoint: number, request: S3Request): Promise<S3Response>;
}

/** The body as XML, or undefined if it is not XML. */
export function documentOf({ body }: S3Response): XmlNode | undefined {
  try {
    return parseXml(body.toString());
  } catch (error) {
    if (error instanceof S3Error) return undefined;
    throw error;
  }
}

/** The error code in the body. CompleteMultipartUpload may send one with the status 200. */
export function s3CodeOf(response: S3Response): string | undefined {
  const document = documentOf(response);
  return document?.name === "Error" ? (document.textOf("Code") ?? "") : undefined;
}
