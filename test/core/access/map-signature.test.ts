/** The signature of the SuperNode in the maps of a secure cluster. */
import { describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import protobuf from "protobufjs";
import { isSigned, newTlsKey, publicPartOf, signatureOf } from "../../../src/core/access/keys.ts";
import { checkSignature, signedMap, withoutAccounts } from "../../../src/core/access/map-signature.ts";
import { codecOf, mapCodec } from "../../../src/core/wire/codec.ts";
import type { Account, ClusterMap } from "../../../src/core/wire/generated/messages.ts";
import { testMap } from "../../client/fakes.ts";
import { refusalOf } from "../../support/refusal.ts";

const KEY = newTlsKey();
const [anna, mallory] = ["anna", "mallory"].map((name): Account => {
  return { name, key: new Uint8Array(44), role: "admin", prefixes: ["/"], untilMs: 0, madeAtMs: 0 };
}) as [Account, Account];
const SIGNED = sent(signedMap(testMap({ accounts: [anna] }), (text) => signatureOf(text, KEY)));

/** The map as the receiver of a message has it. */
function sent(map: ClusterMap): ClusterMap {
  const codec = codecOf("JoinReply");
  return codec.decode(codec.encode({ number: 1, map })).map;
}

function refusal(map: ClusterMap, receiver: "server" | "person" = "server"): string | undefined {
  const key = publicPartOf(KEY);
  return refusalOf(() => checkSignature(map, (text, signature) => isSigned(text, signature, key), receiver === "server"));
}

describe("a signed map", () => {
  test("is accepted from whoever hands it on", () => {
    expect(refusal(SIGNED)).toBeUndefined();
    expect(refusal(sent(sent(SIGNED)))).toBeUndefined();
  });

  test("is refused after any change, or without the signature", () => {
    const changes: Partial<ClusterMap>[] = [
      { version: 2 },
      { supernodes: ["evil:1"] },
      { accounts: [anna, mallory] },
      { accounts: [mallory] },
      { signature: null },
    ];
    for (const change of changes) {
      expect([change, refusal(sent({ ...SIGNED, ...change }))]).toEqual([change, "BAD_REQUEST"]);
      expect([change, refusal(sent({ ...SIGNED, ...change }), "person")]).toEqual([change, "BAD_REQUEST"]);
    }
  });

  test("is still right for people when it comes without the accounts, but servers need these", () => {
    const shown = sent(withoutAccounts(SIGNED));
    expect(shown).toEqual({ ...SIGNED, accounts: [] });
    expect([refusal(shown, "person"), refusal(shown)]).toEqual([undefined, "BAD_REQUEST"]);
  });

  test("hides the paths of the disks like the accounts, and protects them", () => {
    const map = sent(signedMap({ ...SIGNED, directories: [{ node: 1, path: "/mnt/disk1" }] }, (text) => signatureOf(text, KEY)));
    const shown = sent(withoutAccounts(map));
    expect([refusal(map), refusal(shown, "person")]).toEqual([undefined, undefined]);
    expect(JSON.stringify(shown)).not.toContain("/mnt/disk1");
    expect(refusal(sent({ ...map, directories: [{ node: 1, path: "/mnt/disk2" }] }))).toBe("BAD_REQUEST");
  });

  /**
   * The signature field is a group (wire type 3) here. A reader that skips it finds its end in the last byte of `end`. A reader
   * that ignores the wire type finds the signature in its first 122 bytes, and then a new version and an admin.
   */
  test("is refused if its parts depend on how somebody reads it", () => {
    const encoded = mapCodec.encode(SIGNED);
    const at = encoded.indexOf(Buffer.of(0xc2, 0x3e)); // the tag of the signature
    const behind = at + 3 + (encoded[at + 2] ?? 0);
    const signature = encoded.subarray(at + 3, behind);
    const unknown = (sizeBytes: number) => Buffer.concat([Buffer.of(0x7a, sizeBytes), Buffer.alloc(sizeBytes)]); // field 15
    const admin = codecOf("Account").encode(mallory);
    const added = Buffer.concat([Buffer.of(0x18, 99, 0xca, 0x3e, admin.length), admin]);
    const end = Buffer.of(0x7a, 1, 0x0c);
    const between = unknown(10);
    between[2] = between.length - 3 + added.length + end.length - 1; // how far it is from here to the last byte of `end`
    const group = [Buffer.of(0xc3, 0x3e, 122), unknown(122 - signature.length - 2), signature, between, added, end];
    for (const accounts of [encoded.subarray(behind), Buffer.of()]) {
      // The decoder refuses it, because the group ends with the tag of another field.
      const forged = Buffer.concat([encoded.subarray(0, at), ...group, accounts]);
      expect(() => mapCodec.decode(forged)).toThrow("not a ClusterMap message");
    }
  });

  test("is refused if something was added behind the signature", () => {
    const added = protobuf.Writer.create()
      .uint32((7 << 3) | 2)
      .string("evil:1")
      .finish();
    for (const map of [SIGNED, withoutAccounts(SIGNED)]) {
      const forged = mapCodec.decode(Buffer.concat([mapCodec.encode(map), added]));
      expect(forged.supernodes).toContain("evil:1");
      expect([refusal(forged), refusal(forged, "person")]).toEqual(["BAD_REQUEST", "BAD_REQUEST"]);
    }
  });

  test("keeps the fields of a later version on its way through servers that do not know them", () => {
    const sha256 = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest();
    const field = (number: number, bytes: Uint8Array) =>
      protobuf.Writer.create()
        .uint32((number << 3) | 2)
        .bytes(bytes)
        .finish();
    const known = Buffer.concat([mapCodec.encode(testMap({ accounts: [] })), field(900, Buffer.from("later"))]);
    const accounts = sha256(Buffer.alloc(0));
    const value = signatureOf(Buffer.concat([Buffer.from("qdfs cluster map\n"), sha256(known), accounts]), KEY);
    const bytes = Buffer.concat([known, field(1000, codecOf("MapSignature").encode({ accounts, value }))]);
    const received = sent(mapCodec.decode(bytes));
    expect(refusal(received)).toBeUndefined();
    expect(mapCodec.encode(received).equals(bytes)).toBe(true);
  });
});
