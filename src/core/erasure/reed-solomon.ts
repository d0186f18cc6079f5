/**
 * Reed-Solomon codes over GF(256), with the polynomial 0x11d. Of k+m shards, the first k are the data, and any k give all the
 * others. Shard k+i has the factor (255 ^ j) / ((255 - i) ^ j) for data shard j. That is a Cauchy matrix, scaled so that the
 * first parity is the XOR of the data. The matrix is an on-disk format: never change it.
 */
import { assert } from "../base/errors.ts";
import { over, times } from "./field.ts";
import { canRunCodes, FREE_AT, kernel } from "./kernel.ts";

export type Row = readonly number[];

/** The coefficients that compute the shard of this place from the k data shards. */
export function rowOf(k: number, place: number): Row {
  return Array.from({ length: k }, (_, j) => (place < k ? Number(j === place) : over(255 ^ j, (255 - (place - k)) ^ j)));
}

/** For each data shard, the coefficients that compute it from the shards of these k places. Uses Gauss-Jordan elimination. */
function inverseOf(places: readonly number[]): readonly Row[] {
  const k = places.length;
  let rows = places.map((place, at) => [...rowOf(k, place), ...rowOf(k, at)]);
  for (let column = 0; column < k; column += 1) {
    const found = rows.findIndex((row, at) => at >= column && row[column] !== 0);
    const [chosen, displaced] = [rows[found], rows[column]];
    assert(chosen !== undefined && displaced !== undefined, "any k different shards are independent");
    const pivot = chosen.map((value) => over(value, chosen[column] ?? 1));
    const reduced = (row: Row): number[] => row.map((value, j) => value ^ times(row[column] ?? 0, pivot[j] ?? 0));
    rows = rows.with(found, displaced).map((row, at) => (at === column ? pivot : reduced(row)));
  }
  return rows.map((row) => row.slice(k));
}

/** Fills `parity` from `data`. All shards have the same size. */
export function encodeParity(data: readonly Uint8Array[], parity: readonly Uint8Array[]): void {
  const k = data.length;
  combine(data, new Map(parity.map((output, i) => [output, rowOf(k, k + i)])));
}

/** Fills the data shards in `lacking` from exactly k others. Both are by place. */
export function decodeData(known: ReadonlyMap<number, Uint8Array>, lacking: ReadonlyMap<number, Uint8Array>): void {
  const inverse = inverseOf([...known.keys()]);
  combine([...known.values()], new Map([...lacking].map(([place, output]) => [output, inverse[place] ?? []])));
}

/**
 * As `decodeData`, but for MinIO's code, in which the shard of place x is the value at x of one polynomial of a degree below k.
 * Thin rows use it, too (row-shard.ts). Uses Lagrange interpolation, and also works on a processor without AVX.
 */
export function interpolateShards(known: ReadonlyMap<number, Uint8Array>, lacking: ReadonlyMap<number, Uint8Array>): void {
  const places = [...known.keys()];
  const rows = new Map([...lacking].map(([place, output]) => [output, interpolationRow(places, place)]));
  (canRunCodes() ? combine : combineSlowly)([...known.values()], rows);
}

/** The coefficients with which `interpolateShards` computes the shard of place x from those of `places`. */
export function interpolationRow(places: readonly number[], x: number): Row {
  return places.map((j) => places.reduce((product, i) => (i === j ? product : times(product, over(x ^ i, j ^ i))), 1));
}

/** As `combine`, without the kernel. */
export function combineSlowly(inputs: readonly Uint8Array[], rows: ReadonlyMap<Uint8Array, Row>): void {
  for (const [output, row] of rows) {
    output.fill(0);
    for (const [j, input] of inputs.entries()) {
      const products = Uint8Array.from({ length: 256 }, (_, value) => times(row[j] ?? 0, value));
      for (let at = 0; at < input.length; at += 1) output[at] = (output[at] ?? 0) ^ (products[input[at] ?? 0] ?? 0);
    }
  }
}

// The kernel's memory holds the factors of one output, a tile of that output, and a tile of each input.
const TILE_BYTES = 16_384;
/** The tiles lie a cache line further apart than their size, or they would all compete for the same lines of the cache. */
const STRIDE_BYTES = TILE_BYTES + 64;
const ROW_AT = FREE_AT;
const OUTPUT_AT = ROW_AT + 64;
const INPUTS_AT = OUTPUT_AT + STRIDE_BYTES;

/** Makes each output the sum of the inputs, each multiplied by its factor in the output's row. */
function combine(inputs: readonly Uint8Array[], rows: ReadonlyMap<Uint8Array, Row>): void {
  const { heap, sum, sumProducts } = kernel();
  assert(INPUTS_AT + inputs.length * STRIDE_BYTES <= heap.length, "the kernel has room for all inputs");
  const outputs = [...rows].map(([bytes, row]) => ({ bytes, row, isPlainSum: row.every((factor) => factor === 1) }));
  const totalBytes = inputs[0]?.length ?? 0;
  for (let start = 0; start < totalBytes; start += TILE_BYTES) {
    const sizeBytes = Math.min(TILE_BYTES, totalBytes - start);
    for (const [j, input] of inputs.entries()) heap.set(input.subarray(start, start + sizeBytes), INPUTS_AT + j * STRIDE_BYTES);
    const result = heap.subarray(OUTPUT_AT, OUTPUT_AT + sizeBytes);
    for (const { bytes, row, isPlainSum } of outputs) {
      if (isPlainSum) sum(OUTPUT_AT, INPUTS_AT, STRIDE_BYTES, inputs.length, sizeBytes);
      else {
        heap.set(row, ROW_AT);
        sumProducts(OUTPUT_AT, INPUTS_AT, STRIDE_BYTES, inputs.length, sizeBytes, ROW_AT);
      }
      bytes.set(result, start);
    }
  }
}
