/** Runs nginx and Caddy on loopback. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { run } from "../../src/tools/run-command.ts";

const UNPACKED = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "qdfs-proxies");

/** Returns the path of a program from its Debian package. The package is only unpacked, so that no service starts. */
function install(name: string, path: string): string {
  if (!existsSync(join(UNPACKED, path))) {
    mkdirSync(UNPACKED, { recursive: true });
    const download = `apt-get download ${name} || { flock /var/lib/apt apt-get update && apt-get download ${name}; }`;
    run(["bash", "-euc", `cd "$0"; ${download}; dpkg-deb -x ${name}_*.deb .; rm ${name}_*.deb`, UNPACKED]);
  }
  return join(UNPACKED, path);
}

export function freePort(): number {
  using listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  return listener.port;
}

/** Each function writes the manual's configuration into `dir`, moved to a port of loopback, and returns the command to run. */
export const PROXIES = {
  nginx(config: string, dir: string, port: number): string[] {
    const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${dir}/${kind};`);
    const servers = config.replaceAll("listen 443", `listen 127.0.0.1:${port}`);
    const http = `http { access_log off; ${temporary.join(" ")}\n${servers} }`;
    writeFileSync(join(dir, "config"), `daemon off; master_process off; pid ${dir}/pid; events {} ${http}`);
    return [install("nginx", "usr/sbin/nginx"), "-e", "stderr", "-c", join(dir, "config")];
  },
  caddyfile(config: string, dir: string, port: number): string[] {
    const options = ["admin off", "auto_https disable_redirects", "default_bind 127.0.0.1", `https_port ${port}`];
    writeFileSync(join(dir, "config"), `{\n${options.join("\n")}\nlog {\nlevel ERROR\n}\n}\n${config}`);
    return [install("caddy", "usr/bin/caddy"), "run", "--adapter", "caddyfile", "--config", join(dir, "config")];
  },
};
