/**
 * A secure cluster with all its ports in one process: a SuperNode, a DataNode, an S3 gateway, and the page with and without a
 * sign-in. With the argument "mixed", the cluster is only becoming secure. It ends at the first error that nobody catches, as
 * `qdfs` does. The parent gets a `Endpoints` over IPC.
 */
import { join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { askCertificate } from "../../src/adapters/transport/http/introduction.ts";
import { startHttpServer } from "../../src/adapters/transport/http/server.ts";
import { findLink } from "../../src/adapters/transport/links.ts";
import { newToken } from "../../src/cli/locations/new-token.ts";
import { serveUpS3 } from "../../src/cli/serve/up-s3.ts";
import { connect } from "../../src/client/connect.ts";
import { credentialsOf } from "../../src/core/access/credentials.ts";
import { keyFromSeed } from "../../src/core/access/keys.ts";
import { tokenIn } from "../../src/core/access/token.ts";
import type { AccessRole } from "../../src/core/base/ids.ts";
import { SCRUB_PERIOD_MS } from "../../src/core/limits.ts";
import { SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { serveDataNode } from "../../src/datanode/serve.ts";
import { openPageServer, serveConsole } from "../../src/frontends/console/serve.ts";
import { serveSuperNode } from "../../src/supernode/serve.ts";

/** A server, and what members of the cluster say to it. */
export interface ServerEndpoint {
  readonly grpc: string;
  readonly http: string;
  /** The proof of somebody with each role, for this server. */
  readonly proofs: Readonly<Record<(typeof ROLES)[number], string>>;
}

export interface Endpoints {
  readonly supernode: ServerEndpoint;
  readonly datanode: ServerEndpoint;
  /** HOST:PORT */
  readonly s3: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** Answers everybody, like the page of an open cluster. HOST:PORT */
  readonly page: string;
  /** Answers one browser, which has not come yet. HOST:PORT */
  readonly console: string;
}

const ROLES = ["reader", "gateway", "newcomer"] as const satisfies readonly AccessRole[];

if (import.meta.main) {
  const root = process.argv[2] ?? "";
  const runtime = realRuntime("quiet");
  const common = { host: "127.0.0.1", port: 0, httpPort: 0, runtime };
  const quorum = { n: 1, w: 1, r: 1, name: "custom" };
  const superNode = await serveSuperNode({ ...common, dataDir: join(root, "sn"), quorum, secure: true });
  const { admin = "", join: entrance = "" } = superNode.founded ?? {};
  const disk = { zone: "", weight: 100, capacityBytes: 0, scrubPeriodMs: SCRUB_PERIOD_MS };
  const node = await serveDataNode({ ...common, ...disk, dataDir: join(root, "dn1"), supernodes: [entrance] });
  const client = await connect({ addresses: [admin], cacheDir: null, runtime });

  const tokens: string[] = [];
  for (const role of ROLES)
    tokens.push((await newToken(client, [admin], { name: role, role, prefixes: ["/"], untilMs: 0 })).token);
  const endpointOf = async ({ grpc, http }: Pick<ServerEndpoint, "grpc" | "http">): Promise<ServerEndpoint> => {
    const proofs = tokens.map(async (text, index) => {
      const token = tokenIn([text]);
      if (token === undefined) throw new Error("the cluster is not secure");
      const credentials = credentialsOf(await askCertificate(runtime, token), keyFromSeed(token.seed));
      const link = await findLink(grpc, AbortSignal.timeout(60_000), credentials);
      return [ROLES[index], link?.headers.authorization];
    });
    return { grpc, http, proofs: Object.fromEntries(await Promise.all(proofs)) };
  };

  const { endpoint, accessKey, secretKey } = await serveUpS3(runtime, admin, 0);
  const open = openPageServer({ runtime, addresses: [admin] });
  const page = startHttpServer(runtime, {
    ...common,
    metrics: () => "",
    page: (request, caller) => open.answer(request, caller),
  });
  const servers = { supernode: await endpointOf(superNode), datanode: await endpointOf(node) };
  if (process.argv[3] === "mixed") await client.setSecurity(SecurityMode.MIXED);
  const { link } = await serveConsole({ runtime, addresses: [admin], port: 0 });
  process.send?.({
    ...servers,
    s3: new URL(endpoint).host,
    accessKey,
    secretKey,
    page: page.address,
    console: new URL(link).host,
  } satisfies Endpoints);
}
