import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { attributesChecksum } from "../../core/register/file-attributes.ts";
import type { Precondition, Version } from "../../core/wire/generated/messages.ts";
import type { ObjectPutOptions } from "../objects.ts";
import type { ExpectedVersion } from "../types.ts";

type Conditions = Pick<ObjectPutOptions, "ifAbsent" | "ifVersion" | "ifAttributes">;

/** @throws QdfsError BAD_USAGE if the version number is invalid */
export function expectedVersion({ version, random }: ExpectedVersion): Precondition {
  if (!Number.isSafeInteger(version) || version < 1) throw new QdfsError("BAD_USAGE", `versions begin at 1, not ${version}`);
  return { absent: false, version, random: random ?? "" };
}

/** The condition of a put that passes on the attributes of this version. It also fails if they were changed in place. */
export function ifUnchanged(version: Version): Conditions {
  return { ifVersion: { version: version.version, random: version.operation.random }, ifAttributes: attributesChecksum(version) };
}

export function preconditionOf({ ifAbsent, ifVersion, ifAttributes }: Conditions): Precondition | undefined {
  if (ifAbsent && ifVersion !== undefined) throw new QdfsError("BAD_USAGE", "a change cannot be both if-absent and if-version");
  if (ifAbsent) return { absent: true, version: 0, random: "" };
  return ifVersion === undefined ? undefined : { ...expectedVersion(ifVersion), attributes: ifAttributes };
}

export function alreadyExists(path: Path, version: number): QdfsError {
  return new QdfsError("ALREADY_EXISTS", `${path} exists (version ${version})`, { path, version });
}

/** The error for a read or a conditional write of an object that a move has left out (P62). */
export function notArrived(path: Path): QdfsError {
  const message = `${path} exists, but the move from MinIO has left it out, and \`qdfs import --left-out\` has not fetched it yet`;
  return new QdfsError("WRONG_STATE", message, { path, leftOut: true });
}

export function versionDiffers(path: Path, version: number, expected: number | undefined): QdfsError {
  const found = version === 0 ? "does not exist" : `has version ${version}`;
  const wanted = version === expected ? "another id or other attributes were" : `version ${expected} was`;
  const message = `${path} ${found}, but ${wanted} expected`;
  return new QdfsError("VERSION_DIFFERS", message, { path, version, expected });
}

/** @throws QdfsError ALREADY_EXISTS, VERSION_DIFFERS */
export function checkPrecondition(path: Path, current: Version | undefined, precondition: Precondition): void {
  const version = current?.version ?? 0;
  if (precondition.absent && current !== undefined && !current.tombstone) throw alreadyExists(path, version);
  const sameMaker = precondition.random === "" || current?.operation.random === precondition.random;
  const isExpected = version === precondition.version && sameMaker;
  if (precondition.version > 0 && !isExpected) throw versionDiffers(path, version, precondition.version);
}
