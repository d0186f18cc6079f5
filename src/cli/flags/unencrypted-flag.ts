import { Option } from "clipanion";

export function unencryptedFlag(): boolean {
  return Option.Boolean("--accept-unencrypted", false, {
    description: "also copy the objects that the source stores encrypted, although the target is not encrypted",
  });
}
