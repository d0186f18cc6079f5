/** The part of aws4 that is used here. */
declare module "aws4" {
  interface Options {
    readonly service: string;
    readonly region: string;
    readonly method: string;
    readonly host: string;
    readonly path: string;
    readonly headers?: Readonly<Record<string, string>>;
    readonly signQuery?: boolean;
    readonly body?: string;
  }
  interface Credentials {
    readonly accessKeyId: string;
    readonly secretAccessKey: string;
    readonly sessionToken?: string | undefined;
  }
  export function sign(options: Options, credentials: Credentials): { path: string; headers: Record<string, string> };
}
