import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { realRuntime } from "../../../adapters/runtime/runtime.ts";
import { sumBy } from "../../../core/base/arithmetic.ts";
import { MIB } from "../../../core/limits.ts";
import { CUSTOMER_ALGORITHM, CUSTOMER_KEY } from "../../../frontends/s3-protocol/customer-key.ts";
import { failureOfResponse, RemoteService } from "../../../verify/s3/remote-service.ts";
import { markdownTable } from "../../markdown.ts";
import { BINARY } from "../../repository.ts";
import { formatFigure } from "../figures.ts";
import { threadTimes } from "../machine.ts";
import { ACCESS, BUCKET, PREFIX } from "../s3-client.ts";
import type { Section } from "../section.ts";
import { startOneServer } from "../stores/qdfs.ts";
import { makeCertificate } from "../stores/three-machines.ts";

const OBJECT_BYTES = 64 * MIB;
const REQUEST_MS = 60_000;
const COLUMNS = ["64 MiB over TLS", "plain, ms of CPU", "with a client's key, ms of CPU", "ratio"];

export const customerKeys: Section<"rounds"> = {
  summary: "the CPU time of puts and gets with a client's key (SSE-C)",
  defaults: { rounds: 20 },
  programs: [],
  page: "docs/guides/customer-keys.md",
  async measure({ setupOf, cleanup }, { rounds }) {
    const setup = setupOf("customer-keys", BINARY, cleanup);
    const caBundle = makeCertificate(join(setup.logDir, "certificates"), ["127.0.0.1"]);
    const { client, pids } = await startOneServer(setup, [], 0, { caBundle });
    const endpoints = [new URL(`https://${client.address}`)];
    const runtime = realRuntime("quiet");
    const service = new RemoteService({
      ...ACCESS,
      endpoints,
      caBundle,
      bucket: BUCKET,
      prefix: PREFIX,
      runtime,
      timeoutMs: REQUEST_MS,
    });
    const usedMs = (): number => sumBy(threadTimes(pids()), (thread) => thread.usedMs);
    const kinds = [{}, keyHeaders()].map((headers) => ({ headers, PUT: 0, GET: 0 }));
    // The kinds take turns, so that other load affects both alike. The first round warms up.
    for (let round = 0; round <= rounds; round += 1)
      for (const [at, kind] of kinds.entries())
        for (const method of ["PUT", "GET"] as const) {
          const content =
            method === "PUT" ? { body: randomBytes(OBJECT_BYTES), unsignedPayload: true } : { onDiscarded: () => {} };
          const beforeMs = usedMs();
          const response = await service.send(0, { method, key: `${PREFIX}${round}-${at}`, headers: kind.headers, ...content });
          if (response.status !== 200) throw failureOfResponse(response, method);
          if (round > 0) kind[method] += (usedMs() - beforeMs) / rounds;
        }
    const row = (title: string, costOf: (kind: (typeof kinds)[number]) => number): readonly string[] => {
      const [plainMs = 0, keyedMs = 0] = kinds.map(costOf);
      return [title, formatFigure(plainMs), formatFigure(keyedMs), (keyedMs / plainMs).toFixed(2)];
    };
    return [
      markdownTable(COLUMNS, [
        row("put", ({ PUT }) => PUT),
        row("get", ({ GET }) => GET),
        row("both", ({ PUT, GET }) => PUT + GET),
      ]),
    ];
  },
};

export function keyHeaders(): Record<string, string> {
  const key = randomBytes(32);
  const md5 = createHash("md5").update(key).digest("base64");
  return { [CUSTOMER_ALGORITHM]: "AES256", [CUSTOMER_KEY]: key.toString("base64"), [`${CUSTOMER_KEY}-md5`]: md5 };
}
