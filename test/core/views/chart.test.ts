/** Where the lines of a chart are, and what is written beside them. */
import { describe, expect, test } from "bun:test";
import { chartHtml, chartSvg } from "../../../src/core/views/chart.ts";

describe("a chart", () => {
  const seconds = { label: "s", scale: "linear" } as const;

  test("places its points between its axes, larger values higher", () => {
    const html = chartHtml({
      title: "t",
      x: seconds,
      y: { label: "ms", scale: "log" },
      lines: [
        {
          name: "a",
          colour: 0,
          points: [
            [0, 0.02],
            [5, 1],
            [10, 900],
          ],
        },
      ],
    });
    const path = /d="([^"]+)"/.exec(html)?.[1] ?? "";
    const points = [...path.matchAll(/[ML]([\d.]+),([\d.]+)/g)].map(([, x, y]) => [Number(x), Number(y)] as const);
    expect(points.length).toBe(3);
    for (const [x, y] of points) expect(x >= 64 && x <= 692 && y >= 12 && y <= 256).toBe(true);
    expect(points.map(([x]) => x)).toEqual(points.map(([x]) => x).toSorted((a, b) => a - b));
    expect(points.map(([, y]) => y)).toEqual(points.map(([, y]) => y).toSorted((a, b) => b - a));
  });

  test("without points says so", () => {
    const html = chartHtml({ title: "t", x: seconds, y: seconds, lines: [{ name: "a", colour: 0, points: [] }] });
    expect(html).toContain("Nothing was measured");
    expect(html).not.toContain("<svg");
  });

  test.each([[[0, 0]], [[0, 1e9]], [[3600, 1e-6]]] as const)("takes the single point %p", (point) => {
    for (const scale of ["linear", "log"] as const) {
      const html = chartHtml({
        title: "t",
        x: seconds,
        y: { label: "y", scale },
        lines: [{ name: "a", colour: 0, points: [point] }],
      });
      expect(html).not.toMatch(/NaN|Infinity/);
    }
  });

  test("has a gap where there is no value, and a point between two gaps", () => {
    const values = [1, 2, null, 3, null];
    const points = values.map((value, at) => [at, value] as const);
    const svg = chartSvg({ title: "t", x: seconds, y: seconds, lines: [{ name: "a", colour: 0, points }], cursor: null });
    expect(/d="([^"]+)"/.exec(svg)?.[1]?.replace(/[\d.,]/g, "")).toBe("MLM");
    expect(svg.match(/<circle/g)?.length).toBe(1);
  });

  test("of the last minutes ends now, and shows what is under the cursor and what happened", () => {
    const points = [
      [-120, 1],
      [-60, 4],
      [0, 2],
    ] as const;
    const chart = {
      title: "t",
      x: { label: "", scale: "age" },
      y: { label: "", scale: "linear" },
      lines: [{ name: "a", colour: 0, points }],
      events: [{ x: -30, name: "dn-3 <down>" }],
    } as const;
    const frame = { width: 240, height: 100, left: 20, right: 20, top: 0, bottom: 20, columns: 3, rows: 3 };
    const svg = chartSvg({ ...chart, cursor: -60 }, frame);
    expect([...svg.matchAll(/>([^<>]+)<\/text>/g)].map(([, text]) => text)).toEqual([
      "0",
      "2",
      "4",
      "now",
      "1 min ago",
      "2 min ago",
      "dn-3 &#60;down&#62;",
    ]);
    expect(svg).toContain('<line class="event" x1="170"');
    expect(svg).toContain('<line class="cursor" x1="120"');
    expect(svg).toContain('cx="120" cy="0"');
    expect(chartSvg({ ...chart, cursor: null }, frame)).not.toMatch(/cursor|circle/);
    const atOnce = [-32, -31.5, -31, -30.5, -30].map((x) => ({ x, name: "" }));
    expect(chartSvg({ ...chart, events: atOnce }, frame).match(/class="event"/g)).toHaveLength(2);
  });
});
