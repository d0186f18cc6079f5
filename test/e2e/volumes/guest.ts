/** A NAS and the hosts that mount it, as guests of guests.sh. These classes work only under its `confine`. */
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { ROOT_KEY } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";

export const GUESTS_SCRIPT = join(import.meta.dir, "guests.sh");
/** How long NFS 4 keeps the locks of a silent client, and how long a restarted NAS waits for old locks. The default is 90. */
const LEASE_SECONDS = 20;
const COMMAND_MS = 180_000;

class Guest {
  readonly address: string;
  readonly #directory: string;
  readonly #number: number;

  constructor(directory: string, number: number) {
    this.address = `10.9.0.${number}`;
    this.#directory = directory;
    this.#number = number;
  }

  async boot(): Promise<void> {
    await this.#call("boot");
  }

  async cutPower(): Promise<void> {
    await this.#call("off");
  }

  /** Runs a shell script, and returns its output. Rejects if one of its commands fails. */
  run(script: string): Promise<string> {
    return this.#call("run", `set -e; ${script}`);
  }

  async #call(verb: string, ...args: readonly string[]): Promise<string> {
    const command = [this.#directory, verb, String(this.#number), ...args];
    const { exit, stdout, stderr } = await runCommand(GUESTS_SCRIPT, command, { timeoutMs: COMMAND_MS });
    if (exit !== 0) throw new Error(`${this.address}: ${verb} ${args.join(" ")} failed:\n${stdout}${stderr}`);
    return stdout.toString();
  }
}

/** Shares its directory /disk/share. */
export class Nas extends Guest {
  override async boot(): Promise<void> {
    await super.boot();
    await this.run("mkdir -p -m 777 /disk/share");
  }

  /** NFS 4 clients mount `/`, and NFS 3 clients `/disk/share`. */
  async serveNfs(): Promise<void> {
    await this.run(`
      modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; mount -t rpc_pipefs pipes /var/lib/nfs/rpc_pipefs; touch /var/lib/nfs/etab
      echo "/disk/share 10.9.0.0/24(rw,sync,no_subtree_check,root_squash,fsid=0)" >/etc/exports
      exportfs -r; nfsdcld; rpc.mountd; rpc.nfsd -L ${LEASE_SECONDS} -G ${LEASE_SECONDS} 8; sm-notify -f`);
  }

  /** Without the forced modes, Samba lets a guest create nothing inside its own new directories. */
  async serveSmb(): Promise<void> {
    await this.run(`
      mkdir -p /etc/samba /var/lib/samba/private /var/{log,cache}/samba /run/samba
      printf '%s\\n' [global] 'map to guest = bad user' 'load printers = no' \\
        [share] 'path = /disk/share' 'guest ok = yes' 'read only = no' \\
        'force create mode = 666' 'force directory mode = 777' >/etc/samba/smb.conf
      smbd --daemon; socat /dev/null TCP:127.0.0.1:445,retry=60`);
  }

  async serve9p(): Promise<void> {
    await this.run(`
      setsid diod --foreground --no-auth --export /disk/share --listen ${this.address}:564 &>/tmp/diod.log &
      socat /dev/null TCP:${this.address}:564,retry=60`);
  }
}

/** Runs `qdfs server` as root on /mnt/data. */
export class Host extends Guest {
  readonly s3: S3Caller = new S3Caller({ endpoint: `http://${this.address}:9000`, ...ROOT_KEY });

  /** Starts the server once, and returns whether it became ready. */
  async start(): Promise<boolean> {
    const outcome = await this.run(`
      export MINIO_ROOT_USER=${ROOT_KEY.accessKey} MINIO_ROOT_PASSWORD=${ROOT_KEY.secretKey} MINIO_BROWSER=off
      rm -f /tmp/out; mkfifo /tmp/out
      setsid qdfs server /mnt/data --address ${this.address}:9000 --gateways 1 --json 1<>/tmp/out 2>/tmp/log &
      echo $! >/tmp/pid
      if grep -q '"role":"cluster"' /tmp/out; then echo ready; fi`);
    return outcome.includes("ready");
  }

  async stop(): Promise<void> {
    await this.run('pid=$(cat /tmp/pid); kill "$pid"; while kill -0 "$pid" 2>/dev/null; do sleep 1; done');
  }

  /** What the server has printed since its last start. */
  log(): Promise<string> {
    return this.run("cat /tmp/log");
  }
}
