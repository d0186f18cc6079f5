/** A request that is peculiar to a client. `npm test` replays it without the client. */
export interface Replay {
  /** The client's ID in the matrix. */
  readonly client: string;
  /** The rest of the test's name, such as "sends the checksum of an empty body with a read". */
  readonly does: string;
  readonly method: string;
  /** What follows the bucket's name in the URL. The bucket has the object `/object`, whose content is `0123456789`. */
  readonly target: string;
  /** `BUCKET` in a value stands for the name of the bucket. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** The region in the signature, if it is not us-east-1. */
  readonly region?: string;
  /** The signature is in the query. */
  readonly isPresigned?: boolean;
  /** The expected status, if it is not 200. */
  readonly status?: number;
  /** Text that the answer contains, in its body or in a header line as it is spelled on the wire. */
  readonly answer?: string;
  /** The content of the request's object afterwards. */
  readonly stored?: string;
}
