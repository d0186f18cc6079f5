/** `npm run picture`: takes the README's screenshot of the web console, from a real cluster with a DataNode that was killed. */
import { join } from "node:path";
import { chromium } from "playwright-core";
import { LocalCluster } from "./local-cluster.ts";
import { BINARY, ROOT } from "./repository.ts";

const LOAD_SEC = 55;
/** The DataNode is killed when this much of the time is left. */
const LEFT_SEC = 25;

const cluster = await LocalCluster.start({ binary: process.env.QDFS_BIN ?? BINARY, nodes: 5 });
try {
  await cluster.ok(["put", "-r", join(ROOT, "docs"), "/docs"]);
  const load = cluster.ok(["bench", "--mix", "balanced", "--clients", "2", "--duration", `${LOAD_SEC}s`, "--files", "200"]);
  await Bun.sleep((LOAD_SEC - LEFT_SEC) * 1_000);
  await cluster.node(2).stop("SIGKILL");
  await load;
  const browser = await chromium.launch({ executablePath: Bun.which("chromium") ?? undefined });
  const page = await browser.newPage({ viewport: { width: 1280, height: 690 }, colorScheme: "light" });
  await page.goto(`http://${cluster.supernode.ready.http}`);
  await page.locator(".plot svg").last().waitFor();
  await page.screenshot({ path: join(ROOT, "docs/pictures/page.png") });
  await browser.close();
} finally {
  await cluster.stop();
}
