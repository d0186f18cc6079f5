/** etcd's gRPC API, as TypeScript programs use it: with @grpc/grpc-js and messages that are plain objects. */
import { join } from "node:path";
import { Client, credentials } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import type { Client as StoreClient } from "../store.ts";

const PROTO = loadSync(join(import.meta.dir, "etcd.proto"), { keepCase: true, longs: String, defaults: true });
/** Requests go to all members in turn, as with etcd's own client. */
const IN_TURN = JSON.stringify({ loadBalancingConfig: [{ round_robin: {} }] });

export class EtcdClient implements StoreClient {
  readonly #client: Client;
  readonly #put: Call<{ key: Buffer; value: Uint8Array }, unknown>;
  readonly #range: Call<{ key: Buffer }, { readonly kvs: readonly { readonly value: Buffer }[] }>;
  readonly #status: Call<object, { readonly header: { readonly member_id: string }; readonly leader: string }>;

  /** `HOST:PORT` of one or more members. */
  constructor(members: readonly string[]) {
    this.#client = new Client(`ipv4:${members.join(",")}`, credentials.createInsecure(), { "grpc.service_config": IN_TURN });
    this.#put = this.#method("KV", "Put");
    this.#range = this.#method("KV", "Range");
    this.#status = this.#method("Maintenance", "Status");
  }

  readonly put: StoreClient["put"] = async (key, content) => {
    await this.#put({ key: Buffer.from(key), value: content });
    return { version: null, node: "etcd" };
  };

  readonly get: StoreClient["get"] = async (key) => {
    const [found] = (await this.#range({ key: Buffer.from(key) })).kvs;
    if (found === undefined) throw new Error(`etcd has no ${key}`);
    return { version: null, node: "etcd", bytes: found.value };
  };

  /** Whether the member that answers is the leader. */
  async isLeader(): Promise<boolean> {
    const { header, leader } = await this.#status({});
    return header.member_id === leader;
  }

  #method<Request, Reply>(service: string, name: string): Call<Request, Reply> {
    const definition = PROTO[`etcdserverpb.${service}`];
    const method = definition === undefined || "format" in definition ? undefined : definition[name];
    if (method === undefined) throw new Error(`etcd.proto defines ${service}.${name}`);
    const { path, requestSerialize } = method;
    const deserialize = (bytes: Buffer) => method.responseDeserialize(bytes) as Reply;
    return (request) =>
      new Promise((resolve, reject) => {
        this.#client.makeUnaryRequest(path, requestSerialize, deserialize, request as object, (error, reply) => {
          if (reply === undefined) reject(error ?? new Error(`${path} answered nothing`));
          else resolve(reply);
        });
      });
  }
}

type Call<Request, Reply> = (request: Request) => Promise<Reply>;
