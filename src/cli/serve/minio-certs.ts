/** Finds the certificates of `qdfs server` where MinIO and Bitnami's image look for them. */
import { existsSync, lstatSync } from "node:fs";
import { dirname, join } from "node:path";
import { withReadAdvice } from "../../core/base/container-advice.ts";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { asLocalFailure, isMissing, localFailure } from "../../host/local/local-failure.ts";
import type { MinioSettings } from "./minio-settings.ts";

const BITNAMI_CERTS = "/certs";
const SET_HTTP = "set MINIO_SCHEME=http";

interface Certificate {
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
}

export interface CertificateFlags extends Certificate {
  readonly certsDir?: string | undefined;
  readonly configDir?: string | undefined;
}

export interface Certificates {
  /** Undefined: the server speaks plain HTTP. */
  readonly certificate: Certificate | undefined;
  readonly authoritiesDir: string;
  readonly notices: readonly string[];
}

interface HttpsProblem {
  readonly error: QdfsError;
  /** The change of the settings that chooses plain HTTP. */
  readonly optOut: string;
}

/** @throws QdfsError BAD_USAGE, LOCAL_FILE: the settings may ask for HTTPS, but no certificate can be read */
export function findCertificates(
  { tlsCert, tlsKey, certsDir: typedDir, configDir }: CertificateFlags,
  minio: Pick<MinioSettings, "scheme" | "schemeProblem" | "certsDir" | "optionsCertsDir">,
  home: string,
): Certificates {
  const certsDir = typedDir ?? (configDir === undefined ? minio.optionsCertsDir : undefined);
  const usual = certsDir ?? join(configDir ?? join(home, ".minio"), "certs");
  const bitnami = minio.certsDir ?? (minio.scheme === "https" ? BITNAMI_CERTS : undefined);
  // A flag may name a directory without a certificate, as the image does for authorities. That must not turn HTTPS off.
  const all = [...new Set([usual, minio.optionsCertsDir, bitnami])].filter((directory) => directory !== undefined);
  const authoritiesDir = all.map((directory) => join(directory, "CAs")).find(existsSync) ?? join(usual, "CAs");
  if (tlsCert !== undefined || tlsKey !== undefined) return { certificate: { tlsCert, tlsKey }, authoritiesDir, notices: [] };

  // A home directory that this user cannot enter, as after `su`, is not a request for TLS.
  const isUsualSearched = (certsDir ?? configDir) !== undefined || existsSync(`${usual}/.`);
  const searched = all.filter((one, index) =>
    index === 0 ? isUsualSearched : minio.scheme !== "http" || one === minio.optionsCertsDir,
  );
  let problem: HttpsProblem | undefined;
  for (const directory of searched) {
    try {
      const certificate = findCertificateIn(directory);
      if (certificate !== undefined) return { certificate, authoritiesDir, notices: [] };
    } catch (error) {
      problem ??= tolerate(error, directory, usual, certsDir);
    }
  }
  const why = `public.crt and private.key are not in ${searched.join(" or ")}`;
  problem ??= findSchemeProblem(minio, why);
  if (problem !== undefined) throw refusalOf(problem);
  // MinIO creates this directory with mode 700 even without a certificate, so it is no reason to refuse the start.
  if (!isUsualSearched && existsSync(usual))
    return { certificate: undefined, authoritiesDir, notices: [`serving plain HTTP, because this user cannot enter ${usual}`] };
  // MinIO's chart names a directory even without TLS, so an empty one must not prevent the start.
  const isNamed = minio.scheme !== "http" && (certsDir ?? bitnami) !== undefined;
  return { certificate: undefined, authoritiesDir, notices: isNamed ? [`serving plain HTTP, because ${why}`] : [] };
}

/** Bitnami's directory may be unusable, and that of --config-dir closed to this user. @throws other failures */
function tolerate(error: unknown, directory: string, usual: string, certsDir: string | undefined): HttpsProblem {
  if (!(error instanceof QdfsError)) throw error;
  if (directory !== usual) return { error, optOut: SET_HTTP };
  if (certsDir !== undefined || existsSync(`${usual}/.`)) throw error;
  return { error, optOut: "leave out --config-dir" };
}

function findSchemeProblem(
  { scheme, schemeProblem }: Pick<MinioSettings, "scheme" | "schemeProblem">,
  why: string,
): HttpsProblem | undefined {
  const message = scheme === "https" ? `MINIO_SCHEME=https cannot be honoured: ${why}` : schemeProblem;
  if (message === undefined) return undefined;
  const hint = "for HTTPS, name a directory with public.crt and private.key in MINIO_CERTS_DIR";
  return { error: new QdfsError("BAD_USAGE", message, { hint }), optOut: SET_HTTP };
}

function refusalOf({ error, optOut }: HttpsProblem): QdfsError {
  return new QdfsError(error.code, `${messageOf(error)}. If plain HTTP is intended, as behind a proxy, ${optOut}`, error.details);
}

function findCertificateIn(directory: string): Certificate | undefined {
  const files = { tlsCert: join(directory, "public.crt"), tlsKey: join(directory, "private.key") };
  const missing = Object.values(files).filter(isAbsent);
  if (missing.length === 1) throw localFailure(missing.join(), "it is missing, and HTTPS needs both public.crt and private.key");
  return missing.length === 0 ? files : undefined;
}

/** Neither a broken link nor a directory that cannot be entered counts as absent, because that would turn HTTPS off. */
function isAbsent(file: string): boolean {
  try {
    lstatSync(file);
    return false;
  } catch (error) {
    if (isMissing(error)) return true;
    throw withReadAdvice(asLocalFailure(error, file), error, dirname(file));
  }
}
