/**
 * Gives a name one winner when a file and a directory are created under it at the same time (P55). They are two registers, so no
 * precondition can decide between them. Instead, each creator writes its own register first, and then reads the other one.
 */

import { backoffMs } from "../../core/base/concurrency/backoff.ts";
import { again, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { type DetailsOf, detailsOf } from "../../core/base/error-details.ts";
import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isMarker, isRegisterName, markerOf, unmarked } from "../../core/base/register-name.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Version } from "../../core/wire/generated/messages.ts";
import type { VersionId } from "../objects.ts";
import { unlessRaceLost } from "./rename-steps.ts";

/** The random backoff before a retry, after both racing creators have withdrawn their versions. */
const PAUSE_BASE_MS = 20;
const PAUSE_MAX_MS = 1_000;
const TRIES_MAX = 12;

/** The part of a client that this file uses. */
export interface Registers {
  head(path: Path): Promise<Version | undefined>;
  removeVersion(path: Path, version: VersionId, options: { readonly takesBack: true }): Promise<unknown>;
}

type Pausing = Pick<Runtime, "random" | "timers">;

/**
 * Creates the file or marker `name`, unless a directory or file of the same name exists. `create` must write on condition that
 * `name` is absent. It is called again if both rivals have backed off.
 * @throws QdfsError ALREADY_EXISTS, with `details.rival` if the other kind has won; CONFLICT, OUTCOME_UNKNOWN; and what
 * `create` throws
 */
export async function createAlone<Made>(
  registers: Registers,
  runtime: Pausing,
  name: Path,
  create: () => Promise<Made>,
  versionOf: (made: Made) => Version,
): Promise<Made> {
  const exhausted = () =>
    new QdfsError("CONFLICT", `others keep creating and removing ${unmarked(name)}`, { path: unmarked(name) });
  return await retry<Made>({ limit: TRIES_MAX, between: (tries) => pauseForRival(runtime, tries - 1), exhausted }, async () => {
    const made = await create();
    if (await staysAlone(registers, name, versionOf(made))) return made;
    // The other creator may have seen our version, too. If both withdraw, at least one finds the other gone by now.
    if (await hasRival(registers, name))
      throw new QdfsError("ALREADY_EXISTS", `${unmarked(name)} exists`, {
        path: unmarked(name),
        rival: true,
      } satisfies DetailsOf<"ALREADY_EXISTS">);
    return again();
  });
}

/**
 * Returns false, after withdrawing the version, if the name also exists as the other kind (file or directory). @throws QdfsError
 * OUTCOME_UNKNOWN: the version may still be there
 */
async function staysAlone(registers: Registers, name: Path, version: Version): Promise<boolean> {
  try {
    if (!(await hasRival(registers, name))) return true;
    await takeBack(registers, name, version);
    return false;
  } catch (error) {
    const cause = codeOf(error);
    if (cause === undefined) throw error;
    const message = `${name} was written, but it is unknown whether it has won the name: ${messageOf(error)}`;
    throw new QdfsError("OUTCOME_UNKNOWN", message, { path: name, operation: version.operation.random, cause });
  }
}

/** Whether the error says that the name went to a directory instead of a file, or the other way round. */
export function isLostToRival(error: unknown): boolean {
  return detailsOf(error, "ALREADY_EXISTS").rival === true;
}

/** For a file, whether there is a marker of that name. For a marker, whether there is a file. */
export async function hasRival(registers: Registers, name: Path): Promise<boolean> {
  const rival = isMarker(name) ? unmarked(name) : markerOf(name);
  return rival !== name && isRegisterName(rival) && (await registers.head(rival)) !== undefined;
}

/** Discards exactly this version, so that nothing of it stays in the trash or in a bucket with versioning. */
export async function takeBack(registers: Registers, name: Path, { version, operation }: Version): Promise<void> {
  await unlessRaceLost(registers.removeVersion(name, { version, random: operation.random }, { takesBack: true }));
}

export function pauseForRival({ random, timers }: Pausing, tries: number): Promise<void> {
  return sleep(timers, backoffMs(random, PAUSE_BASE_MS, tries, PAUSE_MAX_MS));
}
