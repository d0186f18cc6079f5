/** Signs and sends S3 requests. The signatures come from `aws4`, so they do not depend on the code under test. */
import { RequestSigner } from "aws4";

export interface S3Key {
  readonly accessKey: string;
  readonly secretKey: string;
  /** The session token of temporary credentials. */
  readonly token?: string;
}

/** Without an access key, requests are anonymous. The region is us-east-1 by default, and may be empty. */
export interface S3Address extends Partial<S3Key> {
  readonly endpoint: string;
  readonly region?: string;
}

interface SigningOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly service?: "s3" | "sts";
  /**
   * Whether the signature covers the body, which is the default only for STS. A signed body also gets a signed length, and the
   * content type of a form unless `headers` has one.
   */
  readonly signsBody?: boolean;
}

/** Options that do not concern the signature go to `fetch`. */
type SendOptions = SigningOptions & Omit<BunFetchRequestInit, "method" | "headers" | "body">;

/** Every `path` is sent as it is written, so it includes the query and is already encoded. */
export class S3Caller {
  readonly #address: S3Address;

  constructor(address: S3Address) {
    this.#address = address;
  }

  /** The same endpoint for somebody with another key, or with none. */
  as(key: S3Key | undefined): S3Caller {
    const { endpoint, region } = this.#address;
    return new S3Caller({ endpoint, region, accessKey: key?.accessKey, secretKey: key?.secretKey, token: key?.token });
  }

  /** Sends a request once, such as POST to `/photos/a?uploads`, and resolves with the response, whatever its status. */
  send(method: string, path: string, { headers, body, service, signsBody, ...init }: SendOptions = {}): Promise<Response> {
    const signed = this.sign(method, path, { headers, body, service, signsBody });
    return fetch(this.#address.endpoint + path, { ...init, method, headers: signed, body });
  }

  /** Returns all headers of a request, for a test that sends it in its own way. */
  sign(method: string, path: string, options: SigningOptions = {}): Record<string, string> {
    const { headers = {}, body, service = "s3", signsBody = service === "sts" } = options;
    if (this.#address.accessKey === undefined) return headers;
    const payload = signsBody ? { headers, body } : { headers: { "X-Amz-Content-Sha256": "UNSIGNED-PAYLOAD", ...headers } };
    return this.#signed({ service, method, path, ...payload }).headers;
  }

  /** Returns a presigned URL. The query of `path` may set `X-Amz-Date` and `X-Amz-Expires`, which is one day by default. */
  presign(method: string, path: string, { headers, body, service = "s3" }: Omit<SigningOptions, "signsBody"> = {}): string {
    return this.#address.endpoint + this.#signed({ service, method, path, headers, body, signQuery: true }).path;
  }

  #signed(request: object) {
    const { endpoint, region = "us-east-1", accessKey, secretKey, token } = this.#address;
    const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken: token };
    const signer = new RequestSigner({ ...request, host: new URL(endpoint).host }, credentials);
    signer.region = region; // The constructor would replace an empty region.
    return signer.sign();
  }
}
