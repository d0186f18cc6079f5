/** A cluster in this process with the web console that `qdfs up --host` serves, and clients that sign in to it. */

import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { newToken } from "../../../src/cli/locations/new-token.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { type ServedConsole, serveSharedPage } from "../../../src/frontends/console/serve.ts";
import type { ProviderConfig } from "../../../src/frontends/iam/oidc/config.ts";
import { addUser, attachPolicies, type Change, inOrder, putPolicy } from "../../../src/frontends/iam/users/changes.ts";
import { type S3Server, serveS3 } from "../../../src/frontends/s3/serve.ts";
import { reducePartitions } from "../../support/few-partitions.ts";
import { patientClient } from "../../support/patient-client.ts";
import { ServedS3 } from "../s3/served.ts";

export const ROOT_KEY = { accessKey: "root-key", secretKey: "root-secret" };

export function secretOf(name: string): string {
  return name === ROOT_KEY.accessKey ? ROOT_KEY.secretKey : `${name}-secret`;
}

export function allow(actions: readonly string[], resources: readonly string[] = ["*"], Condition?: object) {
  const Resource = resources.map((resource) => `arn:aws:s3:::${resource}`);
  return { Effect: "Allow", Action: actions.map((action) => `s3:${action}`), Resource, Condition };
}

export function deny(...statement: Parameters<typeof allow>) {
  return { ...allow(...statement), Effect: "Deny" };
}

/** Adds a user with a policy of its own. Its secret is `secretOf(name)`. */
export function userWith(name: string, ...Statement: readonly object[]): Change {
  const user = addUser(name, secretOf(name));
  if (Statement.length === 0) return user;
  const policy = putPolicy(`of-${name}`, JSON.stringify({ Version: "2012-10-17", Statement }));
  return inOrder(user, policy, attachPolicies({ user: name }, [`of-${name}`]));
}

/** A browser's cookie, and the console that it talks to. */
export class Visitor {
  readonly link: string;
  readonly cookie: string;

  constructor(link: string, cookie = "") {
    this.link = link;
    this.cookie = cookie;
  }

  /** `name` is as in "GET files". A body that is not text is sent as JSON. */
  async call(name: string, query: Record<string, string> = {}, body?: unknown, headers: Record<string, string> = {}) {
    const [method, call] = name.split(" ");
    const response = await fetch(`${this.link}/api/${call}?${new URLSearchParams(query)}`, {
      method,
      headers: { cookie: this.cookie, origin: this.link, ...headers },
      body: body === undefined || typeof body === "string" ? body : JSON.stringify(body),
    });
    const text = await response.text();
    const json = response.headers.get("content-type") === "application/json" ? JSON.parse(text) : undefined;
    return { status: response.status, headers: response.headers, text, json, code: response.ok ? "OK" : json?.code };
  }

  trySignIn(accessKey: string, secretKey: string, headers?: Record<string, string>) {
    return this.call("POST sign-in", {}, new URLSearchParams({ accessKey, secretKey }).toString(), headers);
  }
}

/** A second `serveUpS3` would replace the token of the first gateway, so this one gets a token with another name. */
async function serveAnotherGateway(admin: string): Promise<S3Server> {
  const client = await patientClient({ addresses: [admin] });
  const account = { name: "second-gateway", role: "gateway", prefixes: ["/"], untilMs: 0 } as const;
  const { token } = await newToken(client, [admin], account).finally(() => client.close());
  const options = { host: "127.0.0.1", port: 0, region: "us-east-1", isWholeCluster: true, runtime: realRuntime("warn") };
  return { ...(await serveS3({ ...options, addresses: [token] })), ...ROOT_KEY };
}

export class SharedConsole implements AsyncDisposable {
  readonly runtime = realRuntime("warn");
  readonly s3: ServedS3;
  readonly buckets: Buckets;
  link = "";
  /** In a secure cluster, this is the token of its administrator. */
  readonly address: string;
  readonly #servers: (ServedConsole | S3Server)[] = [];

  private constructor(s3: ServedS3, address: string) {
    this.s3 = s3;
    this.address = address;
    this.buckets = new Buckets(s3.client, this.runtime);
  }

  /** The gateway trusts loopback as a proxy, so a test can choose its address with X-Forwarded-For. */
  static async start(
    kind: "open" | "secure",
    disks = {},
    providers: readonly ProviderConfig[] = [],
    more = {},
  ): Promise<SharedConsole> {
    // An open page has all partitions examined every second, and nothing in these tests depends on their number.
    using _ = reducePartitions();
    const options = { key: ROOT_KEY, trustedProxies: ["127.0.0.1"], providers, ...more };
    let token: string | undefined;
    const serveSecure = (admin: string) => {
      if (token !== undefined) return serveAnotherGateway(admin);
      token = admin;
      return serveUpS3(realRuntime("warn"), admin, 0, options);
    };
    const s3 = await (kind === "open" ? ServedS3.start(options, undefined, disks) : ServedS3.start({}, serveSecure, disks));
    const served = new SharedConsole(s3, token ?? s3.client.map.nodes[0]?.http ?? "");
    served.link = await served.#serve(s3.gateway);
    return served;
  }

  /** Starts the gateway and the console of a second machine, and returns the console's URL. */
  async anotherMachine(): Promise<string> {
    const gateway = await this.s3.serve();
    this.#servers.push(gateway);
    return await this.#serve(gateway);
  }

  /** Takes a second, however many changes there are. */
  async changeUsers(...changes: readonly Change[]): Promise<void> {
    await this.s3.gateway.authority().callers.register?.change(inOrder(...changes), { isS3Key: () => false });
  }

  async signIn(accessKey: string, secretKey = secretOf(accessKey)): Promise<Visitor> {
    const { status, headers, text } = await new Visitor(this.link).trySignIn(accessKey, secretKey);
    if (status !== 200) throw new Error(`${accessKey} cannot sign in: ${text}`);
    return new Visitor(this.link, headers.get("set-cookie")?.split(";")[0]);
  }

  /** Goes to a TestProvider and back. Returns what the console asked for, the cookie of the flow, and the provider's answer. */
  async visit(provider: string) {
    const form = `provider=${provider}&callback=${this.link}/oauth_callback`;
    const { text, headers } = await new Visitor(this.link).call("POST sign-in-start", {}, form);
    const { url } = JSON.parse(text);
    if (url === undefined) throw new Error(text);
    const answer = new URL((await fetch(url, { redirect: "manual" })).headers.get("location")).searchParams;
    return { asked: new URL(url).searchParams, cookie: headers.getSetCookie()[0].split(";")[0], answer };
  }

  async signInWith(provider: string): Promise<Visitor> {
    const { cookie, answer } = await this.visit(provider);
    const { status, headers, json } = await new Visitor(this.link, cookie).call("POST sign-in", {}, String(answer));
    if (status !== 200) throw new Error(json.message);
    return new Visitor(this.link, headers.getSetCookie()[0].split(";")[0]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.drain()));
    await this.s3[Symbol.asyncDispose]();
  }

  async #serve(gateway: S3Server): Promise<string> {
    const served = await serveSharedPage({
      runtime: this.runtime,
      addresses: [this.address],
      host: "127.0.0.1",
      port: 0,
      gateway,
    });
    this.#servers.push(served);
    return served.link;
  }
}
