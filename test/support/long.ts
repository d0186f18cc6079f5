/**
 * `npm test` leaves out tests that search for unknown mistakes, and tests that are slow although cheaper ones cover the same.
 * They run with QDFS_LONG=1, as in `npm run test:release`.
 */
export const LONG = process.env.QDFS_LONG === "1";

/** In CI as root, a test installs what it lacks, or fails. Everywhere else it is skipped, and says so. */
export const MUST_NOT_SKIP = process.env.CI === "true" && process.getuid?.() === 0;
