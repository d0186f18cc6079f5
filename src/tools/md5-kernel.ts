/**
 * `bun src/tools/md5-kernel.ts` writes the WebAssembly of src/frontends/s3-protocol/md5/kernel.ts. The 64 steps of MD5 must be
 * unrolled for each number of lanes, so the code is generated instead of written by hand. Two lanes are interleaved scalar code,
 * and four use SIMD.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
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

/** Bytes of the binary format. An expression is the code that leaves its value on the stack. */
type Code = readonly number[];

const unsigned = (value: number): Code => (value < 128 ? [value] : [(value & 127) | 128, ...unsigned(value >>> 7)]);
const signed = (value: number): Code =>
  value >= -64 && value < 64 ? [value & 127] : [(value & 127) | 128, ...signed(value >> 7)];
const sized = (code: Code): Code => [...unsigned(code.length), ...code];
const list = (items: readonly Code[]): Code => [...unsigned(items.length), ...items.flat()];
const name = (text: string): Code => sized([...Buffer.from(text)]);
const repeat = (count: number, code: (index: number) => Code): Code => Array.from({ length: count }, (_, at) => code(at)).flat();

const instruction =
  (...opcode: Code) =>
  (...operands: readonly Code[]): Code => [...operands.flat(), ...opcode];
const simd = (opcode: number, ...immediates: Code): ((...operands: readonly Code[]) => Code) =>
  instruction(0xfd, ...unsigned(opcode), ...immediates);
const constant = (value: number): Code => [0x41, ...signed(value)];
const get = (local: number): Code => [0x20, local];
const set = (local: number, value: Code): Code => [...value, 0x21, local];
const tee = (local: number, value: Code): Code => [...value, 0x22, local];

// The locals of a function: its parameter, a pointer for each lane, and then the values of the type of its words.
const COUNT = 0;
const POINTERS = 1;
const VALUES = 5;

/** The operations on the words of one lane, or on those of four. */
interface Words {
  readonly type: number;
  readonly add: (...operands: readonly Code[]) => Code;
  readonly subtract: (...operands: readonly Code[]) => Code;
  readonly and: (...operands: readonly Code[]) => Code;
  readonly or: (...operands: readonly Code[]) => Code;
  readonly xor: (...operands: readonly Code[]) => Code;
  readonly not: (value: Code) => Code;
  readonly rotate: (value: Code, bits: number) => Code;
  readonly load: (offset: number, address?: Code) => Code;
  readonly store: (offset: number, value: Code) => Code;
}

const SCALAR: Words = {
  type: 0x7f,
  add: instruction(0x6a),
  subtract: instruction(0x6b),
  and: instruction(0x71),
  or: instruction(0x72),
  xor: instruction(0x73),
  not: (value) => instruction(0x73)(value, constant(-1)),
  rotate: (value, bits) => instruction(0x77)(value, constant(bits)),
  load: (offset, address = constant(0)) => instruction(0x28, 0, ...unsigned(offset))(address),
  store: (offset, value) => instruction(0x36, 0, ...unsigned(offset))(constant(0), value),
};

/** The locals after the four of the state hold intermediate vectors. */
const TEMPORARY = VALUES + 4;

const VECTOR: Words = {
  type: 0x7b,
  add: simd(174),
  subtract: simd(177),
  and: simd(78),
  or: simd(80),
  xor: simd(81),
  not: simd(77),
  rotate: (value, bits) =>
    simd(80)(simd(171)(tee(TEMPORARY, value), constant(bits)), simd(173)(get(TEMPORARY), constant(32 - bits))),
  load: (offset, address = constant(0)) => simd(0, 0, ...unsigned(offset))(address),
  store: (offset, value) => simd(11, 0, ...unsigned(offset))(constant(0), value),
};

/**
 * One step on the four locals from `first` on. The newest value, b, must be used as late as possible. The compiler would reorder
 * a plain sum, so the constant is stored negated, and is subtracted last from the terms that do not depend on b.
 */
function step(words: Words, first: number, index: number, word: Code): Code {
  const { add, subtract, and, or, xor, not, rotate } = words;
  const local = (at: number): number => first + ((at + 64 - index) % 4);
  const [a, b, c, d] = [get(local(0)), get(local(1)), get(local(2)), get(local(3))];
  const early = (terms: Code): Code => subtract(add(a, terms), words.load(CONSTANTS_AT + 16 * index));
  const sums = [
    add(early(word), xor(d, and(xor(c, d), b))),
    add(early(add(word, and(not(d), c))), and(d, b)), // the two terms have no bit in common
    add(early(word), xor(xor(c, d), b)),
    add(early(word), xor(c, or(not(d), b))),
  ];
  return set(local(0), add(rotate(sums[index >> 4] ?? [], rotationOf(index)), b));
}

