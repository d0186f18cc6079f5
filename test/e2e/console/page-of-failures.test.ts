/** The cluster's views in a real browser, while first a disk and then a whole machine is dead. The tests build on each other. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { BROWSER, flawsOf, TestBrowser } from "../../frontends/console/browser.ts";
import { putText, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

describe.if(LONG && BROWSER !== undefined)("the page of a cluster with killed nodes", () => {
  let cluster: LocalCluster;
  let browser: TestBrowser;
  let page: Page;
  beforeAll(async () => {
    [cluster, browser] = await Promise.all([startCluster({ nodes: 0, wait: false }), TestBrowser.start()]);
    for (const machine of ["nas1", "nas2", "nas2"]) await cluster.addNode().start("--host-id", machine);
    await cluster.waitFor(({ state }) => state === "ok");
    page = await browser.open(cluster.supernode.ready.http);
  });
  afterAll(async () => {
    await browser?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  const open = (place: string) => page.goto(page.url().replace(/#.*/, `#/${place}`));
  const see = (text: string | RegExp) => page.locator("main").getByText(text).first().waitFor();
  const seeRow = (name: string | RegExp) => page.getByRole("row", { name }).waitFor();
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const text = () => page.locator("main").innerText();

  test("the cards of the overview follow the store", async () => {
    await see("There are no buckets yet.");
    await putText(cluster, "/notes/a.txt", "one");
    await page.getByRole("region", { name: "Largest buckets" }).getByText("notes").waitFor();
  });

  test("Quorum counts the replicas that a write has to read", async () => {
    await open("quorum");
    await press("write-optimized");
    await seeRow("Writes tolerate 1 node failure no further failure");
    await see("qdfs quorum set n=3,w=1,r=3");
  });

  test("each of two quick clicks changes a quorum", async () => {
    await page.getByRole("button", { name: "Write quorum: more" }).dblclick({ delay: 50 });
    expect(await page.locator(".stepper output").allInnerTexts()).toEqual(["3", "3", "3"]);
  });

  test("a node's page counts and lists its files, and keeps no latency of a dead node", async () => {
    await open("nodes/dn-3");
    await see("1 file, 3 B");
    await seeRow("/notes/a.txt 3 B held");
    // Only a peer that has coordinated a write has measured it.
    let puts = 0;
    await until(async () => {
      await putText(cluster, `/notes/busy/${puts++}`, "more");
      return (await page.getByRole("row", { name: /^dn-\d nas\d:\/.* ms/ }).count()) > 0;
    }, "a latency");
    await cluster.node(2).stop("SIGKILL");
    await seeRow("/notes/a.txt 3 B unknown");
    expect(await text()).not.toMatch(/latency|\d ms/i);
    expect(await flawsOf(page)).toEqual([]);
  });

  test("Explain reaches a quorum without a dead node, and none through two", async () => {
    await open("explain/notes/a.txt");
    await see("It read and verified all of version 1");
    await see("Quorum of 2 reached");
    await cluster.node(1).stop("SIGKILL");
    for (const [button, verdict] of Object.entries({ "A get": "This get failed.", "A put": "A put would fail now." })) {
      await press(button);
      await see(verdict);
      expect(await text()).not.toMatch(/reached|verified/);
      expect(await page.locator(".lane b").count()).toBe(1);
    }
    expect(await flawsOf(page)).toEqual([]);
  });

  test("a dead machine is one thing in every view, and what it does is unknown", async () => {
    await open("");
    await page.locator(".node", { hasText: /^nas2no disk answersdn-2 nas2:\/.*dn-3 nas2:\// }).waitFor();
    expect([await page.locator(".node").count(), await flawsOf(page)]).toEqual([2, []]);
    await open("nodes");
    await seeRow(/^nas2 no disk answers dn-2/);
    await open("activity");
    await see("Nothing is known of the work on the machine nas2.");
    expect(await text()).not.toContain("No background work");
    await open("quorum");
    await seeRow("Reads tolerate some fail already");
  });
});
