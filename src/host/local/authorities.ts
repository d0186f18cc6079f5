/** Certificate authorities that the operator trusts in addition to the usual ones, as in MinIO's folder `certs/CAs`. */
import { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { messageOf } from "../../core/base/errors.ts";
import { isMissing } from "./local-failure.ts";

/** A bundle of all public authorities has about 200 KiB. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Makes `fetch` and `node:https` in this process also trust the certificates in the files of `directory`, which need not exist.
 * Connections that name their own authority, such as those within a cluster, are not affected. Returns a notice for each
 * unusable file.
 */
export function trustAuthoritiesIn(directory: string): readonly string[] {
  const notices: string[] = [];
  const read = (path: string, reader: (path: string) => readonly string[]): readonly string[] => {
    try {
      return reader(path);
    } catch (error) {
      if (path !== directory || !isMissing(error)) notices.push(`${JSON.stringify(path)} is ignored: ${messageOf(error)}`);
      return [];
    }
  };
  const certificates = read(directory, (path) => readdirSync(path)).flatMap((name) =>
    read(join(directory, name), certificatesIn),
  );
  if (certificates.length > 0) setDefaultCACertificates([...new Set([...getCACertificates("default"), ...certificates])]);
  return notices;
}

/** Kubernetes mounts a secret as links beside hidden directories, so links are followed and directories are skipped. */
export function certificatesIn(file: string): readonly string[] {
  const found = statSync(file);
  if (!found.isFile()) return [];
  if (found.size > FILE_BYTES_MAX) throw new Error("it is larger than 4 MiB");
  const texts = readFileSync(file, "latin1").match(CERTIFICATE);
  if (texts === null) throw new Error("it has no certificate in PEM format");
  return texts.map((text) => new X509Certificate(text).toString());
}