/** Moves the next block of each of four lanes to WORDS_AT, which transposes four matrices of 4 × 4 words. */
function transposeBlocks(): Code {
  const pick = (...words: readonly number[]): ((...operands: readonly Code[]) => Code) =>
    simd(13, ...words.flatMap((word) => [4 * word, 4 * word + 1, 4 * word + 2, 4 * word + 3]));
  const [interleave, join] = [
    [pick(0, 4, 1, 5), pick(2, 6, 3, 7)],
    [pick(0, 1, 4, 5), pick(2, 3, 6, 7)],
  ];
  return repeat(8, (pair) => {
    const row = (lane: number): Code => VECTOR.load(16 * (pair >> 1), get(POINTERS + lane));
    return [
      ...repeat(2, (half) => set(TEMPORARY + half, interleave[pair % 2]?.(row(2 * half), row(2 * half + 1)) ?? [])),
      ...repeat(2, (at) => VECTOR.store(WORDS_AT + 16 * (2 * pair + at), join[at]?.(get(TEMPORARY), get(TEMPORARY + 1)) ?? [])),
    ];
  });
}

function compressFunction(lanes: LaneCount): Code {
  const words = lanes === 4 ? VECTOR : SCALAR;
  /** A chain has four locals of its own. The four lanes of SIMD are one chain. */
  const chains = lanes === 4 ? 1 : lanes;
  const stateAt = (value: number): number => STATE_AT + 16 * (value % 4) + 4 * (value >> 2);
  const wordAt = (word: number, chain: number): Code =>
    lanes === 4 ? words.load(WORDS_AT + 16 * word) : words.load(4 * word, get(POINTERS + chain));
  // A store before each round makes the compiler load the words again. It has too few registers to keep all sixteen.
  const stepOf = (index: number): Code => [
    ...(index % 16 === 0 ? SCALAR.store(UNUSED_AT, get(COUNT)) : []),
    ...repeat(chains, (chain) => step(words, VALUES + 4 * chain, index, wordAt(wordOf(index), chain))),
  ];
  const addToState = (value: number): Code =>
    words.store(stateAt(value), tee(VALUES + value, words.add(get(VALUES + value), words.load(stateAt(value)))));
  const [loop, repeatIf, end] = [[0x03, 0x40], instruction(0x0d, 0), 0x0b] as const;
  return sized([
    ...list([
      [4, SCALAR.type],
      [8, words.type],
    ]),
    ...repeat(lanes, (lane) => set(POINTERS + lane, SCALAR.load(POINTERS_AT + 4 * lane))),
    ...repeat(4 * chains, (value) => set(VALUES + value, words.load(stateAt(value)))),
    ...loop,
    ...(lanes === 4 ? transposeBlocks() : []),
    ...repeat(64, stepOf),
    ...repeat(4 * chains, addToState),
    ...repeat(lanes, (lane) => set(POINTERS + lane, SCALAR.add(get(POINTERS + lane), constant(64)))),
    ...repeatIf(tee(COUNT, SCALAR.add(get(COUNT), constant(-1)))),
    end,
    end,
  ]);
}

/** The module in base64. It imports a shared memory of any size, and exports a function under each lane count. */
export function assembleMd5Kernel(): string {
  const section = (id: number, items: readonly Code[]): Code => [id, ...sized(list(items))];
  return Buffer.from([
    ...Buffer.from("\0asm\x01\0\0\0"),
    ...section(1, [[0x60, 1, SCALAR.type, 0]]), // the type of all functions
    ...section(2, [[...name("host"), ...name("memory"), 0x02, 0x03, 1, ...unsigned(2 ** 16)]]),
    ...section(
      3,
      LANE_COUNTS.map(() => [0]),
    ),
    ...section(
      7,
      LANE_COUNTS.map((lanes, index) => [...name(String(lanes)), 0x00, index]),
    ),
    ...section(10, LANE_COUNTS.map(compressFunction)),
  ]).toString("base64");
}

if (import.meta.main) {
  const lines = (assembleMd5Kernel().match(/.{1,120}/g) ?? []).map((line) => `  "${line}",\n`).join("");
  const text = `/** Generated by src/tools/md5-kernel.ts. */\nexport const KERNEL_MODULE: string = [\n${lines}].join("");\n`;
  writeFileSync(join(ROOT, "src/frontends/s3-protocol/md5/generated/kernel-module.ts"), text);
}
