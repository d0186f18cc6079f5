import { codeOf } from "./errors.ts";

/** The result of `work`, or undefined if it fails with NOT_FOUND. */
export async function ifFound<Result>(work: Promise<Result>): Promise<Result | undefined> {
  try {
    return await work;
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND") throw error;
    return undefined;
  }
}
