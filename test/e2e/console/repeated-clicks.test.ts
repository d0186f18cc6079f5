/** The guard against double clicks, alone on a page in a real browser. */
import { expect, test } from "bun:test";
import { BROWSER, TestBrowser } from "../../frontends/console/browser.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG && BROWSER !== undefined)("only a button that is marked as repeatable takes two quick clicks", async () => {
  const source = await Bun.file(require.resolve("../../../src/frontends/console/page/common/gestures.ts")).text();
  const counter = (mark: string) => `<button ${mark} value="0" onclick="this.value++">+</button>`;
  const script = `<script type="module">${new Bun.Transpiler({ loader: "ts" }).transformSync(source)}; guardGestures()</script>`;
  const html = counter("") + counter("data-repeatable") + script;
  const fetch = () => new Response(html, { headers: { "content-type": "text/html" } });
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  await using browser = await TestBrowser.start();
  const page = await browser.open(server.url.host, "", { shows: "button" });
  const buttons = await page.getByRole("button").all();
  for (const button of buttons) await button.dblclick();
  expect(await Promise.all(buttons.map((button) => button.getAttribute("value")))).toEqual(["1", "2"]);
});
