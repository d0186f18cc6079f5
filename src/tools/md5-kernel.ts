/**
 * `bun src/tools/md5-kernel.ts` writes the WebAssembly of src/frontends/s3-protocol/md5/kernel.ts. The 64 steps of MD5 must be
 * unrolled for each number of lanes, so the code is generated instead of written by hand. Two lanes are interleaved scalar code,
 * and four use SIMD.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import wabt from "wabt";
import {
  CONSTANTS_AT,
  LANE_COUNTS,
  type LaneCount,
  POINTERS_AT,
  STATE_AT,
  UNUSED_AT,
  WORDS_AT,
} from "../frontends/s3-protocol/md5/kernel.ts";
import { ROOT } from "./repository.ts";

const ROTATIONS = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];
const wordOf = (step: number): number => ([step, 5 * step + 1, 3 * step + 5, 7 * step][step >> 4] ?? 0) % 16;
const rotationOf = (step: number): number => ROTATIONS[4 * (step >> 4) + (step % 4)] ?? 0;

const repeat = (count: number, code: (index: number) => string): string =>
  Array.from({ length: count }, (_, at) => code(at)).join("\n");

const ZERO = "(i32.const 0)";

/** The operations on the words of one lane, or on those of four, in the text format of WebAssembly. */
interface Words {
  /** The prefix of logical instructions, loads and stores. */
  readonly type: string;
  /** The prefix of arithmetic instructions. */
  readonly shape: string;
  readonly not: (value: string) => string;
  readonly rotate: (value: string, bits: number) => string;
}

const SCALAR: Words = {
  type: "i32",
  shape: "i32",
  not: (value) => `(i32.xor ${value} (i32.const -1))`,
  rotate: (value, bits) => `(i32.rotl ${value} (i32.const ${bits}))`,
};

/** Four lanes need only the first four values for their state, so `$value4` and `$value5` hold intermediate vectors. */
const VECTOR: Words = {
  type: "v128",
  shape: "i32x4",
  not: (value) => `(v128.not ${value})`,
  rotate: (value, bits) => `(v128.or
    (i32x4.shl (local.tee $value4 ${value}) (i32.const ${bits}))
    (i32x4.shr_u (local.get $value4) (i32.const ${32 - bits})))`,
};

const load = ({ type }: Words, offset: number, address = ZERO): string => `(${type}.load offset=${offset} align=1 ${address})`;
const store = ({ type }: Words, offset: number, value: string): string =>
  `(${type}.store offset=${offset} align=1 ${ZERO} ${value})`;

/**
 * One step on the four values from `first` on. The newest value, b, must be used as late as possible. The compiler would reorder
 * a plain sum, so the constant is stored negated, and is subtracted last from the terms that do not depend on b.
 */
function step(words: Words, first: number, index: number, word: string): string {
  const { type, shape, not, rotate } = words;
  const local = (at: number): string => `$value${first + ((at + 64 - index) % 4)}`;
  const get = (at: number): string => `(local.get ${local(at)})`;
  const [a, b, c, d] = [get(0), get(1), get(2), get(3)];
  const early = (terms: string): string =>
    `(${shape}.sub (${shape}.add ${a} ${terms}) ${load(words, CONSTANTS_AT + 16 * index)})`;
  const summands = [
    `${early(word)} (${type}.xor ${d} (${type}.and (${type}.xor ${c} ${d}) ${b}))`,
    `${early(`(${shape}.add ${word} (${type}.and ${not(d)} ${c}))`)} (${type}.and ${d} ${b})`, // the terms have no bit in common
    `${early(word)} (${type}.xor (${type}.xor ${c} ${d}) ${b})`,
    `${early(word)} (${type}.xor ${c} (${type}.or ${not(d)} ${b}))`,
  ];
  return `(local.set ${local(0)} (${shape}.add ${rotate(`(${shape}.add ${summands[index >> 4]})`, rotationOf(index))} ${b}))`;
}

