/** A plain grpc-js client that knows only the standard services. Its codecs are written by hand. */
import { type ChannelOptions, Client, credentials, type deserialize, Metadata, type ServiceError } from "@grpc/grpc-js";
import protobuf from "protobufjs";
import descriptor from "protobufjs/ext/descriptor";
import healthText from "../../../proto/grpc/health/v1/health.proto" with { type: "text" };
import reflectionText from "../../../proto/grpc/reflection/v1/reflection.proto" with { type: "text" };
import { tlsNameOf } from "../../../src/core/access/server-names.ts";
import { HANG_MS } from "../../support/patience.ts";

const root = new protobuf.Root();
protobuf.parse(healthText, root);
protobuf.parse(reflectionText, root);

interface Reflected {
  readonly listServicesResponse?: { readonly service: readonly { readonly name: string }[] };
  readonly fileDescriptorResponse?: { readonly fileDescriptorProto: readonly Uint8Array[] };
  readonly errorResponse?: { readonly errorCode: number };
}

const decoder =
  <T>(name: string): deserialize<T> =>
  (bytes) =>
    root.lookupType(name).toObject(root.lookupType(name).decode(bytes), { enums: String, defaults: false }) as T;
const encode = (name: string, message: object): Buffer => Buffer.from(root.lookupType(name).encode(message).finish());
const passThrough = (bytes: Buffer): Buffer => bytes;

export class StandardClient {
  readonly client: Client;

  /** `secure`: the server of a secure cluster, and its CA. */
  constructor(address: string, options: ChannelOptions = {}, secure?: { readonly ca: string; readonly server: string }) {
    const trust = secure ? credentials.createSsl(Buffer.from(secure.ca)) : credentials.createInsecure();
    const name = secure && { "grpc.ssl_target_name_override": tlsNameOf(secure.server) };
    this.client = new Client(address, trust, { "grpc.use_local_subchannel_pool": 1, ...name, ...options });
  }

  /** @throws ServiceError */
  unary(path: string, request: Buffer, authorization?: string): Promise<Buffer> {
    const metadata = new Metadata();
    if (authorization !== undefined) metadata.set("authorization", authorization);
    return new Promise((resolve, reject) => {
      const done = (error: ServiceError | null, answer?: Buffer): void =>
        error ? reject(error) : resolve(answer ?? Buffer.of());
      this.client.makeUnaryRequest(path, passThrough, passThrough, request, metadata, { deadline: Date.now() + HANG_MS }, done);
    });
  }

  stream(path: string) {
    return this.client.makeBidiStreamRequest(path, passThrough, passThrough, new Metadata(), {});
  }

  async health(service: string): Promise<string> {
    const answer = await this.unary("/grpc.health.v1.Health/Check", encode("grpc.health.v1.HealthCheckRequest", { service }));
    return decoder<{ status: string }>("grpc.health.v1.HealthCheckResponse")(answer).status;
  }

  /** The answers of a watch, as they arrive. */
  watch(service: string, heard: (status: string) => void): void {
    const decode = decoder<{ status: string }>("grpc.health.v1.HealthCheckResponse");
    const request = encode("grpc.health.v1.HealthCheckRequest", { service });
    const stream = this.client.makeServerStreamRequest(
      "/grpc.health.v1.Health/Watch",
      passThrough,
      decode,
      request,
      new Metadata(),
      {},
    );
    stream.on("data", ({ status }) => heard(status));
    stream.on("error", () => {});
  }

  reflect(question: object, version = "v1"): Promise<Reflected> {
    return new Promise((resolve, reject) => {
      const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
      const stream = this.stream(path);
      const decode = decoder<Reflected>("grpc.reflection.v1.ServerReflectionResponse");
      stream.on("data", (bytes: Buffer) => {
        resolve(decode(bytes));
        stream.end();
      });
      stream.on("error", reject);
      stream.write(encode("grpc.reflection.v1.ServerReflectionRequest", question));
    });
  }

  async services(version?: string): Promise<string[]> {
    const answer = await this.reflect({ listServices: "*" }, version);
    return (answer.listServicesResponse?.service ?? []).map(({ name }) => name);
  }

  /** The description of the file that defines a symbol. */
  async described(symbol: string): Promise<descriptor.IFileDescriptorProto> {
    const answer = await this.reflect({ fileContainingSymbol: symbol });
    const [first] = answer.fileDescriptorResponse?.fileDescriptorProto ?? [];
    const decoded = descriptor.FileDescriptorProto.decode(first ?? new Uint8Array());
    return descriptor.FileDescriptorProto.toObject(decoded, { defaults: false });
  }

  close(): void {
    this.client.close();
  }
}
