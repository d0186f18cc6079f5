/** The cache of nginx ignores the Cache-Control header of requests. */
import { expect, test } from "bun:test";
import { freePort } from "../../../src/tools/free-port.ts";
import { expectChangesAreSeen, startService } from "../../frontends/s3/import/cached-service.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { PROXIES } from "../proxies.ts";

const temporary = temporaryDirs();

test.if(LONG)("imports, mirrors and backups get current answers behind nginx with proxy_cache", async () => {
  using service = await startService();
  const [dir, port] = [temporary(), await freePort()];
  const location = `location / { proxy_pass ${service.endpoint}; proxy_cache all; proxy_cache_valid any 1h; }`;
  const config = `proxy_cache_path ${dir}/cache keys_zone=all:1m; server { listen 443; ${location} }`;
  await using _ = Bun.spawn(PROXIES.nginx(config, dir, port));
  const endpoint = `http://127.0.0.1:${port}`;
  const readPlainly = async () => await (await fetch(`${endpoint}/old/a`, { cache: "no-store" })).text();
  await until(() => readPlainly().then(Boolean, () => false), "nginx answers");
  await expectChangesAreSeen(service, endpoint);
  expect(await readPlainly()).toBe("content of a");
});
