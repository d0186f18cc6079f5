/** Loads and reloads a TLS certificate from files that another program, such as certbot, renews. */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { withReadAdvice } from "../../core/base/container-advice.ts";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { decodeText, readUpTo, readUpToInPool } from "../../core/base/saved-file.ts";
import { formatRoundSize, formatTime } from "../../core/base/units.ts";
import type { Cancel, Runtime } from "../../core/ports.ts";
import { volumeOf } from "../storage/files/volume.ts";

const LOOK_MS = 2_000;
/** On a network or FUSE volume, each look takes several requests to its server. */
const REMOTE_LOOK_MS = 60_000;
const FILE_BYTES_MAX = 2 ** 20;
const DER_KEYS = ["pkcs8", "pkcs1", "sec1"] as const;

/** The paths of the certificate file and the private key file. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** A certificate and its private key in PEM. `cert` includes the intermediate certificates. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/**
 * Each file is in PEM or DER. One file in PEM may hold both, and the certificates may be in any order.
 * @throws QdfsError LOCAL_FILE: a file cannot be used, or the key is not that of the certificate
 */
export function readCertificate(files: CertificateFiles): Certificate {
  const read = (file: string): Buffer | undefined => {
    try {
      return readUpTo(file, FILE_BYTES_MAX);
    } catch (error) {
      throw unreadable(file, error);
    }
  };
  return pairUp(files, parseChain(files.cert, read(files.cert)), parseKey(files.key, read(files.key)));
}

/** As `readCertificate`, for a process that serves: the files may be on a volume that stalls. */
async function readCertificateInPool(files: CertificateFiles): Promise<Certificate> {
  const read = (file: string): Promise<Buffer | undefined> =>
    readUpToInPool(file, FILE_BYTES_MAX).catch((error: unknown) => Promise.reject(unreadable(file, error)));
  return pairUp(files, parseChain(files.cert, await read(files.cert)), parseKey(files.key, await read(files.key)));
}

function unreadable(file: string, error: unknown): unknown {
  return withReadAdvice(unusable(file, messageOf(error)), error, file);
}

function pairUp(files: CertificateFiles, chain: readonly X509Certificate[], key: KeyObject): Certificate {
  const own = chain.find((one) => one.checkPrivateKey(key));
  if (own === undefined) throw new QdfsError("LOCAL_FILE", `${files.key} is not the key of the certificate in ${files.cert}`);
  const certificate = {
    cert: [own, ...chain.filter((one) => one !== own)].map((one) => `${one.toString().trimEnd()}\n`).join(""),
    key: key.export({ type: "pkcs8", format: "pem" }).toString(),
  };
  try {
    createSecureContext(certificate);
  } catch (error) {
    throw unusable(files.cert, `TLS cannot use this kind of certificate or key (${messageOf(error)})`);
  }
  return certificate;
}

function parseChain(file: string, content: Buffer | undefined): readonly X509Certificate[] {
  const { bytes, blocks } = parsePem(file, content);
  const found = blocks.filter(({ label }) => label.endsWith("CERTIFICATE"));
  if (found.length > 0)
    return found.map(({ pem }, index) => {
      const certificate = attempt(() => new X509Certificate(pem));
      if (certificate === undefined) throw unusable(file, `certificate ${index + 1} of ${found.length} is damaged`);
      return certificate;
    });
  const inDer = attempt(() => new X509Certificate(bytes));
  if (inDer === undefined) throw notThere(file, "certificate", bytes, blocks);
  return [inDer];
}

function parseKey(file: string, content: Buffer | undefined): KeyObject {
  const { bytes, blocks } = parsePem(file, content);
  const block = blocks.find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block?.isEncrypted) throw unusable(file, "the key has a passphrase; `openssl pkey -in KEY -out NEW_KEY` writes it without");
  const key = block === undefined ? keyInDer(bytes) : attempt(() => createPrivateKey(block.pem));
  if (key !== undefined) return key;
  throw block === undefined
    ? notThere(file, "private key", bytes, blocks)
    : unusable(file, "the key is damaged, or is not for TLS");
}

function keyInDer(key: Buffer): KeyObject | undefined {
  return DER_KEYS.map((type) => attempt(() => createPrivateKey({ key, format: "der", type }))).find((one) => one !== undefined);
}

interface PemBlock {
  readonly label: string;
  /** The block in the format that OpenSSL expects, even if the file had it indented or on one line. */
  readonly pem: string;
  readonly isEncrypted: boolean;
}

