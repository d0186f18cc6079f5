/** Arithmetic in GF(256), with the polynomial 0x11d. Addition is XOR. */

const POWERS = new Uint8Array(510);
const LOGARITHMS = new Uint8Array(256);
for (let exponent = 0, value = 1; exponent < 255; exponent += 1) {
  POWERS[exponent] = value;
  POWERS[exponent + 255] = value;
  LOGARITHMS[value] = exponent;
  value = value & 128 ? (value << 1) ^ 0x11d : value << 1;
}

const logarithm = (value: number): number => LOGARITHMS[value] ?? 0;

export function times(a: number, b: number): number {
  return a === 0 || b === 0 ? 0 : (POWERS[logarithm(a) + logarithm(b)] ?? 0);
}

export function over(a: number, b: number): number {
  return a === 0 ? 0 : (POWERS[logarithm(a) + 255 - logarithm(b)] ?? 0);
}
