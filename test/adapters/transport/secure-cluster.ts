/** A secure cluster as far as transports need it: a CA, the gates of its servers, and the credentials of its members. */
import { createPublicKey, type KeyObject, randomBytes } from "node:crypto";
import { makeCaCertificate, makeServerCertificate } from "../../../src/core/access/certificates.ts";
import { credentialsOf } from "../../../src/core/access/credentials.ts";
import { keyFromSeed, keyIdOf, newTlsKey, pemOf, publicPartOf } from "../../../src/core/access/keys.ts";
import { ProofChecker } from "../../../src/core/access/proof.ts";
import type { Caller, Credentials, Gate, Grant } from "../../../src/core/ports.ts";

/** What a member is besides its address. Without a grant, it may do everything. */
type Member = Omit<Caller, "address">;

export interface TestGate extends Gate {
  tls: Gate["tls"];
  isMixed?: boolean;
}

export class SecureCluster {
  readonly ca: string;
  readonly #key: KeyObject;
  readonly #members = new Map<string, { readonly publicKey: Uint8Array; readonly member: Member }>();
  #made = 0;

  static async make(): Promise<SecureCluster> {
    const key = newTlsKey();
    return new SecureCluster(key, await makeCaCertificate(key));
  }

  private constructor(key: KeyObject, ca: string) {
    this.#key = key;
    this.ca = ca;
  }

  /** `server`: the name in its certificate. */
  async gate(server: string): Promise<TestGate> {
    const checker = new ProofChecker(server);
    const gate: TestGate = {
      server,
      tls: await this.certificate(server),
      callerOf: (authorization, address) => {
        if (authorization === null && gate.isMixed) return { address, node: 0 };
        const id = checker.keyIdIn(authorization, (known) => this.#members.get(known)?.publicKey);
        return { address, node: 0, ...this.#members.get(id)?.member };
      },
    };
    return gate;
  }

  /** A new key and a new certificate for this server. */
  async certificate(server: string): Promise<Gate["tls"]> {
    const key = newTlsKey();
    this.#made += 1;
    const serial = this.#made.toString(16).padStart(16, "0");
    const { ca } = this;
    const options = { clusterKey: this.#key, ca, server, publicKey: createPublicKey(key), serial };
    return { ca, key: pemOf(key), cert: await makeServerCertificate(options) };
  }

  admit(member: Member = { node: 0 }): Credentials & { readonly keyId: string } {
    const key = keyFromSeed(randomBytes(16));
    const publicKey = publicPartOf(key);
    const keyId = keyIdOf(publicKey);
    this.#members.set(keyId, { publicKey, member });
    return { ...credentialsOf(this.ca, key), checkMap: () => {}, keyId };
  }

  /** Changes what a member may do. Without a new grant, it is none any more. */
  change({ keyId }: { readonly keyId: string }, grant?: Grant): void {
    const known = this.#members.get(keyId);
    if (known === undefined || grant === undefined) this.#members.delete(keyId);
    else this.#members.set(keyId, { ...known, member: { ...known.member, grant } });
  }
}
