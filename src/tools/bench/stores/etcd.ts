import { Daemon, freeAddress } from "../daemon.ts";
import { type Cluster, eventually, type Setup, type Store } from "../store.ts";
import { EtcdClient } from "./etcd-client.ts";

const MEMBERS = ["member-1", "member-2", "member-3"];
/** The default of 2 GiB is too little for a long run. */
const QUOTA_BYTES = 8 * 2 ** 30;

export const etcd: Store = {
  name: "etcd",
  servers: "3 members",
  copies: "3",
  program: { name: "etcd", condaPackage: "etcd", versionArgs: ["--version"], versionPattern: /^etcd Version: (\S+)/m },
  start,
};

interface Member {
  readonly daemon: Daemon;
  readonly client: EtcdClient;
}

async function start(setup: Setup): Promise<Cluster> {
  const plans: { readonly name: string; readonly address: string; readonly peerUrl: string }[] = [];
  for (const name of MEMBERS) plans.push({ name, address: await freeAddress(), peerUrl: `http://${await freeAddress()}` });
  const cluster = plans.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  const members = plans.map(({ name, address, peerUrl }): Member => {
    const url = `http://${address}`;
    const client = ["--listen-client-urls", url, "--advertise-client-urls", url];
    const peer = ["--listen-peer-urls", peerUrl, "--initial-advertise-peer-urls", peerUrl, "--initial-cluster", cluster];
    const rest = ["--name", name, "--data-dir", "data", `--quota-backend-bytes=${QUOTA_BYTES}`, "--log-level", "error"];
    return { daemon: new Daemon(setup, name, [...rest, ...client, ...peer]), client: new EtcdClient([address]) };
  });
  const client = new EtcdClient(plans.map(({ address }) => address));
  await eventually(() => client.put("first", new Uint8Array(1)));
  return {
    client,
    pids: () => members.map(({ daemon }) => daemon.pid),
    victim: () => eventually(() => leaderAndFollower(members)),
  };
}

/** The leader fails, because a follower's failure costs next to nothing. The writer is connected to a follower. */
async function leaderAndFollower(members: readonly Member[]): Promise<{ node: Daemon; client: EtcdClient }> {
  const leads = await Promise.all(members.map(({ client }) => client.isLeader()));
  const leader = members[leads.indexOf(true)];
  const follower = members[leads.indexOf(false)];
  if (leader === undefined || follower === undefined) throw new Error("etcd has no leader");
  return { node: leader.daemon, client: follower.client };
}
