/**
 * Line charts as SVG text, for the HTML report of `qdfs bench` and for the web console. Colours are CSS classes, which each page
 * defines for light and dark mode.
 */

export interface Axis {
  /** The axis label, or empty for none. */
  readonly label: string;
  /** `age`: seconds before now, as negative numbers. */
  readonly scale: "linear" | "log" | "percentile" | "age";
}

export interface Line {
  readonly name: string;
  /** Index of the line's colour, 0 … COLOURS - 1. */
  readonly colour: number;
  readonly dashed?: boolean;
  /** Null: there is no value here, so the line has a gap. */
  readonly points: readonly (readonly [x: number, y: number | null])[];
}

export interface Chart {
  readonly title: string;
  readonly x: Axis;
  readonly y: Axis;
  readonly lines: readonly Line[];
  /** Events that are marked on the chart, because they may explain its lines. */
  readonly events?: readonly { readonly x: number; readonly name: string }[];
  /** Where the cursor is; null: nowhere. Undefined: the chart has no cursor, and its points show their values. */
  readonly cursor?: number | null;
}

/** Number of colours that the page defines. */
export const COLOURS = 8;

/** Pixels of a chart, and of the space for the axes. */
export interface Frame {
  readonly width: number;
  readonly height: number;
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
  /** How many ticks the axes have room for. */
  readonly columns: number;
  readonly rows: number;
}

const LARGE: Frame = { width: 720, height: 300, left: 64, right: 28, top: 12, bottom: 44, columns: 9, rows: 5 };
/** Lines with more points than this get no markers with tooltips. */
const MARKED_POINTS_MAX = 200;

export interface Scale {
  /** Maps a value to 0 … 1. */
  readonly at: (value: number) => number;
  readonly ticks: readonly number[];
  readonly text: (value: number) => string;
}

/** A figure with its legend, or a sentence if there is nothing to draw. */
export function chartHtml(chart: Chart): string {
  const lines = chart.lines.filter(({ points }) => points.length > 0);
  const title = `<figcaption>${escapeHtml(chart.title)}</figcaption>`;
  if (lines.length === 0) return `<figure>${title}<p class="none">Nothing was measured.</p></figure>`;
  const legend = lines.map(
    ({ name, colour, dashed }) => `<span class="c${colour}${dashed ? " dashed" : ""}"><i></i>${escapeHtml(name)}</span>`,
  );
  return `<figure>${title}<div class="legend">${legend.join("")}</div><div class="plot">${chartSvg({ ...chart, lines })}</div></figure>`;
}

/** The chart alone. At least one line has a point. */
export function chartSvg(chart: Chart, frame = LARGE): string {
  const points = chart.lines.flatMap((line) => line.points);
  const x = scaleOf(
    chart.x,
    points.map(([value]) => value),
    frame.columns,
  );
  const y = scaleOf(
    chart.y,
    points.flatMap(([, value]) => (value === null ? [] : [value])),
    frame.rows,
  );
  const plot: Plot = {
    chart,
    frame,
    x,
    y,
    leftOf: (value) => rounded(frame.left + x.at(value) * (frame.width - frame.left - frame.right)),
    topOf: (value) => rounded(frame.height - frame.bottom - y.at(value) * (frame.height - frame.top - frame.bottom)),
  };
  const drawn = [axesSvg(plot), ...eventsSvg(plot), ...chart.lines.map((line) => lineSvg(line, plot)), ...cursorSvg(plot)];
  return `<svg viewBox="0 0 ${frame.width} ${frame.height}" role="img" aria-label="${escapeHtml(chart.title)}">${drawn.join("")}</svg>`;
}

interface Plot {
  readonly chart: Chart;
  readonly frame: Frame;
  readonly x: Scale;
  readonly y: Scale;
  /** Pixels from the left edge. */
  readonly leftOf: (x: number) => number;
  /** Pixels from the upper edge. */
  readonly topOf: (y: number) => number;
}

function rounded(pixels: number): number {
  return Math.round(pixels * 10) / 10;
}

