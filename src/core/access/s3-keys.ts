/**
 * The access keys of S3 clients. The clients sign with a secret that the other side must know, too. So the secrets are in the
 * cluster map, encrypted with a key that only the holder of the cluster key can derive. S3 gateways do not get them. They get a
 * key for each day, with which they can check the signatures of that day only. Signatures of version 2 need the secret itself,
 * so gateways get it if the account allows these.
 */

import { createHmac, hkdfSync, type KeyObject } from "node:crypto";
import { assert } from "../base/errors.ts";
import { DAY_MS } from "../base/units.ts";
import { validUntilMs } from "../cluster/time/expired-accounts.ts";
import type { Random } from "../ports.ts";
import type { Account, S3Key, SigningKey } from "../wire/generated/messages.ts";
import { NONCE_BYTES, sealText, unsealText } from "./sealing.ts";

/** A presigned URL is valid for up to seven days, and signed with the key of the day on which it was made. */
const PAST_DAYS = 7;
/** Keys for the next day are included, so that gateways keep working for a day without a SuperNode. */
const FUTURE_DAYS = 1;

/** Visible ASCII, except the characters that delimit the key in a signature. */
const ACCESS_KEY = /^(?!.*[,=])[!-~]{3,128}$/;
const SECRET = /^(?!\s)\P{C}{8,128}(?<!\s)$/u;

/** Why the access key or its secret is invalid. Undefined if both are valid. */
export function validateS3Key(accessKey: string, secretKey: string): string | undefined {
  return validateAccessKey(accessKey) ?? validateSecretKey(secretKey);
}

export function validateAccessKey(accessKey: string): string | undefined {
  if (ACCESS_KEY.test(accessKey)) return undefined;
  return "an access key has 3 to 128 ASCII characters, without spaces, commas and =";
}

export function validateSecretKey(secretKey: string): string | undefined {
  return SECRET.test(secretKey) ? undefined : "a secret key has 8 to 128 characters, and no space at either end";
}

/** From this key, S3 clients derive their signing keys for one day, for all regions. `day`: as in "20130524" */
export function dayKeyOf(secretKey: string, day: string): Buffer {
  return createHmac("sha256", `AWS4${secretKey}`).update(day).digest();
}

/** Encrypts and decrypts S3 secrets on the SuperNode, and derives the daily signing keys from them. */
export class S3Secrets {
  readonly #clusterKey: Buffer;
  readonly #random: Random;
  /** Cache of the last `signingKeys` result and its inputs. Returning the same object means that it is encoded only once. */
  #known: { readonly accounts: readonly Account[]; readonly today: string; readonly keys: readonly SigningKey[] } | undefined;

  constructor(clusterKey: KeyObject, random: Random) {
    this.#clusterKey = Buffer.from(clusterKey.export({ format: "jwk" }).d ?? "", "base64url");
    assert(this.#clusterKey.length > 0, "the cluster key is a private key");
    this.#random = random;
  }

  seal(accessKey: string, secretKey: string): Buffer {
    return sealText(secretKey, this.#keyFor(accessKey), Buffer.from(this.#random.hex(2 * NONCE_BYTES), "hex"));
  }

  /** Decrypts a secret. Undefined if it was tampered with, or encrypted under another cluster key. */
  open({ accessKey, secret }: S3Key): string | undefined {
    return unsealText(secret, this.#keyFor(accessKey));
  }

  /** What a gateway needs to check the signatures of all S3 keys, by the cluster time and by the machine's clock. */
  signingKeys(accounts: readonly Account[], wallMs: number, systemMs = wallMs): readonly SigningKey[] {
    const today = `${dayAt(wallMs)} ${dayAt(systemMs)}`;
    if (this.#known?.accounts === accounts && this.#known.today === today) return this.#known.keys;
    const days = [...new Set([wallMs, systemMs].flatMap(daysAround))];
    const keys = accounts.flatMap(
      ({ name, s3, role, prefixes, policies = false, untilMs, expired, signatureV2, objectsOnly }) => {
        const secretKey = s3 ? this.open(s3) : undefined;
        if (!s3 || secretKey === undefined) return []; // somebody has changed the secret, so nobody can use it
        return {
          accessKey: s3.accessKey,
          owner: name,
          role,
          prefixes,
          policies,
          objectsOnly,
          untilMs: validUntilMs({ untilMs, expired }),
          secretKey: signatureV2 ? secretKey : "",
          days: days.map((day) => ({ day, key: dayKeyOf(secretKey, day) })),
        };
      },
    );
    this.#known = { accounts, today, keys };
    return keys;
  }

  /** Each access key has its own sealing key, so that nobody can swap two secrets. */
  #keyFor(accessKey: string): Buffer {
    return Buffer.from(hkdfSync("sha256", this.#clusterKey, "", `qdfs S3 secret\n${accessKey}`, 32));
  }
}

function daysAround(wallMs: number): readonly string[] {
  return Array.from({ length: PAST_DAYS + 1 + FUTURE_DAYS }, (_, at) => dayAt(wallMs + (at - PAST_DAYS) * DAY_MS));
}

function dayAt(wallMs: number): string {
  return new Date(wallMs).toISOString().slice(0, 10).replaceAll("-", "");
}
