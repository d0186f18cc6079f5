/**
 * The storage class and the kind of checksum of an S3 object, which listings show. They are packed into one small number, so that
 * the catalogue can keep them in one column (docs/internals/formats.md).
 * 0 means STANDARD without a checksum.
 *
 * The positions in the two lists are stored. Only ever append to them.
 */

/** The classes that are kept as a label. All objects are stored alike. */
export const STORAGE_CLASSES: readonly string[] = [
  ...["STANDARD", "REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA", "INTELLIGENT_TIERING", "GLACIER_IR", "EXPRESS_ONEZONE"],
  ...["OUTPOSTS", "SNOW", "FSX_OPENZFS", "FSX_ONTAP"],
];
const ALGORITHMS = ["", "CRC32", "CRC32C", "CRC64NVME", "MD5", "SHA1", "SHA256", "SHA512", "XXHASH3", "XXHASH64", "XXHASH128"];
const ALGORITHM_OF_HEADER = new Map(ALGORITHMS.map((name, at) => [`x-amz-checksum-${name.toLowerCase()}`, at]));

/** The lowest five bits hold the algorithm, the next one is set for a composite checksum, and the others hold the class. */
const ALGORITHM_MASK = 0b11111;
const COMPOSITE = 0b100000;
const CLASS_SHIFT = 6;

/** The labels after one more stored header of a version. Of several checksums, the first one counts. */
export function withHeader(labels: number, name: string, value: string): number {
  if (name === "x-amz-storage-class") return labels | (Math.max(0, STORAGE_CLASSES.indexOf(value)) << CLASS_SHIFT);
  if (name === "x-amz-checksum-type") return value === "COMPOSITE" ? labels | COMPOSITE : labels;
  // An upload in progress has no checksum yet, but names its algorithm.
  const header = name === "x-amz-checksum-algorithm" ? `x-amz-checksum-${value.toLowerCase()}` : name;
  return (labels & ALGORITHM_MASK) === 0 ? labels | (ALGORITHM_OF_HEADER.get(header) ?? 0) : labels;
}

export function labelsOf(headers: Readonly<Record<string, string>>): number {
  return Object.entries(headers).reduce((labels, [name, value]) => withHeader(labels, name, value), 0);
}

/** The labels as the elements of an S3 listing. */
export function labelElements(labels = 0): Readonly<Record<string, string | undefined>> {
  const ChecksumAlgorithm = ALGORITHMS[labels & ALGORITHM_MASK] || undefined;
  const ChecksumType = ChecksumAlgorithm && ((labels & COMPOSITE) === 0 ? "FULL_OBJECT" : "COMPOSITE");
  return { ChecksumAlgorithm, ChecksumType, StorageClass: STORAGE_CLASSES[labels >> CLASS_SHIFT] ?? "STANDARD" };
}