/** Moves the next block of each of four lanes to WORDS_AT, which transposes four matrices of 4 × 4 words. */
function transposeBlocks(): string {
  const pick = (words: readonly number[], operands: string): string =>
    `(i8x16.shuffle ${words.flatMap((word) => [0, 1, 2, 3].map((byte) => 4 * word + byte)).join(" ")} ${operands})`;
  return repeat(8, (pair) => {
    const row = (lane: number): string => load(VECTOR, 16 * (pair >> 1), `(local.get $pointer${lane})`);
    const interleaved = pair % 2 === 0 ? [0, 4, 1, 5] : [2, 6, 3, 7];
    return `
      (local.set $value4 ${pick(interleaved, row(0) + row(1))})
      (local.set $value5 ${pick(interleaved, row(2) + row(3))})
      ${store(VECTOR, WORDS_AT + 32 * pair, pick([0, 1, 4, 5], "(local.get $value4) (local.get $value5)"))}
      ${store(VECTOR, WORDS_AT + 32 * pair + 16, pick([2, 3, 6, 7], "(local.get $value4) (local.get $value5)"))}`;
  });
}

function compressFunction(lanes: LaneCount): string {
  const words = lanes === 4 ? VECTOR : SCALAR;
  /** A chain has four values of its own. The four lanes of SIMD are one chain. */
  const chains = lanes === 4 ? 1 : lanes;
  const stateAt = (value: number): number => STATE_AT + 16 * (value % 4) + 4 * (value >> 2);
  const wordAt = (word: number, chain: number): string =>
    lanes === 4 ? load(words, WORDS_AT + 16 * word) : load(words, 4 * word, `(local.get $pointer${chain})`);
  // A store before each round makes the compiler load the words again. It has too few registers to keep all sixteen.
  const stepOf = (index: number): string =>
    (index % 16 === 0 ? store(SCALAR, UNUSED_AT, "(local.get $count)") : "") +
    repeat(chains, (chain) => step(words, 4 * chain, index, wordAt(wordOf(index), chain)));
  const addToState = (at: number): string =>
    store(words, stateAt(at), `(local.tee $value${at} (${words.shape}.add (local.get $value${at}) ${load(words, stateAt(at))}))`);
  return `(func (export "${lanes}") (param $count i32)
    ${repeat(4, (lane) => `(local $pointer${lane} i32)`)}
    ${repeat(8, (at) => `(local $value${at} ${words.type})`)}
    ${repeat(lanes, (lane) => `(local.set $pointer${lane} ${load(SCALAR, POINTERS_AT + 4 * lane)})`)}
    ${repeat(4 * chains, (at) => `(local.set $value${at} ${load(words, stateAt(at))})`)}
    (loop $block
      ${lanes === 4 ? transposeBlocks() : ""}
      ${repeat(64, stepOf)}
      ${repeat(4 * chains, addToState)}
      ${repeat(lanes, (lane) => `(local.set $pointer${lane} (i32.add (local.get $pointer${lane}) (i32.const 64)))`)}
      (br_if $block (local.tee $count (i32.add (local.get $count) (i32.const -1))))))`;
}

/** The module in base64. It imports a shared memory of any size, and exports a function under each lane count. */
export async function assembleMd5Kernel(): Promise<string> {
  const text = `(module (import "host" "memory" (memory 1 65536 shared)) ${LANE_COUNTS.map(compressFunction).join("\n")})`;
  const { buffer } = (await wabt()).parseWat("kernel.wat", text, { simd: true, threads: true }).toBinary({});
  return Buffer.from(buffer).toString("base64");
}

if (import.meta.main) {
  const lines = ((await assembleMd5Kernel()).match(/.{1,120}/g) ?? []).map((line) => `  "${line}",\n`).join("");
  const text = `/** Generated by src/tools/md5-kernel.ts. */\nexport const KERNEL_MODULE: string = [\n${lines}].join("");\n`;
  writeFileSync(join(ROOT, "src/frontends/s3-protocol/md5/generated/kernel-module.ts"), text);
}
