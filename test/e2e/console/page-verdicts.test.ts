/** What the pages and the commands say in a real browser while a change of the quorum waits, and while disks are full. */
import { expect, test } from "bun:test";
import { MIB } from "../../../src/core/limits.ts";
import { BROWSER, flawsOf, isTooWide, reader, TestBrowser } from "../../frontends/console/browser.ts";
import { bytesOf, putText, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";

const inBrowser = test.if(LONG && BROWSER !== undefined);

inBrowser("a change of the quorum that waits for a dead node is shown as waiting, and can be taken back", async () => {
  await using cluster = await startCluster();
  await using browser = await TestBrowser.start();
  await putText(cluster, "/notes/a.txt", "one");
  const page = await browser.open(cluster.supernode.ready.http, "nodes/dn-1");
  const { open, see, press, text } = reader(page);
  const printed = async (...args: string[]) => (await cluster.run(args)).stdout.toString();
  await see("This node cannot be drained now");
  expect(await text()).not.toContain("qdfs drain");

  await cluster.node(2).stop("SIGKILL");
  await open("quorum");
  await press("read-optimized");
  await see("The change cannot finish now: too few replicas are up without dn-3");
  expect(await text()).not.toContain("roughly");
  expect(await printed("quorum", "set", "read-optimized", "--dry-run")).toContain("it cannot finish now: too few replicas");

  await cluster.ok(["quorum", "set", "read-optimized", "--no-wait"]);
  await see("The quorum is still n=3,w=2,r=2. The change to n=3,w=3,r=1 waits");
  expect(await text()).not.toContain("`");
  await press("majority");
  await see("Take the change back");
  expect(await flawsOf(page)).toEqual([]);
  await open("");
  await see("qdfs quorum set n=3,w=2,r=2");
  await see("no heartbeat for");
  expect([await text(), await printed("doctor")].join()).not.toContain("--accept-loss");

  // The advice keeps the focus while its heading counts the time.
  const advice = page.locator(".finding", { hasText: "no heartbeat for" });
  const [heading, copy] = [await advice.locator("h2").innerText(), advice.getByRole("button").first()];
  await copy.focus();
  await advice.locator("h2").filter({ hasNotText: heading }).waitFor();
  expect(await copy.evaluate((button) => button.matches(":focus"))).toBe(true);

  await open("explain/notes/a.txt");
  await press("A put");
  await see("Enough replicas are ready for a put");
  await see("Quorum of 2 reached");
  await open("activity");
  await see(/waiting: too few replicas are up without dn-3/);
  await see(/^dn-3 .* is down/);
  for (const event of await page.locator(".events li").allInnerTexts()) expect(event.split(cluster.dir).length).toBeLessThan(3);

  // The page is opened with a status that still has the change, while the preview knows that it was taken back.
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  await page.route(/api\/status/, (route) => released.then(() => route.continue()));
  await page.waitForRequest(/api\/status/);
  await cluster.ok(["quorum", "set", "n=3,w=2,r=2"]);
  await open("quorum");
  await see("Reads tolerate");
  expect(await text()).not.toContain("would be refused");
  release();
  await see(/In effect since .*: n=3,w=2,r=2/);

  // An open page follows a change, and does not propose the old quorum.
  await cluster.node(2).start();
  await cluster.ok(["quorum", "set", "read-optimized"]);
  await see(/In effect since .*: n=3,w=3,r=1/);
  expect(await page.locator(".stepper output").allInnerTexts()).toEqual(["3", "3", "1"]);
});

inBrowser("full disks are full and not down, and count for no put", async () => {
  await onSmallDisk(600 * MIB, async (disk) => {
    const dataDirs = { 2: `${disk.path}/a`, 3: `${disk.path}/b` };
    await using cluster = await startCluster({ nodes: 4, superFlags: ["--expect", "4"], dataDirs });
    await using browser = await TestBrowser.start();
    await cluster.ok(["quorum", "set", "n=4,w=3,r=2"]);
    await cluster.ok(["put", "-", "/notes/large"], { stdin: bytesOf(MIB) });
    const page = await browser.open(cluster.supernode.ready.http);
    const { open, see, press, text } = reader(page);
    await see("all copies are available");
    await see("DataNodes that share a file system count as one disk");

    disk.fill();
    await page.getByRole("link", { name: "Nodes 2 full" }).waitFor();
    await page.locator(".rail").getByText("Writes stopped").waitFor();
    await see("copies may be missing on 2 nodes without room");
    expect(await page.locator(".node", { hasText: "up, full" }).getByText("may lack copies").count()).toBe(2);
    expect(await flawsOf(page)).toEqual([]);
    await open("nodes");
    await see("may lack copies");

    await open("explain/notes/large");
    await see("It read and verified all");
    expect(await isTooWide(page)).toBe(false);
    await press("A put");
    await see("A put would fail now.");
    expect([await page.locator(".lane b").count(), await isTooWide(page)]).toEqual([2, false]);
    expect(await text()).not.toContain("reached");

    disk.empty();
    await open("");
    await see("all copies are available");
  });
});
