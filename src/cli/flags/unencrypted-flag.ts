import { Option } from "clipanion";

export function unencryptedFlag(): boolean {
  return Option.Boolean("--accept-unencrypted", false, {
    description: "also copy the objects that a running MinIO stores encrypted, although this cluster is not encrypted",
  });
}
