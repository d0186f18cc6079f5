/** Ranges of IP addresses, such as `192.0.2.0/24`. A single address is a range, too. */
import { BlockList, isIP } from "node:net";

/** Returns a function that tests whether an address is in the range, or undefined if the text is not a range. */
export function parseAddressRange(text: string): ((address: string) => boolean) | undefined {
  const [, network = "", bits] = /^([\da-fA-F:.]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const version = isIP(network);
  const bitsMax = version === 4 ? 32 : 128;
  if (version === 0 || Number(bits) > bitsMax) return undefined;
  const family = version === 4 ? "ipv4" : "ipv6";
  const range = new BlockList();
  range.addSubnet(network, Number(bits ?? bitsMax), family);
  // Cache the last result, because consecutive requests often come from the same address.
  let last = { address: "", isInside: false };
  return (address) => {
    if (address !== last.address) last = { address, isInside: isIP(address) === version && range.check(address, family) };
    return last.isInside;
  };
}
