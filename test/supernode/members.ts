/** DataNodes from which a SuperNode recovers, or which it asks to follow it. */

import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { codeOf, messageOf, QdfsError } from "../../src/core/base/errors.ts";
import { nodeName } from "../../src/core/base/ids.ts";
import type { ControlConnection, ControlDialer } from "../../src/core/ports.ts";
import type { ClusterMap, FollowReply, FollowRequest } from "../../src/core/wire/generated/messages.ts";
import { AdoptedMap } from "../../src/datanode/membership/adopted-map.ts";
import { recoverMap } from "../../src/supernode/recovery/recovery.ts";
import { quickMapDisk, ScriptedControl, testMap } from "../client/fakes.ts";

const PATIENCE_MS = 5_000;

/** DataNodes that keep their maps as real ones do, at addresses that the test chooses. */
export class Members implements ControlDialer {
  readonly runtime = new FakeRuntime();
  readonly adopted = new Map<string, { readonly maps: AdoptedMap; readonly diskId: string }>();
  readonly away = new Set<string>();
  /** What the DataNode at an address does instead, because it is compromised. Its other answers are honest. */
  readonly lies = new Map<string, Partial<ControlConnection>>();
  /** Whether they prove who they are. */
  isSecure = false;
  readonly #others = new ScriptedControl();

  add(address: string, number: number, map: ClusterMap, diskId = `disk${number}`): AdoptedMap {
    const maps = new AdoptedMap(number, map, quickMapDisk(diskId));
    this.adopted.set(address, { maps, diskId });
    return maps;
  }

  connect(address: string): ControlConnection {
    const there = () => {
      const member = this.adopted.get(address);
      if (member !== undefined && !this.away.has(address)) return member;
      throw new QdfsError("CLUSTER_UNREACHABLE", `${address}: connection refused`);
    };
    return {
      ...this.#others.connect(address),
      getMap: async () => ({ map: there().maps.map, loads: [], counter: 1, wallMs: 0, version: "test" }),
      follow: async ({ generation, life, supernode, lives, dryRun }: FollowRequest): Promise<FollowReply> => {
        const { maps, diskId } = there();
        return { map: await maps.follow({ generation, incarnation: life, supernode }, lives, dryRun), number: maps.self, diskId };
      },
      server: this.isSecure ? nodeName(this.adopted.get(address)?.maps.self ?? 0) : undefined,
      ...this.lies.get(address),
    };
  }

  recover(
    addresses: readonly string[],
    more: { life?: string; backup?: ClusterMap; lostNodes?: number[] } = {},
  ): Promise<ClusterMap> {
    const { life = "life", backup, lostNodes } = more;
    const parts = {
      runtime: this.runtime,
      control: this,
      addresses,
      backup,
      lostNodes,
      id: life,
      address: "new:1",
      timeoutMs: PATIENCE_MS,
    };
    return this.runtime.until(recoverMap(parts), 4 * PATIENCE_MS);
  }

  /** The code and the text of the failure. */
  async refusal(
    addresses: readonly string[],
    more: { life?: string; backup?: ClusterMap; lostNodes?: number[] } = {},
  ): Promise<string> {
    const error = await this.recover(addresses, more).catch((caught: unknown) => caught);
    return `${codeOf(error)} ${messageOf(error)}`;
  }
}

/** Three members that have this map. */
export function members(map = testMap({ version: 7, nextNode: 4 })): Members {
  const world = new Members();
  for (const { number, grpc } of map.nodes) world.add(grpc, number, map);
  return world;
}
