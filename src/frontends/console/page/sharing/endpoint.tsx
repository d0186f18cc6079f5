/** The S3 endpoint and the lifetime of what the console hands out: links, keys and configurations. */
import { parseGatewayUrl } from "../../../../core/base/web-address.ts";
import type { SharingEndpoint } from "../../models/model.ts";
import { reachableEndpoint } from "../../models/reachable-endpoint.ts";
import { Choice, parsedField } from "../common/form.tsx";
import { ask, type QueryState, Refusal, useAnswer } from "../common/server.ts";
import { when } from "../common/times.ts";

export function useSharing(): QueryState<SharingEndpoint> {
  return useAnswer("sharing", () => ask<SharingEndpoint>("sharing"));
}

/** Behind a proxy or in a container, the server cannot know its address. So the browser remembers what the user has typed. */
export function rememberedEndpoint({ endpoint }: SharingEndpoint) {
  const name = `endpoint instead of ${endpoint}`;
  return {
    get: (): string => localStorage.getItem(name) ?? reachableEndpoint(endpoint ?? "", location),
    set: (typed: string): void => (typed === "" ? localStorage.removeItem(name) : localStorage.setItem(name, typed)),
  };
}

/** The value of a field `endpoint`. @throws Refusal */
export function typedEndpoint(typed: string): string {
  const endpoint = parsedField("endpoint", () => parseGatewayUrl(typed));
  if (`${endpoint}/` !== location.origin + location.pathname) return endpoint;
  throw new Refusal("This is the address of the web console. S3 has another port or host name.", "endpoint");
}

const LIFETIMES = [
  ["10m", "10 minutes"],
  ["1h", "1 hour"],
  ["1d", "1 day"],
  ["3d", "3 days"],
  ["7d", "7 days"],
] as const;

/** The field `ttl` of a link or a temporary key. */
export function Lifetime({ sharing: { untilMsMax } }: { readonly sharing: SharingEndpoint }) {
  const hint = untilMsMax === undefined ? undefined : `With this sign-in, it lasts at most until ${when(untilMsMax)}.`;
  return <Choice label="Valid for" name="ttl" options={LIFETIMES} first="1d" hint={hint} />;
}
