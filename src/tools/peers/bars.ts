/** Grouped bars as an SVG file, on a logarithmic scale. Its colours suit light and dark pages. */
import { escapeHtml, logScale, numberText } from "../../views/chart.ts";

export interface Series {
  readonly name: string;
  /** 0 … 3 */
  readonly colour: number;
  /** One for each group. NaN: no bar. */
  readonly values: readonly number[];
  /** Smaller values, up to which the bars are opaque. Default: all of them. */
  readonly opaque?: readonly number[];
}

export interface BarChart {
  readonly title: string;
  readonly groups: readonly string[];
  readonly series: readonly Series[];
}

const [WIDTH, HEIGHT] = [720, 300];
const BOX = { left: 52, right: 12, top: 62, bottom: 28 } as const;
/** The fraction of a group's width that the bars fill. */
const FILLED = 0.86;
/** Uses no CSS variables, because some viewers do not support them. */
const STYLE = `
text { fill: #59636e; font: 12px system-ui, sans-serif; } .title { font-size: 14px; font-weight: 600; } .value { font-size: 10px; }
.title, .value { fill: #1b1f24; } .ground { fill: #ffffff; } .grid { stroke: #d8dde3; } .pale { opacity: 0.4; }
.c0 { fill: #0067b1; } .c1 { fill: #c4560a; } .c2 { fill: #00805c; } .c3 { fill: #8a3c92; }
@media (prefers-color-scheme: dark) {
  text { fill: #9aa5b1; } .title, .value { fill: #e7eaee; } .ground { fill: #14171b; } .grid { stroke: #343b44; }
  .c0 { fill: #62b5f5; } .c1 { fill: #f59c4c; } .c2 { fill: #3ecf9f; } .c3 { fill: #d391db; }
}`;

export function barsSvg({ title, groups, series }: BarChart): string {
  const values = series.flatMap((one) => [...one.values, ...(one.opaque ?? [])]).filter((value) => value > 0);
  const scale = logScale(Math.min(...values) / 2, Math.max(...values)); // so that the smallest bar can be seen
  const bottom = HEIGHT - BOX.bottom;
  const topOf = (value: number) => round(bottom - scale.at(value) * (bottom - BOX.top));
  const grid = scale.ticks.map((tick) => {
    const top = topOf(tick);
    const line = `<line class="grid" x1="${BOX.left}" x2="${WIDTH - BOX.right}" y1="${top}" y2="${top}"/>`;
    return `${line}<text x="${BOX.left - 6}" y="${top + 4}" text-anchor="end">${numberText(tick)}</text>`;
  });
  const groupWidth = (WIDTH - BOX.left - BOX.right) / groups.length;
  const barWidth = (groupWidth * FILLED) / series.length;
  const bars = groups.map((group, at) => {
    const left = BOX.left + groupWidth * at;
    const name = `<text x="${round(left + groupWidth / 2)}" y="${HEIGHT - 10}" text-anchor="middle">${escapeHtml(group)}</text>`;
    const own = series.map(({ colour, values, opaque = values }, index) => {
      const [value = Number.NaN, solid = Number.NaN] = [values[at], opaque[at]];
      if (!(value > 0)) return "";
      const x = left + (groupWidth * (1 - FILLED)) / 2 + barWidth * index;
      const bar = (to: number, style: string) => {
        const size = `width="${round(barWidth - 2)}" height="${round(bottom - topOf(to))}"`;
        return `<rect class="c${colour}${style}" x="${round(x)}" y="${topOf(to)}" ${size}/>`;
      };
      const text = `<text class="value" x="${round(x + barWidth / 2 - 1)}" y="${round(topOf(value) - 4)}" text-anchor="middle">`;
      return `${solid < value ? bar(value, " pale") : ""}${bar(solid, "")}${text}${numberText(value)}</text>`;
    });
    return `${name}${own.join("")}`;
  });
  const legend = series.map(({ name, colour }, index) => {
    const x = BOX.left + 120 * index;
    return `<rect class="c${colour}" x="${x}" y="32" width="12" height="12"/><text x="${x + 18}" y="42">${escapeHtml(name)}</text>`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" width="${WIDTH}" height="${HEIGHT}" role="img">`,
    `<title>${escapeHtml(title)}</title><style>${STYLE}\n</style><rect class="ground" width="${WIDTH}" height="${HEIGHT}" rx="6"/>`,
    `<text class="title" x="${BOX.left}" y="20">${escapeHtml(title)}</text>`,
    ...legend,
    ...grid,
    ...bars,
    "</svg>\n",
  ].join("\n");
}

function round(pixels: number): number {
  return Math.round(pixels * 10) / 10;
}