export function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

function lineSvg({ name, colour, dashed, points }: Line, { chart, x, y, leftOf, topOf }: Plot): string {
  let path = "";
  const marks: string[] = [];
  points.forEach(([px, py], index) => {
    if (py === null) return;
    const [left, top] = [leftOf(px), topOf(py)];
    const [before, after] = [points[index - 1]?.[1] ?? null, points[index + 1]?.[1] ?? null];
    path += `${before === null ? "M" : "L"}${left},${top}`;
    const isAlone = before === null && after === null; // an isolated point needs a marker, because no line leads to it
    if (!isAlone && (chart.cursor !== undefined || points.length > MARKED_POINTS_MAX)) return;
    const says = `${name}: ${y.text(py)} ${chart.y.label} at ${x.text(px)} ${chart.x.label}`;
    marks.push(
      `<circle class="mark c${colour}" cx="${left}" cy="${top}" r="${isAlone ? 4 : 3}"${isAlone ? ' opacity="1"' : ""}><title>${escapeHtml(says)}</title></circle>`,
    );
  });
  return `<path class="line c${colour}${dashed ? " dashed" : ""}" d="${path}"/>${marks.join("")}`;
}

/** Events that are closer than this share a line. */
const EVENT_PIXELS = 6;

/** Only the last event is labelled, because the labels would overlap. */
function eventsSvg({ chart: { events = [] }, frame, leftOf }: Plot): readonly string[] {
  let drawn = Number.NEGATIVE_INFINITY;
  return events.map(({ x, name }, index) => {
    const left = leftOf(x);
    const isLast = index === events.length - 1;
    if (!isLast && left - drawn < EVENT_PIXELS) return "";
    drawn = left;
    const line = `<line class="event" x1="${left}" x2="${left}" y1="${frame.top}" y2="${frame.height - frame.bottom}"/>`;
    if (!isLast || name === "") return line;
    const isRight = left > frame.width / 2;
    return `${line}<text x="${left + (isRight ? -4 : 4)}" y="${frame.top + 10}" text-anchor="${isRight ? "end" : "start"}">${escapeHtml(name)}</text>`;
  });
}

function cursorSvg({ chart: { cursor, lines }, frame, leftOf, topOf }: Plot): readonly string[] {
  if (cursor === undefined || cursor === null) return [];
  const left = leftOf(cursor);
  const points = lines.flatMap(({ colour, points: all }) => {
    const value = all.find(([x]) => x === cursor)?.[1] ?? null;
    return value === null ? [] : [`<circle class="mark c${colour}" cx="${left}" cy="${topOf(value)}" r="3" opacity="1"/>`];
  });
  return [`<line class="cursor" x1="${left}" x2="${left}" y1="${frame.top}" y2="${frame.height - frame.bottom}"/>`, ...points];
}

function axesSvg({ chart, frame, x, y, leftOf, topOf }: Plot): string {
  const [right, bottom] = [frame.width - frame.right, frame.height - frame.bottom];
  const rows = y.ticks.map((tick) => {
    const top = topOf(tick);
    return `<line class="grid" x1="${frame.left}" x2="${right}" y1="${top}" y2="${top}"/><text x="${frame.left - 8}" y="${top + 4}" text-anchor="end">${y.text(tick)}</text>`;
  });
  const columns = x.ticks.map((tick) => {
    const left = leftOf(tick);
    return `<line class="tick" x1="${left}" x2="${left}" y1="${bottom}" y2="${bottom + 5}"/><text x="${left}" y="${bottom + 18}" text-anchor="middle">${x.text(tick)}</text>`;
  });
  const labels = [
    chart.x.label &&
      `<text class="label" x="${(frame.left + right) / 2}" y="${frame.height - 6}" text-anchor="middle">${escapeHtml(chart.x.label)}</text>`,
    chart.y.label &&
      `<text class="label" transform="translate(14 ${(frame.top + bottom) / 2}) rotate(-90)" text-anchor="middle">${escapeHtml(chart.y.label)}</text>`,
  ];
  return [
    ...rows,
    `<line class="axis" x1="${frame.left}" x2="${right}" y1="${bottom}" y2="${bottom}"/>`,
    ...columns,
    ...labels,
  ].join("");
}

