/** A TLS certificate in files that somebody else renews, as certbot does. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { messageOf, QdfsError } from "../base/errors.ts";
import type { Cancel, Runtime } from "../ports.ts";

const LOOK_MS = 2_000;

/** The names of the files. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** In PEM. `cert`: with the certificates between it and the CA. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/** @throws QdfsError LOCAL_FILE: a file cannot be used, or the key is not that of the certificate */
export function readCertificate(files: CertificateFiles): Certificate {
  const read = <Parsed>(file: string, parse: (text: string) => Parsed) => {
    try {
      const text = readFileSync(file, "utf8");
      return { text, parsed: parse(text) };
    } catch (error) {
      throw new QdfsError("LOCAL_FILE", `${file}: ${messageOf(error)}`, { file });
    }
  };
  const cert = read(files.cert, (text) => new X509Certificate(text));
  const key = read(files.key, (text) => createPrivateKey(text));
  if (cert.parsed.checkPrivateKey(key.parsed)) return { cert: cert.text, key: key.text };
  throw new QdfsError("LOCAL_FILE", `${files.key} is not the key of the certificate in ${files.cert}`);
}

/**
 * Calls `renewed` whenever the certificate changes. Until the two files match, the previous certificate stays in
 * use.
 */
export function watchCertificate(
  { timers, log }: Runtime,
  files: CertificateFiles,
  last: Certificate,
  renewed: (certificate: Certificate) => void,
): Cancel {
  let { cert } = last;
  let trouble = "";
  let cancel: Cancel = () => {};
  const look = (): void => {
    cancel = timers.after(LOOK_MS, look);
    try {
      const found = readCertificate(files);
      trouble = "";
      if (found.cert === cert) return;
      cert = found.cert;
      renewed(found);
      log.info("the new TLS certificate is in use", { file: files.cert });
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      if (error.message !== trouble) log.warn("the TLS certificate cannot be renewed", { why: error.message });
      trouble = error.message;
    }
  };
  cancel = timers.after(LOOK_MS, look);
  return () => cancel();
}