/** A file that is not in PEM has no blocks. `bytes` is undefined if the file is too large. */
function parsePem(file: string, bytes: Buffer | undefined): { readonly bytes: Buffer; readonly blocks: readonly PemBlock[] } {
  if (bytes === undefined) throw unusable(file, `a file of certificates or a key has at most ${formatRoundSize(FILE_BYTES_MAX)}`);
  const [, ...parts] = decodeText(bytes).split("-----BEGIN");
  const blocks = parts.map((part) => {
    const [, label, body = "", rest = ""] = /^ ([A-Z\d ]{1,40})-----(.*?)-----END \1-----(.*)$/s.exec(part) ?? [];
    if (label === undefined || /^\s*-{1,5}[BEGIN]*$|-----END/.test(rest))
      throw unusable(file, "it is cut off: a line with BEGIN or END is missing");
    const lines = body.replace(/\s|\\[rn]/g, "").replace(/.{1,64}/g, "$&\n");
    const isEncrypted = label.includes("ENCRYPTED") || body.includes(",ENCRYPTED");
    return { label, pem: `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`, isEncrypted };
  });
  return { bytes, blocks };
}

/** The error for a file that lacks the wanted certificate or key. It says what the file contains instead. */
function notThere(file: string, wanted: string, bytes: Buffer, [block]: readonly PemBlock[]): QdfsError {
  const isSwapped = block && /(CERTIFICATE|PRIVATE KEY)$/.test(block.label);
  if (block)
    return unusable(
      file,
      `it has a ${block.label.toLowerCase()}, but no ${wanted}${isSwapped ? "; are --tls-cert and --tls-key swapped?" : ""}`,
    );
  if (bytes.length === 0) return unusable(file, "it is empty");
  if (decodeText(bytes).startsWith(btoa("-----B"))) return unusable(file, "it is PEM in base64; decode it with `base64 -d`");
  return unusable(file, `it has no ${wanted} in PEM or DER. \`openssl pkcs12 -nodes -in FILE\` converts a .p12 or .pfx file`);
}

function unusable(file: string, why: string): QdfsError {
  return new QdfsError("LOCAL_FILE", `${file}: ${why}`, { file });
}

/** Returns undefined if OpenSSL cannot parse the input. Its error codes would mean nothing to users. */
function attempt<Parsed>(parse: () => Parsed): Parsed | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}

/** When the server's own certificate is valid, Unix epoch. Clients can often do without an intermediate one that has expired. */
export function validityOf({ cert }: Certificate): { readonly validFromMs: number; readonly validUntilMs: number } {
  const { validFrom, validTo } = new X509Certificate(cert);
  return { validFromMs: Math.max(0, Date.parse(validFrom)), validUntilMs: Math.max(1, Date.parse(validTo)) };
}

/** Why clients refuse the certificate at this time, if they do. */
function whyInvalid(certificate: Certificate, nowMs: number): string | undefined {
  const { validFromMs, validUntilMs } = validityOf(certificate);
  if (nowMs > validUntilMs) return `it expired at ${formatTime(validUntilMs)}`;
  return nowMs < validFromMs ? `it is not valid before ${formatTime(validFromMs)}` : undefined;
}

/**
 * Calls `renewed` whenever the certificate changes, and warns if the one in use has expired. The previous certificate stays in
 * use while the files are damaged or do not match, if `renewed` throws, and if clients would accept only the previous one.
 */
export function watchCertificate(
  { timers, clock, log }: Runtime,
  files: CertificateFiles,
  first: Certificate,
  renewed: (certificate: Certificate) => void,
): Cancel {
  const lookMs = [files.cert, files.key].every((file) => volumeOf(file).kind === "local") ? LOOK_MS : REMOTE_LOOK_MS;
  let isStopped = false;
  let current = first;
  let cancel: Cancel = () => {};
  const warned = new Map<string, string | undefined>();
  const warnOnce = (message: string, why: string | undefined): void => {
    if (why !== undefined && why !== warned.get(message)) log.warn(message, { file: files.cert, why });
    warned.set(message, why);
  };
  /** Reloads the certificate. Returns the reason if that failed. */
  const renew = async (): Promise<string | undefined> => {
    try {
      const found = await readCertificateInPool(files);
      if (isStopped || found.cert === current.cert) return undefined;
      const why = whyInvalid(found, clock.wallMs());
      if (why !== undefined && whyInvalid(current, clock.wallMs()) === undefined) return why;
      renewed(found);
      current = found;
      log.info("the new TLS certificate is in use", { file: files.cert });
      return undefined;
    } catch (error) {
      return messageOf(error);
    }
  };
  const watch = (): void => {
    warnOnce("clients will refuse the TLS certificate", whyInvalid(current, clock.wallMs()));
    cancel = timers.after(lookMs, async () => {
      warnOnce("the TLS certificate cannot be renewed", await renew());
      if (!isStopped) watch();
    });
  };
  watch();
  return () => {
    isStopped = true;
    cancel();
  };
}