function scaleOf({ scale }: Axis, values: readonly number[], ticksMax: number): Scale {
  const [min, max] = [Math.min(...finite(values)), Math.max(...finite(values))];
  switch (scale) {
    case "linear":
      return linearScale(max, ticksMax);
    case "log":
      return logScale(min, max);
    case "percentile":
      return percentileScale(max === 100 ? Math.max(...finite(values.filter((value) => value < 100))) : max);
    case "age":
      return ageScale(min, ticksMax);
  }
}

/** The finite values, or [0] if there are none. */
function finite(values: readonly number[]): readonly number[] {
  const usable = values.filter((value) => Number.isFinite(value));
  return usable.length === 0 ? [0] : usable;
}

/** From 0 to a round number that is not below the largest value. */
function linearScale(max: number, ticksMax: number): Scale {
  const raw = (max > 0 ? max : 1) / (ticksMax - 1);
  const power = 10 ** Math.floor(Math.log10(raw));
  const step = [1, 2, 5, 10].map((factor) => factor * power).find((candidate) => candidate >= raw) ?? raw;
  const top = Math.max(1, Math.ceil((max * 0.999) / step)) * step;
  const ticks = Array.from({ length: Math.round(top / step) + 1 }, (_, index) => index * step);
  return { at: (value) => value / top, ticks, text: numberText };
}

/** Powers of ten that enclose all values, with 2 and 5 in between if there is room. */
export function logScale(min: number, max: number): Scale {
  const floor = Math.max(min, 1e-3);
  const low = Math.floor(Math.log10(floor));
  const high = Math.max(low + 1, Math.ceil(Math.log10(Math.max(max, floor))));
  const factors = high - low <= 2 ? [1, 2, 5] : [1];
  const ticks: number[] = [];
  for (let power = low; power <= high; power++) {
    for (const factor of factors) if (power < high || factor === 1) ticks.push(factor * 10 ** power);
  }
  return { at: (value) => (Math.log10(Math.max(value, 10 ** low)) - low) / (high - low), ticks, text: numberText };
}

/** 0, 90, 99, 99.9 … at equal distances, as in HdrHistogram's plots. 100 is at the right end. */
function percentileScale(max: number): Scale {
  const nines = Math.max(1, Math.ceil(-Math.log10(1 - max / 100) - 1e-9));
  const nineOf = (value: number) => (value >= 100 ? nines : -Math.log10(1 - value / 100));
  const ticks = Array.from({ length: nines + 1 }, (_, count) => 100 * (1 - 10 ** -count));
  return {
    at: (value) => Math.min(1, nineOf(value) / nines),
    ticks,
    text: (value) => `${Number(value.toFixed(6))}%`,
  };
}

const MINUTE_SEC = 60;

/** From the oldest value to now, with ticks at whole minutes. */
function ageScale(min: number, ticksMax: number): Scale {
  const minutes = -min / MINUTE_SEC;
  const step = [1, 2, 5, 10, 30, 60].find((candidate) => minutes / candidate <= ticksMax - 1) ?? minutes + 1;
  const ticks = Array.from({ length: Math.floor(minutes / step) + 1 }, (_, index) => -index * step * MINUTE_SEC);
  const text = (value: number) => (value === 0 ? "now" : `${Math.round(-value / MINUTE_SEC)} min ago`);
  return { at: (value) => (min === 0 ? 1 : 1 - value / min), ticks, text };
}

/** `950`, `12.3k`, `1.5M` */
export function numberText(value: number): string {
  if (value >= 1e6) return `${Number((value / 1e6).toPrecision(3))}M`;
  if (value >= 1e4) return `${Number((value / 1e3).toPrecision(3))}k`;
  return String(Number(value.toPrecision(3)));
}
