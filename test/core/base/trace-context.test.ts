import { expect, test } from "bun:test";
import { checkedTraceparent, parseTraceContext } from "../../../src/core/base/trace-context.ts";

const TRACE = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN = "00f067aa0ba902b7";

test("a traceparent is read as the standard says, also that of a later version", () => {
  expect(parseTraceContext(`00-${TRACE}-${SPAN}-01`)).toEqual({ traceId: TRACE, spanId: SPAN, isSampled: true });
  expect(parseTraceContext(`00-${TRACE}-${SPAN}-02`)?.isSampled).toBe(false);
  expect(checkedTraceparent(`cc-${TRACE}-${SPAN}-03-what the future brings`)).toBe(`00-${TRACE}-${SPAN}-01`);
});

test("anything else is none", () => {
  const zeros = "0".repeat(32);
  const texts = [
    ...[undefined, null, "", "x", `00-${TRACE}-${SPAN}`, `00-${TRACE}-${SPAN}-01-more`, `00-${TRACE}-${SPAN}-01\n`],
    ...[
      `ff-${TRACE}-${SPAN}-01`,
      `00-${zeros}-${SPAN}-01`,
      `00-${TRACE}-${zeros.slice(16)}-01`,
      `00-${TRACE.toUpperCase()}-${SPAN}-01`,
    ],
  ];
  expect(texts.filter((text) => parseTraceContext(text) !== undefined)).toEqual([]);
});
